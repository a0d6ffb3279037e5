import { createECDH, createPublicKey, randomBytes, verify } from 'node:crypto';
import type { Duplex } from 'node:stream';
import { parseKey } from './key-file.ts';

/** An OpenSSH certificate of a host (PROTOCOL.certkeys in OpenSSH's source). */
export interface HostCertificate {
  /** The certified key, in the form that a host without a certificate presents. */
  key: Buffer;
  authority: Buffer;
  /** Why the certificate is not valid for this host name at this time; undefined if it is valid. */
  problem(name: string, now: Date): string | undefined;
}

const suffix = '-cert-v01@openssh.com';
const offered = ['ssh-ed25519', 'ecdsa-sha2-nistp256', 'ecdsa-sha2-nistp384', 'ecdsa-sha2-nistp521', 'rsa-sha2-512', 'rsa-sha2-256'].map(
  (type) => `${type}${suffix}`,
);

/** Generates a public key for each key exchange method. Any 32 bytes are a valid X25519 key. */
const exchanges: Readonly<Record<string, () => Buffer>> = {
  'curve25519-sha256': () => randomBytes(32),
  'curve25519-sha256@libssh.org': () => randomBytes(32),
  'ecdh-sha2-nistp256': () => createECDH('prime256v1').generateKeys(),
  'ecdh-sha2-nistp384': () => createECDH('secp384r1').generateKeys(),
  'ecdh-sha2-nistp521': () => createECDH('secp521r1').generateKeys(),
};

/** By signature algorithm. ssh-rsa is deliberately omitted, because it uses SHA-1. */
const signatures: Readonly<Record<string, { key: string; hash: string | null; half?: number }>> = {
  'ssh-ed25519': { key: 'ssh-ed25519', hash: null },
  'ecdsa-sha2-nistp256': { key: 'ecdsa-sha2-nistp256', hash: 'sha256', half: 32 },
  'ecdsa-sha2-nistp384': { key: 'ecdsa-sha2-nistp384', hash: 'sha384', half: 48 },
  'ecdsa-sha2-nistp521': { key: 'ecdsa-sha2-nistp521', hash: 'sha512', half: 66 },
  'rsa-sha2-256': { key: 'ssh-rsa', hash: 'sha256' },
  'rsa-sha2-512': { key: 'ssh-rsa', hash: 'sha512' },
};

/** Returns undefined if the data is not a certificate. */
export function parseCertificate(data: Buffer): HostCertificate | undefined {
  try {
    return certificateIn(data);
  } catch (error) {
    if (error instanceof RangeError) return undefined;
    throw error;
  }
}

function certificateIn(data: Buffer): HostCertificate {
  const fields = reader(data);
  const type = fields.text();
  const keyFields = type.startsWith('ssh-ed25519') ? 1 : 2;
  if (!type.endsWith(suffix)) throw new RangeError(`${type} is not a certificate`);
  fields.string(); // a nonce
  const key = Buffer.concat([string(type.slice(0, -suffix.length)), ...Array.from({ length: keyFields }, () => string(fields.string()))]);
  fields.number(8); // serial
  const ofHost = fields.number(4) === 2n;
  fields.string(); // key id
  const principals = reader(fields.string()).texts();
  const [from, until] = [fields.number(8), fields.number(8)];
  const critical = fields.string();
  fields.string(); // extensions
  fields.string(); // reserved
  const authority = fields.string();
  const signed = data.subarray(0, fields.at());
  const signature = fields.string();
  return {
    key,
    authority,
    problem(name, now) {
      const seconds = BigInt(Math.floor(now.getTime() / 1000));
      if (!isSigned(signed, { authority, signature })) return 'its signature is wrong';
      if (!ofHost) return 'it is for a user';
      if (seconds < from) return `it is not valid before ${date(from)}`;
      if (seconds >= until) return `it was valid until ${date(until)}`;
      if (principals.length > 0 && !principals.includes(name)) return `it is for ${principals.join(', ')}, not for ${name}`;
      if (critical.length > 0) return 'it has unsupported critical options';
      return undefined;
    },
  };
}

function date(seconds: bigint): string {
  return new Date(Number(seconds) * 1000).toISOString();
}

function isSigned(data: Buffer, by: { authority: Buffer; signature: Buffer }): boolean {
  try {
    return hasSigned(data, by);
  } catch {
    // A malformed signature or key is invalid too.
    return false;
  }
}

function hasSigned(data: Buffer, { authority, signature }: { authority: Buffer; signature: Buffer }): boolean {
  const parts = reader(signature);
  const kind = signatures[parts.text()];
  const key = parseKey(authority);
  if (kind === undefined || key instanceof Error || reader(authority).text() !== kind.key) return false;
  const blob = parts.string();
  const publicKey = createPublicKey(key.getPublicPEM());
  if (kind.half === undefined) return verify(kind.hash, data, publicKey, blob);
  const halves = reader(blob);
  const both = [halves.string(), halves.string()].map((half) => fixed(half, kind.half!));
  return verify(kind.hash, data, { key: publicKey, dsaEncoding: 'ieee-p1363' }, Buffer.concat(both));
}

