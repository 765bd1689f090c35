/**
 * Decides which changes the default stages guard if the cluster has no rollout policy. The planner then acts as if those
 * stages were the policy, but only where it can protect a program. The leader enforces nothing. Pure.
 */

import { reportOf } from '../../../../messaging/rules/rollout/programs.js';
import { ignoresSuccessor } from '../../../../messaging/rules/rollout/reports.js';
import { countOf } from '../../../../messaging/rules/rollout/stage-sizes.js';
import { type Models, targetsOf } from '../../../../messaging/rules/rollout/targets.js';
import { affectedRouters, routersById } from '../../../../messaging/rules/rollout-policy/allowance.js';
import type { QuorateError } from '../../../../messaging/wire/errors.js';
import type { RouterView } from '../../../../messaging/wire/schemas/router.js';
import { tooManyStoppedError } from './refusal-text.js';
import { type FleetChange, fleetOf, type PlannedPolicy } from './split-stages.js';

type Change = Omit<FleetChange, 'policy'>;

const noEntities: Models['before'] = [];

/**
 * The policy that the default stages imply. No earlier writes count against its allowance, because only the leader could track
 * them.
 */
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

/** Whether the change affects what more than one router runs. If not, stages would protect no router. */
export function affectsSeveralRouters(change: Models): boolean {
  return targetsOf(change).routers.length > 1;
}

/** Whether the change affects several routers, and at least one of them could test new data, now or when it is back online. */
export function hasRouterToTestOn(change: Change): boolean {
  const targets = targetsOf(change);
  const takesPart = handlerLookup(change);
  return affectsSeveralRouters(change) && targets.routers.some((id) => takesPart(id, targets.changedTypesOf(id)));
}

/** Whether several routers lose all their services, and at least one of them could report the harm. */
export function canDetectServiceLoss(change: Change, cutOff: readonly string[]): boolean {
  const takesPart = handlerLookup(change);
  return cutOff.length > 1 && cutOff.some((id) => takesPart(id));
}

/** Refuses a write without stages that stops more programs than the first stage has routers. */
export function stopRefusal(change: Change): QuorateError | null {
  const { appliedOf, isInService } = fleetOf(change.routers);
  const takesPart = handlerLookup(change);
  const { stopped } = affectedRouters(change, ignoresSuccessor(appliedOf, true));
  const touched = (id: string) => targetsOf(change).touchedTypesOf(id);
  // A router that runs without an entity has no config to lose, but its programs stop if it is created as disabled.
  const lostBy = (id: string) => (touched(id).length > 0 ? touched(id) : undefined);
  const serving = stopped.filter((id) => isInService(id) && takesPart(id, lostBy(id)));
  const policy = impliedPolicy(change);
  return serving.length > policy.allowance.limit ? tooManyStoppedError(serving, { ...change, policy }) : null;
}

/** Whether the leader knows only the router's id, from an earlier run, and has no report from it. */
const isUnheard = ({ online, protocolVersion }: RouterView): boolean => !online && protocolVersion === null;

/**
 * Returns a function that tells whether a router has a rule or an `onConfig` handler for one of the given types (default: any
 * type). A router without a report is assumed to have one, unless another router is known to have a config of that type without
 * any handler.
 */
export function handlerLookup({
  before,
  after,
  routers,
}: Omit<Change, 'sizes'>): (router: string, types?: readonly string[]) => boolean {
  const views = new Map(routers.map((view) => [view.id, view]));
  const held = [before, after].map((model) => targetsOf({ before: noEntities, after: model }));
  const typesOf = (id: string): readonly string[] => held.flatMap((each) => each.changedTypesOf(id));
  const plain = routers.filter((view) => !isUnheard(view) && !view.refused && !reportOf(view)?.programs.length);
  const withoutHandlers = new Set(plain.flatMap(({ id }) => typesOf(id)));
  return (id, types) => {
    const view = views.get(id);
    if (view === undefined || view.refused !== null) return false;
    if (isUnheard(view)) return (types ?? typesOf(id)).some((type) => !withoutHandlers.has(type));
    const handled = reportOf(view)?.programs.flatMap((program) => program.types) ?? [];
    return handled.some((type) => types?.includes(type) ?? true);
  };
}
