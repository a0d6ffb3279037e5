import { execFile } from 'node:child_process';
import { createPrivateKey } from 'node:crypto';
import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { certificatesIn, readImportedCa, type ImportedCaFiles } from '../../../src/pki/imported-ca.ts';
import { openState, type State } from '../../../src/pki/state.ts';
import type { CaName } from '../../../src/pki/types.ts';
import { company, type Company, type Made } from '../../helpers/company.ts';
import { spec } from '../../unit/pki/specs.ts';

const run = promisify(execFile);
let directory: string;
let acme: Company;
const opened: State[] = [];

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'slipway-given-'));
  acme = await company(directory);
});

afterAll(async () => {
  for (const state of opened) await state.close();
  await rm(directory, { recursive: true });
});

async function newState(): Promise<State> {
  const state = await openState(join(await mkdtemp(join(directory, 'state-')), 'prod.state'), { cluster: 'prod' });
  opened.push(state);
  return state;
}

const filesOf = ({ certificate, key }: Made): ImportedCaFiles => ({ certificate, key, chain: acme.root.certificate });
const use = async (state: State, name: CaName, files: ImportedCaFiles): Promise<void> =>
  state.installCa(name, await readImportedCa(name, files, Date.now()));
const advance = (state: State): Promise<void> => state.advance(new Set(['kubernetes']), new Map());

/** As a program with OpenSSL does that trusts these certificates, and is shown the others. */
async function accepts(trusted: string, shown: string): Promise<boolean> {
  const place = await mkdtemp(join(directory, 'verify-'));
  const [authority, leaf] = [join(place, 'ca.crt'), join(place, 'leaf.crt')];
  await writeFile(authority, trusted);
  await writeFile(leaf, shown);
  return run('openssl', ['verify', '-x509_strict', '-no-CApath', '-CAfile', authority, '-untrusted', leaf, leaf]).then(
    () => true,
    () => false,
  );
}