/** Pads a number to a fixed length. On the wire it has at most one leading zero byte. */
function fixed(number: Buffer, length: number): Buffer {
  const digits = number[0] === 0 ? number.subarray(1) : number;
  if (digits.length > length) throw new RangeError('a number is too long');
  return Buffer.concat([Buffer.alloc(length - digits.length), digits]);
}

/**
 * Fetches a server's certificate over a separate connection, because ssh2 cannot do a key exchange with one. The certificate is public and
 * is verified by its signature; the host proves that it has the key when ssh2 connects. Returns undefined if the server has no certificate.
 */
export async function fetchHostCertificate(stream: Duplex): Promise<Buffer | undefined> {
  const incoming = bytesOf(stream);
  stream.write('SSH-2.0-Slipway\r\n');
  while (!(await incoming.line()).startsWith('SSH-')) continue;
  const theirs = reader((await incoming.packet()).subarray(17));
  const methods = theirs.text().split(',');
  const types = theirs.text().split(',');
  if (!offered.some((type) => types.includes(type))) return undefined;
  const exchange = Object.keys(exchanges).find((method) => methods.includes(method));
  if (exchange === undefined) throw new Error('no matching key exchange to ask for its certificate');
  // Nothing will be encrypted, so echo the server's own lists of ciphers, MACs, compression methods and languages, for both directions.
  const lists = [exchange, offered.join(','), ...Array.from({ length: 8 }, () => theirs.string())];
  stream.write(packet(Buffer.concat([Buffer.of(20), randomBytes(16), ...lists.map(string), Buffer.alloc(5)])));
  stream.write(packet(Buffer.concat([Buffer.of(30), string(exchanges[exchange]!())])));
  for (;;) {
    const reply = await incoming.packet();
    if (reply[0] === 31) return reader(reply.subarray(1)).string();
    if (reply[0] === 1) return undefined;
  }
}

function string(value: Buffer | string): Buffer {
  const bytes = Buffer.from(value as string);
  const length = Buffer.alloc(4);
  length.writeUInt32BE(bytes.length);
  return Buffer.concat([length, bytes]);
}

/** Builds an unencrypted packet: length, padding length, payload and padding (RFC 4253 6). */
function packet(payload: Buffer): Buffer {
  const padding = 16 - ((5 + payload.length) % 8);
  const head = Buffer.alloc(5);
  head.writeUInt32BE(1 + payload.length + padding);
  head[4] = padding;
  return Buffer.concat([head, payload, Buffer.alloc(padding)]);
}

/** The largest packet that an implementation must accept (RFC 4253 6.1). */
const longestPacket = 35_000;

function bytesOf(stream: Duplex): { line(): Promise<string>; packet(): Promise<Buffer> } {
  const chunks = stream[Symbol.asyncIterator]() as AsyncIterator<Buffer, undefined>;
  let rest = Buffer.alloc(0);
  const until = async (length: () => number): Promise<Buffer> => {
    while (length() > rest.length || length() === 0) {
      if (rest.length > longestPacket || length() > longestPacket) throw new Error('the server does not speak SSH');
      const { done, value } = await chunks.next();
      if (done === true) throw new Error('Connection lost before handshake');
      rest = Buffer.concat([rest, value]);
    }
    const taken = rest.subarray(0, length());
    rest = rest.subarray(taken.length);
    return taken;
  };
  return {
    line: async () => (await until(() => rest.indexOf(10) + 1)).toString('latin1'),
    async packet() {
      const whole = await until(() => 4 + (rest.length < 4 ? 1 : rest.readUInt32BE(0)));
      return whole.subarray(5, whole.length - whole[4]!);
    },
  };
}

interface Reader {
  at(): number;
  string(): Buffer;
  text(): string;
  texts(): string[];
  number(bytes: number): bigint;
}

/** Reads consecutive fields of SSH's wire format (RFC 4251 5). Throws RangeError past the end of the data. */
function reader(data: Buffer): Reader {
  let at = 0;
  const take = (length: number): Buffer => {
    if (at + length > data.length) throw new RangeError('a field is longer than what there is');
    at += length;
    return data.subarray(at - length, at);
  };
  const self: Reader = {
    at: () => at,
    string: () => take(take(4).readUInt32BE(0)),
    text: () => self.string().toString('latin1'),
    texts() {
      const all: string[] = [];
      while (at < data.length) all.push(self.text());
      return all;
    },
    number: (bytes) => BigInt(`0x${take(bytes).toString('hex')}`),
  };
  return self;
}
