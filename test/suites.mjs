// What `npm test` runs on hosts: nothing of it is drawn by chance. Suites run side by side, and are begun in this order, but see labRounds. Those that start
// from the same installed state stand apart, since one would wait for the other; the last one has three control planes, which leave slow processors nothing for a
// second suite.
export const labSuites = [
  'identity',
  'virtual-machine',
  'bare-hosts',
  'lab',
  'executable',
  'interruption',
  'network-faults',
  'upgrade',
  'wizard',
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
  'many-nodes',
  'flags',
  'join-remove',
];

/** They need binaries that no other suite does, or the cache's lock, which whoever builds those has. */
const late = ['upgrade', 'addons', 'offline', 'wizard'];

/**
 * The suites of two rounds, of which the second begins when the first has ended and all binaries are there. Two at a time wait much, and what only late ones
 * need is built meanwhile. More leave no time for that, and the last one would leave most of the processors unused until its end: it is begun before `addons` then.
 */
export const labRounds = (atATime) =>
  atATime <= 2
    ? [labSuites.filter((name) => !late.includes(name)), late]
    : [[], labSuites.slice(0, -1).toSpliced(labSuites.indexOf('addons'), 0, labSuites.at(-1))];

/** Changes here show in no cluster. */
const elsewhere = [/\.md$/, /^(docs|bench|schema)\//, /^test\/(unit|integration|soak|lint)\//, /^test\/(check|demo|generate)\.mjs$/];

/** But for documents that a suite compares with a cluster. */
const readBy = { 'docs/security.md': 'install' };

/**
 * Whether Jest, which follows imports, can tell what else a change of these files concerns. Sources are also run as the built program, and read by the tests of
 * the repository; templates, documents and fixtures are only read.
 */
export const areFollowed = (files) => files.every((file) => /^test\/.+\.ts$/.test(file));

/** The suites on hosts that a change of these files concerns: its own for a suite, all for what all of them run. */
export function labSuitesFor(files) {
  const concerned = files.filter((file) => file in readBy || !elsewhere.some((pattern) => pattern.test(file)));
  const own = concerned.map((file) => readBy[file] ?? /^test\/lab\/(.+)\.test\.ts$/.exec(file)?.[1]);
  return own.every((name) => name !== undefined) ? labSuites.filter((name) => own.includes(name)) : [...labSuites];
}
