import { randomBytes } from 'node:crypto';
import { chmod, mkdir, readFile, readdir, stat, writeFile } from 'node:fs/promises';
import { createServer as createHttpServer, request as httpRequest } from 'node:http';
import https from 'node:https';
import { connect, type AddressInfo, type Socket } from 'node:net';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { inspect } from 'node:util';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { execa } from 'execa';
import { artifactsFor } from '../../../src/artifacts/catalog.ts';
import { digestKey, digests } from '../../../src/artifacts/release/digests.ts';
import { getText, unreachable } from '../../../src/artifacts/release/http.ts';
import { publishedAt } from '../../../src/artifacts/release/layout.ts';
import { releaseSource, type ReleaseOptions } from '../../../src/artifacts/release/source.ts';
import { autoSource, sourceFor } from '../../../src/artifacts/sources.ts';
import { createStore, type Store } from '../../../src/artifacts/store.ts';
import type { ArtifactProgress } from '../../../src/artifacts/source.ts';
import type { Artifact } from '../../../src/artifacts/types.ts';
import { sha256Of } from '../../../src/base/digest.ts';
import { closeServer, releaseServer, type ReleaseServer } from './release-server.ts';
import { scratch, textSource, tool } from './fixture.ts';

let directory: string;
let remove: () => Promise<void>;
let server: ReleaseServer;

beforeEach(async () => {
  ({ path: directory, remove } = await scratch());
  server = await releaseServer({});
});
afterEach(async () => {
  await server.close();
  await remove();
});

const amd64 = artifactsFor({ kubernetesVersion: '1.36.3', arch: 'amd64' });
const named = (name: string) => amd64.find((artifact) => artifact.name === name)!;
const kubelet = named('kubelet');
const kubeletPath = 'dl.k8s.io/release/v1.36.3/bin/linux/amd64/kubelet';

/** As if the catalog had no digest of anything: what the server has is made up. */
function storeOf(options: ReleaseOptions = {}): Store {
  return createStore({
    cacheDirectory: join(directory, 'cache'),
    source: releaseSource({ mirror: server.url, environment: {}, pausesMs: [1, 1], digests: {}, ...options }),
  });
}

/** Serves a download of the release sites, with its checksum in the form that the site has. */
async function publish(name: string, artifact: Artifact = named(name)): Promise<Record<string, Buffer>> {
  const place = publishedAt(artifact);
  if (place.kind !== 'download') throw new Error('not a download');
  const files = Object.fromEntries(artifact.files.map((file) => [file, randomBytes(200_000)]));
  let bytes = files[artifact.files[0]!]!;
  if (place.members) {
    const root = join(directory, `release-${name}`);
    for (const [file, member] of Object.entries(place.members)) {
      await mkdir(join(root, member, '..'), { recursive: true });
      await writeFile(join(root, member), files[file]!);
      await chmod(join(root, member), 0o755);
    }
    await execa('tar', ['-czf', `${root}.tgz`, '-C', root, '.']);
    bytes = await readFile(`${root}.tgz`);
  }
  const asset = place.url.slice(place.url.lastIndexOf('/') + 1);
  const texts = {
    bare: sha256Of(bytes),
    sums: `${'0'.repeat(64)}  other\n${sha256Of(bytes)}  ${asset}\n`,
    github: JSON.stringify({ assets: [{ name: asset, digest: `sha256:${sha256Of(bytes)}` }] }),
  };
  server.files.set(place.url.replace('https://', ''), bytes);
  server.files.set(place.checksum.url.replace('https://', ''), Buffer.from(texts[place.checksum.form]));
  return files;
}

/** Waits until a part of a download is on the disk. */
async function somethingKept(): Promise<void> {
  const partial = join(directory, 'cache', 'partial');
  for (;;) {
    const names = await readdir(partial).catch(() => []);
    const sizes = await Promise.all(names.map(async (name) => (name.includes('.') ? 0 : (await stat(join(partial, name))).size)));
    if (sizes.some((size) => size > 0)) return;
    await nextTurn();
  }
}

