/** NKeys, the key pairs (Ed25519) by which clients authenticate to NATS. The server knows only the public key. */
import { nkeys } from 'nats';

export interface KeyPair {
  /** Begins with U. */
  readonly publicKey: string;
  /** The secret half, begins with SU. Store it only in a file of mode 0600. */
  readonly seed: string;
}

/** The keys of accounts begin with A, those of NATS operators with O. */
export function createKeyPair(kind: 'user' | 'account' | 'operator' = 'user'): KeyPair {
  const pair = { user: nkeys.createUser, account: nkeys.createAccount, operator: nkeys.createOperator }[kind]();
  return { publicKey: pair.getPublicKey(), seed: new TextDecoder().decode(pair.getSeed()) };
}

/** Null if the text is not a seed. */
export function publicKeyOf(seed: string): string | null {
  try {
    return nkeys.fromSeed(new TextEncoder().encode(seed.trim())).getPublicKey();
  } catch {
    return null;
  }
}

/** Returns the signature in base64url. */
export function signText(seed: string, text: string): string {
  return Buffer.from(nkeys.fromSeed(Buffer.from(seed)).sign(Buffer.from(text))).toString('base64url');
}

export function isSignedBy(publicKey: string, text: string, signature: string): boolean {
  try {
    return nkeys.fromPublic(publicKey).verify(Buffer.from(text), Buffer.from(signature, 'base64url'));
  } catch {
    return false;
  }
}

export function isPublicUserKey(text: string): boolean {
  if (!/^U[A-Z2-7]{55}$/.test(text)) return false;
  try {
    return nkeys.fromPublic(text).getPublicKey() === text;
  } catch {
    return false;
  }
}
