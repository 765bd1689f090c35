/** Starts a rollout. */

import type { ApiClient } from '../../../messaging/clients/api/client.js';
import { buildPlan, outlineOf } from '../../../messaging/contents/stored-plan.js';
import { jsonBytes } from '../../../messaging/util/json-size.js';
import { newRequestId, rolloutIdFor } from '../../../messaging/wire/identifiers.js';
import type { ApiParams } from '../../../messaging/wire/schemas/api.js';
import { inlinePlanBytesMax, type StagedRollout } from '../../../messaging/wire/schemas/stages.js';
import type { NodeStatus } from '../../../messaging/wire/schemas/status.js';
import { addBlock } from '../../contents/known.js';
import { upload } from '../../contents/upload.js';
import type { Step } from '../../model-access/step.js';
import { plural } from '../../presentation/format.js';
import type { StagePlan } from '../plan/stage-plan.js';

interface PlannedRollout
  extends Pick<ApiParams<'rollout.start'>, 'input' | 'bakeMs' | 'tolerate' | 'retry' | 'replaces' | 'undoes'> {
  readonly steps: readonly Step[];
  readonly planned: StagePlan;
}

export async function startRollout(
  client: ApiClient,
  { steps, planned: { plan }, input, bakeMs, tolerate, retry, replaces, undoes }: PlannedRollout,
  requestId?: string,
): Promise<StagedRollout> {
  // The rollout is named after a shared config if it has one, because a shared config is the main reason for stages.
  const shared = plan.writes.findIndex((write) => write.shared === true);
  const step = steps[Math.max(0, shared)];
  const more = steps.length > 1 ? ` and ${plural(steps.length - 1, 'other change')}` : '';
  const title = `${step?.kind} ${step?.entity.name}${more}`;
  const id = requestId === undefined ? newRequestId() : rolloutIdFor(requestId, newRequestId());
  const pieces = jsonBytes(plan) > inlinePlanBytesMax ? buildPlan(plan, addBlock) : undefined;
  await upload(client, [...outlineOf(plan).roots, ...(pieces ?? [])]);
  const given = pieces === undefined ? { plan } : { storedPlan: { contents: pieces[0] } };
  const params = { id, title, ...given, input, bakeMs, tolerate, retry, replaces, undoes };
  return client.request('rollout.start', params, pieces && { attemptMs: largeStartMs, timeoutMs: largeStartMs });
}

/** The leader reads and judges a stored plan before it answers. */
const largeStartMs = 60_000;

/** The last rollout, if a command with this request id has completed it. */
export async function completedUnder(
  client: ApiClient,
  { lastRollout }: NodeStatus,
  requestId: string | undefined,
): Promise<StagedRollout | null> {
  if (requestId === undefined || lastRollout === undefined) return null;
  const { rollout } = await client.request('rollout.get', { id: lastRollout.id });
  return rollout?.state === 'completed' && rollout.id === rolloutIdFor(requestId, rollout.id) ? rollout : null;
}
