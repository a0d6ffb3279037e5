import { randomBytes } from 'node:crypto';
import { mkdtemp, readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { execa } from 'execa';
import { binaryOf } from './binaries.ts';
import { freePort } from './sshd.ts';
import { NEW } from './versions.ts';

export interface Registry {
  /** `127.0.0.1:PORT` */
  host: string;
  caFile: string;
  /** The private key of the certificate in `caFile`, for other servers on loopback. */
  keyFile: string;
  /** As docker login writes it. */
  credentialsFile: string;
  password: string;
  /** Packages a chart directory, and pushes it below `charts/`. */
  pushChart(directory: string): Promise<void>;
  /** Pushes an OCI archive that has one manifest. Returns the manifest's digest. */
  pushImage(archive: string, repository: string, tag: string): Promise<string>;
  stop(): Promise<void>;
}

/** Debian's docker-registry on loopback, with TLS and a login. Its files are kept below `parent`. */
export async function startRegistry(parent: string): Promise<Registry> {
  const directory = await mkdtemp(join(parent, 'registry-'));
  const file = (name: string): string => join(directory, name);
  const run = execa({ cwd: directory });
  const host = `127.0.0.1:${await freePort()}`;
  const password = randomBytes(12).toString('hex');
  await run`openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key -out cert -subj /CN=registry -addext subjectAltName=IP:127.0.0.1`;
  // The registry accepts only bcrypt.
  const { stdout: hash } = await run('perl', ['-e', 'print crypt($ARGV[0], $ARGV[1])', password, `$2b$04$${'e'.repeat(22)}`]);
  await writeFile(file('htpasswd'), `tester:${hash}\n`);
  await writeFile(file('auth.json'), JSON.stringify({ auths: { [host]: { auth: Buffer.from(`tester:${password}`).toString('base64') } } }));
  const config = {
    version: 0.1,
    log: { level: 'error', accesslog: { disabled: true } },
    storage: { filesystem: { rootdirectory: file('data') } },
    auth: { htpasswd: { realm: 'test', path: file('htpasswd') } },
    http: { addr: host, tls: { certificate: file('cert'), key: file('key') } },
  };
  await writeFile(file('config.yml'), JSON.stringify(config));
  const server = run({ reject: false })`docker-registry serve config.yml`;
  const curl = (...args: string[]): Promise<{ stdout: string }> =>
    run('curl', ['--fail', '-sS', '--noproxy', '*', '--cacert', 'cert', '--user', `tester:${password}`, ...args]);
  await curl('--retry', '60', '--retry-connrefused', '--retry-delay', '1', `https://${host}/v2/`);

  return {
    host,
    caFile: file('cert'),
    keyFile: file('key'),
    credentialsFile: file('auth.json'),
    password,
    async pushChart(chart) {
      const [helm, output] = [await binaryOf('helm', NEW), await mkdtemp(file('chart-'))];
      await run`${helm} package ${chart} --destination ${output}`;
      const archive = join(output, (await readdir(output))[0]!);
      await run`${helm} push ${archive} oci://${host}/charts --ca-file cert --registry-config auth.json`;
    },
    async pushImage(archive, repository, tag) {
      const layout = await mkdtemp(file('image-'));
      await run`tar -xf ${archive} -C ${layout}`;
      const [base, blobs] = [`https://${host}/v2/${repository}`, join(layout, 'blobs/sha256')];
      for (const name of await readdir(blobs)) {
        const { stdout: upload } = await curl('-X', 'POST', '-w', '%header{location}', `${base}/blobs/uploads/`);
        await curl(
          '-X',
          'PUT',
          '-H',
          'content-type: application/octet-stream',
          '--data-binary',
          `@${join(blobs, name)}`,
          `${upload}&digest=sha256:${name}`,
        );
      }
      const index = JSON.parse(await readFile(join(layout, 'index.json'), 'utf8')) as {
        manifests: [{ digest: string; mediaType: string }];
      };
      const [{ digest, mediaType }] = index.manifests;
      await curl(
        '-X',
        'PUT',
        '-H',
        `content-type: ${mediaType}`,
        '--data-binary',
        `@${join(blobs, digest.slice(7))}`,
        `${base}/manifests/${tag}`,
      );
      return digest;
    },
    async stop() {
      server.kill('SIGKILL');
      await server;
    },
  };
}