describe('releases', () => {
  test('are downloaded, checked and taken apart, each as its site publishes it', async () => {
    const names = amd64.map(({ name }) => name).filter((name) => !name.startsWith('image-'));
    const published = new Map<string, Record<string, Buffer>>();
    for (const name of names) published.set(name, await publish(name));
    const events: ArtifactProgress[] = [];
    const locked = await storeOf().resolve(names.map(named), { onProgress: (event) => events.push(event) });
    for (const { name, files } of locked)
      expect(files).toEqual(Object.fromEntries(Object.entries(published.get(name)!).map(([file, bytes]) => [file, sha256Of(bytes)])));
    expect(locked.find(({ name }) => name === 'kubelet')!.source).toBe(`${server.url}/${kubeletPath}`);
    for (const state of ['started', 'finished']) expect(events.filter((event) => event.state === state)).toHaveLength(names.length);
    expect(events.some(({ bytes }) => bytes && bytes.done === bytes.total)).toBe(true);
  });

  test('go on where the connection was cut', async () => {
    const files = await publish('kubelet');
    server.cut.set(kubeletPath, somethingKept);
    const [locked] = await storeOf().resolve([kubelet]);
    expect(locked!.files['kubelet']).toBe(sha256Of(files['kubelet']!));
    const ranges = server.seen.filter(({ path }) => path === kubeletPath).map(({ range }) => range);
    expect(ranges).toEqual([undefined, expect.stringMatching(/^bytes=[1-9]\d*-$/)]);
  });

  test('go on where an interrupted program stopped', async () => {
    const files = await publish('kubelet');
    const controller = new AbortController();
    const onProgress = ({ bytes }: ArtifactProgress): void => void (bytes && controller.abort());
    await expect(storeOf().resolve([kubelet], { signal: controller.signal, onProgress })).rejects.toMatchObject({ code: 'ABORTED' });
    const [locked] = await storeOf().resolve([kubelet]);
    expect(locked!.files['kubelet']).toBe(sha256Of(files['kubelet']!));
    expect(await readdir(join(directory, 'cache', 'partial'))).toEqual([]);
  });

  test('start again when the file was replaced meanwhile', async () => {
    const files = await publish('kubelet');
    const right = server.files.get(kubeletPath)!;
    server.files.set(kubeletPath, randomBytes(300_000));
    server.cut.set(kubeletPath, somethingKept);
    server.intercept = (request) => {
      if (request.headers.range) server.files.set(kubeletPath, right);
      return false;
    };
    const [locked] = await storeOf().resolve([kubelet]);
    expect(locked!.files['kubelet']).toBe(sha256Of(files['kubelet']!));
  });

  test('with other bytes than the published checksum are refused and not kept', async () => {
    await publish('kubelet');
    server.files.set(kubeletPath, Buffer.from('not a kubelet'));
    await expect(storeOf().resolve([kubelet])).rejects.toMatchObject({
      code: 'ARTIFACT_CHECKSUM_MISMATCH',
      category: 'failed',
      evidence: expect.stringContaining(sha256Of('not a kubelet')),
    });
    expect(await readdir(join(directory, 'cache', 'partial'))).toEqual([]);
  });

  test.each([
    [404, 'ARTIFACT_NOT_FOUND', 'failed', 1],
    [403, 'ARTIFACT_NOT_FOUND', 'failed', 1],
    [503, 'ARTIFACT_SOURCE_UNREACHABLE', 'unreachable', 3],
  ])('that answer %i end in %s (%s) after %i attempts', async (status, code, category, attempts) => {
    server.intercept = (_, response) => Boolean(response.writeHead(status).end());
    await expect(storeOf().resolve([kubelet])).rejects.toMatchObject({ code, category });
    expect(server.seen).toHaveLength(attempts);
  });

  test('that would fill the disk are given up, and nothing of them is kept', async () => {
    await publish('kubelet');
    server.intercept = (request, response) => {
      if (request.url !== `/${kubeletPath}`) return false;
      response.writeHead(200, { 'content-length': 3 * 2 ** 30 }).write('kubelet');
      return true;
    };
    await expect(storeOf().resolve([kubelet])).rejects.toMatchObject({
      code: 'ARTIFACT_DOWNLOAD_INVALID',
      evidence: 'it has more than 2147483648 bytes',
    });
    expect(await readdir(join(directory, 'cache', 'partial'))).toEqual([]);
  });

  test('behind a page that a proxy made up are told from a checksum', async () => {
    server.files.set(`${kubeletPath}.sha256`, Buffer.from('<html>Please sign in</html>'));
    await expect(storeOf().resolve([kubelet])).rejects.toMatchObject({
      code: 'ARTIFACT_DOWNLOAD_INVALID',
      evidence: expect.stringContaining('Please sign in'),
    });
  });

  test('of a mirror with a password are asked for with it, and nothing shows it', async () => {
    await publish('kubelet');
    await expect(storeOf({ user: 'me' }).resolve([kubelet])).rejects.toMatchObject({ code: 'ENVIRONMENT_INVALID' });
    const store = storeOf({ user: 'me', password: 'hunter2', pausesMs: [] });
    const [locked] = await store.resolve([kubelet]);
    expect(locked!.source).toBe(`${server.url}/${kubeletPath}`);
    expect(new Set(server.seen.map(({ authorization }) => authorization))).toEqual(
      new Set([`Basic ${Buffer.from('me:hunter2').toString('base64')}`]),
    );
    const error: unknown = await store.resolve([named('runc')]).catch((thrown: unknown) => thrown);
    expect(error).toMatchObject({ code: 'ARTIFACT_NOT_FOUND' });
    expect(inspect(error, { depth: 9 })).not.toContain('hunter2');
  });

  test('of a mirror that hands a redirect on say how they came to the other site', async () => {
    server.intercept = (_, response) => Boolean(response.writeHead(302, { location: 'http://127.0.0.1:1/asset' }).end());
    await expect(storeOf().resolve([kubelet])).rejects.toMatchObject({
      code: 'ARTIFACT_SOURCE_UNREACHABLE',
      message: expect.stringContaining(`${new URL(server.url).host} redirects to 127.0.0.1:1, and 127.0.0.1:1 cannot be used`),
      hint: expect.stringContaining('follow redirects itself'),
    });
  });

  test('stop together when one of them fails, and the error is that one’s', async () => {
    await publish('kubectl');
    await expect(storeOf().resolve([named('kubectl'), kubelet])).rejects.toMatchObject({ code: 'ARTIFACT_NOT_FOUND' });
  });
});

