// What `npm test` runs on hosts: two lanes side by side, each in this order; nothing of it is drawn by chance. While one suite waits, the other has the processors.
// An installed state has one set of addresses, so that all suites that start from it stand in one lane. `lab` looks for what a lab has left under its number,
// which another lab may get: it runs while the first one beside it lasts.
export const lanes = [
  [
    'lab',
    'executable',
    'bare-hosts',
    // The state `pair`.
    'identity',
    'wizard',
    'restore',
    'addons',
    'interruption',
    'network-faults',
    'upgrade',
    'reset',
    'mixed',
    'offline',
    'flags',
  ],
  [
    'install',
    // The state `trio`.
    'drift',
    'verify',
    'join-remove',
    'virtual-machine',
    'firewalls',
    'full-disk',
    'broken-unit',
  ],
];

export const labSuites = lanes.flat();

/** Changes here show in no cluster. */
const elsewhere = [/\.md$/, /^(docs|bench|schema)\//, /^test\/(unit|integration|soak|lint)\//, /^test\/(check|demo|generate)\.mjs$/];

/** The suites on hosts that a change of these files concerns: its own for a suite, all for what all of them run. */
export function labSuitesFor(files) {
  const concerned = files.filter((file) => !elsewhere.some((pattern) => pattern.test(file)));
  const own = concerned.map((file) => /^test\/lab\/(.+)\.test\.ts$/.exec(file)?.[1]);
  return own.every((name) => name !== undefined) ? labSuites.filter((name) => own.includes(name)) : [...labSuites];
}
