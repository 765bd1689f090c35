/** Keeps a router from overwriting changes that the cluster does not have. */
import { QuorateError } from '../../../messaging/errors.js';
import { type HistoryMark, keptReportedMax, type MarkRefusal } from '../../../messaging/history-mark.js';
import type { RouterServiceOptions } from './contract.js';
import type { ReportedModel } from './router-record.js';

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
  const [verdict, position] = [model.judge(history), model.position()];
  if (verdict === 'known') return;
  if (verdict === 'ahead' || position === null) throw new QuorateError('behind');
  throw new QuorateError('snapshot-required', "the router's last change is not in the history of this cluster", {
    remedy: 'Keep the model in a file, and then ask for the whole model without `history`.',
    details: { history, verdict, timeline: position.timeline } satisfies MarkRefusal,
  });
}

/** Whether a router keeps its model before a reload. The limit stops a faulty router from filling its disk. */
export function mayReload({ history, kept }: ReportedModel): boolean {
  return history !== undefined && kept !== undefined && kept.length < keptReportedMax;
}
