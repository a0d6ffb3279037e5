import { isCode, isSlipwayError, messageOf, type SlipwayError } from '../base/errors.ts';
import type { Authentication } from './authentication.ts';
import { passwordWithheld, remoteError } from './errors.ts';
import type { Target } from './target.ts';

/** Since macOS 15. */
const LOCAL_NETWORK = 'macOS says the same to a terminal that is not allowed the Local Network (System Settings, Privacy & Security).';

const networkHints: Record<string, string> = {
  ECONNREFUSED: 'Nothing is listening there: check the port, and that sshd runs.',
  EHOSTUNREACH: `No route to the host: check the address, and that the host is up.${process.platform === 'darwin' ? ` ${LOCAL_NETWORK}` : ''}`,
  ENETUNREACH: 'This machine has no route to that network.',
  ENOTFOUND: 'The name does not resolve: check its spelling, or use an IP address.',
  EAI_AGAIN: 'The name server did not answer.',
  ETIMEDOUT: 'Check that the host is up and that no firewall drops packets to its SSH port.',
  ECONNRESET: 'The other side closed at once: sshd may be overloaded (MaxStartups), or block this address.',
};

// The messages of ssh2 and node-ssh when the server disconnects. node-ssh's error has the code ETIMEDOUT, although nothing timed out.
const closedEarly = 'Connection lost before handshake';
const closed = 'No response from server';

function isClosedText(message: string): boolean {
  return message === closedEarly || message === closed;
}

const isTooMany = (error: unknown): boolean => /too many authentication failures/i.test(messageOf(error));

/** Whether the other side hung up during the login. */
export function isClosed(error: unknown): boolean {
  return (
    isSlipwayError(error) &&
    error.code === 'REMOTE_UNREACHABLE' &&
    (isClosedText(messageOf(error.cause)) || isCode(error.cause, 'ECONNRESET', 'EPIPE'))
  );
}

/** Converts a connection or authentication failure to a SlipwayError. */
export function handshakeError(target: Target, error: unknown, auth?: Authentication): SlipwayError {
  const message = messageOf(error);
  const { code, level } = (typeof error === 'object' && error !== null ? error : {}) as { code?: unknown; level?: unknown };
  const place = `${target.name} (${target.address} port ${target.port})`;
  if (level === 'client-authentication' || isTooMany(error)) return authRefused(target, auth, error);
  if (/no matching/i.test(message)) {
    return remoteError(target.name, 'SSH_NO_COMMON_ALGORITHM', {
      message: `${place} and Slipway have no SSH algorithm in common: ${message}`,
      cause: error,
      hint:
        'Let sshd there offer curve25519-sha256 or ecdh-sha2-nistp256 (post-quantum key exchange alone is not supported), hmac-sha2-256, and an ed25519, ' +
        'ECDSA or RSA host key. What ssh_config sets for the host (KexAlgorithms, Ciphers, MACs, HostKeyAlgorithms) counts here too.',
    });
  }
  if (isClosedText(message)) {
    return remoteError(target.name, 'REMOTE_UNREACHABLE', {
      message: `${place} closed the connection during the login`,
      cause: error,
      evidence: serverMessage(auth)[0],
      hint: 'sshd may be overloaded (MaxStartups), starting up, or blocking this address: see its log on the host.',
    });
  }
  const hint = typeof code === 'string' ? networkHints[code] : undefined;
  return remoteError(target.name, 'REMOTE_UNREACHABLE', {
    message: `cannot connect to ${place}: ${message}`,
    cause: error,
    hint: hint ?? 'Check the address, the port, and that sshd runs there.',
  });
}

const serverMessage = (auth: Authentication | undefined): string[] => (auth?.banner() ? [`The server says: ${auth.banner()}`] : []);

function authRefused(target: Target, auth: Authentication | undefined, cause: unknown): SlipwayError {
  const login = `${target.user}@${target.name}`;
  // A certificate next to a key may be for other hosts, so it is blamed only when the server accepts nothing but keys.
  const onlyKeys = auth?.accepted().every((method) => method !== 'password' && method !== 'keyboard-interactive');
  if (auth !== undefined && auth.certificates.length > 0 && onlyKeys === true && !isTooMany(cause)) {
    return remoteError(target.name, 'AUTH_CERTIFICATE_UNSUPPORTED', {
      message: `${login} refused the login, and OpenSSH certificates cannot be used`,
      cause,
      evidence: auth.certificates.join('\n'),
      hint: 'Let the host accept the plain public key (authorized_keys), or log in another way.',
    });
  }
  const offered = auth === undefined || auth.offered.length === 0 ? 'no key was offered' : `offered: ${auth.offered.join(', ')}`;
  if (auth?.withheld() === true) {
    return passwordWithheld(target.name, { message: `${login} refused the login (${offered}), and no password was sent`, cause });
  }
  const password = auth?.passwordTried() === true && auth.unanswered().length === 0 ? '; the password was refused' : '';
  const asked =
    auth
      ?.unanswered()
      // Drop the colon, or the text after "Password:" would be redacted.
      .map((prompt) => `; could not answer the prompt "${prompt.replace(/:$/, '')}"`)
      .join('') ?? '';
  const accepted = auth !== undefined && auth.accepted().length > 0 ? `; the server accepts: ${auth.accepted().join(', ')}` : '';
  const hungUp = isTooMany(cause) ? '; it hung up: Too many authentication failures' : '';
  const evidence = [
    ...serverMessage(auth),
    ...(auth?.problems ?? []),
    ...(auth?.certificates ?? []).map((path) => `${path} is a certificate`),
  ];
  const fewer =
    isTooMany(cause) && auth?.passwordTried() !== true
      ? 'Offer fewer keys: set IdentitiesOnly yes for the host in ssh_config, or PubkeyAuthentication no where it wants a password. '
      : '';
  const next =
    auth === undefined || auth.offered.length === 0
      ? 'Name a private key as ssh.identityFile, or start an agent and add a key with ssh-add.'
      : `Check the user, and that the public key is in ~${target.user}/.ssh/authorized_keys on the host.`;
  return remoteError(target.name, 'AUTH_REFUSED', {
    message: `${login} refused the login (${offered}${password}${asked}${hungUp}${accepted})`,
    cause,
    evidence: evidence.length === 0 ? undefined : evidence.join('\n'),
    hint: `${fewer}${next} FIDO keys (sk-*) and certificates cannot be used, not even from an agent.`,
  });
}
