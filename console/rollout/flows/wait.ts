/** `--wait` and `--undo-on-reject`: after a write, follows the change through the routers. */

import { isDeepStrictEqual } from 'node:util';
import type { ApiClient } from '../../../messaging/clients/api/client.js';
import { isMerelyUnverified, judgeReports } from '../../../messaging/rules/rollout/report-verdict.js';
import { keepsChange, outcomeText, reasonsText } from '../../../messaging/rules/rollout/reports.js';
import { exactDuration, plural } from '../../../messaging/util/words.js';
import { ignoring, QuorateError, toQuorateError } from '../../../messaging/wire/errors.js';
import { newRequestId, rejectionRevertIdOf } from '../../../messaging/wire/identifiers.js';
import { formatPosition, type Position } from '../../../messaging/wire/position.js';
import type { UndoObstacle } from '../../../messaging/wire/schemas/changes.js';
import type { ReportSummary } from '../../../messaging/wire/schemas/rollout.js';
import { clean } from '../../presentation/text.js';
import { type CommandContext, followUp } from '../../terminal/context.js';
import { StatusLine } from '../../terminal/progress.js';
import { Baseline } from '../drive/baseline.js';
import { type FollowOptions, followWrite, type WriteOutcome } from '../drive/follow-write.js';

export const waitDefaultMs = 60_000;
/** Outlasts the time that the controllers need to notice the loss of a router on a slow link. */
const undoWaitDefaultMs = 120_000;

export interface WaitSettings {
  readonly wait: boolean;
  readonly noWait?: boolean;
  readonly waitTimeoutMs?: number;
  readonly undoOnReject: boolean;
  readonly requestId?: string;
  /** The online routers that the change stops. They are not counted as applied. */
  readonly stopping?: readonly string[];
  /** The only routers to wait for. Default: all. */
  readonly awaited?: readonly string[] | undefined;
}
type Context = Pick<CommandContext, 'out' | 'signal' | 'target'>;

/** The routers that were online when each client's command prepared to wait. */
const baselines = new WeakMap<ApiClient, Baseline>();
/** An undo is planned again this often if an entity changes between the plan and the undo. */
const undoAttemptsMax = 3;
/** A plan lists at most this many obstacles, so a full list may be incomplete. */
const obstaclesListedMax = 20;

export function isWaiting({ wait, noWait, waitTimeoutMs, undoOnReject }: WaitSettings): boolean {
  return undoOnReject || (noWait !== true && (wait || waitTimeoutMs !== undefined));
}

/**
 * Checks that the command will be able to wait for the routers. Must be called before the first write.
 * @returns the position of the model before that write, unless the command does not wait
 * @throws QuorateError `change-rejected` if this request was already rejected and undone
 */
export async function prepareWait(client: ApiClient, given: WaitSettings): Promise<Position | undefined> {
  if (!isWaiting(given)) return undefined;
  const { listed, position } = await client.request('routers.rollout', { allRejections: true, list: 'online' });
  baselines.set(client, await Baseline.read(client, listed));
  if (given.requestId === undefined) return position;
  // Fail if an earlier run with this request id was undone. The retry would get the first run's answer and find no
  // rejection, because the undo has cleared it.
  const change = rejectionRevertIdOf(given.requestId);
  const undo = await client.request('model.plan-undo', { change, only: true }).catch(ignoring('not-found'));
  if (undo !== undefined)
    throw new QuorateError(
      'change-rejected',
      `the request ${given.requestId} was rejected by a router or made it fail, and was undone at ${formatPosition(undo.change.position)}`,
      { remedy: 'To try the change again, give another --request-id.' },
    );
  return position;
}

/**
 * Waits until the outcome of the change is certain, and prints it. Returns undefined at once unless a flag asks for the
 * wait.
 * @param position of the command's last write; null if it wrote nothing, in which case the whole model is awaited
 * @param lostAfter see `routers.rollout`
 * @throws QuorateError `change-rejected` or `timeout`, with `position`, `routers` and `undone` in its
 * details
 */