describe('what the catalog has a digest of', () => {
  test('needs no word of the site, and nothing is said of it', async () => {
    const files = await publish('kubelet');
    server.files.delete(`${kubeletPath}.sha256`);
    const events: ArtifactProgress[] = [];
    const store = storeOf({ digests: { [digestKey(kubelet)]: sha256Of(files['kubelet']!) } });
    await store.resolve([kubelet], { onProgress: (event) => events.push(event) });
    expect(server.seen.map(({ path }) => path)).toEqual([kubeletPath]);
    expect(events.at(-1)).toMatchObject({ state: 'finished', detail: undefined });
  });

  test('is refused with other bytes, although the site vouches for them, and nothing of it is kept', async () => {
    await publish('kubelet');
    const store = storeOf({ digests });
    await expect(store.resolve([kubelet])).rejects.toMatchObject({
      code: 'ARTIFACT_CHECKSUM_MISMATCH',
      message: `${server.url}/${kubeletPath} does not match the Slipway catalog`,
      evidence: expect.stringContaining(`expected ${digests[digestKey(kubelet)]}`),
    });
    expect(await store.here(kubelet)).toBeUndefined();
    expect(await readdir(join(directory, 'cache', 'partial'))).toEqual([]);
  });

  test('is not all: what only its site vouches for is named', async () => {
    await publish('kubelet');
    const events: ArtifactProgress[] = [];
    await storeOf().resolve([kubelet], { onProgress: (event) => events.push(event) });
    expect(events.at(-1)).toMatchObject({ state: 'finished', detail: 'not independently verified' });
  });
});

