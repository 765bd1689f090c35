/** Puts the handlers of the API's verbs together. Each file in `verbs` serves one subject. */

import { Idempotency } from '../changes/idempotency.js';
import type { BaselineBarrier } from '../cluster/leader/baseline-barrier.js';
import type { Context } from '../context/index.js';
import { ConfigHistory } from '../fleet/rollouts/config-history.js';
import { ReportCounter } from '../fleet/rollouts/report-counter.js';
import type { RolloutTimer } from '../fleet/rollouts/rollout-timer.js';
import type { StagedRollouts } from '../fleet/rollouts/staged-rollouts.js';
import { behindBaseline } from './behind-baseline.js';
import type { ApiHandlers } from './dispatch.js';
import { contentVerbs } from './verbs/contents.js';
import { type DiagnosisDeps, diagnosisVerbs } from './verbs/diagnosis.js';
import { rolloutVerbs, routerVerbs } from './verbs/fleet.js';
import { type KeyDeps, keyVerbs } from './verbs/keys.js';
import { readVerbs } from './verbs/reads.js';
import { type ServingDeps, servingOf } from './verbs/serving.js';
import { type SnapshotDeps, snapshotVerbs } from './verbs/snapshots.js';
import { operationVerbs, type TimelineDeps, timelineVerbs } from './verbs/workflows.js';
import { createWriter } from './verbs/writer.js';
import { undoVerbs, writeVerbs } from './verbs/writes.js';

/** The parts of a controller that answer requests. */
export type HandlerDeps = ServingDeps &
  DiagnosisDeps &
  KeyDeps &
  SnapshotDeps &
  TimelineDeps & { readonly stagedRollouts: StagedRollouts; readonly barrier: BaselineBarrier };

/** Number of results of long-running requests that are cached for clients that retry. */
const resultsRememberedMax = 64;

export function createHandlers(
  context: Context,
  deps: HandlerDeps,
): { readonly handlers: ApiHandlers; readonly rolloutTimer: RolloutTimer } {
  const serving = servingOf(context, deps);
  const writer = createWriter(context, serving, deps.keyRegister);
  const repeats = new Idempotency(resultsRememberedMax);
  const counter = new ReportCounter(context.storage.model, () => context.clock.monotonicMs());
  const history = new ConfigHistory(context.storage, () => context.clock.monotonicMs());
  const rollouts = rolloutVerbs(context, serving, writer, { counter, history }, deps);
  const handlers: ApiHandlers = {
    ...diagnosisVerbs(context, serving, repeats, deps),
    ...readVerbs(context, serving, writer, history),
    ...writeVerbs(serving, writer),
    ...contentVerbs(context, serving),
    ...undoVerbs(context, serving, writer, repeats, deps.history),
    ...routerVerbs(serving, counter, history),
    ...rollouts.verbs,
    ...keyVerbs(context, serving, deps),
    ...snapshotVerbs(context, serving, repeats, deps),
    ...timelineVerbs(context, serving, repeats, deps),
    ...operationVerbs(context, serving),
  };
  return { handlers: behindBaseline(handlers, deps.barrier, serving), rolloutTimer: rollouts.rolloutTimer };
}