export async function waitForRouters(
  context: Context,
  client: ApiClient,
  given: WaitSettings,
  position: Position | null,
  lostAfter?: Position,
): Promise<ReportSummary | undefined> {
  if (!isWaiting(given)) return undefined;
  const timeoutMs = given.waitTimeoutMs ?? (given.undoOnReject ? undoWaitDefaultMs : waitDefaultMs);
  const baseline = baselines.get(client);
  baselines.delete(client);
  const following = () =>
    follow(
      context,
      client,
      { position, timeoutMs, baseline, lost: 'unconfirmed', lostAfter, routers: given.awaited },
      given.stopping,
    );
  const { result, summary: routers } = await (position === null
    ? following()
    : reportOnInterrupt(
        context,
        'the change stays in the model, unconfirmed',
        undoAdvice(context, position),
        following,
      ));
  if (result === 'settled') {
    warnIfUnproven(context, routers);
    warnIfUnhandled(context, routers);
    return routers;
  }
  const details = { position, routers, undone: null };
  if (result === 'timeout')
    throw new QuorateError(
      'timeout',
      `${plural(routers.counts.pending, 'router')} did not confirm the change within ${exactDuration(timeoutMs)}`,
      {
        remedy: `The change stays in the model. See \`quorate routers\`.${position === null ? '' : `\n${undoAdvice(context, position)}`}`,
        details,
      },
    );
  const code = 'change-rejected';
  const message = failureText(routers, result, position === null);
  if (position !== null && isMerelyUnverified(routers))
    throw new QuorateError(
      code,
      `the change is in place, but health still fails on ${plural(routers.counts.rejected, 'router')}`,
      {
        remedy: `It counts as applied as soon as the health check passes. To load it again${routers.counts.rejected > 1 ? ', one router at a time' : ''}: ${followUp(context, 'routers retry', routers.rejections[0]?.router ?? 'ID')}\n${undoAdvice(context, position)}`,
        details,
      },
    );
  if (position === null || !given.undoOnReject) {
    const first = position === null ? 'Nothing was written. See `quorate status`.' : undoAdvice(context, position);
    throw new QuorateError(code, message, { remedy: `${first}${retryAdvice(context, routers)}`, details });
  }
  const finishing = `Finish it with: ${followUp(context, 'model undo', formatPosition(position))}`;
  const undone = await reportOnInterrupt(context, 'the undo may be incomplete', finishing, () =>
    undoWrite(client, given, position),
  ).catch((error: unknown) => {
    const { code: cause, message: why, remedy } = toQuorateError(error);
    throw new QuorateError(code, `${message}, and the undo failed: ${why}`, {
      remedy:
        cause === 'version-mismatch'
          ? 'The later change may have corrected it. See `quorate status` and `quorate model history`.'
          : `${remedy}\n${undoAdvice(context, position)}`,
      details,
    });
  });
  if (!context.out.json) context.out.print(`  Undone at ${formatPosition(undone)}. The restored state:`);
  const restored = await reportOnInterrupt(
    context,
    'the change was undone, unconfirmed',
    'See `quorate routers`.',
    () => follow(context, client, { position: undone, timeoutMs }),
  );
  const problem = undoProblemText(restored.summary, routers);
  throw new QuorateError(
    code,
    `${message}, so it was undone${problem === null ? '' : `; ${problem} the restored state`}`,
    {
      remedy: `${problem === null ? 'The routers accepted the restored state.' : 'Check them with `quorate routers --offline`.'} Remove the cause, and make the change again.`,
      details: { position, routers, undone, restored: restored.summary },
    },
  );
}

/** Suggests `routers retry` for a router that went back. A router that only refused the change retries by itself. */
function retryAdvice(context: Context, { rejections }: ReportSummary): string {
  const router = rejections.find(({ reverted }) => reverted === true)?.router;
  if (router === undefined) return '';
  return `\nOr remove the cause, and ask for another attempt: ${followUp(context, 'routers retry', router)}`;
}

function failureText({ counts, rejections }: ReportSummary, result: 'lost' | 'rejected', isEarlier: boolean): string {
  if (result === 'lost')
    return `${plural(counts.lost ?? 0, 'router')} went offline or restarted before confirming the change`;
  const what = isEarlier ? `an earlier change of the ${rejections[0]?.kind} ${rejections[0]?.name}` : 'the change';
  return `${plural(counts.rejected, 'router')} rejected ${what}`;
}

/** Says which routers have not accepted the state after an undo; null if all have. */
function undoProblemText({ counts }: ReportSummary, failed: ReportSummary): string | null {
  if (counts.rejected > 0) return `${plural(counts.rejected, 'router')} also rejected`;
  const silent = counts.pending + (counts.superseded ?? 0) + Math.max(0, counts.offline - failed.counts.offline);
  return silent === 0 ? null : `${plural(silent, 'router')} did not confirm`;
}

/** Warns about offline, superseded and unhealthy routers. They neither fail the command nor confirm the change. */
function warnIfUnproven({ out }: Context, { counts, rejections, unconfirmed, unhealthy }: ReportSummary): void {
  if (unconfirmed === true || judgeReports({ counts, rejections }).verdict === 'unconfirmed')
    out.warn('nobody has confirmed the change: none of the routers that it concerns is online');
  if (counts.superseded !== undefined)
    out.warn(`a later change replaced this one before ${plural(counts.superseded, 'router')} had confirmed it`);
  if (unhealthy !== undefined)
    out.warn(clean(`the health check fails on ${reasonsText(unhealthy.routers, unhealthy.count)}`));
}

export function warnIfUnhandled({ out }: Pick<Context, 'out'>, routers: ReportSummary | undefined): void {
  if (routers?.unhandled === undefined) return;
  out.warn(
    `no rule or handler reports on the configs of ${clean(routers.unhandled.join(', '))}, so no program may run them. To install a rule, run \`quorate deploy router --agent FILE\` on the router.`,
  );
}

