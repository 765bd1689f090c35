/** Runs commands on a host as root, through the operator's own `ssh`. Every wait has a time limit. */

import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import type { Writable } from 'node:stream';
import { reasonOf } from '../../../messaging/files/text-file.js';
import { shellWord } from '../../../messaging/util/shell-word.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { systemFolders } from '../../local/programs.js';
import { archiveFolder, unitFolder, units } from '../host/layout.js';

export interface Login {
  readonly user: string;
  readonly address: string;
}

export interface SshOptions {
  readonly env: NodeJS.ProcessEnv;
  readonly signal: AbortSignal;
  readonly timeoutMs: number;
}

export interface SshResult {
  /** Null if ssh could not be run, or was killed. */
  readonly code: number | null;
  /** Null if the command succeeded. */
  readonly failure: string | null;
  readonly stdout: string;
  readonly stderr: string;
}

export interface SshSession {
  readonly input: Writable;
  readonly ended: Promise<SshResult>;
  stdout(): string;
  stderr(): string;
  /** Lets the session run beyond its time limit. */
  keepOpen(): void;
  kill(): void;
}

/** With these options, ssh gives up a host that has not answered for 20 s. */
const sshOptions = ['-T', '-oConnectTimeout=20', '-oServerAliveInterval=5', '-oServerAliveCountMax=3'];
/** The exit code with which ssh reports an error of its own. */
const sshErrorCode = 255;
/** Only the end of a longer output is kept. */
const outputBytesMax = 64 * 1024;
/** A proxy or a connection master may keep the output of ssh open after ssh has exited. */
const lastOutputMs = 1_000;

