/** Applies the default rollout policy to a plan. Its rule is in `default-policy.ts`. Pure. */

import { countOf } from '../../../../messaging/rules/rollout/stage-sizes.js';
import { targetsOf } from '../../../../messaging/rules/rollout/targets.js';
import { routersById } from '../../../../messaging/rules/rollout-policy/allowance.js';
import { handlerLookup, workingRoutersIn } from '../../../../messaging/rules/rollout-policy/default-policy.js';
import type { QuorateError } from '../../../../messaging/wire/errors.js';
import { tooManyStoppedError } from './refusal-text.js';
import type { FleetChange, PlannedPolicy } from './split-stages.js';

type Change = Omit<FleetChange, 'policy'>;

/** The default policy with these stages, in the form of a stored one. No earlier write counts against it. */
export function impliedPolicy({ sizes, before, routers }: Change, bakeMs = 0): PlannedPolicy {
  const entities = routersById(before);
  const online = routers.filter((view) => view.online);
  const inFirstStage = countOf(
    sizes[0],
    online.flatMap(({ id }) => entities.get(id) ?? []),
    online.length,
  );
  const stages = [...sizes.map(({ text }) => text), '100%'].join();
  return { stages, bakeMs, allowance: { limit: Math.max(1, inFirstStage), used: [] }, isImplied: true };
}

/** Whether the change affects several routers, and at least one of them could test it, now or when it is back online. */
export function hasRouterToTestOn(change: Change): boolean {
  const targets = targetsOf(change);
  const takesPart = handlerLookup(change);
  const typesOf = (id: string) => targets.stagedRowsOf(id, change.allowRemoval).map(({ type }) => type);
  return targets.routers.length > 1 && targets.routers.some((id) => takesPart(id, typesOf(id)));
}

/** Refuses a write without stages that stops more working routers than the first stage has. */
export function stopRefusal(change: Change): QuorateError | null {
  const { stopped } = workingRoutersIn(change);
  const policy = impliedPolicy(change);
  return stopped.length > policy.allowance.limit ? tooManyStoppedError(stopped, { ...change, policy }) : null;
}
