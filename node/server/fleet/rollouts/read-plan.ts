/** Reads a plan that is stored as contents, one piece in each turn of the event loop. */

import { setImmediate as nextTurn } from 'node:timers/promises';
import { readFile, verifiedBlocks } from '../../../../messaging/contents/read.js';
import {
  largePlanRemedy,
  outlineOf,
  outlineSchema,
  planBytesMax,
  refuseLargePlan,
} from '../../../../messaging/contents/stored-plan.js';
import { jsonBytes } from '../../../../messaging/util/json-size.js';
import { parseOrUndefined } from '../../../../messaging/util/try-or.js';
import { QuorateError, validate } from '../../../../messaging/wire/errors.js';
import {
  inlinePlanBytesMax,
  type PlannedWrite,
  type RolloutPlan,
  rolloutPlanSchema,
  type StoredPlan,
} from '../../../../messaging/wire/schemas/stages.js';
import type { ModelStore } from '../../../model/index.js';

/** @throws QuorateError `contents-missing` | `invalid-request` | `too-large` */
export async function readStoredPlan(
  model: Pick<ModelStore, 'contents'>,
  { contents }: StoredPlan,
): Promise<RolloutPlan> {
  const blocks = verifiedBlocks((hash) => model.contents.packed(hash));
  const jsonAt = (root: string) => parseOrUndefined(readFile(blocks, root).toString());
  const outline = validate(outlineSchema, jsonAt(contents), 'invalid-request', 'the outline of the plan');
  const bytes = outline.pieces.reduce((sum, piece) => sum + (model.contents.row(piece)?.size ?? 0), 0);
  refuseLargePlan(bytes, planBytesMax, largePlanRemedy);
  const writes: PlannedWrite[] = [];
  for (const piece of outline.pieces) {
    await nextTurn();
    writes.push(...validate(rolloutPlanSchema.shape.writes, jsonAt(piece), 'invalid-request', 'the plan'));
  }
  const plan = { stages: outline.stages, writes };
  // Verify the outline here, because the state machine trusts it.
  if (writes.length === 0 || JSON.stringify(outlineOf(plan, outline.pieces)) !== JSON.stringify(outline))
    throw new QuorateError('invalid-request', 'the outline of the plan does not match its writes');
  return plan;
}

/** The plan of a request to start a rollout. */
export async function givenPlan(
  model: Pick<ModelStore, 'contents'>,
  { plan, storedPlan }: { readonly plan?: RolloutPlan | undefined; readonly storedPlan?: StoredPlan | undefined },
): Promise<RolloutPlan> {
  if (plan !== undefined && storedPlan === undefined) {
    refuseLargePlan(jsonBytes(plan), inlinePlanBytesMax, 'Upload the plan, and name it with `storedPlan`.');
    return plan;
  }
  if (plan !== undefined || storedPlan === undefined)
    throw new QuorateError('invalid-request', 'rollout.start: needs either `plan` or `storedPlan`');
  return readStoredPlan(model, storedPlan);
}
