/** Finds out from the history whether a change continues a series of rollouts that has stopped. */
import type { ApiClient } from '../../../messaging/clients/api/client.js';
import { belongsToUnfinishedSeries, stayingSentences, writesLeftBy } from '../../../messaging/rules/rollout/parts.js';
import { plural } from '../../../messaging/util/words.js';
import { parseApplyRequestId, parsePartId, revertIdOf, seriesPrefix } from '../../../messaging/wire/identifiers.js';
import { formatPosition } from '../../../messaging/wire/position.js';
import type { PastChange } from '../../../messaging/wire/schemas/changes.js';
import type { CompletedParts } from '../../../messaging/wire/schemas/stages.js';
import type { Step } from '../../model-access/step.js';
import { historyOf, mayResume } from '../../reconcile/continuation.js';
import type { RolloutState } from './plan-delivery.js';

export interface BegunSeries {
  readonly id: string;
  /** Number of its completed parts. */
  readonly done: number;
}

/**
 * Finds the stopped series that these steps continue. A series cannot be continued if it has finished, or if another
 * change, such as an undo, has written an entity of its completed parts.
 */
export async function seriesContinuedBy(
  { client, leader }: RolloutState,
  input: string,
  steps: readonly Step[],
): Promise<BegunSeries | undefined> {
  if (leader.lastRollout === undefined) return undefined;
  const {
    changes: [newest],
  } = await client.request('model.history', { requestIdPrefix: seriesPrefix(input), limit: 1, trimmed: true });
  const id = parsePartId(newest?.requestId ?? '')?.series;
  if (newest === undefined || id === undefined) return undefined;
  const reverts = await Array.fromAsync(historyOf(client, revertIdOf(id)));
  const revertOf = (part: string) => reverts.find(({ requestId }) => requestId.startsWith(revertIdOf(part)));
  const written = await Array.fromAsync(historyOf(client, id));
  const staying = written.filter((change) => revertOf(partOf(change)) === undefined);
  const [completed] = staying;
  if (completed === undefined || parsePartId(completed.requestId)?.after !== steps.length) return undefined;
  const isRest = await mayResume(client, steps, { completed, last: revertOf(partOf(newest)) ?? newest });
  return isRest ? { id, done: new Set(staying.map(partOf)).size } : undefined;
}

const partOf = ({ requestId }: PastChange): string => parseApplyRequestId(requestId).id;

/** Undefined if the leader does not answer. */
export function completedPartsOf(client: ApiClient, series: string): Promise<CompletedParts | undefined> {
  return client.request('rollout.get', { series }).then(
    ({ completedParts }) => completedParts,
    () => undefined,
  );
}

/** Says what stays of a series whose rest is refused. */
export async function stoppedSeries({ client }: RolloutState, { id, done }: BegunSeries): Promise<readonly string[]> {
  const staying = stayingSentences(await completedPartsOf(client, id));
  return [[`this change has stopped before part ${done + 1}.`, ...staying].join(' ')];
}

/** Warns that changed files begin a new series, even if they only correct the series that has stopped. */
export async function abandonedSeries({ client, leader }: RolloutState): Promise<readonly string[]> {
  if ((leader.lastRollout ?? leader.rollout) === undefined) return [];
  const { rollout } = await client.request('rollout.get', {});
  const last = parsePartId(rollout?.id ?? '');
  if (rollout === null || last === undefined || !belongsToUnfinishedSeries(rollout)) return [];
  const left = rollout.state === 'completed' ? last.after : last.before;
  const parts = await Array.fromAsync(historyOf(client, last.series));
  const completed = parts.find(({ requestId }) => parsePartId(requestId)?.after === left);
  const staying = stayingSentences(await completedPartsOf(client, last.series));
  if (completed === undefined || staying.length === 0) return [];
  const covered = rollout.state === 'running' ? 'those and the unfinished part' : 'those';
  return [
    `an earlier change in parts has stopped with ${plural(writesLeftBy(rollout), 'change')} left, and this is another change. ${staying.join(' ')} The undo of this change will not cover the parts that stayed; for ${covered}, also run \`quorate model undo ${formatPosition(completed.position)}\`.`,
  ];
}
