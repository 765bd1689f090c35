/**
 * Reads passwords, tokens, seeds, creds files and certificates. They are validated before connecting, because a damaged
 * file would otherwise look like a refusal by the server. They are read again at each attempt to connect, so renewing
 * them needs no restart.
 */

import { createPrivateKey, X509Certificate } from 'node:crypto';
import { statSync } from 'node:fs';
import { readBytes } from '../../files/source.js';
import { readTextFile } from '../../files/text-file.js';
import { shellWord } from '../../util/shell-word.js';
import { tryOr } from '../../util/try-or.js';
import { QuorateError } from '../../wire/errors.js';
import { withRenewals } from './authority-renewal.js';
import { certificatePattern } from './certificates.js';
import { formatCreds, parseCreds } from './creds.js';
import { publicKeyOf } from './nkeys.js';

export interface TlsFiles {
  readonly caFile?: string | undefined;
  readonly certFile?: string | undefined;
  readonly keyFile?: string | undefined;
}

/** Contents of the PEM files for TLS. */
export interface TlsMaterial {
  readonly ca: string | undefined;
  readonly cert: string | undefined;
  readonly key: string | undefined;
}

/**
 * Returns an id that is equal for two paths to the same file, and different for a copy. Undefined if the file is
 * missing.
 */
export function fileIdOf(file: string): string | undefined {
  const stats = statSync(file, { bigint: true, throwIfNoEntry: false });
  return stats === undefined ? undefined : `${stats.ino}-${stats.ctimeNs}`;
}

/**
 * Calls `read` now, and returns a function that calls it again. While a file is missing or half written, as during its renewal,
 * that function returns the last good value.
 */
export function renewable<T>(read: (last?: T) => T): () => T {
  let last = read();
  return () => {
    // If this fails, the next attempt to connect reads the file again.
    last = tryOr(() => read(last), last);
    return last;
  };
}

/** Reads a password or a token. @throws QuorateError `invalid-config` if the file cannot be read or is empty. */
export function readSecret(path: string, remedy = 'Give the file that contains the password or token.'): string {
  const secret = readTextFile(path, { remedy, isPassword: true }).trim();
  if (secret !== '') return secret;
  throw new QuorateError('invalid-config', `${path} is empty`, { remedy });
}

/** Reads an NKey seed. @throws QuorateError `invalid-config` if the file does not contain one */
export function readSeed(path: string): string {
  const seed = readTextFile(path, { what: 'the credentials file' }).trim();
  if (publicKeyOf(seed) !== null) return seed;
  throw new QuorateError('invalid-config', `there is no NKey seed in ${path}`, {
    remedy: 'Give a file that contains only the seed: one line that begins with SU.',
  });
}

/** Reads the seed of an account's signing key. @throws QuorateError `invalid-config` */
export function readSigningSeed(path: string): string {
  const remedy = 'Give the file signing/router.seed from the folder of `quorate auth`: one line that begins with SA.';
  const seed = readTextFile(path, { what: 'the signing key', remedy }).trim();
  if (seed.startsWith('SA') && publicKeyOf(seed) !== null) return seed;
  throw new QuorateError('invalid-config', `there is no signing key in ${path}`, { remedy });
}

/**
 * Reads a creds file. @throws QuorateError `invalid-config` unless it contains a JWT and a seed, each between its
 * markers
 */
export function readCreds(path: string): string {
  const creds = parseCreds(readTextFile(path, { what: 'the credentials file' }));
  if (creds !== null) return formatCreds(creds);
  throw new QuorateError('invalid-config', `${path} is not a creds file: it must contain a JWT and then a seed`, {
    remedy: 'Use a file from `nsc generate creds`. For a file with only a seed, use --nkey-seed-file.',
  });
}

/**
 * Reads and validates the TLS files, and returns a function that reads them again.
 * @throws QuorateError `invalid-config` if a file does not contain the expected certificate or key
 */
