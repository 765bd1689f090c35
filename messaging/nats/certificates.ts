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
