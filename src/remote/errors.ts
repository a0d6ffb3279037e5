import { messageOf, SlipwayError, type ErrorDetails } from '../base/errors.ts';
import type { Target } from './target.ts';

/** The details of a remote error besides host and code. The category defaults to `unreachable`. */
type Details = Partial<Omit<ErrorDetails, 'code'>> & { message: string };

export function remoteError(host: string, code: string, { message, ...details }: Details): SlipwayError {
  return new SlipwayError(message, { category: 'unreachable', where: { host }, ...details, code });
}

/** The connection was lost during an operation, whose outcome is unknown. */
export function connectionLost(host: string, cause?: unknown): SlipwayError {
  const why = cause === undefined ? '' : ` (${messageOf(cause)})`;
  return remoteError(host, 'REMOTE_CONNECTION_LOST', {
    message: `the connection to ${host} was lost${why}`,
    cause,
    hint: 'The operation in progress may or may not have finished. Run the same command again: it checks the host first.',
  });
}

export function aborted(host: string): SlipwayError {
  return remoteError(host, 'ABORTED', { message: `interrupted while working on ${host}`, category: 'aborted' });
}

/** No password is sent to a host whose key is not verified, because an impersonator would receive it. */
export function passwordWithheld(host: string, { message, cause }: { message: string; cause?: unknown }): SlipwayError {
  return remoteError(host, 'PASSWORD_WITHHELD', {
    message: `${message}: its host key is not checked (hostKeys: off)`,
    cause,
    hint: 'Set ssh.hostKeys to strict or accept-new, or make do without a password: a key for the login, NOPASSWD for sudo.',
  });
}

export function passwordExpired(target: Target): SlipwayError {
  return remoteError(target.name, 'AUTH_PASSWORD_EXPIRED', {
    message: `the password of ${target.user}@${target.name} has expired`,
    hint: `Log in once with ssh ${target.user}@${target.address} and choose a new one.`,
  });
}
