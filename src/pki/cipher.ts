/** Encrypts data that must not be stored in plaintext. The caller supplies it, because src/pki implements no encryption. */
export interface Cipher {
  seal(bytes: Buffer): Promise<Buffer>;
  /** Throws if the data was modified or was encrypted for another key. */
  open(bytes: Buffer): Promise<Buffer>;
}