export function tlsMaterial(files: TlsFiles): () => TlsMaterial {
  return renewable<TlsMaterial>((last) => {
    const now = readTls(files);
    const isSame = last !== undefined && now.ca === last.ca && now.cert === last.cert && now.key === last.key;
    if (!isSame) check(now, files);
    return now;
  });
}

function readTls({ caFile, certFile, keyFile }: TlsFiles): TlsMaterial {
  const read = (file: string | undefined): string | undefined => (file === undefined ? undefined : readPem(file));
  const ca = read(caFile);
  return { ca: ca && withRenewals(ca), cert: read(certFile), key: read(keyFile) };
}

function check({ ca, cert, key }: TlsMaterial, { caFile = '', certFile = '', keyFile = '' }: TlsFiles): void {
  if (ca !== undefined) refuseOthersThanAuthorities(ca, caFile);
  const [own] = cert === undefined ? [] : certificatesIn(cert, certFile);
  if (key !== undefined && own !== undefined) refuseForeignKey(own, key, certFile, keyFile);
}

/**
 * Reads a PEM file. Windows uses the same file extensions for binary (DER) certificates, so the error for such a file
 * explains how to convert it.
 */
function readPem(path: string): string {
  try {
    return readTextFile(path);
  } catch (error) {
    if (!(error instanceof QuorateError) || !isBinaryCertificate(path)) throw error;
    throw new QuorateError('invalid-config', `${path} is a binary certificate (DER), but PEM is needed`, {
      remedy: `Convert it: openssl x509 -inform der -in ${shellWord(path)} -out ${shellWord(`${path}.pem`)}`,
    });
  }
}

function isBinaryCertificate(path: string): boolean {
  // The constructor also accepts PEM, such as the damaged text that was just refused. So test that the file has the DER bytes.
  return tryOr(() => readBytes(path).includes(new X509Certificate(readBytes(path)).raw), false);
}

function certificatesIn(text: string, path: string): readonly X509Certificate[] {
  const blocks = text.match(certificatePattern) ?? [];
  const what = /-----BEGIN [A-Z ]*PRIVATE KEY-----/.test(text) ? 'a private key, not a certificate' : 'no certificate';
  if (blocks.length === 0)
    throw new QuorateError('invalid-config', `${path} contains ${what}`, {
      remedy: 'Give the file with the lines BEGIN CERTIFICATE and END CERTIFICATE.',
    });
  return blocks.map((block) => {
    try {
      return new X509Certificate(block);
    } catch (error) {
      throw new QuorateError('invalid-config', `a certificate in ${path} is damaged or truncated`, {
        remedy: 'Copy the file again.',
        cause: error,
      });
    }
  });
}

function refuseOthersThanAuthorities(text: string, path: string): void {
  const all = certificatesIn(text, path);
  if (all.some((each) => each.ca || each.checkIssued(each))) return;
  const name = /CN=([^\n]+)/.exec(all[0]?.subject ?? '')?.[1] ?? 'a server';
  throw new QuorateError('invalid-config', `${path} is the certificate of ${name}, not of a certificate authority`, {
    remedy: 'Give the certificate of the authority: `quorate auth init` writes it to ca.pem.',
  });
}

function refuseForeignKey(certificate: X509Certificate, key: string, certFile: string, keyFile: string): void {
  let isOurs: boolean;
  try {
    isOurs = certificate.checkPrivateKey(createPrivateKey(key));
  } catch (error) {
    throw new QuorateError('invalid-config', `${keyFile} contains no private key, or one with a password`, {
      remedy: 'Give the file with the line BEGIN PRIVATE KEY, without a password.',
      cause: error,
    });
  }
  if (isOurs) return;
  throw new QuorateError('invalid-config', `the key in ${keyFile} does not match the certificate in ${certFile}`, {
    remedy: 'Give a key and a certificate that were created together.',
  });
}
