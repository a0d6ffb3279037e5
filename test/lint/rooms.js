/**
 * Who may import whom, and what is pure: the rooms of CONTRIBUTING.md as data. `types` are rooms from which only `import type` is allowed; `files` are files
 * and folders of other rooms that are open nevertheless.
 */
export const rooms = {
  base: { values: [] },
  formats: { values: ['base'] },
  config: { values: ['base', 'formats'] },
  remote: { values: ['base'] },
  engine: { values: ['base', 'remote'] },
  facts: { values: ['base', 'remote'] },
  pki: { values: ['base', 'formats', 'config', 'engine'] },
  artifacts: { values: ['base', 'formats', 'config', 'engine'] },
  backup: { values: ['base', 'formats', 'artifacts', 'pki'] },
  // The catalog is a table: names of images stand in no second place.
  components: {
    values: ['base', 'formats', 'config'],
    types: ['facts', 'pki', 'artifacts'],
    files: ['src/artifacts/catalog.ts', 'src/addons/components.ts'],
  },
  kube: { values: ['base', 'components'], types: ['remote'] },
  view: { values: ['base', 'config', 'engine', 'components', 'kube'] },
  addons: { values: ['base', 'formats', 'config', 'engine', 'artifacts', 'components', 'kube', 'view'], types: ['remote', 'facts', 'pki'] },
  phases: {
    values: ['base', 'formats', 'config', 'remote', 'engine', 'facts', 'pki', 'artifacts', 'components', 'kube', 'view', 'addons'],
  },
  checks: {
    values: [
      'base',
      'formats',
      'config',
      'remote',
      'engine',
      'facts',
      'pki',
      'artifacts',
      'components',
      'kube',
      'view',
      'addons',
      'phases',
    ],
  },
  // Above phases and checks, which define what a provider is and get the list of providers through their context.
  providers: { values: ['base', 'formats', 'config', 'engine', 'facts', 'artifacts', 'components', 'kube', 'view', 'phases', 'checks'] },
  playbooks: { values: ['phases', 'checks', 'providers', 'engine'] },
  lab: { values: ['base', 'formats', 'config'] },
  verbs: {
    values: [
      'base',
      'formats',
      'config',
      'remote',
      'engine',
      'facts',
      'pki',
      'artifacts',
      'backup',
      'components',
      'kube',
      'view',
      'addons',
      'phases',
      'checks',
      'providers',
      'playbooks',
    ],
  },
  cli: {
    values: [
      'base',
      'config',
      'remote',
      'engine',
      'facts',
      'pki',
      'artifacts',
      'backup',
      'components',
      'view',
      'addons',
      'phases',
      'checks',
      'providers',
      'playbooks',
      'verbs',
      'lab',
    ],
  },
};

/** Packages that belong to one room: the rest of the program goes through it. */
export const packageRooms = {
  'node-ssh': 'remote',
  ssh2: 'remote',
  '@peculiar/x509': 'pki',
  '@scure/base': 'config',
  'age-encryption': 'backup',
  'reflect-metadata': 'pki',
  commander: 'cli',
  'csv-parse': 'cli',
  '@inquirer/core': 'cli',
  inquirer: 'cli',
  listr2: 'cli',
  'proper-lockfile': 'artifacts',
  'tar-stream': 'artifacts',
  undici: 'artifacts',
  zx: undefined,
};

/** What computes and does nothing else: the same inputs give the same plan. */
const pure = [
  /^src\/base\/(api-version|digest|errors|group|http-get|interleave|json|once|quote|redact|resolver|time|words)\.ts$/,
  /^src\/config\//,
  /^src\/formats\//,
  /^src\/components\//,
  /^src\/kube\//,
  /^src\/addons\//,
  /^src\/view\//,
  /^src\/phases\//,
  /^src\/providers\//,
  /^src\/checks\/guards\//,
  /^src\/checks\/(check|some-of)\.ts$/,
  /^src\/checks\/preflight\//,
  /^src\/checks\/verify\/(health|verify)\.ts$/,
  /^src\/checks\/network\/(needs|fold|probe-agent)\.ts$/,
  /^src\/engine\/(step|phase|plan|order|state|expectation)\.ts$/,
  /^src\/engine\/actions\//,
  /^src\/facts\/os\//,
  /^src\/facts\/facts\.ts$/,
  /^src\/pki\/(types|status|rotation)\.ts$/,
  /^src\/artifacts\/(types|addon-artifacts|catalog|digest|locked|package-names|progress-text)\.ts$/,
];

/** Gives what the program itself has in files: that is as fixed as its code. */
const fixed = /^src\/base\/scripts\.ts$/;

/** The parts of pure rooms that read files or hosts: what is read there is passed in elsewhere. */
const impure = [
  /^src\/providers\/index\.ts$/,
  /^src\/addons\/(kustomize|charts\/(access|artifacts|images|load|package|pull|tools))\.ts$/,
  /^src\/config\/(load|paths|parse|replace)\.ts$/,
  /^src\/phases\/context\/(gather|read-hosts?|build-context|operator|pending-work)\.ts$/,
  /^src\/checks\/guards\/(bundle|skipped-hosts|live-nodes|lock|preflight|quorum|rehearsal)\.ts$/,
];

export function isPure(file) {
  return pure.some((pattern) => pattern.test(file)) && !impure.some((pattern) => pattern.test(file));
}

/** Whether what is pure may use it. */
export const isOpenToPure = (file) => isPure(file) || fixed.test(file);

/** `src/pki/state.ts` lies in pki; `test/run.mjs` in no room. */
export function roomOf(file) {
  if (file.startsWith('playbooks/')) return 'playbooks';
  const [, room] = /^src\/([^/]+)\//.exec(file) ?? [];
  return room;
}
