import ssh2 from 'ssh2/lib/protocol/constants.js';

/** Algorithm lists under ssh2's names, most preferred first. */
export interface Algorithms {
  kex: readonly string[];
  cipher: readonly string[];
  hmac: readonly string[];
  serverHostKey: readonly string[];
}

const lists = [
  { setting: 'KexAlgorithms', list: 'kex', supported: ssh2.SUPPORTED_KEX },
  { setting: 'Ciphers', list: 'cipher', supported: ssh2.SUPPORTED_CIPHER },
  { setting: 'MACs', list: 'hmac', supported: ssh2.SUPPORTED_MAC },
  { setting: 'HostKeyAlgorithms', list: 'serverHostKey', supported: ssh2.SUPPORTED_SERVER_HOST_KEY },
] as const;

const usesSha1 = (name: string): boolean => /sha1|^ssh-(?:rsa|dss)$/.test(name);
const modern = (names: readonly string[]): readonly string[] => names.filter((name) => !usesSha1(name));

export const defaultAlgorithms: Algorithms = {
  kex: modern(ssh2.DEFAULT_KEX),
  cipher: modern(ssh2.DEFAULT_CIPHER),
  hmac: modern(ssh2.DEFAULT_MAC),
  serverHostKey: modern(ssh2.DEFAULT_SERVER_HOST_KEY),
};

/**
 * The lists that ssh_config sets, without the algorithms that ssh2 does not support, so a list can be empty. `config` and `builtIn`
 * (OpenSSH without any configuration) return what `ssh -G` prints for a keyword. SHA-1 is kept only where it was explicitly requested, not
 * where OpenSSH's default lists it among others.
 */
export function configuredAlgorithms(
  config: (keyword: string) => string | undefined,
  builtIn: (keyword: string) => string | undefined,
): { setting: string; value: string; list: keyof Algorithms; names: readonly string[] }[] {
  return lists.flatMap(({ setting, list, supported }) => {
    const [value, usual] = [config(setting.toLowerCase()), builtIn(setting.toLowerCase())];
    if (value === undefined || value === usual) return [];
    // Host certificates are fetched separately (host-certificate.ts), and the connection then uses the plain key.
    const plain = new Set(value.split(',').map((name) => name.replace(/-cert-v01@openssh\.com$/, '')));
    const known = [...plain].filter((name) => supported.includes(name));
    const wanted = known.filter((name) => !usesSha1(name) || usual?.split(',').includes(name) !== true);
    return [{ setting, value, list, names: wanted.length > 0 ? wanted : known }];
  });
}