describe('an authority of a company', () => {
  test.each([
    ['P-256', ['-algorithm', 'EC', '-pkeyopt', 'ec_paramgen_curve:P-256']],
    ['P-384', ['-algorithm', 'EC', '-pkeyopt', 'ec_paramgen_curve:P-384']],
    ['RSA', ['-algorithm', 'RSA', '-pkeyopt', 'rsa_keygen_bits:2048']],
  ])('with a key of %s signs for hosts that trust it alone, and for clients that trust the root of the company', async (_, key) => {
    const state = await newState();
    await use(state, 'kubernetes', filesOf(await acme.authority('Acme Clusters', { key })));
    const { certificatePem } = await state.issue('cp-1', spec());
    const trusted = await state.caCertificate('kubernetes');
    expect(certificatesIn(trusted)).toHaveLength(1);
    expect(await accepts(trusted, certificatePem)).toBe(true);
    expect(await accepts(acme.root.certificate, certificatePem)).toBe(true);
    // Whoever has another certificate of the company is nobody here.
    const other = await acme.authority('Acme Mail');
    const eve = await acme.authority('system:masters', { under: other, extensions: ['basicConstraints=CA:FALSE'] });
    expect(await accepts(trusted, eve.certificate + other.certificate + acme.root.certificate)).toBe(false);
  });

  test('takes the place of another one while both are accepted, and makes place again', async () => {
    const state = await newState();
    await state.createCa('kubernetes');
    const first = await state.caCertificate('kubernetes');
    const old = (await state.issue('cp-1', spec())).certificatePem;
    await use(state, 'kubernetes', filesOf(await acme.authority('Acme Clusters')));
    expect(await state.caCertificate('kubernetes')).toBe(first);
    await advance(state);
    const both = await state.caCertificate('kubernetes');
    await advance(state);
    const leaf = (await state.issue('cp-1', spec())).certificatePem;
    expect(state.inventory().authorities.kubernetes!.ca!.name).toBe('Acme Clusters');
    // Pods that have read the first alone, too.
    for (const trusted of [first, both]) expect(await accepts(trusted, leaf)).toBe(true);
    expect(await accepts(both, old)).toBe(true);
    await advance(state);
    await advance(state);
    const given = await state.caCertificate('kubernetes');
    expect([await accepts(given, leaf), await accepts(given, old)]).toEqual([true, false]);

    await advance(state);
    await advance(state);
    const own = (await state.issue('cp-1', spec())).certificatePem;
    expect(state.inventory().authorities.kubernetes!.ca).toBeUndefined();
    expect(await accepts(given, own)).toBe(true);
    // What the company trusts does not grow by this.
    expect(await accepts(acme.root.certificate, own)).toBe(false);
  });

  test('that was given before the installation can be another one until then', async () => {
    const state = await newState();
    await use(state, 'kubernetes', filesOf(await acme.authority('Wrong')));
    await use(state, 'kubernetes', filesOf(await acme.authority('Right')));
    expect(state.inventory().authorities.kubernetes!.ca!.name).toBe('Right');
    expect(await readdir(join(state.directory, 'authorities'))).toHaveLength(3);
    expect(await accepts(await state.caCertificate('kubernetes'), (await state.issue('cp-1', spec())).certificatePem)).toBe(true);
  });

  test('signs for one authority of the cluster only', async () => {
    const state = await newState();
    const files = filesOf(await acme.authority('Acme Clusters'));
    await use(state, 'kubernetes', files);
    await expect(use(state, 'etcd', files)).rejects.toMatchObject({ code: 'CA_UNFIT', message: expect.stringContaining('kubernetes') });
  });

  test('is refused when it could not do it, with the reason', async () => {
    const good = await acme.authority('Good');
    const unfit = async (files: Partial<ImportedCaFiles>, name: CaName = 'kubernetes'): Promise<string> =>
      readImportedCa(name, { ...filesOf(good), ...files }, Date.now()).then(
        () => 'accepted',
        (error: { code: string; message: string }) =>
          `${error.code} ${error.message.replace(/.*cannot use this certificate as the \S+ CA: /, '')}`,
      );
    const made = async (...extensions: string[]): Promise<string> => unfit(filesOf(await acme.authority('Bad', { extensions })));
    const ca = 'basicConstraints=critical,CA:TRUE';
    expect({
      good: await unfit({}),
      leaf: await made('basicConstraints=CA:FALSE'),
      usage: await made(ca, 'keyUsage=digitalSignature'),
      purpose: await made(ca, 'extendedKeyUsage=serverAuth'),
      names: await made(ca, 'nameConstraints=critical,permitted;DNS:acme.example'),
      key: await unfit({ key: acme.root.key }),
      text: await unfit({ certificate: 'none' }),
      damaged: await unfit({ key: 'none' }),
      small: await unfit(filesOf(await acme.authority('Small', { key: ['-algorithm', 'RSA', '-pkeyopt', 'rsa_keygen_bits:1024'] }))),
      strange: await unfit(filesOf(await acme.authority('Strange', { key: ['-algorithm', 'ED25519'] }))),
      ended: await readImportedCa('etcd', filesOf(good), Date.now() + 2000 * 86_400_000).catch(
        (error: Error) => /expired/.exec(error.message)?.[0],
      ),
      chain: await unfit(filesOf(await acme.authority('Deep', { under: await acme.authority('Middle') }))),
      deep: await unfit({
        ...filesOf(await acme.authority('Deep', { under: good })),
        chain: good.certificate + acme.root.certificate,
      }),
      elsewhere: await unfit({ key: undefined }),
      kubelets: await unfit({ key: undefined }, 'kubelet-client'),
      etcd: await unfit({ key: undefined }, 'etcd'),
    }).toMatchInlineSnapshot(`
     {
       "chain": "CA_UNFIT the chain does not lead to a root: the issuer of Deep is missing",
       "damaged": "CA_UNFIT the key cannot be read",
       "deep": "CA_UNFIT Good allows too few subordinate CAs (path length 0)",
       "elsewhere": "CA_UNFIT it is not self-signed: HAProxy on the nodes, and programs with OpenSSL in pods, do not trust it on its own",
       "ended": "expired",
       "etcd": "accepted",
       "good": "accepted",
       "key": "CA_UNFIT the key does not match the certificate",
       "kubelets": "CA_UNFIT the control planes need its key: they renew kubelet client certificates automatically",
       "leaf": "CA_UNFIT it is not a CA (CA:FALSE)",
       "names": "CA_UNFIT it may only sign for some names (name constraints), but a cluster uses its own names",
       "purpose": "CA_UNFIT it is not allowed to sign for both servers and clients (extended key usage)",
       "small": "CA_UNFIT its key is rsa 1024",
       "strange": "CA_UNFIT its key is ed25519",
       "text": "CA_UNFIT its file has no certificate",
       "usage": "CA_UNFIT it is not allowed to sign certificates (key usage)",
     }
    `);
  });
});

