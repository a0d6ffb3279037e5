// What a fresh Debian machine with Node and Go needs before tests can run. Plain Node: this file installs zx before it can use it.
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

export const root = join(import.meta.dirname, '..');

/** The Debian packages of each level of tests, and of each need in test/areas.mjs. */
const packages = {
  unit: ['acl', 'openssl', 'zstd', 'openssh-client', 'busybox', 'shellcheck', 'rust-coreutils'],
  integration: [
    'busybox',
    'curl',
    'openssl',
    'zstd',
    'openssh-client',
    'openssh-server',
    'sudo',
    'iproute2',
    'iptables',
    'jq',
    'nftables',
    'tmux',
    'perl',
    'python3',
  ],
  go: ['gcc', 'libc6-dev', 'libseccomp-dev'],
  demo: ['mmdebstrap', 'systemd-container', 'debian-archive-keyring', 'iproute2', 'iptables', 'openssh-client', 'zstd'],
};
packages.integration.push(...packages.go);
packages.core = [...packages.demo, ...packages.integration];
packages.area = [...packages.core, 'e2fsprogs', 'docker-registry'];
packages['virtual-machine'] = ['e2fsprogs', 'qemu-system-x86'];
packages.soak = [...packages.area, ...packages['virtual-machine'], 'chromium'];
packages.bench = [...packages.area, 'acct'];

/** Says what is being done, and afterwards how long it took. */
export async function step(title, work) {
  console.log(`== ${title}`);
  const start = performance.now();
  const result = await work();
  const seconds = (performance.now() - start) / 1000;
  if (seconds >= 1) console.log(`   ${title}: ${seconds.toFixed(0)} s`);
  return result;
}

export function requireNode() {
  const [major, minor] = process.versions.node.split('.').map(Number);
  if (major > 20 || (major === 20 && minor >= 19)) return;
  throw new Error(`Node.js 20.19 or newer is needed, this is ${process.versions.node}`);
}

/**
 * `npm ci` when node_modules is missing or is not what package-lock.json says. A registry that lacks the optional packages of other systems
 * leaves a lock file that `npm ci` calls out of sync; `npm install` then installs the same, locked versions.
 */
export async function installDependencies() {
  const stale = staleDependency();
  if (stale === undefined) return;
  await step(`npm ci (${stale})`, () => {
    const { status, stdout, stderr } = spawnSync('npm', ['ci', '--no-audit', '--no-fund', '--loglevel', 'error'], {
      cwd: root,
      encoding: 'utf8',
    });
    if (status === 0) return;
    if (!stderr?.includes('EUSAGE')) throw new Error('npm ci failed', { cause: new Error(`${stdout}${stderr}`.trim()) });
    console.log('   the lock file lacks packages for other systems: npm install');
    inherit('npm', ['install', '--no-save', '--no-audit', '--no-fund', '--loglevel', 'error']);
  });
  const still = staleDependency();
  if (still !== undefined) throw new Error(`npm has installed something else than package-lock.json says: ${still}`);
}

function staleDependency() {
  const installedPath = join(root, 'node_modules/.package-lock.json');
  if (!existsSync(installedPath)) return 'node_modules is missing';
  const wanted = JSON.parse(readFileSync(join(root, 'package-lock.json'), 'utf8')).packages;
  const installed = JSON.parse(readFileSync(installedPath, 'utf8')).packages;
  const declared = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  for (const [name, version] of Object.entries({ ...declared.dependencies, ...declared.devDependencies })) {
    if (wanted[`node_modules/${name}`]?.version !== version)
      throw new Error(`package-lock.json does not have ${name} ${version}: run npm install`);
  }
  for (const [path, { version, optional, peer }] of Object.entries(wanted)) {
    if (path === '') continue;
    // Optional ones may be for other systems.
    if (installed[path] === undefined ? !optional && !peer : installed[path].version !== version) return `${path} is not at ${version}`;
  }
  return undefined;
}

/** Installs the Debian packages of these levels that are missing, and starts none of their services. */
export async function installPackages(levels) {
  const missing = missingPackages([...new Set(levels.flatMap((level) => packages[level] ?? []))]);
  if (missing.length === 0) return;
  if (process.getuid() !== 0) throw new Error(`These Debian packages are missing, and only root can install them: ${missing.join(' ')}`);
  await step(`apt-get install ${missing.join(' ')}`, () => {
    updateLists();
    inherit('sh', ['test/install-packages.sh', '/usr/sbin/policy-rc.d', ...missing]);
  });
}

function updateLists() {
  inherit('apt-get', ['update', '--quiet']);
}

