/** A credential file of the wrong kind is refused before connecting, with a message that names its kind and the right one. */
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { readCreds, tlsMaterial } from '../../../../../messaging/nats/credentials/credential-files.js';
import { createKeyPair } from '../../../../../messaging/nats/credentials/nkeys.js';
import { QuorateError } from '../../../../../messaging/wire/errors.js';
import { checkoutRoot } from '../../../../support/checkout.js';
import { temporaryDirectory } from '../../../../support/temporary-directory.js';

const certificate = (name: string): string =>
  path.join(checkoutRoot, 'test', 'system', 'messaging', 'certificates', name);
const directory = temporaryDirectory('credentials');

function written(name: string, content: string | Uint8Array): string {
  const file = path.join(directory, name);
  writeFileSync(file, content);
  return file;
}

function refusal(act: () => unknown): string {
  try {
    act();
    return 'taken';
  } catch (error) {
    return error instanceof QuorateError ? `${error.message} | ${error.remedy}` : String(error);
  }
}

test('a PEM CA certificate is accepted, and a TLS file of the wrong kind or a mismatched key is refused', (t) => {
  const ca = readFileSync(certificate('ca.pem'), 'utf8');
  const asCa = (caFile: string): string => refusal(() => tlsMaterial({ caFile }));
  t.is(asCa(certificate('ca.pem')), 'taken');
  t.is(
    tlsMaterial({ caFile: written('windows.pem', Buffer.from(`\ufeff${ca.replaceAll('\n', '\r\n')}`, 'utf16le')) })()
      .ca,
    ca,
  );
  t.regex(asCa(written('cut.pem', `${ca}\0\0\0`)), /cut.pem contains zero bytes/);
  t.regex(asCa(certificate('client.key')), /client.key contains a private key, not a certificate/);
  t.regex(asCa(certificate('server.pem')), /is the certificate of .*, not of a certificate authority/);
  const [, base64 = ''] = /-----BEGIN CERTIFICATE-----([\s\S]*?)-----END/.exec(ca) ?? [];
  t.regex(
    asCa(written('ca.cer', Buffer.from(base64, 'base64'))),
    /is a binary certificate \(DER\).*openssl x509 -inform der/,
  );
  t.regex(
    refusal(() => tlsMaterial({ certFile: certificate('client.pem'), keyFile: certificate('server.key') })),
    /the key in .*server.key does not match the certificate in .*client.pem/,
  );
});

test('a creds file is read with Unix or Windows line endings, and a bare seed is refused', (t) => {
  const { seed } = createKeyPair();
  const creds = `-----BEGIN NATS USER JWT-----\neyJ0.eyJ1.x\n------END NATS USER JWT------\n\n-----BEGIN USER NKEY SEED-----\n${seed}\n------END USER NKEY SEED------\n`;
  t.is(readCreds(written('plain.creds', creds)), creds);
  t.is(readCreds(written('windows.creds', creds.replaceAll('\n', '\r\n'))), creds);
  t.regex(
    refusal(() => readCreds(written('seed.creds', `${seed}\n`))),
    /is not a creds file.*--nkey-seed-file/,
  );
});
