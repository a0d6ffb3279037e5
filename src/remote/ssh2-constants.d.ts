/** The algorithms that ssh2 supports on this Node.js version. It has no public API for them. */
declare module 'ssh2/lib/protocol/constants.js' {
  const constants: {
    DEFAULT_KEX: readonly string[];
    DEFAULT_CIPHER: readonly string[];
    DEFAULT_MAC: readonly string[];
    DEFAULT_SERVER_HOST_KEY: readonly string[];
    SUPPORTED_KEX: readonly string[];
    SUPPORTED_CIPHER: readonly string[];
    SUPPORTED_MAC: readonly string[];
    SUPPORTED_SERVER_HOST_KEY: readonly string[];
  };
  export default constants;
}
