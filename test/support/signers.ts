/** Real keys of OpenSSH that sign rules. */
import { execFileSync, spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { temporaryDirectory } from './temporary-directory.js';

export const hasKeygen = spawnSync('ssh-keygen', ['-?']).error === undefined;

export type Signer = ReturnType<typeof newSigner>;

export function newSigner(type = 'ed25519') {
  const key = path.join(temporaryDirectory('signer'), 'key');
  const keygen = (words: readonly string[], input?: string | Buffer): string =>
    execFileSync('ssh-keygen', ['-q', ...words], { input, encoding: 'utf8', stdio: 'pipe' });
  keygen(['-t', type, '-N', '', '-f', key]);
  const publicKey = readFileSync(`${key}.pub`, 'utf8');
  let signingKey = key;
  return {
    key,
    /** Its line in a file of allowed signers. */
    line: (options = ''): string => `ops@example.com ${options} ${publicKey}`,
    sign: (text: string | Buffer, namespace = 'quorate-rules'): string =>
      keygen(['-Y', 'sign', '-n', namespace, '-f', signingKey], text),
    /** It signs with a certificate from now on. @param validity as for `ssh-keygen -V` */
    certify(authority: { readonly key: string }, validity: string): void {
      keygen(['-s', authority.key, '-I', 'ops', '-n', 'ops@example.com', '-V', validity, `${key}.pub`]);
      signingKey = `${key}-cert.pub`;
    },
  };
}