function missingPackages(names) {
  const query = spawnSync('dpkg-query', ['--show', '--showformat', '${Package} ${db:Status-Status}\n', ...names], { encoding: 'utf8' });
  if (query.error) throw new Error('The tests set themselves up on Debian: dpkg-query is not here', { cause: query.error });
  const installed = new Set(query.stdout.split('\n').flatMap((line) => (line.endsWith(' installed') ? [line.split(' ')[0]] : [])));
  return names.filter((name) => !installed.has(name));
}

export async function build() {
  await step('npm run build', () => inherit('npm', ['run', '--silent', 'build']));
}

/** For tests and benches: whether a release site answers makes no difference to what they run. */
export function useGoModules() {
  process.env.SLIPWAY_ARTIFACTS_SOURCE ??= 'go';
}

/**
 * Binaries of the newest version that the catalog knows, into the user's cache: once, and nothing later. From SLIPWAY_ARTIFACTS_SOURCE; unset: releases
 * where they can be reached. `optional`: the artifacts to add among those that only some clusters have; `before`: of the newest version of the minor before instead.
 */
export async function fetchBinaries({ optional = [], before = false } = {}) {
  const { artifactsFor, newestPatches } = await import('../dist/src/artifacts/catalog.js');
  const { defaultCacheDirectory } = await import('../dist/src/artifacts/directories.js');
  const { probeReleaseSite, sourceFor } = await import('../dist/src/artifacts/sources.js');
  const { createStore } = await import('../dist/src/artifacts/store.js');
  const kubernetesVersion = newestPatches().at(before ? -2 : -1);
  const arch = { x64: 'amd64', arm64: 'arm64' }[process.arch];
  const source = process.env.SLIPWAY_ARTIFACTS_SOURCE ?? ((await probeReleaseSite()) ? 'go' : 'release');
  if (source === 'go') await installPackages(['go']);
  const store = createStore({ cacheDirectory: defaultCacheDirectory(), source: sourceFor({ source, overrides: {} }) });
  const how = source === 'go' ? 'built from Go modules once, about 20 minutes on two cores' : 'fetched once';
  const wanted = artifactsFor({ kubernetesVersion, arch }).filter(
    ({ name }) => optional.includes(name) || !['image-metrics-server', 'helm'].includes(name),
  );
  await step(`binaries of Kubernetes ${kubernetesVersion} (${how})`, () =>
    store.resolve(wanted, {
      onProgress({ artifact, state, seconds }) {
        const what = { waiting: 'waits for another process', started: 'started', finished: `done in ${Math.round(seconds)} s` }[state];
        if (what !== undefined) console.log(`   ${artifact.name} ${artifact.version}: ${what}`);
      },
    }),
  );
}

/** Caches the root file systems of lab hosts, made from this machine's Debian mirror: bookworm, and on request other releases and the virtual machine. */
export async function makeLabImages({ releases = false, vm = false } = {}) {
  const { image } = await import('../dist/src/lab/image.js');
  await step('the images of lab hosts', async () => {
    const kinds = [
      { release: 'bookworm' },
      { release: 'bookworm', packages: ['haproxy', 'ipset'] },
      ...(releases ? [{ release: 'bullseye' }, { release: 'trixie' }] : []),
      ...(vm ? [{ release: 'bookworm', vm }] : []),
    ];
    for (const kind of kinds) await image(kind, (text) => console.log(`   ${text}`));
  });
}

/** Everything that an installation on lab hosts of this machine needs; `levels` as for `installPackages`. */
export async function prepareLab(levels) {
  requireNode();
  await installDependencies();
  await installPackages(levels);
  await build();
  await fetchBinaries();
  await makeLabImages();
}

/** The same without what only tests need, and with nothing done to a machine that cannot make hosts. `lab up` makes the one image that it takes. */
export async function prepareDemo() {
  requireNode();
  await installDependencies();
  await build();
  await requireMirror();
  await installPackages(['demo']);
  await fetchBinaries();
}

async function requireMirror() {
  const { requireRoot } = await import('../dist/src/lab/prerequisites.js');
  const { labSources } = await import('../dist/src/lab/sources.js');
  requireRoot();
  await labSources().catch(() => {
    // apt names no source whose lists it has never fetched.
    updateLists();
    return labSources();
  });
}

export function tellFailure(error) {
  console.error(error.message);
  for (let cause = error.cause; cause !== undefined; cause = cause.cause) console.error(`  because: ${cause.message}`);
  if (error.evidence) console.error(error.evidence);
  if (error.hint) console.error(error.hint);
}

function inherit(command, args) {
  const { status, signal, error } = spawnSync(command, args, { cwd: root, stdio: 'inherit' });
  if (error) throw error;
  if (status !== 0) throw new Error(`${command} ${args.join(' ')} ended with ${signal ?? `exit code ${status}`}`);
}