describe('what only the lock has a digest of', () => {
  const flanneld = named('flanneld');
  const withLock = (cache: string): Store =>
    createStore({
      cacheDirectory: join(directory, cache),
      source: releaseSource({ mirror: server.url, environment: {}, pausesMs: [], digests: {} }),
      lockPath: join(directory, 'cluster.lock'),
    });

  test('needs no word of the site, unless it comes in an archive', async () => {
    for (const name of ['flanneld', 'etcd']) await publish(name);
    const locked = await withLock('first').resolve([flanneld, named('etcd')]);
    server.intercept = (request, response) => request.url!.startsWith('/api.github.com/') && Boolean(response.writeHead(403).end());
    const events: ArtifactProgress[] = [];
    expect(await withLock('second').resolve([flanneld, named('etcd')], { onProgress: (event) => events.push(event) })).toEqual(locked);
    expect(events.findLast(({ artifact }) => artifact === flanneld)).toMatchObject({ state: 'finished', detail: undefined });
  });

  test('is refused with other bytes, until it is locked anew', async () => {
    await publish('flanneld');
    await withLock('first').resolve([flanneld]);
    await publish('flanneld');
    await expect(withLock('second').resolve([flanneld])).rejects.toThrow('does not match cluster.lock');
    await withLock('second').resolve([flanneld], { lock: 'replace' });
  });

  describe('and a mirror has altered once, with its checksum,', () => {
    const etcd = named('etcd');
    const mismatch = { code: 'ARTIFACT_LOCK_MISMATCH' };
    let locked: unknown;
    beforeEach(async () => {
      await publish('etcd');
      const right = new Map(server.files);
      locked = await withLock('first').resolve([etcd]);
      await publish('etcd');
      await expect(withLock('second').resolve([etcd])).rejects.toMatchObject(mismatch);
      server.files = right;
    });

    test.each(['extend', 'replace'] as const)('is asked for again (%s)', async (lock) => {
      expect(await withLock('second').resolve([etcd], { lock })).toEqual(locked);
    });

    test('is asked for again by a comparison, which is all that a plan makes', async () => {
      expect(await withLock('second').compare([etcd])).toEqual([]);
    });

    test('is still refused, and not locked, while the mirror cannot be asked', async () => {
      server.intercept = (_, response) => Boolean(response.writeHead(503).end());
      await expect(withLock('second').compare([etcd])).rejects.toMatchObject(mismatch);
      await expect(withLock('second').resolve([etcd])).rejects.toMatchObject(mismatch);
      await expect(withLock('second').resolve([etcd], { lock: 'replace' })).rejects.toMatchObject({ code: 'ARTIFACT_SOURCE_UNREACHABLE' });
    });
  });

  test('is the way around the limit that GitHub sets to questions', async () => {
    const headers = { 'x-ratelimit-remaining': '0', 'x-ratelimit-reset': Date.UTC(2026, 10, 21, 12, 30) / 1000 };
    server.intercept = (_, response) => Boolean(response.writeHead(403, headers).end());
    await expect(withLock('first').resolve([flanneld])).rejects.toMatchObject({
      code: 'ARTIFACT_SOURCE_UNREACHABLE',
      message: expect.stringContaining('rate limit for this address is used up until 12:30 UTC'),
      hint: expect.stringContaining('cluster.lock'),
    });
  });
});

