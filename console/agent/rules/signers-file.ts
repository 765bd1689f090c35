import { readTextFile } from '../../../messaging/files/text-file.js';
import { QuorateError } from '../../../messaging/wire/errors.js';

/**
 * Principals, any options, and a public key. ssh-keygen silently skips a malformed line, so without this test the mistake would
 * show only when rules are rejected.
 */
const signerLine = /^\s*("[^"]+"|\S+)\s+(.*\s)?(ssh|ecdsa|sk)-\S+\s+AAAA\S+/;

/** Returns the text of a file of allowed signers, as ssh-keygen reads it. @throws QuorateError `invalid-config` */
export function readSigners(path: string): string {
  const lines = readTextFile(path, { remedy: 'Correct the path of the signers.' }).split(/\r?\n/);
  const isRemark = (line: string): boolean => /^\s*(#|$)/.test(line);
  const at = lines.findIndex((line) => !isRemark(line) && !signerLine.test(line));
  if (at < 0 && !lines.every(isRemark)) return lines.join('\n');
  throw new QuorateError(
    'invalid-config',
    at < 0 ? `${path} names no signer` : `${path}:${at + 1} is not a line of allowed signers`,
    'Write a name and a public key on each line, as this does: `echo "ops $(cat ~/.ssh/id_ed25519.pub)"`.',
  );
}
