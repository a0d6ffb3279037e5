import { execFile } from 'node:child_process';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';

const run = promisify(execFile);

export interface Made {
  certificate: string;
  key: string;
}

export interface Company {
  root: Made;
  /** An authority below the root; `extensions` as in a configuration of OpenSSL, `key` as its -algorithm and -pkeyopt. `ends` is in the place of `days`. */
  authority(
    name: string,
    options?: { extensions?: readonly string[]; key?: readonly string[]; days?: number; ends?: Date; under?: Made },
  ): Promise<Made>;
  /** Signs a request as it is. */
  sign(request: string, by: Made, options?: { days?: number; extensions?: readonly string[] }): Promise<string>;
}

const AUTHORITY = ['basicConstraints=critical,CA:TRUE,pathlen:0', 'keyUsage=critical,keyCertSign,cRLSign', 'subjectKeyIdentifier=hash'];

/** The authorities of a company, as its administrators make them with OpenSSL in a directory. */
export async function company(directory: string): Promise<Company> {
  let made = 0;
  const file = async (text: string): Promise<string> => {
    const path = join(directory, `${++made}.pem`);
    await writeFile(path, text);
    return path;
  };
  const newKey = async (options: readonly string[]): Promise<string> => (await run('openssl', ['genpkey', ...options])).stdout;
  const sign: Company['sign'] = async (request, by, { days = 200, extensions } = {}) => {
    const more = extensions ? ['-extfile', await file(extensions.join('\n'))] : ['-copy_extensions', 'copy'];
    const issuer = ['-CA', await file(by.certificate), '-CAkey', await file(by.key), '-days', String(days)];
    return (await run('openssl', ['x509', '-req', '-in', await file(request), ...issuer, ...more])).stdout;
  };
  // Before OpenSSL 3.4, only `ca` takes a time.
  const signUntil = async (
    request: string,
    by: Made,
    { ends, extensions }: { ends: Date; extensions: readonly string[] },
  ): Promise<string> => {
    const settings = [`database=${await file('')}`, `new_certs_dir=${directory}`, 'rand_serial=yes', 'default_md=sha256', 'policy=names'];
    const config = await file(['[own]', ...settings, '[names]', 'organizationName=optional', 'commonName=supplied'].join('\n'));
    const issuer = ['-config', config, '-name', 'own', '-cert', await file(by.certificate), '-keyfile', await file(by.key)];
    const what = ['-in', await file(request), '-extfile', await file(extensions.join('\n'))];
    return (
      await run('openssl', ['ca', '-batch', '-notext', ...issuer, ...what, '-enddate', ends.toISOString().replace(/[-:T]|\.\d+/g, '')])
    ).stdout;
  };
  const p256 = ['-algorithm', 'EC', '-pkeyopt', 'ec_paramgen_curve:P-256'];
  const rootKey = await newKey(p256);
  const out = join(directory, 'root.crt');
  const extensions = ['basicConstraints=critical,CA:TRUE', 'keyUsage=critical,keyCertSign,cRLSign'].flatMap((each) => ['-addext', each]);
  const name = ['-subj', '/C=DE/O=Acme/CN=Acme Root'];
  await run('openssl', ['req', '-x509', '-key', await file(rootKey), '-out', out, '-days', '3650', ...name, ...extensions]);
  const root = { certificate: await readFile(out, 'utf8'), key: rootKey };
  return {
    root,
    authority: async (commonName, { extensions = AUTHORITY, key = p256, days = 1800, ends, under = root } = {}) => {
      const own = await newKey(key);
      const subject = ['-subj', `/C=DE/O=Acme/OU=IT/CN=${commonName}`];
      const request = (await run('openssl', ['req', '-new', '-key', await file(own), ...subject])).stdout;
      return {
        certificate: await (ends ? signUntil(request, under, { ends, extensions }) : sign(request, under, { days, extensions })),
        key: own,
      };
    },
    sign,
  };
}
