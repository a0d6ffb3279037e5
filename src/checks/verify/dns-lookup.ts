import { quote } from '../../base/quote.ts';
import { programOf } from '../../base/scripts.ts';

/**
 * Defines the shell function `s_lookup SERVER NAME`, which queries a name server for an IPv4 address; a minimal host has no tool for that.
 * It prints `DNS`, the response code and the address, if any, or else why there was no response. Needs HTTP_GET.
 */
export const DNS_LOOKUP = `s_lookup() { s_ask 3 ${quote(programOf('checks/dns-lookup.bash'))} "$1" "$2"; }\n`;
