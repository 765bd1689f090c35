/**
 * All error codes, each with its meaning and remedy. Errors between processes, and those shown to operators, use only codes
 * from this table; docs/reference/errors.md is generated from it.
 */
import type * as z from 'zod';
import { plainWords } from '../util/schema-problem.js';
import { systemFailureOf } from '../util/system-errors.js';
import type { wireErrorSchema } from './schemas/error.js';

interface ErrorEntry {
  readonly meaning: string;
  readonly remedy: string;
  /** Whether a retry with the same request id may succeed without anyone fixing the cause first. */
  readonly retry: boolean;
}

export const gateRemedy =
  'Upgrade the members that run an older version (`quorate members`). If the hosts are upgraded already, make the upgrade final: `quorate deploy finalize --ssh USER`.';

const entry = (meaning: string, remedy: string, retry = false): ErrorEntry => ({ meaning, remedy, retry });

export const errorTable = {
  // requests
  'invalid-request': entry(
    'The request is not valid for this verb.',
    'Correct the named field and send the request again.',
  ),
  'invalid-config': entry('The configuration is not valid.', 'Correct the named setting; `--help` lists all settings.'),
  usage: entry(
    'The command line is not valid.',
    '`quorate --help` lists the commands; `quorate COMMAND --help` explains one.',
  ),
  'program-missing': entry(
    'A required program is not installed on this machine.',
    'Install it, or give its path as the message says.',
  ),
  'process-ended': entry(
    'A process that this command started has exited unexpectedly.',
    'Read the log lines in the message.',
  ),
  'output-failed': entry(
    'The output of the command cannot be written.',
    'Free space, or send the output to another file.',
  ),
  'unknown-verb': entry(
    'The controller does not know this verb.',
    'Check the verb in docs/reference/protocol.md. If it is correct, the controller is older than the client: upgrade the controller.',
  ),
  'unsupported-version': entry(
    'The message uses a protocol version that the receiver does not support.',
    'Upgrade the older side; `quorate status` shows the versions of the controllers.',
  ),
  'contents-missing': entry(
    'A config refers to files that are not stored.',
    'Apply the files again with `quorate apply`, which uploads what is missing.',
  ),
  'contents-full': entry(
    'The stored files of all configs have reached their limit.',
    'Remove large files from configs, or delete unused configs. An upload that no config uses is freed after an hour.',
  ),
  'too-large': entry('The request is larger than the maximum message size.', 'Split the request into smaller ones.'),
  overloaded: entry(
    'The controllers are overloaded: a queue is full.',
    'Wait a moment and retry with the same request id.',
    true,
  ),
  timeout: entry(
    'No answer arrived in time; the request may or may not have been carried out.',
    'Retry with the same request id: it is carried out at most once.',
    true,
  ),
  'no-responders': entry(
    'No controller answered.',
    'Check that the controllers are running, and use this cluster name and NATS server: `quorate status`.',
    true,
  ),
  'nats-unreachable': entry(
    'The NATS server cannot be reached.',
    'Check the address given with --nats, the network, and the credentials.',
    true,
  ),
  'nats-refused': entry(
    'The NATS server refused the connection.',
    'Check the credentials (user, token, NKey seed or creds file), the name given with --as, and the TLS settings.',
  ),
  'access-denied': entry(
    'The change needs admin access, and the key has deploy access.',
    'Use the credentials of an administrator.',
  ),
  insecure: entry(
    'The connection to NATS would not be secure: authentication or TLS is missing.',
    'Create keys and certificates with `quorate auth init`, and use them: --creds-file, --tls-ca, tls:// addresses. If nobody else can reach the network, you can use --insecure instead.',
  ),
  'key-revoked': entry('The identity was revoked.', 'Create a new key: `quorate auth add ROLE NAME`.'),
  'enrolment-refused': entry(
    'The enrolment of the router was refused.',
    'Create a new token: `quorate auth enrol router NAME`. Each token works once and expires.',
  ),
  internal: entry('An internal error occurred.', 'Read the log of the controller that answered, and report the error.'),
  // raft
  'not-leader': entry(
    'This controller is not the leader.',
    "Send the request to the leader; Quorate's clients find it automatically.",
    true,
  ),
  'no-leader': entry(
    'The cluster currently has no leader.',
    'Wait for the election. If there is still no leader after a few seconds, check which voters are unreachable, and whether a route between NATS servers is lost: `quorate status`.',
    true,
  ),
  'leadership-lost': entry(
    'Leadership was lost before the command was committed; it may or may not be carried out.',
    'Retry with the same request id: it is carried out at most once.',
    true,
  ),
  transferring: entry('Leadership is being transferred to another voter.', 'Retry in a moment.', true),
  'change-pending': entry(
    'Another membership change is in progress.',
    'Wait until it is finished: `quorate members`.',
    true,
  ),
  'not-a-member': entry(
    'The controller is not a member of a cluster.',
    'Send the request to a member, or join this controller: `quorate members join ID`.',
  ),
  standalone: entry(
    'The controller is standalone: there is no cluster.',
    'Make it the first member of a cluster with `quorate migrate`, then try again.',
  ),
  removed: entry(
    'The controller was removed from the cluster.',
    'Stop it, make it blank with `quorate reset --data-dir DIR`, and join it again.',
  ),
  'id-used': entry(
    'The id belonged to a removed member.',
    'Join a blank controller under this id with `quorate members join ID`, or give the controller a new id.',
  ),
  stopping: entry('The controller is stopping.', 'Send the request to another controller.', true),
  paused: entry(
    'Writes are paused while the model is replaced by a restore, a migration or a rollback.',
    'Retry in a moment with the same request id; `quorate operations` shows the progress.',
    true,
  ),
  // model
  'not-found': entry('The entity does not exist.', 'List the existing entities: `quorate model list KIND`.'),
  'already-exists': entry(
    'An entity with this id exists already.',
    'Choose another id, or update the existing entity.',
  ),
  'name-taken': entry('Another entity of this kind has this name.', 'Choose another name.'),
  'version-mismatch': entry(
    'The entity has changed, and no longer has the version that the request expects.',
    'Read the entity again, make your change to the new version, and retry.',
  ),
  'still-referenced': entry('Other entities refer to this one.', 'Delete or change those entities first.'),
  'reference-missing': entry(
    'The entity refers to another entity that does not exist.',
    'Create that entity first, or correct the reference.',
  ),
  'invalid-entity': entry('A field of the entity is not valid.', 'Correct the named field.'),
  'unknown-kind': entry(
    'This kind of entity does not exist.',
    'The kinds are router, service, identity, policy, config and configType.',
  ),
  // import and export
  'import-invalid': entry(
    'The file cannot be imported.',
    'Use a complete file from `quorate export` or `ziti ops export`.',
  ),
  'change-rejected': entry(
    'The change was written, but at least one router rejected it.',
    'Fix the cause on the router, or correct the entity. To see what an undo of the whole command would revert: `quorate model undo CHANGE --dry-run`.',
  ),
  'change-not-running': entry(
    'The change was written, but an online router does not run it, because its agent has no rule for the config, a file was edited by hand, the program is unhealthy, a clone of the router lacks the change, or its data is that of a paused rollout.',
    'Add the rule to the agent, or write and load the files again with `quorate routers retry ID`. `quorate routers configs` shows what each router runs.',
  ),
  'rollout-failed': entry(
    'A staged rollout was stopped before it was complete.',
    'Remove the cause that the message names, and make the change again.',
  ),
  'rollout-running': entry(
    'The write conflicts with an unfinished rollout.',
    'See `quorate rollout status`. Wait for the rollout, or end it with `quorate rollout resume`, `promote` or `abort`.',
  ),
  'policy-violation': entry(
    'The change would reach more routers at once than the rollout policy allows.',
    'Make the change in stages with `quorate apply -f FILE --stages LIST --bake TIME`, or for fewer routers in each bake time. A new leader briefly counts routers that it has never heard, so after an election, try again. See `quorate rollout policy show`. In an emergency, `--stages none` waives the default policy, and `--i-understand CLUSTER` overrides a stored one.',
  ),
  'import-incomplete': entry(
    'Some entities of the file were not imported.',
    'Fix the problem of each named entity, then run the same import again. It skips entities that exist.',
  ),
  // versions
  'newer-command': entry(
    'The log or the model contains data of a newer version. This controller does not understand that data, and has stopped.',
    'Install the version of the other members (`quorate members` shows it) and start the controller again on the same directory. Nothing was lost.',
  ),
  'undecodable-command': entry(
    'The log contains a command that cannot be decoded. The controller stopped instead of skipping it.',
    'Report the error. To continue without this member, remove it with `quorate members remove ID`, make it blank with `quorate reset --data-dir DIR`, and join it again.',
  ),
  'gate-closed': entry(
    'This feature is not enabled yet, because a member runs an older version, or an upgrade is not final.',
    gateRemedy,
  ),
  // start-up and storage
  'data-dir-locked': entry(
    'Another process uses the data directory.',
    'Stop that process, or give this controller a data directory of its own.',
  ),
  'not-writable': entry(
    'The data directory, or a file in it, belongs to another user.',
    'Make the user that runs the controller the owner of the directory: `chown -R USER DIR`.',
  ),
  'address-in-use': entry(
    'Another process already listens on this address.',
    'Choose another address with --http HOST:PORT (port 0 means any free port), use `--http off`, or stop the other process.',
  ),
  'not-blank': entry(
    'The data directory is not empty.',
    'Use an empty directory, or make this one blank: `quorate reset --data-dir DIR`.',
  ),
  'cluster-exists': entry(
    'A cluster with this name already exists. A second one was not created.',
    'Start the controller without --bootstrap and join it: `quorate members join ID`.',
  ),
  'id-in-use': entry(
    'Another controller with this id is already running in the cluster.',
    'Give each controller its own id with --id, or stop the other controller.',
  ),
  'wrong-cluster': entry(
    'The data directory belongs to another cluster.',
    'Start the controller with the name of that cluster, or use another data directory.',
  ),
  'wrong-node': entry(
    'The data directory belongs to another controller.',
    'Start the controller with the id that the directory belongs to, or use another data directory.',
  ),
  damaged: entry(
    'The data directory is damaged.',
    'Find the damage with `quorate doctor --data-dir DIR`. If `quorate status` shows a leader, remove the member with `quorate members remove ID`, make the directory blank with `quorate reset --data-dir DIR`, and join it again.',
  ),
  'newer-schema': entry(
    'The data directory was written by a newer version.',
    'Start that version instead. Nothing was changed.',
  ),
  'ambiguous-state': entry(
    'The controller cannot start safely, because the contents of its data directory are inconsistent.',
    'Follow the instructions in the message.',
  ),
  'storage-full': entry(
    'The disk of a controller is full.',
    'Free space on the disk of its data directory. A running controller resumes automatically; a stopped one must be restarted.',
    true,
  ),
  'data-dir-lost': entry(
    'The files of a running controller were deleted, replaced or hidden by a mount. The controller is out of service.',
    'Do not stop it yet. Save the model that it still holds with `quorate snapshot save FILE --node ID`; `quorate status` shows how to continue.',
  ),
  'read-only-disk': entry(
    'The file system is read-only.',
    'If it may hold the last copy of a model, first save that on another disk: `quorate snapshot save FILE --data-dir DIR`. If the kernel made it read-only after an error (`dmesg`), unmount it, repair it with fsck, and mount it again. Otherwise mount it writable: `mount -o remount,rw`, or ReadWritePaths= in systemd.',
  ),
  'too-many-files': entry(
    'The process cannot open more files or sockets.',
    'Raise its limit: `ulimit -n 65536` or LimitNOFILE= in systemd; for a running process, `prlimit --pid PID --nofile=65536`.',
  ),
  'out-of-memory': entry('The system has no free memory.', 'Free memory, or raise the limit of the process.'),
  'permission-denied': entry(
    'The process does not have permission to use a file or directory.',
    'Check the owner and mode of the path and of the directories above it: `namei -l PATH`.',
  ),
  'invalid-path': entry('A path does not lead to a usable file or directory.', 'Correct the path, or create it.'),
  'disk-failed': entry(
    'A disk or a mount reports errors, or does not answer.',
    'Read the kernel log (`dmesg`), repair or mount the file system again, and retry.',
  ),
  'snapshot-invalid': entry(
    'The snapshot file is incomplete or damaged.',
    'Use another snapshot; `quorate snapshot inspect FILE` shows the contents of a file.',
  ),
  'snapshot-unreadable': entry(
    'The snapshot file cannot be read, so nothing is known of its contents.',
    'Correct the path, or its permissions.',
  ),
  // recovery
  'quorum-present': entry(
    'The quorum is not lost: there is a leader, or enough voters to elect one.',
    'Wait for the election: `quorate members`. To replace a single dead member, use `quorate members replace OLD NEW`.',
  ),
  'better-survivor': entry(
    'Another reachable controller has newer log entries than the chosen one.',
    'Recover on that controller. To discard its newer entries, name it with --leave-behind.',
  ),
  'recovery-running': entry(
    'Another recovery of this cluster is in progress.',
    'Wait until it has finished, then check again: `quorate recover --dry-run`.',
  ),
  // workflows
  'check-failed': entry(
    'A check failed before the operation started. Nothing was changed.',
    'Fix what the failed check reports, then start the operation again.',
  ),
  'plan-changed': entry(
    'The effect is no longer the one that was confirmed. Nothing was changed.',
    'Check the present effect, and confirm it again.',
  ),
  'operation-running': entry('Another operation is running.', 'Wait for it: `quorate operations watch ID`.', true),
  'operation-failed': entry('The operation failed.', 'See its steps: `quorate operations show ID`.'),
  'not-cancellable': entry(
    'The operation can no longer be cancelled, because a step has begun that cannot be undone.',
    'See its progress: `quorate operations show ID`.',
  ),
  'not-resumable': entry('The operation cannot be resumed.', 'See how it ended: `quorate operations show ID`.'),
  'not-confirmed': entry(
    'The operation needs a confirmation that was not given.',
    'Answer the prompt, or use --yes. An operation that cannot be undone also needs --i-understand.',
  ),
  'models-differ': entry(
    'Members have different models at the same position.',
    'Find the member that differs with `quorate verify`, and save its model with `quorate snapshot save FILE --node ID`. Then remove it with `quorate members remove ID`, make it blank with `quorate reset --data-dir DIR`, and join it again.',
  ),
  // routers
  'hello-refused': entry('The controllers do not accept this router.', 'Read the reason in the message.'),
  'snapshot-required': entry(
    'The changes since the requested position are no longer kept.',
    'Request the whole model.',
  ),
  behind: entry(
    'This controller has not reached the requested position yet.',
    'Retry; another controller may be further ahead.',
    true,
  ),
  'timeline-conflict': entry(
    'Two timelines of the model have the same epoch.',
    'Find out which controllers belong to the cluster, and stop the others.',
  ),
  'endpoints-refused': entry(
    'A router refused a list of controllers, and keeps the last good one.',
    'Read the reason in the message, and check the versions of the controllers.',
  ),
} as const satisfies Record<string, ErrorEntry>;

