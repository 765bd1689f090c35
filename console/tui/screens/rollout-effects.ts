/** Performs the effects of staged rollouts, with the planner and the driver that the command line uses. */
import type { ApiClient } from '../../../messaging/api-client.js';
import { QuorateError } from '../../../messaging/errors.js';
import { withClusterName } from '../../../messaging/rollout-policy/override-remedy.js';
import { settledRouters } from '../../model-files/cluster/read-routers.js';
import { inputOfEdits, stepsOfEdits, stepsOfUndo } from '../../rollout/edit-plan.js';
import { planWithinPolicy, readFailures, readPolicy } from '../../rollout/policy.js';
import { requireStages } from '../../rollout/start.js';
import type { Effect, PreparedEdit } from '../state/messages.js';

export async function prepareEdit(
  client: ApiClient,
  { edit, sizes, bakeMs }: Extract<Effect, { type: 'plan-stages' }>,
  signal: AbortSignal,
): Promise<PreparedEdit> {
  const leader = await client.request('status.get', {}, { node: 'leader' });
  requireStages(leader);
  if (leader.rollout !== undefined)
    throw new QuorateError('rollout-running', `the rollout of ${leader.rollout.title} is unfinished`);
  const change = await ('undo' in edit ? stepsOfUndo(client, edit.undo, signal) : stepsOfEdits(client, [edit], signal));
  const policy = await readPolicy(client, leader);
  const { tolerate, spread } = policy ?? {};
  try {
    const planned = planWithinPolicy({
      ...change,
      routers: await settledRouters(client),
      sizes,
      bakeMs,
      policy,
      tolerate,
      spread,
      failures: await readFailures(client, leader),
      // The dialog shows an earlier failure, so its confirmation is an operator's retry.
      retry: true,
    });
    if (planned === null) throw new QuorateError('check-failed', 'the change concerns no router that has connected');
    return { steps: change.steps, planned, input: inputOfEdits('undo' in edit ? edit.undo : [edit]), bakeMs, tolerate };
  } catch (error) {
    throw withClusterName(error, leader.cluster);
  }
}
