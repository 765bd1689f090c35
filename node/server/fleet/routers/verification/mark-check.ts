/** Keeps a router from overwriting changes that the cluster does not have, and from keeping a list that it does not have. */
import { QuorateError } from '../../../../../messaging/wire/errors.js';
import { type HistoryMark, keptReportedMax, type MarkRefusal } from '../../../../../messaging/wire/history-mark.js';
import { comparable, type Position } from '../../../../../messaging/wire/position.js';
import type { Heartbeat } from '../../../../../messaging/wire/schemas/router.js';
import type { RouterServiceOptions } from '../contract.js';
import type { ReportedModel } from '../presence/router-record.js';

/**
 * Returns if the router has no mark, or if this model has applied that change.
 * @throws QuorateError `snapshot-required` with a {@link MarkRefusal}, or `behind` if this controller cannot tell
 */
export async function refuseLostMark(
  { model, readBarrier }: Pick<RouterServiceOptions, 'model' | 'readBarrier'>,
  history: HistoryMark | undefined,
): Promise<void> {
  if (history === undefined || model.judge(history) === 'known') return;
  // The router may have caught up from a faster member.
  await readBarrier?.().catch((cause: unknown) => {
    throw new QuorateError('behind', 'this controller cannot confirm that its model is current', { cause });
  });
  const verdict = model.judge(history);
  const position = model.position();
  if (verdict === 'known') return;
  if (verdict === 'ahead' || position === null) throw new QuorateError('behind');
  throw new QuorateError('snapshot-required', "the router's last change is not in the history of this cluster", {
    remedy: 'Keep the model in a file, and then ask for the whole model without `history`.',
    details: { history, verdict, timeline: position.timeline } satisfies MarkRefusal,
  });
}

/** Routers of earlier versions cannot give up a list, and would only send a hello after every heartbeat. */
const lostEndpointsSince = 10;

/**
 * Calls `onLost` if the router's list of controllers is newer than any that this cluster has committed. That proves that
 * the cluster was started from an older copy, even if the router's model has lost nothing.
 */
export function checkEndpoints(
  { endpoints, readBarrier = async () => {} }: Pick<RouterServiceOptions, 'endpoints' | 'readBarrier'>,
  { endpoints: held, protocolVersion }: Pick<Heartbeat, 'endpoints' | 'protocolVersion'>,
  onLost: (position: Position) => void,
): void {
  if (held === null || protocolVersion < lostEndpointsSince) return;
  const isAhead = (own = endpoints()?.position): boolean =>
    own !== undefined && comparable(own, held) && own.index < held.index;
  if (!isAhead()) return;
  // The router may have the list from a faster member. After a failure, the next heartbeat repeats the check.
  readBarrier()
    .then(() => isAhead() && onLost(held))
    .catch(() => {});
}

/** Whether a router keeps its model before a reload. The limit stops a faulty router from filling its disk. */
export function mayReload({ history, kept }: ReportedModel): boolean {
  return history !== undefined && kept !== undefined && kept.length < keptReportedMax;
}
