/** Creds files, as `nsc` writes them: the JWT of a user, and the seed of its key. Nothing here verifies a JWT; NATS does. */

import { statSync } from 'node:fs';
import * as z from 'zod';
import { replaceFileSync } from '../../files/atomic-file.js';
import { fileBehind } from '../../files/destination.js';
import { keepAside } from '../../files/keep-aside.js';
import type { FileAccess } from '../../files/service-access.js';
import { readTextFile } from '../../files/text-file.js';
import { tryOr } from '../../util/try-or.js';
import type { ConnectionOptions } from '../options.js';
import { publicKeyOf } from './nkeys.js';

export interface Creds {
  readonly jwt: string;
  readonly seed: string;
}

export function formatCreds({ jwt, seed }: Creds): string {
  return `-----BEGIN NATS USER JWT-----\n${jwt}\n------END NATS USER JWT------\n\n-----BEGIN USER NKEY SEED-----\n${seed}\n------END USER NKEY SEED------\n`;
}

/** Null if the text does not hold a JWT and then a seed, each between its markers. */
export function parseCreds(text: string): Creds | null {
  const parts = [...text.matchAll(/^\s*-{3,}BEGIN [^\n]*-{3,}\s*\n\s*(\S+)\s*\n\s*-{3,}END [^\n]*-{3,}/gm)];
  const [jwt, seed] = parts.map(([, inside = '']) => inside);
  return jwt?.startsWith('eyJ') === true && seed !== undefined && publicKeyOf(seed) !== null ? { jwt, seed } : null;
}

const userClaimsSchema = z.object({
  name: z.string().default(''),
  /** Public key of the user. */
  sub: z.string(),
  /** Public key that signed the JWT. */
  iss: z.string(),
  /** Seconds since 1970. */
  iat: z.number(),
  nats: z.object({ issuer_account: z.string().optional(), tags: z.array(z.string()).optional() }),
});
export type UserClaims = z.infer<typeof userClaimsSchema>;

/** The claims of a JWT, or of the JWT in the text of a creds file; null if there are none. */
export function userClaimsOf(text: string): UserClaims | null {
  const payload = /eyJ[\w-]+\.([\w-]+)\.[\w-]+/.exec(text)?.[1] ?? '';
  return tryOr(() => userClaimsSchema.parse(JSON.parse(Buffer.from(payload, 'base64url').toString('utf8'))), null);
}

export const speakerTag = (speaker: string): string => `quorate:${speaker}`;

const holders = ['controller', 'router', 'admin', 'deploy', 'read-only'] as const;

/**
 * Returns the role and name in a creds file that Quorate has signed, and null for any other file. An unreadable file
 * also gives null, because connecting reports that error.
 */
export function holderOfCreds(
  file: string | undefined,
): { readonly speaker: (typeof holders)[number]; readonly name: string; readonly scope?: 'own' } | null {
  try {
    const claims = file === undefined || statSync(file).isCharacterDevice() ? null : userClaimsOf(readTextFile(file));
    if (claims !== null && hasOwnScope(claims)) return { speaker: 'router', name: claims.name, scope: 'own' };
    const speaker = holders.find((each) => claims?.nats.tags?.includes(speakerTag(each)));
    return claims === null || speaker === undefined ? null : { speaker, name: claims.name };
  } catch {
    return null;
  }
}

/** Whether these credentials can read only a router's own part of the model. */
export function isOwnScopeKey({ creds, credsFile }: Pick<ConnectionOptions, 'creds' | 'credsFile'> = {}): boolean {
  return creds === undefined ? holderOfCreds(credsFile)?.scope === 'own' : hasOwnScope(userClaimsOf(creds));
}

/** Whether the creds file is missing, closed or incomplete at present, so that its scope is unknown. */
export function isKeyUnreadable({ creds, credsFile }: Pick<ConnectionOptions, 'creds' | 'credsFile'> = {}): boolean {
  if (creds !== undefined || credsFile === undefined) return false;
  return tryOr(() => !statSync(credsFile).isCharacterDevice() && userClaimsOf(readTextFile(credsFile)) === null, true);
}

function hasOwnScope(claims: UserClaims | null): boolean {
  return claims?.nats.tags?.includes(speakerTag('own-router')) === true;
}

/** Replaces a file that only its owner can read, unless `access` is given. A link of root or the caller is followed. */
export function writeSecretFile(given: string, text: string, access?: FileAccess): void {
  const behind = tryOr(() => fileBehind(given), undefined);
  if (behind === undefined) keepAside(given);
  const path = behind ?? given;
  // Under sudo, the file must stay readable for the service that owned it.
  const before = process.getuid?.() === 0 ? statSync(path, { throwIfNoEntry: false }) : undefined;
  replaceFileSync(path, text, {
    isShared: true,
    mode: access?.mode,
    owner: access ?? (before?.uid === 0 ? undefined : before),
  });
}
