/**
 * A host during an upgrade or a renewal, on which the steps of `deploy/ssh/host.sh` are run. One ssh session stays open
 * and locks the host. The lock excludes commands from any machine and folder, and ends when this process does.
 */

import * as z from 'zod';
import { pollUntil } from '../../../messaging/util/poll.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import type { PlannedHost } from '../../auth/folder/plan-file.js';
import { NothingChanged } from '../../terminal/refusal.js';
import { recordSchema } from '../host/host-checks.js';
import { savedFolder } from '../host/layout.js';
import { downtimeAdvice } from '../plan/quorum-check.js';
import { answerIn, type Observation, observeFrom, stepWords, warningsIn } from './host-steps.js';
import type { PackageFile } from './package-file.js';
import { neededMebibytes } from './package-file.js';
import {
  changedHostKey,
  type Login,
  runSsh,
  type SshOptions,
  type SshResult,
  type SshSession,
  sshLine,
  startSsh,
  withTimeToDiagnose,
} from './ssh.js';

const factsSchema = z.object({
  installed: recordSchema,
  authority: z.string().nullable(),
  /** The folder of the package that the controller's unit runs, and the version in it. */
  folder: z.string(),
  version: z.string().nullable(),
  hasNpm: z.boolean(),
  /** Present if that folder is from an archive. `strays` are the files that somebody has added to it. */
  archive: z.object({ architecture: z.string(), strays: z.array(z.string()) }).optional(),
  isNatsActive: z.boolean(),
  /** True if an earlier command has changed the host, and has not seen it return. */
  isUnfinished: z.boolean(),
  /** True if the host was upgraded, and the upgrade is not final. */
  isPending: z.boolean(),
});
export type HostFacts = z.infer<typeof factsSchema>;

const stagedSchema = z.object({ protocol: z.object({ min: z.int(), max: z.int() }) });

/** The package that a rollback would leave on the host. */
const previousSchema = stagedSchema.extend({
  version: z.string(),
  /** False if that is the package in use. */
  isKept: z.boolean(),
  /** The protocol version that the data needs. */
  needs: z.int().or(z.literal('unknown')),
  /** Why the services would refuse their settings; empty if they accept them. */
  problem: z.string(),
});
export type Previous = z.infer<typeof previousSchema>;

const stepFailures = {
  discard_staged: 'the package could not be deleted',
  hold_gates: 'the upgrade could not be marked as pending',
  release_gates: 'the upgrade could not be marked as final',
  discard_previous: 'the previous package could not be deleted',
  roll_back: 'the rollback did not succeed',
} as const;

/** The host releases its lock after 60 s without a heartbeat. */
const heartbeatMs = 5_000;
/** Exit codes of `host.sh`. The script is sent with each step, so they do not depend on the release of the host. */
const refusedExitCode = 3;
const lockedExitCode = 75;

interface HostOptions extends SshOptions {
  /** Receives each warning of a step. */
  readonly onWarning?: (sentence: string) => void;
}

export class RemoteHost {
  readonly planned: PlannedHost;
  readonly facts: HostFacts;
  /** Whether the host may differ from its last state that worked. */
  mayBeChanged: boolean;
  readonly #login: Login;
  readonly #options: HostOptions;
  readonly #session: SshSession;
  #isLocked = true;

  private constructor(host: PlannedHost & Login, facts: HostFacts, session: SshSession, options: HostOptions) {
    this.planned = host;
    this.facts = facts;
    this.mayBeChanged = facts.isUnfinished;
    this.#login = host;
    this.#options = options;
    this.#session = session;
    session.keepOpen();
    const heartbeat = setInterval(() => session.input.write('.'), heartbeatMs);
    void session.ended.then(() => {
      clearInterval(heartbeat);
      this.#isLocked = false;
    });
  }

  /** `holder` names this command to others. @throws QuorateError `check-failed` */
  static async lock(host: PlannedHost & Login, holder: string, options: HostOptions): Promise<RemoteHost> {
    const session = startSsh(host, stepWords('hold', options, [holder]), options);
    const answered = () => session.input.destroyed || answerIn(session.stdout(), factsSchema);
    const facts = await pollUntil(answered, { timeoutMs: options.timeoutMs, everyMs: 20 });
    if (typeof facts === 'object') return new RemoteHost(host, facts, session, options);
    const { code, failure, stderr } = await session.ended;
    const isLocked = code === lockedExitCode;
    const isRefused = isLocked || code === refusedExitCode;
    const cause = isRefused ? stderr.split('\n').at(-1) : (failure ?? 'ssh did not run the command');
    throw new NothingChanged('check-failed', `${host.id} on ${host.address}: ${cause}`, {
      details: { isLocked },
      remedy: isRefused
        ? 'Run the same command again when the host has its bundle and its programs, and no other command is changing it.'
        : `${stderr}\nMake \`${sshLine(host, ['true'])}\` work without a password. If the host is lost, replace it first: \`quorate deploy add ADDRESS --replaces ${host.id}\`.`.trim(),
    });
  }

