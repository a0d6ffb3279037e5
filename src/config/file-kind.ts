/** The kinds of file that users pass as a cluster file or a host list, each with the name that messages give it. */
export const FILE_KINDS = {
  spreadsheet: 'a spreadsheet workbook or another ZIP archive',
  encrypted: 'an encrypted backup or another age file',
  binary: 'a binary file, or text that is not UTF-8',
  privateKey: 'a private key',
  publicKey: 'a list of SSH public keys',
  certificate: 'a certificate',
  script: 'a script',
  kubeconfig: 'a kubeconfig',
  k0sctl: 'a k0sctl configuration',
  kubeadm: 'a kubeadm configuration',
  plan: 'a saved plan',
  cluster: 'a Slipway cluster file',
  manifest: 'a Kubernetes manifest',
  lock: 'a Slipway lock file',
  playbook: 'an Ansible playbook',
  sshConfig: 'an SSH client configuration',
  yamlInventory: 'an Ansible inventory',
  iniInventory: 'an Ansible inventory',
  hostList: 'a list of hosts',
} as const;

export type FileKind = keyof typeof FILE_KINDS;

/** Recognizes a file by its text without parsing it, so that it also works for files with syntax errors. */
export function fileKind(text: string): FileKind | undefined {
  if (text.startsWith('PK\u0003\u0004')) return 'spreadsheet';
  if (/^(?:age-encryption\.org\/|-----BEGIN AGE )/.test(text)) return 'encrypted';
  if (text.includes('\0')) return 'binary';
  if (/^(?:-----BEGIN [A-Z ]*PRIVATE KEY|AGE-SECRET-KEY-|PuTTY-User-Key-File)/m.test(text)) return 'privateKey';
  if (text.startsWith('-----BEGIN CERTIFICATE')) return 'certificate';
  return kindOfObject(text) ?? PATTERNS.find(([, pattern]) => pattern.test(text))?.[0];
}

/** The first match wins. */
const PATTERNS: readonly (readonly [FileKind, RegExp])[] = [
  ['script', /^#!/],
  ['publicKey', /^(?:\S+ )?(?:ssh-(?:rsa|ed25519)|ecdsa-sha2-\S+) AAAA/m],
  ['lock', /^version: \d+\r?\nartifacts:/m],
  ['playbook', /^(?:- (?:hosts|import_playbook)| {2}(?:tasks|gather_facts)):/m],
  // The hosts of an inventory are a mapping; a list of them is more likely a cluster file with a typo.
  ['yamlInventory', /^[ \t]+(?:hosts|children):(?=[ \t]*(?:[{#]|\r?$))(?!\s*-)|"(?:hosts|children)": ?[[{]/m],
  ['iniInventory', /^[ \t]*\[[\w.:-]+\][ \t]*(?:[#;]|\r?$)|[ \t](?:ansible_\w+|ip)=/m],
  // A table may have a header such as "Host IP" too, but no line below it that starts with an SSH option.
  ['sshConfig', /^[ \t]*Host[ \t=](?=[\s\S]*?[\r\n][ \t]*(?:Host|HostName|User|Port|IdentityFile|ProxyJump|ProxyCommand)[ \t=])/im],
  ['sshConfig', /^Host [^\s#]+[ \t]*(?:\r?\n[ \t]+[A-Z]|\s*(?![\s\S]))/m],
  ['hostList', /^[^:#\r\n]*\b\d{1,3}(?:\.\d{1,3}){3}\b/m],
];

/** For YAML and JSON with a top-level `apiVersion`, `kind` or `spec`. */
function kindOfObject(text: string): FileKind | undefined {
  const field = (name: string): string | undefined =>
    new RegExp(`^(?:${name}|(?:\\{| {2}| {4})?"${name}"): *["']?([\\w./-]*)`, 'm').exec(text)?.[1];
  const [apiVersion = '', kind = 'Cluster'] = [field('apiVersion'), field('kind')];
  if (apiVersion.startsWith('k0sctl.')) return 'k0sctl';
  if (apiVersion.startsWith('kubeadm.')) return 'kubeadm';
  if (apiVersion.startsWith('slipway.dev/')) return kind === 'Plan' ? 'plan' : 'cluster';
  if (apiVersion !== '' && kind === 'Config') return 'kubeconfig';
  if (apiVersion !== '' && kind !== 'Cluster' && /^[A-Z]/.test(kind)) return 'manifest';
  const hasSpec = /(?:^|[\s{,])["']?spec["']? *:/.test(text) && !/\bansible_host\b/.test(text);
  return apiVersion !== '' || field('spec') !== undefined || hasSpec ? 'cluster' : undefined;
}
