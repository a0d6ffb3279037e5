// What `npm test` runs on hosts: nothing of it is drawn by chance. Two suites run at a time, and are begun in this order: the largest cluster beside suites
// that have none, short ones last, and those that start from the same installed state apart, since one would wait for the other.
export const labSuites = [
  'join-remove',
  'bare-hosts',
  'lab',
  'wizard',
  'executable',
  'interruption',
  'network-faults',
  'identity',
  'upgrade',
  'drift',
  'install',
  'restore',
  'verify',
  'firewalls',
  'addons',
  'etcd-apart',
  'reset',
  'offline',
  'mixed',
  'full-disk',
  'broken-unit',
  'flags',
];

/** Changes here show in no cluster. */
const elsewhere = [/\.md$/, /^(docs|bench|schema)\//, /^test\/(unit|integration|soak|lint)\//, /^test\/(check|demo|generate)\.mjs$/];

/** The suites on hosts that a change of these files concerns: its own for a suite, all for what all of them run. */
export function labSuitesFor(files) {
  const concerned = files.filter((file) => !elsewhere.some((pattern) => pattern.test(file)));
  const own = concerned.map((file) => /^test\/lab\/(.+)\.test\.ts$/.exec(file)?.[1]);
  return own.every((name) => name !== undefined) ? labSuites.filter((name) => own.includes(name)) : [...labSuites];
}
