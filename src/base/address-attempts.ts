/**
 * Socket options for a connection that may take `timeoutMs`. By default Node.js moves to a name's next address after 250 ms, which on a
 * slow link without IPv6 abandons the only address that would have responded.
 */
export function addressAttemptOptions(timeoutMs: number): { autoSelectFamilyAttemptTimeout: number } {
  return { autoSelectFamilyAttemptTimeout: Math.min(2_000, Math.ceil(timeoutMs / 2)) };
}
