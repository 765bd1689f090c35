/**
 * NKeys are the Ed25519 key pairs with which clients authenticate to NATS. The server knows only the public key. The
 * NATS library validates and generates the encoded keys, but Node's `crypto` does the cryptography. The library's
 * implementation takes 10 to 20 ms for each operation, so one enrolment would block the leader for half an election
 * timeout.
 */
import { createHmac, createPrivateKey, createPublicKey, hash, type KeyObject, sign, verify } from 'node:crypto';
import { nkeys } from 'nats';
import { tryOr } from '../../util/try-or.js';

export interface KeyPair {
  /** Begins with U. */
  readonly publicKey: string;
  /** The private key, which begins with SU. Store it only in a file of mode 0600. */
  readonly seed: string;
}

/**
 * Creates a key pair. Public keys of users begin with U, those of accounts with A, and those of NATS operators with O.
 */
export function createKeyPair(kind: 'user' | 'account' | 'operator' = 'user'): KeyPair {
  const pair = { user: nkeys.createUser, account: nkeys.createAccount, operator: nkeys.createOperator }[kind]();
  const seed = new TextDecoder().decode(pair.getSeed());
  return { publicKey: derivePublicKey(seed), seed };
}

/** Derives another seed of the same kind for one purpose. The result reveals nothing about `seed`. */
export function deriveSeed(seed: string, purpose: string): string {
  const bytes = fromBase32(seed);
  const key = createHmac('sha256', bytes.subarray(2, 34)).update(purpose).digest();
  return withChecksum([...bytes.subarray(0, 2), ...key]);
}

/** Like `deriveSeed`, but the result is a user's key, whatever the kind of `seed`. */
export function deriveUserKey(seed: string, purpose: string): KeyPair {
  const key = fromBase32(deriveSeed(seed, purpose)).subarray(2, 34);
  const derived = withChecksum([...fromBase32('SUAAAAAA').subarray(0, 2), ...key]);
  return { publicKey: derivePublicKey(derived), seed: derived };
}

/** Encodes a JWT without the library, which always takes the issue time from this machine's clock. */
export function signJwt(seed: string, claims: object): string {
  const jti = hash('sha256', JSON.stringify(claims));
  const parts = [
    { typ: 'JWT', alg: 'ed25519-nkey' },
    { ...claims, jti },
  ];
  const text = parts.map((part) => Buffer.from(JSON.stringify(part)).toString('base64url')).join('.');
  return `${text}.${signText(seed, text)}`;
}

/** Returns the public key for a seed, or null if the text is not a seed. */
export function publicKeyOf(seed: string): string | null {
  return tryOr(() => derivePublicKey(seed.trim()), null);
}

/** Returns the signature in base64url. */
export function signText(seed: string, text: string): string {
  return sign(null, Buffer.from(text), privateKeyOf(seed)).toString('base64url');
}

export function isSignedBy(publicKey: string, text: string, signature: string): boolean {
  return isPublicUserKey(publicKey) && verifies(publicKey, text, signature);
}

/** `issuer` must be a well-formed public key. */
export function isJwtSignedBy(issuer: string, jwt: string): boolean {
  const [, text = '', signature = ''] = /^([\w-]+\.[\w-]+)\.([\w-]+)$/.exec(jwt) ?? [];
  return verifies(issuer, text, signature);
}

function verifies(publicKey: string, text: string, signature: string): boolean {
  const x = fromBase32(publicKey).subarray(1, 33).toString('base64url');
  const key = createPublicKey({ format: 'jwk', key: { kty: 'OKP', crv: 'Ed25519', x } });
  return verify(null, Buffer.from(text), key, Buffer.from(signature, 'base64url'));
}

/** A key pair in the form that the JWT library signs with. */
export function signerOf(seed: string): ReturnType<typeof nkeys.fromSeed> {
  const publicKey = derivePublicKey(seed);
  const privateKey = privateKeyOf(seed);
  return Object.assign(nkeys.fromSeed(Buffer.from(seed)), {
    getPublicKey: () => publicKey,
    // The library calls this only to see whether the pair can sign.
    getPrivateKey: () => new Uint8Array(),
    sign: (input: Uint8Array) => sign(null, input, privateKey),
  });
}

export function isPublicUserKey(text: string): boolean {
  if (!/^U[A-Z2-7]{55}$/.test(text)) return false;
  return tryOr(() => nkeys.fromPublic(text).getPublicKey() === text, false);
}

/** The PKCS #8 header that precedes the 32 bytes of an Ed25519 private key (RFC 8410, section 7). */
const pkcs8Header = Buffer.from('302e020100300506032b657004220420', 'hex');

/**
 * Extracts the private key from a seed. A seed is the base32 encoding of two bytes for its kind, the 32 bytes of the
 * key, and a checksum.
 * @throws Error if the text is not a seed
 */
function privateKeyOf(seed: string): KeyObject {
  nkeys.fromSeed(Buffer.from(seed));
  const key = Buffer.concat([pkcs8Header, fromBase32(seed).subarray(2, 34)]);
  return createPrivateKey({ key, format: 'der', type: 'pkcs8' });
}

/** A public key consists of one byte for its kind, and the 32 bytes of the key. */
function derivePublicKey(seed: string): string {
  const raw = createPublicKey(privateKeyOf(seed)).export({ type: 'spki', format: 'der' }).subarray(-32);
  return withChecksum([base32.indexOf(seed.charAt(1)) << 3, ...raw]);
}

/** Encodes bytes and their CRC-16 (XMODEM), low byte first, in base32. Zero bits fill the last digit. */
function withChecksum(bytes: readonly number[]): string {
  let crc = 0;
  for (const byte of bytes) {
    crc ^= byte << 8;
    for (let bit = 0; bit < 8; bit += 1) crc = ((crc << 1) ^ (crc & 0x8000 ? 0x1021 : 0)) & 0xffff;
  }
  return regroup([...bytes, crc & 0xff, crc >> 8, 0], 8, 5)
    .slice(0, Math.ceil(((bytes.length + 2) * 8) / 5))
    .map((digit) => base32.charAt(digit))
    .join('');
}

const base32 = 'ABCDEFGHIJKLMNOPQRSTUVWXYZ234567';

function fromBase32(text: string): Buffer {
  const digits = [...text].map((letter) => base32.indexOf(letter));
  return Buffer.from(regroup(digits, 5, 8));
}

/** Regroups a sequence of `from`-bit numbers into `to`-bit numbers. Leftover bits are dropped. */
function regroup(numbers: readonly number[], from: number, to: number): number[] {
  const result: number[] = [];
  let held = 0;
  let bits = 0;
  for (const number of numbers) {
    held = ((held << from) | number) & 0xffff;
    for (bits += from; bits >= to; bits -= to) result.push((held >> (bits - to)) & ((1 << to) - 1));
  }
  return result;
}
