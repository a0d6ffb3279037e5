/** `[user@]host[:port]`. */
export const jumpText = ({ user, host, port }: Partial<Record<'user' | 'host' | 'port', string | undefined>>): string =>
  `${user === undefined ? '' : `${user}@`}${host}${port === undefined || port === '22' ? '' : `:${port}`}`;

/** The options of ssh(1) that take a value. */
const TAKES_VALUE = /^-[BbcDEeFIiJLlmOoPpQRSWw]$/;

/** The jump host of a ProxyCommand such as `ssh -W %h:%p admin@bastion`; undefined for any other command. */
export function jumpOfProxyCommand(command: string): string | undefined {
  const [program = '', ...words] = command.replaceAll(/["']/g, '').trim().split(/\s+/);
  if (!/(?:^|\/)ssh$/.test(program) || !command.includes('%h')) return undefined;
  const after = (option: string): string | undefined => words.find((_, i) => words[i - 1] === option);
  const host = words.find((word, i) => !word.startsWith('-') && !TAKES_VALUE.test(words[i - 1] ?? ''));
  return host && jumpText({ user: after('-l'), host, port: after('-p') });
}

/** The jump hosts in the arguments of ssh: `-J`, `-o ProxyJump=` or `-o ProxyCommand=`. */
export function jumpsOfArguments(text: string): string[] | undefined {
  const [, hops] = /(?:(?<!\S)-J|ProxyJump=?) ?["']?([^\s"']+)/i.exec(text) ?? [];
  if (hops !== undefined) return hops.split(',');
  const [, command] = /ProxyCommand[= ]\\?["']?([^"']+)/i.exec(text) ?? [];
  const jump = command && jumpOfProxyCommand(command);
  return jump ? [jump] : undefined;
}
