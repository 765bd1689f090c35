/** Refuses the verbs that change the model, a rollout, the policy or a register until the baseline of feature gates is raised. */

import type { ApiVerb } from '../../../messaging/wire/schemas/api.js';
import { readBarrier } from '../../member/callers/requests.js';
import type { BaselineBarrier } from '../cluster/leader/baseline-barrier.js';
import type { ApiHandlers } from './dispatch.js';
import type { Serving } from './verbs/serving.js';

/** Workflows are not listed. A workflow that needs the baseline has its own check, so that its plan shows the refusal. */
export const verbsBehindBaseline = [
  'content.put',
  'model.create',
  'model.import',
  'model.update',
  'model.delete',
  'model.undo',
  'rollout.start',
  'rollout.advance',
  'rollout.pause',
  'rollout.end',
  'rollout.set-policy',
  'key.record',
  'host.record',
  // Before the baseline, the register may lack keys that are recorded only in the tags of routers.
  'key.list',
] as const satisfies readonly ApiVerb[];

export function behindBaseline(handlers: ApiHandlers, barrier: BaselineBarrier, { replica }: Serving): ApiHandlers {
  async function pass(): Promise<void> {
    await readBarrier(replica());
    const refusal = barrier.refusal();
    if (refusal !== undefined) throw refusal;
  }

  const guarded =
    <Args extends unknown[], Result>(handler: (...args: Args) => Result | Promise<Result>) =>
    (...args: Args) =>
      barrier.isOpen ? handler(...args) : pass().then(() => handler(...args));

  const getRollout = handlers['rollout.get'];
  const driveRollout = guarded(getRollout);
  return {
    ...handlers,
    ...Object.fromEntries(verbsBehindBaseline.map((verb) => [verb, guarded<never, unknown>(handlers[verb])])),
    // A poll with `drives` can write the rollout's next stage, so it counts as a change.
    'rollout.get': (params, context) => (params.drives ? driveRollout : getRollout)(params, context),
  };
}
