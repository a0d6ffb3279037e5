/** The server in the pods of the smoke test. Every node keeps its image, even where cluster DNS is disabled. */
export const TEST_SERVER = {
  image: 'image-coredns',
  /** Matches its version output. */
  version: /CoreDNS-/,
} as const;
