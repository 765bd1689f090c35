/** Reads the unfinished rollouts. */

import type { ApiClient } from '../../../../messaging/clients/api/client.js';
import { readFile } from '../../../../messaging/contents/read.js';
import type { PlanOutline } from '../../../../messaging/contents/stored-plan.js';
import { hasName } from '../../../../messaging/rules/rollout/names.js';
import { QuorateError } from '../../../../messaging/wire/errors.js';
import type { PlannedWrite, RolloutView, StagedRollout } from '../../../../messaging/wire/schemas/stages.js';
import { type NodeStatus, rolloutsOf } from '../../../../messaging/wire/schemas/status.js';
import { fetchTrees } from '../../../contents/download.js';
import { knownBlocks } from '../../../contents/known.js';

export interface UnfinishedRollout
  extends Required<Pick<RolloutView, 'details'>>,
    Pick<RolloutView, 'stalled' | 'progress' | 'driven'> {
  readonly rollout: StagedRollout;
  /** The writes of the rollout's plan. */
  readonly writes: readonly PlannedWrite[];
}

/** Requests only the rollouts that the leader's status shows. */
export async function unfinishedRollouts(client: ApiClient, leader: NodeStatus): Promise<readonly UnfinishedRollout[]> {
  const all: UnfinishedRollout[] = [];
  for (const { id } of rolloutsOf(leader)) {
    const writes = await plannedWrites(client, id);
    const { rollout, details, ...view } = await client.request('rollout.get', { id, details: true, mayReplace: true });
    if (rollout !== null && details !== undefined && writes !== undefined)
      all.push({ ...view, rollout, details, writes });
  }
  return all;
}

/** Undefined if the rollout has ended. */
async function plannedWrites(client: ApiClient, id: string): Promise<readonly PlannedWrite[] | undefined> {
  const { plan } = await client.request('rollout.plan', { id });
  if (plan === null || !('contents' in plan)) return plan?.writes;
  const read = async <Json>(roots: readonly string[]): Promise<Json[]> => {
    await fetchTrees(client, roots);
    return roots.map((root) => JSON.parse(readFile(knownBlocks, root).toString()));
  };
  const [outline] = await read<PlanOutline>([plan.contents]);
  return (await read<PlannedWrite[]>(outline?.pieces ?? [])).flat();
}

/**
 * Returns the rollout that a `quorate rollout` command refers to. Without a name, this is the only unfinished rollout, or else
 * the most recent one.
 * @throws QuorateError `usage` | `not-found`
 */
export async function chosenRollout(client: ApiClient, name: string | undefined): Promise<RolloutView> {
  const leader = await client.request('status.get', {}, { node: 'leader' });
  const all = rolloutsOf(leader);
  const [first, second] = all.filter((each) => name === undefined || hasName(each, name));
  const view = second ? undefined : await client.request('rollout.get', { id: first ? first.id : name, details: true });
  if (view && (view.rollout !== null || name === undefined)) return view;
  const names = all.map((each) => `${each.name} (by ${each.startedBy})`).join(', ');
  if (second !== undefined)
    throw new QuorateError('usage', `several rollouts are unfinished: ${names}`, 'Add the name of one to the command.');
  throw new QuorateError('not-found', `there is no unfinished or recent rollout ${name}`, {
    remedy: all.length > 0 ? `These are unfinished: ${names}.` : 'Past changes are listed by `quorate model history`.',
  });
}