/** Unlike `shellWord`, this quotes line breaks in a way that every POSIX shell understands. */
export const remoteWord = (word: string): string =>
  /^[\w./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;

/** Standard input carries data, so sudo cannot ask for a password. */
const asRoot = (user: string, words: readonly string[]): string =>
  [...(user === 'root' ? [] : ['sudo', '-n']), ...words].map(remoteWord).join(' ');

/** Within single quotes, csh and fish also give a meaning to `!`, a backslash and a line break. */
const isPortable = (word: string): boolean => /^[ -~]*$/.test(word) && !/['!\\]/.test(word);

/** sshd gives the command to the user's login shell, so words that shells read differently are encoded for `sh`. */
function forAnyShell(words: readonly string[]): readonly string[] {
  const count = words.findLastIndex((word) => !isPortable(word)) + 1;
  if (count === 0) return words;
  const encoded = Buffer.from(`exec ${words.slice(0, count).map(remoteWord).join(' ')} "$@"`).toString('base64');
  return ['sh', '-c', `line=$(echo ${encoded} | base64 -d) && eval "$line"`, 'sh', ...words.slice(count)];
}

/** The command line with which an operator runs `words` on the host. */
export function sshLine({ user, address }: Login, words: readonly string[]): string {
  return `ssh ${shellWord(`${user}@${address}`)} ${asRoot(user, words)}`;
}

/** Null unless ssh has reported that the key of the host differs from the known one. */
export function changedHostKey(login: Login, stderr: string): { cause: string; remedy: string } | null {
  if (!stderr.includes('REMOTE HOST IDENTIFICATION HAS CHANGED')) return null;
  const fingerprint = /SHA256:[\w+/]+/.exec(stderr)?.[0] ?? 'the new fingerprint';
  const file = /^Offending \S+ key in (.+):\d+/m.exec(stderr)?.[1];
  const name = /ost key for (\S+) has changed/.exec(stderr)?.[1] ?? login.address;
  const forget = `ssh-keygen${file === undefined ? '' : ` -f ${shellWord(file)}`} -R ${shellWord(name)}`;
  return {
    cause: `the ssh host key of ${login.address} has changed`,
    remedy: `A reinstalled machine has a new key, but so has an impostor. Compare ${fingerprint} with the key on the machine's own console. If they match, run \`${forget}\`, and accept the new key with \`${sshLine(login, ['true'])}\`.`,
  };
}

export function startSsh({ user, address }: Login, words: readonly string[], options: SshOptions): SshSession {
  const { env, signal, timeoutMs } = options;
  const ssh = spawn('ssh', [...sshOptions, '-l', user, '--', address, asRoot(user, forAnyShell(words))], {
    env,
    signal,
  });
  const output = { stdout: Buffer.alloc(0), stderr: Buffer.alloc(0) };
  for (const name of ['stdout', 'stderr'] as const)
    ssh[name].on('data', (chunk: Buffer) => {
      output[name] = Buffer.concat([output[name], chunk]).subarray(-outputBytesMax);
    });
  // If ssh does not read its input, its exit code reports the failure.
  ssh.stdin.on('error', () => undefined);
  const { promise: ended, resolve } = Promise.withResolvers<SshResult>();
  const end = (code: number | null, failure: string | null): void => {
    clearTimeout(deadline);
    ssh.kill('SIGKILL');
    const stderr = output.stderr.toString().trim();
    const changed = code === sshErrorCode ? changedHostKey({ user, address }, stderr) : null;
    resolve({
      code,
      failure: changed?.cause ?? failure,
      stdout: output.stdout.toString(),
      stderr: changed?.remedy ?? stderr,
    });
  };
  const exited = (code: number | null, endedBy: string | null): void =>
    end(code, code === 0 ? null : `ssh failed with ${endedBy ?? `exit code ${code}`}`);
  const deadline = setTimeout(() => end(null, `ssh did not finish within ${timeoutMs / 1_000} s`), timeoutMs);
  ssh.on('error', (error) => end(null, `ssh cannot be run: ${reasonOf(error)}`));
  ssh.on('exit', (code, endedBy) => setTimeout(exited, lastOutputMs, code, endedBy).unref());
  ssh.on('close', exited);
  return {
    input: ssh.stdin,
    ended,
    stdout: () => output.stdout.toString(),
    stderr: () => output.stderr.toString(),
    keepOpen: () => clearTimeout(deadline),
    kill: () => end(null, 'ssh was stopped'),
  };
}

export function runSsh(
  login: Login,
  words: readonly string[],
  input: Uint8Array | string,
  options: SshOptions,
): Promise<SshResult> {
  const session = startSsh(login, words, options);
  session.input.end(input);
  return session.ended;
}

/** A host gets this long beyond its own time limit to report why a step failed. `deploy/ssh/host.sh` uses less. */
const diagnosisMs = 30_000;

export const withTimeToDiagnose = (options: SshOptions): SshOptions => ({
  ...options,
  timeoutMs: options.timeoutMs + diagnosisMs,
});

/**
 * The `secure_path` of sudo may lack /usr/local/bin, or list it last. As in a login shell, it comes first, unless Quorate
 * does not run with the Node there. If the controller runs from an archive, that folder comes before both.
 */
export const findQuorate = [
  `PATH=$PATH:${systemFolders.join(':')}:${archiveFolder}/bin`,
  'if PATH=/usr/local/bin:$PATH quorate --version >/dev/null 2>&1; then PATH=/usr/local/bin:$PATH; fi',
  `own=$(sed -n "s,^ExecStart=[^/]*,,; s,/runtime/node.*,/bin,p" ${unitFolder}/${units.controller}.d/10-program.conf 2>/dev/null)`,
  'if [ -x "$own/quorate" ]; then PATH=$own:$PATH; fi',
].join('; ');
export const quorateWords = ['sh', '-c', `${findQuorate}; exec "$@"`, 'sh', 'quorate'];

/**
 * Installs the bundle at a path of this machine, and leaves no copy of it on the host. Returns the host's output.
 * @throws QuorateError `operation-failed`
 */
export async function installThroughSsh(
  host: Login & { readonly bundle: string; readonly acceptsDowntime?: boolean },
  options: SshOptions,
): Promise<string> {
  const words = [...quorateWords, 'deploy', 'install', '-', '--timeout', `${Math.ceil(options.timeoutMs / 1_000)}s`];
  if (host.acceptsDowntime === true) words.push('--accept-downtime');
  const { failure, stdout, stderr } = await runSsh(host, words, readFileSync(host.bundle), withTimeToDiagnose(options));
  if (failure === null) return `${stderr}\n${stdout}`.trim();
  throw new QuorateError('operation-failed', `the bundle was not installed on ${host.address}: ${failure}`, {
    remedy:
      `${stderr}\nCorrect the cause, and run the same command again. To install the bundle yourself, leave out --ssh.`.trim(),
  });
}