  get id(): string {
    return this.planned.id;
  }

  /** Set if the operator's settings have made ssh accept a changed key. */
  get changedKey(): ReturnType<typeof changedHostKey> {
    return changedHostKey(this.#login, this.#session.stderr());
  }

  get goBackLine(): string {
    return sshLine(this.#login, ['sh', `${savedFolder}/go-back`]);
  }

  unlock(): void {
    this.#session.kill();
  }

  /** Installs the package next to the one in use, and returns the protocol versions that it supports. */
  async stage({ bytes, sha256 }: PackageFile): Promise<z.infer<typeof stagedSchema>['protocol']> {
    const result = await this.#run('stage', [sha256, String(neededMebibytes({ bytes }))], bytes);
    const staged = answerIn(result.stdout, stagedSchema);
    if (result.failure !== null || staged === undefined) throw failed('the package could not be installed', result);
    return staged.protocol;
  }

  /** Runs the checks of `install`, and stops nothing. */
  async check(bundle: string, staged: PackageFile | null, isDryRun: boolean): Promise<void> {
    const result = await this.#run('check', [staged?.sha256 ?? '', isDryRun ? 'dry-run' : ''], bundle);
    if (result.failure !== null) throw failed('a check on the host has failed', result);
  }

  /** Verifies what a rollback would install. @throws QuorateError if it is damaged */
  async previous(): Promise<Previous> {
    const result = await this.#run('inspect', [], '');
    const previous = answerIn(result.stdout, previousSchema);
    if (previous !== undefined) return previous;
    if (result.code !== refusedExitCode) throw failed(`the previous package of ${this.id} was not verified`, result);
    const [cause, remedy] = result.stderr.split('\n').slice(-2);
    throw new QuorateError('check-failed', `${this.id} on ${this.planned.address} has no way back: ${cause}`, remedy);
  }

  async observe(): Promise<Observation> {
    return this.#isLocked ? observeFrom(this.#login, this.#options) : 'unknown';
  }

  async perform(step: keyof typeof stepFailures): Promise<void> {
    const result = await this.#run(step, [], '');
    if (result.failure !== null) throw failed(`${this.id} on ${this.planned.address}: ${stepFailures[step]}`, result);
  }

  /** Switches to the staged package, if any, installs the bundle, and restarts the services. */
  async install(bundle: string, staged: PackageFile | null, healthyIncarnation: number | undefined): Promise<void> {
    const result = await this.#run('switch', [String(healthyIncarnation ?? ''), staged?.sha256 ?? ''], bundle);
    this.mayBeChanged ||= result.code !== refusedExitCode;
    if (result.failure !== null) throw failed('the installation did not succeed', result);
  }

  /** Deletes the files of the earlier bundle. The next command deletes them if this fails. */
  async finish(): Promise<void> {
    if (this.#isLocked) await this.#run('finish', [], '');
  }

  async #run(step: string, args: readonly string[], input: Uint8Array | string): Promise<SshResult> {
    if (!this.#isLocked) throw failed('the session that locks the host was lost', await this.#session.ended);
    const result = await runSsh(
      this.#login,
      stepWords(step, this.#options, args),
      input,
      withTimeToDiagnose(this.#options),
    );
    for (const warning of warningsIn(result.stdout))
      this.#options.onWarning?.(`${this.id} on ${this.planned.address} ${warning}`);
    return result;
  }
}

function failed(what: string, { code, failure, stderr }: SshResult): QuorateError {
  const isExplained = failure === null || (stderr !== '' && (code === 1 || code === refusedExitCode));
  // That advice is for an operator who runs the installation on the host.
  const remedy = stderr.replaceAll(` ${downtimeAdvice}`, '');
  return new QuorateError('operation-failed', isExplained ? what : `${what} (${failure})`, { remedy });
}