describe('a signature', () => {
  const identity = 'krel-staging@k8s-releng-prod.iam.gserviceaccount.com';

  /** In the place of cosign, which would ask sigstore who signed when: whether the file was signed by the certificate's key, for the identity. */
  const cosign = `#!/bin/sh
set -e
test "$1 $2 $4 $6 $8" = 'verify-blob --signature --certificate --certificate-identity --certificate-oidc-issuer'
base64 -d "$5" >"$5.pem"
base64 -d "$3" >"$3.der"
openssl x509 -in "$5.pem" -noout -ext subjectAltName | grep -q "email:$7"
openssl x509 -in "$5.pem" -noout -pubkey >"$5.key"
openssl dgst -sha256 -verify "$5.key" -signature "$3.der" "\${10}" >&2
`;

  /** Signs what the server has as kubelet, the way Kubernetes does. */
  async function sign(email: string): Promise<void> {
    const at = (name: string): string => join(directory, name);
    await writeFile(at('signed'), server.files.get(kubeletPath)!);
    await execa('openssl', ['req', '-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-days', '1', '-subj', '/', '-addext', `subjectAltName=email:${email}`, '-keyout', at('key'), '-out', at('cert')]); // prettier-ignore
    await execa('openssl', ['dgst', '-sha256', '-sign', at('key'), '-out', at('sig'), at('signed')]);
    for (const file of ['sig', 'cert'])
      server.files.set(`${kubeletPath}.${file}`, Buffer.from((await readFile(at(file))).toString('base64')));
  }

  beforeEach(async () => {
    await publish('kubelet');
    await writeFile(join(directory, 'cosign'), cosign, { mode: 0o755 });
  });
  const signed = () => storeOf({ verifySignatures: true, environment: { PATH: `${directory}:${process.env['PATH']}` } });

  test('that upstream made lets a binary in, also one that is here without', async () => {
    await storeOf().resolve([kubelet]);
    await sign(identity);
    await signed().resolve([kubelet]);
    expect(server.seen.map(({ path }) => path)).toEqual(expect.arrayContaining([`${kubeletPath}.sig`, `${kubeletPath}.cert`]));
  });

  test('of somebody else, or of another file, keeps it out', async () => {
    await sign('somebody@example.com');
    const refused = { code: 'ARTIFACT_SIGNATURE_INVALID', category: 'refused', message: expect.stringContaining(identity) };
    await expect(signed().resolve([kubelet])).rejects.toMatchObject(refused);
    await sign(identity);
    await publish('kubelet');
    await expect(signed().resolve([kubelet])).rejects.toMatchObject({
      ...refused,
      evidence: expect.stringMatching(/Verification failure/i),
    });
    expect(await signed().here(kubelet)).toBeUndefined();
  });

  test('cannot be checked without cosign', async () => {
    await sign(identity);
    await expect(
      storeOf({ verifySignatures: true, environment: { PATH: join(directory, 'none') } }).resolve([kubelet]),
    ).rejects.toMatchObject({
      code: 'ARTIFACT_TOOL_MISSING',
      message: expect.stringContaining('cosign'),
    });
  });
});

