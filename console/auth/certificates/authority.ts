/**
 * Renews the certificate authority of a deployment. The authority keeps its name and key, so its old and new certificates
 * verify the same servers, and hosts and clients can be updated in any order.
 */
import { dateOf, daysUntil, expiryInWords } from '../../../messaging/rules/health/judge/certificates.js';
import { folderFlags } from '../folder/folder-flags.js';
import type { AuthStore } from '../folder/store.js';
import { authorityExpiry, extendAuthority, serverDays } from './certificate.js';

const authorityOf = (store: AuthStore) => store.authority(store.read().cluster);

/** The validity of a server certificate that is created now. It never outlives the authority. */
export function certificateDays(store: AuthStore, now: number): number {
  return Math.min(serverDays, daysUntil(authorityExpiry(authorityOf(store)), now));
}

export function isAuthorityDue(store: AuthStore, now: number): boolean {
  return certificateDays(store, now) < serverDays;
}

/** Says that the authority shortens new certificates; null if it does not. */
export function authorityWarning(store: AuthStore, now: number): string | null {
  if (!isAuthorityDue(store, now)) return null;
  const expiry = expiryInWords(authorityExpiry(authorityOf(store)), now);
  return `The certificate authority ${expiry}, and new certificates end with it. Renew it: \`quorate auth certificate --authority${folderFlags(store).dir}\`.`;
}

/** Replaces the authority's certificate in the folder. The servers get it with their next certificates. */
export function renewAuthority(store: AuthStore, now: number): { readonly expiresAt: number; readonly notice: string } {
  const before = authorityOf(store);
  const renewed = extendAuthority(before, now);
  store.write(store.authorityFile, renewed.certificate);
  const ended = authorityExpiry(before);
  const expiresAt = authorityExpiry(renewed);
  const notice = `The certificate authority is renewed until ${dateOf(expiresAt)}. Routers of version 0.4 or later fetch it from the servers when they need it. Copy ${store.authorityFile} to leaf nodes and all other clients ${ended < now ? 'now' : `before ${dateOf(ended)}`}.`;
  return { expiresAt, notice };
}