/**
 * Runs `work`. If a signal arrives meanwhile, prints the state in which the command leaves the model. This happens at
 * once, because the process may exit before a pending request ends.
 */
export async function reportOnInterrupt<T>(
  { out, signal }: Context,
  state: string,
  remedy: string,
  work: () => Promise<T>,
): Promise<T> {
  const tell = (): void => {
    if (out.io.stderr.isTTY === true && !out.json) out.io.stderr.write('\r\u001b[K');
    out.error(new QuorateError('stopping', `interrupted: ${state}`, { remedy }));
  };
  if (signal.aborted) tell();
  signal.throwIfAborted();
  signal.addEventListener('abort', tell);
  try {
    return await work();
  } finally {
    signal.removeEventListener('abort', tell);
  }
}

/**
 * Undoes the command that wrote `position`, and keeps later changes of other fields of its entities. The undo has a
 * separate request id. If it were part of the original command, the two would cancel out in the history.
 * @throws QuorateError `version-mismatch` if a later change has modified the same fields
 */
async function undoWrite(client: ApiClient, given: WaitSettings, position: Position): Promise<Position> {
  const requestId = rejectionRevertIdOf(given.requestId ?? newRequestId());
  const change = formatPosition(position);
  for (let [attempt, overwrite] = [1, 0]; ; attempt += 1) {
    try {
      return (await client.request('model.undo', { change, overwrite }, { requestId })).position;
    } catch (error) {
      if (toQuorateError(error).code !== 'version-mismatch' || attempt > undoAttemptsMax) throw error;
      const { obstacles, position: planned } = await client.request('model.plan-undo', { change });
      if (obstacles.length >= obstaclesListedMax) throw error;
      for (const obstacle of obstacles)
        if (!(await keepsWrittenValues(client, position, obstacle))) throw QuorateError.fromWire(obstacle.error);
      overwrite = planned.index;
    }
  }
}

/** Whether the later changes of an entity have left the values that the command at `position` gave it. */
async function keepsWrittenValues(
  client: ApiClient,
  position: Position,
  { kind, id, later }: UndoObstacle,
): Promise<boolean> {
  if (later === undefined || later.type === 'deleted') return false;
  const through = formatPosition(position);
  const [own] = (await client.request('model.history', { kind, ref: id, through, limit: 1 })).changes;
  if (own?.before === undefined || own.type === 'deleted' || own.entity.id !== id) return false;
  return (
    keepsChange(own.before, own.entity, later.entity) &&
    (own.before !== null || isDeepStrictEqual(own.entity.spec, later.entity.spec))
  );
}

/** Follows a write with a progress line, and prints the last state. */
async function follow(
  { out, signal }: Context,
  client: ApiClient,
  options: Omit<FollowOptions, 'signal' | 'onProgress'>,
  stopping: readonly string[] = [],
): Promise<WriteOutcome> {
  const line = new StatusLine(out);
  const onProgress = (summary: ReportSummary): void => line.showText(`Waiting for routers: ${outcomeText(summary)}`);
  const outcome = await followWrite(client, { ...options, signal, onProgress })
    .then(async (each) => ({ ...each, summary: await withStopped(client, each.summary, stopping) }))
    .catch((error: unknown) => {
      throw signal.aborted || options.position === null ? error : reportsUnreadableError(error, options.position);
    })
    .finally(() => line.end());
  if (!out.json) out.print(`  ${clean(outcomeText(outcome.summary))}`);
  return outcome;
}

/** A router that has stopped serving as it was told reports the change as applied. This counts it separately. */
async function withStopped(
  client: ApiClient,
  summary: ReportSummary,
  routers: readonly string[],
): Promise<ReportSummary> {
  if (routers.length === 0) return summary;
  const { position, counts } = summary;
  const own = await client.request('routers.rollout', { position, routers: [...routers] });
  const stopped = Math.min(counts.applied, own.counts.applied);
  return stopped === 0 ? summary : { ...summary, counts: { ...counts, applied: counts.applied - stopped, stopped } };
}

/**
 * Returns the error for a failure to read the routers' reports. It states that the change was written, so that the
 * operator does not conclude that the write failed.
 */
function reportsUnreadableError(error: unknown, position: Position): QuorateError {
  const { code, message } = toQuorateError(error);
  return QuorateError.fromWire({
    code,
    message: `the change was written at ${formatPosition(position)}, but the routers' reports cannot be read: ${message}`,
    remedy: 'Check `quorate status` and `quorate routers`.',
    details: { position },
  });
}

/**
 * Returns the advice on how to undo a change of the model. The suggested command names the cluster, because other
 * clusters have a change at the same position too.
 */
export function undoAdvice(context: Pick<CommandContext, 'out' | 'target'>, position: Position): string {
  return `Undo it with: ${followUp(context, 'model undo', formatPosition(position))}`;
}
