/** NKeys, the key pairs (Ed25519) by which clients authenticate to NATS. The server knows only the public key. */
import { nkeys } from 'nats';

export interface KeyPair {
  /** Begins with U. */
  readonly publicKey: string;
  /** The secret half, begins with SU. Store it only in a file of mode 0600. */
  readonly seed: string;
}

export function createKeyPair(): KeyPair {
  const pair = nkeys.createUser();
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

export function isPublicUserKey(text: string): boolean {
  if (!/^U[A-Z2-7]{55}$/.test(text)) return false;
  try {
    return nkeys.fromPublic(text).getPublicKey() === text;
  } catch {
    return false;
  }
}
