/**
 * Options for a connection that may take `timeoutMs`. Node.js gives an address of a name up for the next after 250 ms: over a slow link without
 * IPv6, the only one that would have answered.
 */
export function patienceWithAddresses(timeoutMs: number): { autoSelectFamilyAttemptTimeout: number } {
  return { autoSelectFamilyAttemptTimeout: Math.min(2_000, Math.ceil(timeoutMs / 2)) };
}
