/** After a write, follows the change through the routers, and fails the command unless they run it. */

import type { ApiClient } from '../../../../messaging/clients/api/client.js';
import { outcomeText } from '../../../../messaging/rules/rollout/reports.js';
import { plural } from '../../../../messaging/util/words.js';
import { ignoring, QuorateError, toQuorateError } from '../../../../messaging/wire/errors.js';
import { rejectionRevertIdOf } from '../../../../messaging/wire/identifiers.js';
import { formatPosition, type Position } from '../../../../messaging/wire/position.js';
import type { Entity } from '../../../../messaging/wire/schemas/model.js';
import type { ReportSummary } from '../../../../messaging/wire/schemas/rollout.js';
import { ownerOfConfig } from '../../../client/read-site.js';
import { probationText } from '../../../presentation/stages.js';
import { clean } from '../../../presentation/text.js';
import { type CommandContext, followUp } from '../../../terminal/context.js';
import { StatusLine } from '../../../terminal/progress.js';
import { AwaitedRouters } from '../drive/awaited-routers.js';
import { Baseline } from '../drive/baseline.js';
import { type FollowOptions, followWrite, type WriteOutcome } from '../drive/follow-write.js';
import { type Described, readConfigs } from '../drive/own-configs.js';
import { undoWrite } from '../drive/undo-write.js';
import { printInterruption } from './interrupt.js';
import { failureOf, warningsOf } from './verdict-text.js';

export const waitDefaultMs = 60_000;
/** Outlasts the time that the controllers need to notice the loss of a router on a slow link. */
const undoWaitDefaultMs = 120_000;
const faultsListedMax = 100;
/** Minimum polling interval if the routers are selected before each poll, because each selection lists the whole fleet. */
const selectingPauseMinMs = 250;

export interface WaitSettings {
  readonly wait: boolean;
  readonly noWait?: boolean;
  readonly detach?: boolean | undefined;
  readonly waitTimeoutMs?: number;
  readonly undoOnReject: boolean;
  readonly requestId?: string;
  readonly tolerate?: string | undefined;
}

/** What a command waits for. */
export interface Awaited {
  /**
   * The command's last write. If it wrote nothing, the wait checks the configs of its files or, without files, the whole model.
   */
  readonly position: Position | null;
  readonly described?: Described | undefined;
  /** The online routers that the change stops. They are not counted as applied. */
  readonly stopping?: readonly string[] | undefined;
  /** The id of another timeline. Its routers follow only after `routers adopt`, so they are named, and not awaited. */
  readonly otherTimeline?: string | undefined;
  /** See `routers.rollout`. */
  readonly lostAfter?: Position | undefined;
  /** Whether the wait lasts until no router can take its new config back. */
  readonly awaitsProbation?: boolean | undefined;
  /** The routers that a rollout has found to be within the tolerance. */
  readonly excused?: readonly string[] | undefined;
  /** Set after the last stage of a rollout. The stages have already judged the restarts of routers, and printed the summary. */
  readonly hasPassedStages?: boolean;
}

export interface Confirmation {
  readonly routers: ReportSummary;
  /** Whether a router has shown that it runs the change. */
  readonly isConfirmed: boolean;
}
type Context = Pick<CommandContext, 'out' | 'signal' | 'target'>;

/** The routers that were online when each client's command prepared to wait. */
const baselines = new WeakMap<ApiClient, Baseline>();

export function isWaiting({ wait, noWait, detach, waitTimeoutMs, undoOnReject }: WaitSettings): boolean {
  return undoOnReject || (!noWait && !detach && (wait || waitTimeoutMs !== undefined));
}

/**
 * Notes which routers are online. Call this just before the first write.
 * @param writes all writes of the command, if they are known
 * @returns the position of the model before the first write, unless the command does not wait
 */
export async function prepareWait(
  client: ApiClient,
  given: WaitSettings,
  [write, other]: readonly Pick<Entity, 'kind' | 'id'>[] = [],
): Promise<Position | undefined> {
  if (!isWaiting(given)) return undefined;
  const owner = write?.kind === 'config' && other === undefined ? await ownerOfConfig(client, write.id) : undefined;
  const routers = owner === undefined ? undefined : [owner];
  const { listed, position } = await client.request('routers.rollout', {
    allRejections: true,
    list: 'online',
    routers,
  });
  baselines.set(client, await Baseline.read(client, listed));
  return position;
}

/**
 * A repeated request would get the first run's answer and find no rejection, because the undo has cleared it.
 * @throws QuorateError `change-rejected` if this request was already rejected and undone
 */
export async function refuseUndoneRequest(client: ApiClient, given: WaitSettings): Promise<void> {
  if (!isWaiting(given) || given.requestId === undefined) return;
  const change = rejectionRevertIdOf(given.requestId);
  const undo = await client.request('model.plan-undo', { change, only: true }).catch(ignoring('not-found'));
  if (undo !== undefined)
    throw new QuorateError(
      'change-rejected',
      `the request ${given.requestId} was rejected by a router or made it fail, and was undone at ${formatPosition(undo.change.position)}`,
      { remedy: 'To try the change again, give another --request-id.' },
    );
}

/**
 * Waits until the verdict on the change is certain, and prints it. Returns undefined at once if the wait is turned off.
 * @throws QuorateError `change-rejected`, `change-not-running` or `timeout`, with `position`, `routers`, `faults` and
 * `undone` in its details
 */