describe('an image of a registry', () => {
  const json = (value: unknown): Buffer => Buffer.from(JSON.stringify(value));
  const describeBlob = (mediaType: string, bytes: Buffer) => ({ mediaType, digest: `sha256:${sha256Of(bytes)}`, size: bytes.length });
  const layer = randomBytes(50_000);
  const config = json({ architecture: 'amd64', os: 'linux' });
  const manifest = json({
    schemaVersion: 2,
    mediaType: 'application/vnd.oci.image.manifest.v1+json',
    config: describeBlob('application/vnd.oci.image.config.v1+json', config),
    layers: [describeBlob('application/vnd.oci.image.layer.v1.tar+gzip', layer)],
  });
  const index = json({
    schemaVersion: 2,
    manifests: [
      {
        ...describeBlob('application/vnd.oci.image.manifest.v1+json', Buffer.from('{}')),
        platform: { os: 'linux', architecture: 'arm64' },
      },
      { ...describeBlob('application/vnd.oci.image.manifest.v1+json', manifest), platform: { os: 'linux', architecture: 'amd64' } },
    ],
  });
  const base = 'registry.k8s.io/v2/coredns/coredns';
  const coredns = named('image-coredns');

  beforeEach(() => {
    server.files.set(`${base}/manifests/v1.15.0`, index);
    for (const blob of [manifest, config, layer])
      server.files.set(`${base}/${blob === manifest ? 'manifests' : 'blobs'}/sha256:${sha256Of(blob)}`, blob);
  });

  test('is pulled for the architecture asked for, with a token where one is needed, into an archive with its digests', async () => {
    server.files.set('token', json({ token: 'let-me-in' }));
    server.intercept = (request, response) => {
      if (request.url!.startsWith('/token') || request.headers.authorization === 'Bearer let-me-in') return false;
      response
        .writeHead(401, {
          'www-authenticate': `Bearer realm="${server.url}/token",service="registry",scope="repository:coredns/coredns:pull"`,
        })
        .end();
      return true;
    };
    const store = storeOf();
    const [locked] = await store.resolve([coredns]);
    expect(locked!.source).toBe(`${server.url} registry.k8s.io/coredns/coredns:v1.15.0`);

    const archive = await store.path(locked!, 'image-coredns.tar');
    // A layer is random bytes, the last of which may be a line's end.
    const member = async (name: string) =>
      (await execa('tar', ['-xOf', archive, name], { encoding: 'buffer', stripFinalNewline: false })).stdout;
    const found = JSON.parse(Buffer.from(await member('index.json')).toString());
    expect(found.manifests).toEqual([
      {
        ...describeBlob('application/vnd.oci.image.manifest.v1+json', manifest),
        platform: { architecture: 'amd64', os: 'linux' },
        annotations: {
          'io.containerd.image.name': 'registry.k8s.io/coredns/coredns:v1.15.0',
          'org.opencontainers.image.ref.name': 'v1.15.0',
        },
      },
    ]);
    for (const blob of [manifest, config, layer]) expect(Buffer.from(await member(`blobs/sha256/${sha256Of(blob)}`))).toEqual(blob);
  });

  test.each([
    ['that mirror', true],
    ['another server', false],
  ])('of a mirror with a password has its token from %s, which is shown the login: %s', async (_, isOwn) => {
    const other = await releaseServer({});
    const issuer = isOwn ? server : other;
    issuer.files.set('token', json({ token: 'let-me-in' }));
    server.intercept = ({ url, headers }, response) =>
      !url!.startsWith('/token') &&
      headers.authorization !== 'Bearer let-me-in' &&
      Boolean(response.writeHead(401, { 'www-authenticate': `Bearer realm="${issuer.url}/token"` }).end());
    await storeOf({ user: 'me', password: 'hunter2' })
      .resolve([coredns])
      .finally(() => other.close());
    const logins = issuer.seen.filter(({ path }) => path.includes('token')).map(({ authorization }) => authorization);
    expect(new Set(logins)).toEqual(new Set([isOwn ? `Basic ${btoa('me:hunter2')}` : undefined]));
  });

  test('tells how to give a login to a mirror that wants one', async () => {
    server.intercept = (_, response) => Boolean(response.writeHead(401, { 'www-authenticate': 'Basic realm="mirror"' }).end());
    await expect(storeOf().resolve([coredns])).rejects.toMatchObject({ hint: expect.stringContaining('SLIPWAY_MIRROR_PASSWORD') });
  });

  test('is refused when a manifest or a layer is not what its digest says', async () => {
    server.files.set(`${base}/manifests/sha256:${sha256Of(manifest)}`, Buffer.from('{}'));
    await expect(storeOf().resolve([coredns])).rejects.toMatchObject({ code: 'ARTIFACT_IMAGE_INVALID' });
    server.files.set(`${base}/manifests/sha256:${sha256Of(manifest)}`, manifest);
    server.files.set(`${base}/blobs/sha256:${sha256Of(layer)}`, randomBytes(50_000));
    await expect(storeOf().resolve([coredns])).rejects.toMatchObject({ code: 'ARTIFACT_CHECKSUM_MISMATCH' });
  });

  test('is refused when its manifest is not that of the catalog', async () => {
    const key = digestKey(coredns);
    await expect(storeOf({ digests }).resolve([coredns])).rejects.toMatchObject({
      code: 'ARTIFACT_CHECKSUM_MISMATCH',
      message: 'registry.k8s.io/coredns/coredns:v1.15.0 does not match the Slipway catalog',
      evidence: `expected ${digests[key]}, got ${sha256Of(manifest)}`,
    });
    await storeOf({ digests: { [key]: sha256Of(manifest) } }).resolve([coredns]);
  });

  test('may be pinned by the digest of its index', async () => {
    const store = storeOf({ digests: { [digestKey(coredns)]: sha256Of(index) } });
    server.files.set(`${base}/manifests/v1.15.0`, Buffer.concat([index, Buffer.from('\n')]));
    await expect(store.resolve([coredns])).rejects.toMatchObject({ code: 'ARTIFACT_CHECKSUM_MISMATCH' });
    server.files.set(`${base}/manifests/v1.15.0`, index);
    await expect(store.resolve([coredns])).resolves.toMatchObject([{ name: 'image-coredns' }]);
  });

  test('is refused when the registry has none for the architecture', async () => {
    const arch = 'arm64' as const;
    server.files.set(`${base}/manifests/v1.15.0`, json({ schemaVersion: 2, manifests: [JSON.parse(index.toString()).manifests[1]] }));
    await expect(storeOf().resolve([{ ...coredns, arch }])).rejects.toMatchObject({
      code: 'ARTIFACT_IMAGE_INVALID',
      message: expect.stringContaining('linux/arm64'),
    });
  });
});

