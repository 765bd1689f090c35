/** Finds when the credentials of a connection expire, so that they can be renewed in time. */

import * as z from 'zod';
import { readTextFile } from '../../files/text-file.js';
import { tryOr } from '../../util/try-or.js';
import { certificatesOf } from './certificates.js';
import type { TlsFiles } from './credential-files.js';

export interface Expiry {
  /** For example `the JWT in /etc/quorate/ctrl1.creds`. */
  readonly subject: string;
  readonly file: string;
  /** Milliseconds since 1970. */
  readonly expiresAt: number;
  /** Start of the validity, if it is known. Short-lived credentials need a shorter warning than those that last a year. */
  readonly validFrom: number | null;
}

/**
 * Reads the files, and returns their expiries, earliest first. Never throws, because connecting already reports
 * unusable files.
 */
export function expiriesOf(files: { readonly credsFile?: string; readonly tls?: TlsFiles }): readonly Expiry[] {
  const read = (file: string | undefined, parse: (text: string, file: string) => Expiry[]): Expiry[] => {
    return tryOr(() => (file === undefined ? [] : parse(readTextFile(file), file)), []);
  };
  return [
    ...read(files.credsFile, jwtExpiry),
    ...read(files.tls?.caFile, certificateExpiries),
    ...read(files.tls?.certFile, certificateExpiries),
  ].sort((one, other) => one.expiresAt - other.expiresAt);
}

const claimsSchema = z.object({ exp: z.number().positive(), iat: z.number().optional() });

/** Returns the expiry of the JWT in a creds file. The list is usually empty, because most JWTs do not expire. */
function jwtExpiry(text: string, file: string): Expiry[] {
  const payload = /eyJ[\w-]+\.([\w-]+)\.[\w-]+/.exec(text)?.[1] ?? '';
  const { data } = claimsSchema.safeParse(JSON.parse(Buffer.from(payload, 'base64url').toString('utf8')));
  if (data === undefined) return [];
  const validFrom = data.iat === undefined ? null : data.iat * 1_000;
  return [{ subject: `the JWT in ${file}`, file, expiresAt: data.exp * 1_000, validFrom }];
}

function certificateExpiries(text: string, file: string): Expiry[] {
  return certificatesOf(text).map(({ subject, validFrom, validTo }) => {
    const name = /CN=([^\n]+)/.exec(subject)?.[1] ?? 'without a name';
    return {
      subject: `the certificate ${name} in ${file}`,
      file,
      expiresAt: Date.parse(validTo),
      validFrom: Date.parse(validFrom),
    };
  });
}