export type ErrorCode = keyof typeof errorTable;

export const errorCodes = Object.keys(errorTable) as readonly ErrorCode[];

export type WireError = z.infer<typeof wireErrorSchema>;

export class QuorateError extends Error {
  override readonly name = 'QuorateError';
  readonly code: ErrorCode | (string & {});
  readonly remedy: string;
  readonly details: Readonly<Record<string, unknown>> | undefined;

  /** A string in place of `options` is the remedy. */
  constructor(
    code: ErrorCode,
    message: string = errorTable[code].meaning,
    options: { remedy?: string; details?: Readonly<Record<string, unknown>>; cause?: unknown } | string = {},
  ) {
    const { remedy, details, cause } = typeof options === 'string' ? { remedy: options } : options;
    super(message, cause === undefined ? undefined : { cause });
    this.code = code;
    this.remedy = remedy ?? errorTable[code].remedy;
    this.details = details;
  }

  static fromWire(error: WireError): QuorateError {
    const known = isErrorCode(error.code) ? error.code : 'internal';
    const made = new QuorateError(known, error.message, { remedy: error.remedy, details: error.details });
    if (known !== error.code) Object.assign(made, { code: error.code });
    return made;
  }

  toWire(): WireError {
    return {
      code: this.code,
      message: this.message,
      remedy: this.remedy,
      ...(this.details === undefined ? {} : { details: { ...this.details } }),
    };
  }
}

