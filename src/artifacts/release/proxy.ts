import ipaddr from 'ipaddr.js';
import { SlipwayError } from '../../base/errors.ts';

/**
 * The proxy for a URL, from the standard variables in upper or lower case: HTTPS_PROXY, HTTP_PROXY, ALL_PROXY and NO_PROXY. NO_PROXY
 * accepts host names (including subdomains), addresses, CIDRs, `host:port` and `*`. Throws ENVIRONMENT_INVALID (usage) for a proxy that is
 * not HTTP or HTTPS.
 */
export function proxyFor(url: URL, environment: NodeJS.ProcessEnv): URL | undefined {
  const value = (name: string): string => environment[name.toLowerCase()] || environment[name] || '';
  const own = url.protocol === 'https:' ? 'HTTPS_PROXY' : 'HTTP_PROXY';
  const variable = value(own) ? own : 'ALL_PROXY';
  const proxy = value(variable);
  if (
    !proxy ||
    value('NO_PROXY')
      .split(/[\s,]+/)
      .some((entry) => entry !== '' && covers(entry.toLowerCase(), url))
  )
    return undefined;
  const address = proxy.includes('://') ? proxy : `http://${proxy}`;
  const found = URL.canParse(address) ? new URL(address) : undefined;
  // Name only the variable, because its value may contain a password.
  const invalid = (what: string, hint: string): SlipwayError =>
    new SlipwayError(`${variable} ${what}`, { code: 'ENVIRONMENT_INVALID', category: 'usage', hint });
  // These characters end the host part of a URL, so the user would be parsed as the proxy and the password as a path.
  if (/^[^\\/?#]*[\\/?#][^@]*@/.test(address.slice(address.indexOf('://') + 3)))
    throw invalid('has a user or a password that is not encoded', 'Write \\ / ? # in them as %5C %2F %3F %23.');
  if (found && ['http:', 'https:'].includes(found.protocol)) return found;
  throw invalid(
    found ? `names a ${found.protocol.slice(0, -1)} proxy, which Slipway cannot use` : 'is not a URL',
    `Set ${own} to an http:// or https:// proxy, or name ${url.hostname} in NO_PROXY.`,
  );
}

function covers(entry: string, url: URL): boolean {
  if (entry === '*') return true;
  const host = url.hostname.replace(/^\[|\]$/g, '');
  if (entry.includes('/')) return isInRange(host, entry);
  const [, name = '', port] = /^(.*?)(?::(\d+))?$/.exec(entry)!;
  if (port && port !== (url.port || (url.protocol === 'https:' ? '443' : '80'))) return false;
  const domain = name.replace(/^\*?\./, '');
  return host === domain || host.endsWith(`.${domain}`);
}

function isInRange(host: string, range: string): boolean {
  if (!ipaddr.isValid(host) || !ipaddr.isValidCIDR(range)) return false;
  const address = ipaddr.parse(host);
  const [network, bits] = ipaddr.parseCIDR(range);
  return address.kind() === network.kind() && address.match(network, bits);
}