describe('a proxy from the environment', () => {
  test('carries plain requests, with its credentials', async () => {
    server.files.set('file', Buffer.from('content'));
    const asked: unknown[] = [];
    const proxy = createHttpServer((request, response) => {
      asked.push([request.url, request.headers['proxy-authorization']]);
      httpRequest(request.url!.replace('mirror.example.com', new URL(server.url).host), (reply) => reply.pipe(response)).end();
    });
    await new Promise<void>((done) => proxy.listen(0, '127.0.0.1', done));
    const environment = { http_proxy: `http://me:p%40ss-5%off@127.0.0.1:${(proxy.address() as AddressInfo).port}` };
    expect(await getText('http://mirror.example.com/file', { environment })).toBe('content');
    expect(asked).toEqual([['http://mirror.example.com/file', `Basic ${Buffer.from('me:p@ss-5%off').toString('base64')}`]]);
    await closeServer(proxy);
  });

  test('tunnels encrypted requests, and the certificate is still the server’s own', async () => {
    const [key, cert] = [join(directory, 'key'), join(directory, 'cert')];
    await execa('openssl', ['req', '-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-days', '1', '-subj', '/CN=dl.example.com', '-addext', 'subjectAltName=DNS:dl.example.com', '-keyout', key, '-out', cert]); // prettier-ignore
    const secure = https.createServer({ key: await readFile(key), cert: await readFile(cert) }, (_, response) => response.end('encrypted'));
    await new Promise<void>((done) => secure.listen(0, '127.0.0.1', done));
    const asked: unknown[] = [];
    const open: Socket[] = [];
    const proxy = createHttpServer().on('connect', (request, socket: Socket) => {
      asked.push(request.url);
      const onward = connect((secure.address() as AddressInfo).port, '127.0.0.1', () => {
        socket.write('HTTP/1.1 200 Connection established\r\n\r\n');
        socket.pipe(onward).pipe(socket);
      });
      open.push(socket, onward);
    });
    await new Promise<void>((done) => proxy.listen(0, '127.0.0.1', done));
    const environment = { HTTPS_PROXY: `http://127.0.0.1:${(proxy.address() as AddressInfo).port}` };
    try {
      await expect(getText('https://dl.example.com/file', { environment })).rejects.toMatchObject({
        code: 'ARTIFACT_SOURCE_UNREACHABLE',
        message: expect.stringContaining('self-signed certificate'),
      });
      https.globalAgent.options.ca = await readFile(cert);
      expect(await getText('https://dl.example.com/file', { environment })).toBe('encrypted');
      expect(asked).toEqual(['dl.example.com:443', 'dl.example.com:443']);
    } finally {
      delete https.globalAgent.options.ca;
      open.forEach((socket) => socket.destroy());
      await closeServer(proxy);
      await closeServer(secure);
    }
  });
});

