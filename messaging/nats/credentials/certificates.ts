import { X509Certificate } from 'node:crypto';

export const certificatePattern = /-----BEGIN CERTIFICATE-----[\s\S]*?-----END CERTIFICATE-----/g;

/** The name of every authority that `quorate auth` creates begins with this. */
export const authorityNamePrefix = 'Quorate ';

/** The certificates in the text of a PEM file. @throws Error if one is damaged */
export function certificatesOf(text: string): X509Certificate[] {
  return (text.match(certificatePattern) ?? []).map((block) => new X509Certificate(block));
}

/** Milliseconds since 1970. */
export const expiryOf = ({ validTo }: X509Certificate): number => Date.parse(validTo);

/**
 * Each authority in a given file is trusted, even if it is not a root. curl and Go programs do the same. Without a file, the
 * option would make Node rebuild its store of root certificates for each connection.
 */
export const trustIntermediates = (ca: unknown) => ({ allowPartialTrustChain: ca !== undefined });

/** The client library uses TLS whenever a server's greeting offers it, even without settings for it. */
export const offersTls = (info?: { readonly tls_required?: boolean; readonly tls_available?: boolean }): boolean =>
  info?.tls_required === true || info?.tls_available === true;

/** The advice for a certificate that is not yet valid. A computer without a battery starts in the past. */
export const earlyClockRemedy = (now: number): string =>
  `This machine's clock says ${new Date(now).toISOString()}. If that is wrong, set it, for example with NTP. Otherwise check the clock of the machine that issued the certificate.`;
