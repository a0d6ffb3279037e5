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
  // The catalogue is a table: names of images stand in no second place.
  components: { values: ['base', 'formats', 'config'], types: ['facts', 'pki', 'artifacts'], files: ['src/artifacts/catalogue.ts'] },
  kube: { values: ['base', 'components'], types: ['remote'] },
  view: { values: ['base', 'config', 'engine', 'components', 'kube'] },
  phases: { values: ['base', 'formats', 'config', 'remote', 'engine', 'facts', 'pki', 'artifacts', 'components', 'kube', 'view'] },
  checks: { values: ['base', 'config', 'remote', 'engine', 'facts', 'pki', 'artifacts', 'components', 'kube', 'view'] },
  playbooks: { values: ['phases', 'checks', 'engine'], types: ['verbs'], files: ['src/verbs/guards/', 'src/verbs/verifications.ts'] },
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
      'phases',
      'checks',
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
      'phases',
      'checks',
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
  /^src\/base\/(api-version|digest|errors|group|http-get|json|once|quote|redact|resolver|time|words)\.ts$/,
  /^src\/config\//,
  /^src\/formats\//,
  /^src\/components\//,
  /^src\/kube\//,
  /^src\/view\//,
  /^src\/phases\//,
  /^src\/verbs\/guards\//,
  /^src\/checks\/(check|some-of)\.ts$/,
  /^src\/checks\/preflight\//,
  /^src\/checks\/network\/(needs|fold|station)\.ts$/,
  /^src\/engine\/(step|phase|plan|order|state|expectation)\.ts$/,
  /^src\/engine\/actions\//,
  /^src\/facts\/os\//,
  /^src\/facts\/facts\.ts$/,
  /^src\/pki\/(types|status|rotation)\.ts$/,
  /^src\/artifacts\/(types|catalogue|digest|locked|package-names|progress-text)\.ts$/,
];

/** Gives what the program itself has in files: that is as fixed as its code. */
const fixed = /^src\/base\/scripts\.ts$/;

/** The parts of pure rooms that read files or hosts: what is read there is passed in elsewhere. */
const impure = [
  /^src\/config\/(load|paths|parse|replace)\.ts$/,
  /^src\/phases\/context\/(gather|operator)\.ts$/,
  /^src\/verbs\/guards\/(bundle|left-out|live-nodes|lock|preflight|quorum|rehearsal)\.ts$/,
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
