/** Starts a rollout. */

import type { ApiClient, RequestOptions } from '../../../../messaging/clients/api/client.js';
import { buildPlan, outlineOf } from '../../../../messaging/contents/stored-plan.js';
import type { AllowedChange } from '../../../../messaging/rules/rollout/targets.js';
import { jsonBytes } from '../../../../messaging/util/json-size.js';
import { newRequestId, rolloutIdFor } from '../../../../messaging/wire/identifiers.js';
import type { ApiParams } from '../../../../messaging/wire/schemas/api.js';
import {
  inlinePlanBytesMax,
  type StagedRollout,
  stageTimeoutDefaultMs,
} from '../../../../messaging/wire/schemas/stages.js';
import type { NodeStatus } from '../../../../messaging/wire/schemas/status.js';
import { addBlock } from '../../../contents/known.js';
import { upload } from '../../../contents/upload.js';
import { plural } from '../../../presentation/format.js';
import type { Step } from '../../reconcile/step.js';
import { changesWindowOnly } from '../plan/in-the-way.js';
import type { StagePlan } from '../plan/stage-plan.js';
import type { DriveSettings } from './drive-options.js';

interface PlannedRollout
  extends Pick<
      ApiParams<'rollout.start'>,
      'input' | 'bakeMs' | 'awaitsProbation' | 'tolerate' | 'retry' | 'replaces' | 'plannedAt' | 'undoes'
    >,
    Pick<DriveSettings, 'timeoutMs' | 'untilStage'>,
    Pick<AllowedChange, 'allowRemoval'> {
  readonly steps: readonly Step[];
  readonly planned: StagePlan;
}

/** Uploads what the rollout needs, and returns the function that starts it. The leader then takes the rollout to its end. */
export async function prepareRollout(
  client: ApiClient,
  planned: PlannedRollout,
  requestId?: string,
): Promise<(options?: RequestOptions) => Promise<StagedRollout>> {
  const { input, bakeMs, awaitsProbation, tolerate, retry, replaces, plannedAt, undoes, untilStage } = planned;
  const { steps, plan } = await writeWindowsFirst(client, planned);
  // The rollout is named after a shared config if it has one, because a shared config is the main reason for stages.
  const shared = plan.writes.findIndex((write) => write.shared === true);
  const step = steps[Math.max(0, shared)];
  const more = steps.length > 1 ? ` and ${plural(steps.length - 1, 'other change')}` : '';
  const title = `${step?.kind} ${step?.entity.name}${more}`;
  const id = requestId === undefined ? newRequestId() : rolloutIdFor(requestId, newRequestId());
  const pieces = jsonBytes(plan) > inlinePlanBytesMax ? buildPlan(plan, addBlock) : undefined;
  await upload(client, [...outlineOf(plan).roots, ...(pieces ?? [])]);
  const given = pieces === undefined ? { plan } : { storedPlan: { contents: pieces[0] } };
  const drive = { timeoutMs: planned.timeoutMs ?? stageTimeoutDefaultMs, untilStage };
  const settings = {
    input,
    bakeMs,
    awaitsProbation,
    tolerate,
    retry,
    undoes,
    drive,
    allowRemoval: planned.allowRemoval?.slice(),
  };
  const params = { id, title, ...given, ...settings, replaces, plannedAt };
  const patience = pieces && { attemptMs: largeStartMs, timeoutMs: largeStartMs };
  return (options) => client.request('rollout.start', params, { ...patience, ...options });
}

/**
 * Writes the changes of windows at once, and returns the remaining steps. In the rollout, those changes would keep their
 * routers locked for days.
 */
async function writeWindowsFirst(client: ApiClient, { steps, planned: { plan } }: PlannedRollout) {
  const isWindow = steps.map(changesWindowOnly);
  if (isWindow.every(Boolean)) return { steps, plan };
  const windows = plan.writes.filter((_, at) => isWindow[at]);
  for (let from = 0; from < windows.length; from += windowsAtOnceMax)
    await Promise.all(
      windows
        .slice(from, from + windowsAtOnceMax)
        .map(({ kind, id, version, patch }) => client.request('model.update', { kind, id, version, patch })),
    );
  const rest = <Item>(items: readonly Item[]) => items.filter((_, at) => !isWindow[at]);
  return { steps: rest(steps), plan: { ...plan, writes: rest(plan.writes) } };
}

const windowsAtOnceMax = 64;

/** Timeout for starting a rollout with a stored plan, which the leader reads and validates before it answers. */
const largeStartMs = 60_000;

/** The last rollout, if a command with this request id has completed it. */
export async function rolloutCompletedByRequest(
  client: ApiClient,
  { lastRollout }: NodeStatus,
  requestId: string | undefined,
): Promise<StagedRollout | null> {
  if (requestId === undefined || lastRollout === undefined) return null;
  const { rollout } = await client.request('rollout.get', { id: lastRollout.id });
  return rollout?.state === 'completed' && rollout.id === rolloutIdFor(requestId, rollout.id) ? rollout : null;
}