export function isErrorCode(code: string): code is ErrorCode {
  return Object.hasOwn(errorTable, code);
}

/** Whether a retry with the same request id may succeed without anyone fixing the cause first. */
export function isRetryable(error: unknown): boolean {
  if (!(error instanceof QuorateError) || !isErrorCode(error.code)) return false;
  // `lasting` marks a failure that persists until its cause is fixed, although its code is usually retryable.
  return errorTable[error.code].retry && error.details?.['lasting'] !== true;
}

/** A copy of the error, marked so that clients do not retry it. */
export function asLasting(error: QuorateError): QuorateError {
  return QuorateError.fromWire({ ...error.toWire(), details: { ...error.details, lasting: true } });
}

/** Turns anything thrown into an error that can be shown. Errors of unknown origin become `internal`. */
export function toQuorateError(error: unknown): QuorateError {
  if (error instanceof QuorateError) return error;
  const failure = systemFailureOf(error);
  if (failure !== undefined)
    return new QuorateError(failure.code, failure.message, { remedy: failure.remedy, cause: error });
  return new QuorateError('internal', error instanceof Error ? error.message : String(error), { cause: error });
}

/**
 * Validates `value`, and throws an error with `code` that names the first invalid field. An unsupported protocol
 * version is reported in preference to other problems, because it explains them.
 */
export function validate<Schema extends z.ZodType>(
  schema: Schema,
  value: unknown,
  code: ErrorCode,
  what: string,
): z.output<Schema> {
  const parsed = schema.safeParse(value, plainWords);
  if (parsed.success) return parsed.data;
  const { issues } = parsed.error;
  const version = issues.find((each) => each.path[0] === 'v' && each.code === 'custom');
  const issue = version ?? issues[0];
  const path = issue?.path.map(String).join('.') ?? '';
  const sentence = `${what}${path === '' ? '' : `: ${path}`}: ${issue?.message ?? 'invalid'}`;
  throw new QuorateError(version === undefined ? code : 'unsupported-version', sentence, {
    details: { path, issues: issues.length },
  });
}

/** Returns a handler for `catch` that turns errors with these codes into undefined, and throws all others. */
export function ignoring(...codes: readonly ErrorCode[]): (error: unknown) => undefined {
  return (error) => {
    if (!codes.some((code) => code === toQuorateError(error).code)) throw error;
  };
}