describe('an authority whose key is elsewhere', () => {
  test('gets requests, and what comes back signed is given out with its key', async () => {
    const state = await newState();
    const ca = await acme.authority('Acme etcd');
    await use(state, 'etcd', { certificate: ca.certificate });
    const etcd = spec({ name: 'etcd-server', authority: 'etcd', usages: ['server', 'client'], organizations: ['members'] });
    await expect(state.issue('cp-1', etcd)).rejects.toMatchObject({
      code: 'CERTIFICATES_UNSIGNED',
      hint: expect.stringMatching(/certs requests.*certs import/),
    });
    const request = await state.request('cp-1', etcd);
    expect(await state.request('cp-1', etcd)).toBe(request);
    expect([...(await state.openRequests())]).toEqual([['cp-1/etcd-server', request]]);

    const signed = await acme.sign(request, ca);
    expect(await state.takeSigned(new Map([['a.crt', signed + ca.certificate]]))).toEqual(['cp-1/etcd-server']);
    expect(await state.openRequests()).toEqual(new Map());
    await state.close();
    // Whatever happens to the run that gives it out: it is there for the next.
    for (const _ of [1, 2]) {
      const { certificatePem, keyPem } = await state.issue('cp-1', etcd);
      expect(certificatesIn(certificatePem)[0]!.checkPrivateKey(createPrivateKey(keyPem))).toBe(true);
      expect(await accepts(acme.root.certificate, certificatePem)).toBe(true);
    }
    await state.close();
    const again = await openState(state.directory, { cluster: 'prod' });
    expect(again.inventory()).toEqual(state.inventory());
    // Another name on the host: the old answer is none to that.
    await expect(again.issue('cp-1', { ...etcd, dnsNames: ['new'] })).rejects.toMatchObject({ code: 'CERTIFICATES_UNSIGNED' });
    await again.close();
  });

  test('takes nothing that was not asked for, and then none of all', async () => {
    const state = await newState();
    const [ca, other] = [await acme.authority('Acme etcd'), await acme.authority('Other')];
    await use(state, 'etcd', { certificate: ca.certificate });
    const wanted = spec({ name: 'etcd-server', authority: 'etcd', dnsNames: ['cp-1'], ipAddresses: [] });
    const request = await state.request('cp-1', wanted);
    const good = await acme.sign(await state.request('cp-2', wanted), ca);
    const refused = async (text: string): Promise<string> =>
      state.takeSigned(new Map([['a.crt', text]])).then(
        () => 'taken',
        (error: Error) => error.message,
      );
    const san = 'subjectAltName=DNS:cp-1';
    expect({
      nothing: await refused('none'),
      another: await refused(other.certificate),
      issuer: await refused(await acme.sign(request, other)),
      names: await refused(await acme.sign(request, ca, { extensions: ['subjectAltName=DNS:cp-3'] })),
      usage: await refused(await acme.sign(request, ca, { extensions: [san] })),
      authority: await refused(await acme.sign(request, ca, { extensions: ['basicConstraints=CA:TRUE'] })),
    }).toMatchInlineSnapshot(`
     {
       "another": "a.crt contains no requested certificate",
       "authority": "a.crt: the certificate cp-1/etcd-server is a CA certificate",
       "issuer": "a.crt: the certificate cp-1/etcd-server was signed by C=DE, O=Acme, OU=IT, CN=Other, which is not the expected CA",
       "names": "a.crt: the certificate cp-1/etcd-server lacks requested names (dns:cp-1)",
       "nothing": "a.crt contains no requested certificate",
       "usage": "a.crt: the certificate cp-1/etcd-server lacks a requested usage (extended key usage)",
     }
    `);
    await expect(
      state.takeSigned(
        new Map([
          ['good.crt', good],
          ['bad.crt', 'none'],
        ]),
      ),
    ).rejects.toMatchObject({ code: 'CERTIFICATE_UNFIT' });
    expect((await state.openRequests()).size).toBe(2);
    expect(await readFile(join(state.directory, 'inventory.json'), 'utf8')).not.toContain('PRIVATE');
  });
});
