/** Reads what every write has to respect. */

import type { ApiClient } from '../../../../messaging/clients/api/client.js';
import type { NodeStatus } from '../../../../messaging/wire/schemas/status.js';
import type { UnfinishedRollout } from '../drive/unfinished.js';
import { unfinishedRollouts } from '../drive/unfinished.js';
import type { Policies, StageFlags } from './stage-flags.js';
import { defaultStagesOf } from './stage-flags.js';

/** The rollout policy and the unfinished rollouts. */
export interface RolloutState extends Policies {
  readonly client: ApiClient;
  readonly leader: NodeStatus;
  readonly isOverride: boolean;
  /** The values of `--allow-removal`. */
  readonly allowRemoval?: readonly string[] | undefined;
  /** Whether the write has `--stages none`. */
  readonly isAtOnce: boolean;
  readonly unfinished: readonly UnfinishedRollout[];
}

/** Requests the policy and the rollout only if the leader's status shows them, which saves requests. */
export async function readRolloutState(
  client: ApiClient,
  given: Pick<StageFlags, 'stages' | 'defaultStages' | 'overridePolicy' | 'allowRemoval'> = {},
  status?: NodeStatus,
): Promise<RolloutState> {
  const leader = status ?? (await client.request('status.get', {}, { node: 'leader' }));
  const isOverride = given.overridePolicy !== undefined;
  const view =
    leader.rolloutPolicy == null || isOverride ? null : await client.request('rollout.get', { policy: true });
  const policy = view?.policy?.current ?? null;
  const [defaultStages, isAtOnce] = [defaultStagesOf(given, leader), given.stages === null];
  const unfinished = await unfinishedRollouts(client, leader);
  return { client, leader, policy, defaultStages, isOverride, isAtOnce, allowRemoval: given.allowRemoval, unfinished };
}

/** Whether the write is left to a policy, the stored or the default one, and has not asked to be made at once. */
export const hasDefaults = ({ policy, defaultStages, isAtOnce }: RolloutState): boolean =>
  policy ? !isAtOnce : defaultStages !== null;

/** The state as if these rollouts had ended, so that they neither lock entities nor reserve routers. */
export function withoutRollouts(state: RolloutState, ended: readonly UnfinishedRollout[]): RolloutState {
  const { policy } = state;
  const unfinished = state.unfinished.filter((each) => !ended.includes(each));
  const isOf = (id: string | undefined) => ended.some(({ rollout }) => rollout.id === id || unfinished.length === 0);
  const used = (policy?.allowance.used ?? []).flatMap((each) =>
    isOf(each.rollout) ? (each.forMs === null ? [] : { router: each.router, forMs: each.forMs }) : each,
  );
  return { ...state, unfinished, policy: policy && { ...policy, allowance: { ...policy.allowance, used } } };
}
