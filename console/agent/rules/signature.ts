/** Verifies the signature of delivered rules with OpenSSH's `ssh-keygen`, as git does for a signed commit. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { readTextFile } from '../../../messaging/files/text-file.js';
import { QuorateError } from '../../../messaging/wire/errors.js';

export interface SignedRules {
  readonly rules: Buffer;
  readonly signature: string;
}

const namespace = 'quorate-rules';
const timeoutMs = 30_000;
/** The shell's exit code for a missing program. */
const notFound = 127;
/** The signature goes through a pipe, so that verifying needs no free space. */
const script = 'cat | { printf %s "$SIGNATURE" | ssh-keygen -Y "$@" -s /dev/fd/3 3<&0 <&4; } 4<&0';

export const signingCommand = `ssh-keygen -Y sign -n ${namespace} -f KEY <rules.yaml >rules.yaml.sig`;

/** Runs `ssh-keygen -Y`. @throws QuorateError `check-failed` if it is missing or does not finish */
function keygen(words: readonly string[], { rules, signature }: SignedRules, zone = 'UTC0') {
  const { promise, resolve, reject } = Promise.withResolvers<{ isOk: boolean; output: string; said: string }>();
  const env = { PATH: process.env['PATH'], TZ: zone, SIGNATURE: signature };
  const child = execFile(
    '/bin/sh',
    ['-c', script, 'sh', ...words],
    { env, timeout: timeoutMs },
    (error, output, said) => {
      if (error === null || (typeof error.code === 'number' && error.code !== notFound))
        return resolve({ isOk: error === null, output, said: said.trim().split(/\r?\n/)[0] ?? '' });
      const cause = error.code === notFound ? 'is not installed' : 'has not finished';
      const remedy = 'Install the client of OpenSSH 8.7 or later, such as the package openssh-client.';
      reject(new QuorateError('check-failed', `the signature cannot be verified, because ssh-keygen ${cause}`, remedy));
    },
  );
  child.stdin?.on('error', () => undefined).end(rules);
  return promise;
}

/**
 * Tests that the signature was made for these bytes, by whichever key. Returns the fingerprint of that key.
 * @throws QuorateError `check-failed`
 */
export async function checkSignature(signed: SignedRules): Promise<string> {
  const check = (rules: Buffer) => keygen(['check-novalidate', '-n', namespace], { ...signed, rules });
  const { isOk, output, said } = await check(signed.rules);
  if (isOk) return /SHA256:\S+/.exec(output)?.[0] ?? 'an unknown key';
  const fitsWith = async (ending: string): Promise<boolean> =>
    (await check(Buffer.from(signed.rules.toString('latin1').replaceAll(/\r?\n/g, ending), 'latin1'))).isOk;
  if (await fitsWith('\r\n'))
    throw new QuorateError(
      'check-failed',
      'the rules were signed with the line endings of Windows, and have others now',
      `Git or a pipe of PowerShell has converted them. Add the line \`rules.yaml -text\` to .gitattributes, delete rules.yaml.sig, and sign without a pipe: \`ssh-keygen -Y sign -n ${namespace} -f KEY rules.yaml\`.`,
    );
  if (await fitsWith('\n'))
    throw new QuorateError(
      'check-failed',
      'the rules were signed with other line endings than they have now',
      'Keep git from converting the file: add the line `rules.yaml -text` to .gitattributes, and check the file out again.',
    );
  throw new QuorateError(
    'check-failed',
    `the signature does not fit the rules (${said})`,
    `Sign them again: \`${signingCommand}\`.`,
  );
}

/**
 * @param signers a file in the format of OpenSSH's allowed signers
 * @param at the time at which the key, or its certificate, must have been valid. Default: now.
 * @throws QuorateError `check-failed` | `invalid-config`
 */
export async function verifySignature(signed: SignedRules, signers: string, at = Date.now()): Promise<void> {
  const key = await checkSignature(signed);
  const text = readTextFile(signers, { what: 'the list of signers' });
  const { time, zone } = await localTime(at);
  const options = ['-f', signers, '-O', `verify-time=${time}`];
  const found = await keygen(['find-principals', ...options], signed, zone);
  let { said } = found;
  for (const principal of new Set([...found.output.split('\n').filter(Boolean), ...principalsOfRepeatedKeys(text)])) {
    const verified = await keygen(['verify', '-n', namespace, '-I', principal, ...options], signed, zone);
    if (verified.isOk) return;
    said = verified.said;
  }
  throw new QuorateError(
    'check-failed',
    `the rules are signed with ${key}, which the site's signers do not allow, or whose validity has ended (${said})`,
    `Sign them with a key of ${signers}.`,
  );
}

/** `find-principals` returns only the principals of the first line with a key, and that line may be for another namespace. */
function principalsOfRepeatedKeys(signers: string): readonly string[] {
  const lines = [...signers.matchAll(/^\s*"?([^\s"#]+).*?\s(AAAA\S+)/gm)];
  const repeated = [...Map.groupBy(lines, ([, , key]) => key).values()].filter(({ length }) => length > 1);
  return repeated.flat().flatMap(([, principals = '']) => principals.split(','));
}

/**
 * OpenSSH before 9.1 accepts only local times, and many versions ignore daylight saving time. So ssh-keygen runs in a zone with a
 * fixed offset. POSIX writes the sign of that offset the other way round. The offset comes from `date`, because Node takes a rule
 * in `TZ`, such as `CET-1CEST,M3.5.0,M10.5.0/3`, for UTC.
 */
async function localTime(at: number): Promise<{ readonly time: string; readonly zone: string }> {
  const words = ['-d', `@${Math.floor(at / 1_000)}`, '+%Y%m%d%H%M%S%z'];
  const env = { ...process.env, PATH: `/usr/bin:/bin:${process.env['PATH']}` };
  const { stdout } = await promisify(execFile)('date', words, { env, timeout: timeoutMs }).catch(() => ({
    stdout: '',
  }));
  const [, time, sign, hours, minutes] = /^(\d{14})([+-])(\d\d)(\d\d)$/m.exec(stdout) ?? [];
  if (time === undefined)
    throw new QuorateError(
      'check-failed',
      `the signature cannot be verified, because \`date ${words.join(' ')}\` does not print the local time`,
      'Install the `date` of GNU coreutils or of BusyBox.',
    );
  return { time, zone: `LOCAL${sign === '+' ? '-' : '+'}${hours}:${minutes}` };
}
