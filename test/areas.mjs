// The areas of the tests on hosts: the folders of test/areas and test/soak.

/** What each area needs beyond the binaries of a default cluster and the Debian bookworm image. test/hosts.mjs prepares it. */
export const areas = {
  addons: ['metrics-server', 'helm'],
  backup: [],
  ha: [],
  install: ['debian-releases'],
  lab: ['virtual-machine'],
  network: [],
  operations: [],
  packaging: ['metrics-server'],
  security: [],
  upgrade: ['previous-minor'],
};

/**
 * Suites start in this order, and unlisted ones after them. Long suites come first, so that no core idles at the end. Suites that start from the same
 * snapshot are listed apart, because only one of them can run at a time.
 */
export const startOrder = [
  'identity',
  'virtual-machine',
  'bare-hosts',
  'lab',
  'interruption',
  'network-faults',
  'upgrade',
  'earlier-release',
  'wizard',
  'drift',
  'install',
  'restore',
  'join-remove',
  'verify',
  'firewalls',
  'network-policy',
  'addons',
  'etcd-apart',
  'reset',
];
