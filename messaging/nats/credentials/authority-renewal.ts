/**
 * Follows the renewal of an authority that `quorate auth` has created. Servers present the authority's certificate in the
 * TLS handshake. A later one is accepted only if it has the trusted name and key, and is signed by that key, so it does
 * not matter who presents it. This lets a client return even though its own copy expired while it was offline.
 */
import { X509Certificate } from 'node:crypto';
import { readTextFile } from '../../files/text-file.js';
import { dayMs } from '../../util/time-units.js';
import { tryOr } from '../../util/try-or.js';
import type { ConnectionOptions } from '../options.js';
import { authorityNamePrefix, certificatePattern, certificatesOf, expiryOf } from './certificates.js';

/** The key of an authority that has been expired for longer than this is no longer trusted with its own renewal. */
export const renewalGraceMs = 365 * dayMs;
/** Long enough for a TLS handshake over a slow link. */
const answerMaxMs = 8_000;

/** The renewals that this process has learned, by the fingerprint of the certificate in the file, which may be read-only. */
const learned = new Map<string, X509Certificate>();

const newest = (held: X509Certificate): X509Certificate => learned.get(held.fingerprint256) ?? held;

/** The text of an authority file, with each certificate replaced by its renewal. */
export function withRenewals(text: string): string {
  if (learned.size === 0) return text;
  return text.replace(certificatePattern, (block) => {
    // The caller reports damaged certificates.
    return tryOr(() => learned.get(new X509Certificate(block).fingerprint256)?.toString().trim() ?? block, block);
  });
}

/** Chooses between the texts of two authority files, so that an old token or bundle does not take a renewal back. */
export function laterAuthority(present: string | null, offered: string): string {
  try {
    const held = certificatesOf(present ?? '');
    const given = certificatesOf(offered);
    const isRenewed = (old: X509Certificate): boolean => held.some((each) => isLaterEdition(old, each));
    return present !== null && given.length > 0 && given.every(isRenewed) ? present : offered;
  } catch {
    // A damaged file is replaced.
    return offered;
  }
}

/** Replaces each certificate of `text` with its renewal in `offered`, and takes nothing else from there. */
export function withRenewalIn(text: string, offered: string): string {
  try {
    const offers = certificatesOf(offered);
    const renewalOf = (block: string) => offers.find((each) => isLaterEdition(new X509Certificate(block), each));
    return text.replace(certificatePattern, (block) => renewalOf(block)?.toString().trim() ?? block);
  } catch {
    // A damaged file renews nothing.
    return text;
  }
}

function isLaterEdition(held: X509Certificate, offered: X509Certificate): boolean {
  return (
    offered.ca &&
    offered.subject === held.subject &&
    offered.publicKey.equals(held.publicKey) &&
    offered.verify(held.publicKey) &&
    expiryOf(offered) > expiryOf(held)
  );
}

export function isRenewalOf(held: X509Certificate, offered: X509Certificate, now: number): boolean {
  return (
    isLaterEdition(held, offered) && Date.parse(offered.validFrom) <= now && now - expiryOf(held) <= renewalGraceMs
  );
}

/** Asks the servers for a renewal of each authority that expires within `aheadMs`. Never rejects. */
export async function learnRenewals(
  { servers, tls, proxyEnv }: Pick<ConnectionOptions, 'servers' | 'tls' | 'proxyEnv'>,
  now: number,
  aheadMs = 0,
): Promise<void> {
  const due = ownAuthorities(tls?.caFile).filter((held) => expiryOf(newest(held)) - now <= aheadMs);
  if (due.length === 0) return;
  const { probeServer } = await import('../probes/server-probe.js');
  const ask = (server: string) =>
    probeServer(server, { handshakeFirst: tls?.handshakeFirst }, answerMaxMs, proxyEnv).catch(() => null);
  const offers = (await Promise.all(servers.map(ask))).flatMap((probe) => probe?.tls?.chain ?? []);
  for (const held of due)
    for (const offered of offers)
      if (isRenewalOf(newest(held), offered, now)) learned.set(held.fingerprint256, offered);
}

/** The authorities of Quorate in a file. Empty if the file is unusable, which connecting reports. */
function ownAuthorities(file: string | undefined): readonly X509Certificate[] {
  return tryOr(() => {
    const all = file === undefined ? [] : certificatesOf(readTextFile(file));
    return all.filter(({ ca, subject }) => ca && subject.startsWith(`CN=${authorityNamePrefix}`));
  }, []);
}

/** Whether replacing the text of an authority file would lose anything but an authority of Quorate. */
export function losesAuthority(present: string, next: string): boolean {
  const [held = [], given = []] = [present, next].map((text) => tryOr(() => certificatesOf(text), []));
  if (held.length === 0) return present.trim() !== '';
  return held.some(
    (old) =>
      !old.subject.includes(`CN=${authorityNamePrefix}`) && !given.some((each) => each.publicKey.equals(old.publicKey)),
  );
}