export async function waitForRouters(
  context: Context,
  client: ApiClient,
  given: WaitSettings,
  awaited: Awaited,
): Promise<Confirmation | undefined> {
  if (!isWaiting(given)) return undefined;
  const { position, described, lostAfter, excused, hasPassedStages } = awaited;
  const timeoutMs = given.waitTimeoutMs ?? (given.undoOnReject ? undoWaitDefaultMs : waitDefaultMs);
  const baseline = baselines.get(client);
  baselines.delete(client);
  const files = position === null ? described : undefined;
  const selection = new AwaitedRouters(client, files, awaited.otherTimeline);
  const options = {
    position,
    timeoutMs,
    tolerate: given.tolerate,
    excused,
    awaitsProbation: awaited.awaitsProbation,
    readConfigs: async () =>
      (await readConfigs(client, position ?? undefined, described)).filter(
        ({ router }) => !selection.unadopted.has(router),
      ),
    ...(selection.isPartial && { routers: () => selection.read(), pauseMinMs: selectingPauseMinMs }),
    ...(!hasPassedStages && { baseline, lost: 'unconfirmed' as const, lostAfter }),
  };
  const following = () => follow(context, client, options, awaited);
  const outcome = await (position === null
    ? following()
    : reportOnInterrupt(
        context,
        'the change stays in the model, unconfirmed',
        undoAdvice(context, position),
        following,
      ));
  const exemptions = { position, excused, foreign: selection.foreign, unadopted: [...selection.unadopted] };
  const failure = reportOutcome(context, outcome, exemptions, timeoutMs);
  const { verdict, summary: routers } = outcome;
  if (failure === null) return { routers, isConfirmed: verdict.outcome === 'confirmed' };
  const isHarmful = verdict.faults.some(({ cause }) => cause === 'rejected' || cause === 'lost');
  if (position === null || !given.undoOnReject || !isHarmful) throw failure;
  const { message, details } = failure;
  return undoAndFail(context, client, given, { message, details: { ...details, position, routers }, timeoutMs });
}

/** Prints the warnings of a verdict. Returns its error if the routers do not run the change. */
export function reportOutcome(
  context: Context,
  outcome: WriteOutcome,
  exemptions: Parameters<typeof warningsOf>[1],
  timeoutMs: number,
): QuorateError | null {
  const { position } = exemptions;
  const { verdict, summary: routers } = outcome;
  for (const warning of warningsOf(outcome, exemptions)) context.out.warn(clean(warning));
  if (verdict.outcome !== 'failed') return null;
  const { code, message, remedies } = failureOf(context, outcome, { timeoutMs, isEarlier: position === null });
  const state =
    position === null
      ? 'Nothing was written, and the earlier change stays in the model.'
      : `The change stays in the model. ${undoAdvice(context, position)}`;
  const details = { position, routers, faults: verdict.faults.slice(0, faultsListedMax), undone: null };
  return new QuorateError(code, clean(message), { remedy: [...remedies, state].join('\n'), details });
}

interface Failure {
  readonly message: string;
  readonly details: { readonly position: Position; readonly routers: ReportSummary };
  readonly timeoutMs: number;
}

async function undoAndFail(
  context: Context,
  client: ApiClient,
  given: WaitSettings,
  { message, details, timeoutMs }: Failure,
): Promise<never> {
  const { position, routers } = details;
  const code = 'change-rejected';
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
      details: { ...details, undone, restored: restored.summary },
    },
  );
}

/** Says which routers have not accepted the state after an undo; null if all have. */
function undoProblemText({ counts }: ReportSummary, failed: ReportSummary): string | null {
  if (counts.rejected > 0) return `${plural(counts.rejected, 'router')} also rejected`;
  const silent = counts.pending + (counts.superseded ?? 0) + Math.max(0, counts.offline - failed.counts.offline);
  return silent === 0 ? null : `${plural(silent, 'router')} did not confirm`;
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
  const tell = (): void => printInterruption(out, state, remedy);
  if (signal.aborted) tell();
  signal.throwIfAborted();
  signal.addEventListener('abort', tell);
  try {
    return await work();
  } finally {
    signal.removeEventListener('abort', tell);
  }
}

/** Follows a write with a progress line, and prints the last state. */
async function follow(
  { out, signal }: Context,
  client: ApiClient,
  options: Omit<FollowOptions, 'signal' | 'onProgress'>,
  { stopping = [], hasPassedStages }: Partial<Awaited> = {},
): Promise<WriteOutcome> {
  const line = new StatusLine(out);
  let isAnnounced = false;
  const onProgress = (summary: ReportSummary): void => {
    if (summary.onProbation && !isAnnounced) {
      isAnnounced = true;
      line.end();
      out.note(`The change is applied; ${probationText(summary.onProbation)}. --no-wait skips that.`);
    }
    line.showText(`Waiting for routers: ${outcomeText(summary)}`);
  };
  const outcome = await followWrite(client, { ...options, signal, onProgress })
    .then(async (each) => ({ ...each, summary: await withStopped(client, each.summary, stopping) }))
    .catch((error: unknown) => {
      throw signal.aborted || options.position === null ? error : reportsUnreadableError(error, options.position);
    })
    .finally(() => line.end());
  if (!out.json && (!hasPassedStages || outcome.verdict.outcome === 'failed'))
    out.print(`  ${clean(outcomeText(outcome.summary))}`);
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