describe('an artifact with a source of its own', () => {
  test('comes from there, and all others do not', async () => {
    // Of these versions the catalog knows nothing.
    const [one, two] = ['kubelet', 'runc'].map((name) => ({ ...named(name), version: '0.0.1' })) as [Artifact, Artifact];
    await publish('kubelet', one);
    await publish('runc', two);
    const other = await releaseServer(Object.fromEntries(server.files));
    try {
      const source = sourceFor({ source: { mirror: server.url }, overrides: { runc: { mirror: other.url } } }, {});
      const locked = await createStore({ cacheDirectory: join(directory, 'cache'), source }).resolve([one, two]);
      const origins = Object.fromEntries(locked.map((entry) => [entry.name, new URL(entry.source).origin]));
      expect(origins).toEqual({ kubelet: server.url, runc: other.url });
      expect(server.seen.filter(({ path }) => path.includes('runc'))).toEqual([]);
      expect(other.seen.filter(({ path }) => path.includes('kubelet'))).toEqual([]);
    } finally {
      await other.close();
    }
  });
});

describe('the automatic source', () => {
  const at = (reachable: boolean, lockPath?: string) => {
    const [release, go] = [textSource({ tool: 'released' }), textSource({ tool: 'built' })];
    const named = {
      release: { ...release, identify: async () => ({ source: 'https://dl', recipe: '' }) },
      go: { ...go, identify: async () => ({ source: 'go:tool', recipe: '' }) },
    };
    const obstacle = async () => (reachable ? undefined : unreachable(new URL('https://dl'), 'it answered 403'));
    const source = autoSource({ release: bound(named.release), go: bound(named.go), obstacle });
    return createStore({ cacheDirectory: join(directory, `auto-${reachable}`), source, lockPath });
  };
  /** What a text source delivers under the name that it goes by. */
  function bound(source: ReturnType<typeof textSource>) {
    const fetch = source.fetch;
    source.fetch = (wanted, options) =>
      fetch.call(source, wanted, {
        ...options,
        deliver: async (fetched) => options.deliver({ ...fetched, source: (await source.identify(wanted[0]!)).source }),
      });
    return source;
  }

  test('takes releases where they can be reached, and builds where not', async () => {
    const [released] = await at(true).resolve([tool]);
    expect(released).toMatchObject({ source: 'https://dl', files: { tool: sha256Of('released') } });
    const [built] = await at(false).resolve([tool]);
    expect(built).toMatchObject({ source: 'go:tool', files: { tool: sha256Of('built') } });
  });

  test('stays with what the lock was made from', async () => {
    const lockPath = join(directory, 'cluster.lock');
    const [built] = await at(false, lockPath).resolve([tool]);
    expect(await at(true, lockPath).resolve([tool])).toEqual([built]);
  });

  test.each([true, false])('does so too when the lock is written anew (made from releases: %s)', async (reachable) => {
    const lockPath = join(directory, 'cluster.lock');
    const before = await at(reachable, lockPath).resolve([tool]);
    expect(await at(!reachable, lockPath).resolve([tool], { lock: 'replace' })).toEqual(before);
  });
});
