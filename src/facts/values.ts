import { isIPv4 } from 'node:net';
import ipaddr from 'ipaddr.js';
import { SlipwayError } from '../base/errors.ts';

/** Host output is untrusted, and some of it is written to other hosts and to terminals. This file validates such values. */

const LONGEST = 60;

/** Replaces control characters, which could spoof terminal output. Newlines and tabs are kept. */
export function printable(text: string): string {
  return text.replaceAll(/[\u0000-\u0008\u000b-\u001f\u007f-\u009f\u2028-\u202e\u2066-\u2069]/g, '\ufffd');
}

/** Parses a non-negative integer; anything else gives 0. */
export function wholeNumber(text: string | undefined): number {
  return /^\d{1,20}$/.test(text ?? '') ? Number(text) : 0;
}

/** Returns the text if it is an IPv4 address, or an IPv6 address with an optional zone; otherwise undefined. */
export function address(text: string | undefined): string | undefined {
  if (text === undefined) return undefined;
  const [, plain] = /^([\da-fA-F:.]{2,45})(?:%[\w.-]{1,15})?$/.exec(text) ?? [];
  // Node's own IPv6 pattern takes longer to compile than all facts take to parse.
  return plain !== undefined && (isIPv4(plain) || ipaddr.IPv6.isValid(plain)) ? text : undefined;
}

/** `default`, or an IPv4 network with its prefix. */
export function isDestination(text: string): boolean {
  const [, network, prefix] = /^([\d.]+)\/(\d{1,2})$/.exec(text) ?? [];
  return text === 'default' || (network !== undefined && isIPv4(network) && Number(prefix) <= 32);
}

/** Accepts the commonly used subset of the names that the kernel allows (dev_valid_name). */
export function isInterfaceName(text: string | undefined): text is string {
  return text !== undefined && /^\w[\w.-]{0,14}$/.test(text);
}

/** Returns one word that is safe in a shell or a path, such as a version, an id or an architecture. Anything else becomes empty. */
export function word(text: string | undefined): string {
  return /^[\w.+~:-]{1,128}$/.test(text ?? '') ? text! : '';
}

/**
 * Validates a hostname, which may become a node name. Ordinary mistakes (capital letters, underscores) are left to the preflight checks.
 * Throws HOST_NAME_INVALID (refused) for characters that no legitimate hostname has.
 */
export function hostnameOf(text: string, host: string | undefined): string {
  if (/^[\w.-]*$/.test(text)) return text;
  const shown = JSON.stringify(text.length > LONGEST ? `${text.slice(0, LONGEST)}...` : text);
  throw new SlipwayError(`${host === undefined ? 'its' : `${host}: its`} hostname ${shown} cannot be a node name`, {
    code: 'HOST_NAME_INVALID',
    category: 'refused',
    where: host === undefined ? {} : { host },
    hint: 'The name was not used. Find out who set it, then run: hostnamectl set-hostname NAME.',
  });
}
