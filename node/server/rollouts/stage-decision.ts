/**
 * Decides the current stage of a rollout from the states of its routers. Pure.
 *
 * A *subject* is something that needs a canary of its own: a shared config, the configs of one sort, or the change as a
 * whole. It is *tested* once a router is good with it, and the router's files have changed.
 */
import { idsOf } from '../../../messaging/rules/rollout-policy/admission.js';
import { toleratedAmong } from '../../../messaging/rules/rollout-policy/settings.js';
import type { Condition, RouterState } from './router-state.js';

/** The subject of all routers that get new data. If there are none, every router has it. */
export const wholeChange = 'the change';
/** A fix may fail on a router with a fault of its own. But a change that heals none must not pass through them all. */
const troubledRoundsMax = 3;

interface Router {
  readonly id: string;
  readonly stage: number;
  readonly condition: Condition;
  readonly subjects: readonly string[];
  /** By its last report. Undefined without a health check. */
  readonly isHealthy: boolean | undefined;
}

/** A router of the stages so far. */
export interface GivenRouter extends Router {
  readonly state: RouterState;
  readonly isExcused: boolean;
  /** Those of its subjects that it tests if it is good, and those that it has rendered to the same files as before. */
  readonly tests: readonly string[];
  readonly renders: readonly string[];
}

/** A router of a later stage. `able` means that it is online, and can get its data early. */
export interface LaterRouter extends Router {
  readonly presence: 'able' | 'online' | 'unknown' | 'offline';
}

export interface StageFacts {
  readonly stage: number;
  readonly given: readonly GivenRouter[];
  readonly later: readonly LaterRouter[];
  /** The routers that have joined the stage last. */
  readonly latest: readonly string[];
  readonly hasPassed: boolean;
  /** Whether a router of the stage was revoked, retired or given other configs. */
  readonly hasLostCanary: boolean;
  /** Whether the rollout replaces one that stood still, because routers could not return to the earlier data. */
  readonly followsHalt: boolean;
  /** Whether the routers have had their time to apply the change. */
  readonly isOverdue: boolean;
  readonly tolerate: string | undefined;
  /** The planned size of the first stage, and the number of routers that may join this stage at a time. */
  readonly firstSize: number;
  readonly roundSize: number;
  /** The number of routers that the rollout policy lets a change reach untried. */
  readonly untriedMax: number;
}

export type StageDecision =
  | { readonly type: 'wait' }
  /** These routers have failed within the tolerance. The stage is decided again without them. */
  | { readonly type: 'excuse'; readonly routers: readonly string[] }
  /** The rollout is undone, unless there are `spared` routers, from which that could take a fix away. */
  | { readonly type: 'fail'; readonly routers: readonly string[]; readonly spared: readonly string[] }
  /** These routers try the change next. If routers of the stage have changed, the bake time comes first. */
  | { readonly type: 'add'; readonly routers: readonly string[]; readonly bakesFirst: boolean }
  /** The stage passes after the bake time. The `untried` routers are offline, and nobody has tested their data. */
  | { readonly type: 'pass'; readonly untried: readonly string[] };

/** The first row that applies decides. */
export function decideStage(facts: StageFacts): StageDecision {
  const { given, later, isOverdue } = facts;
  const judged = given.filter(({ isExcused }) => !isExcused);
  const undecided = judged.filter(isUndecided);
  const worse = judged.filter((each) => isWorse(each) || (isOverdue && isUndecided(each)));
  if (worse.length > 0) return excuseOrFail(worse, facts);
  if (undecided.length > 0) return { type: 'wait' };

  const good = judged.filter(({ state }) => state.type === 'good');
  const tested = new Set(good.flatMap(({ tests }) => tests));
  const untestedOf = ({ subjects }: Router) => subjects.filter((each) => !tested.has(each));
  // Only routers that have failed have tried something, and further routers would get it.
  const refuted = given.filter(({ isExcused }) => isExcused).flatMap(untestedOf);
  if (usersOf(refuted, later).length > 0 || (facts.stage === 1 && refuted.includes(wholeChange)))
    return fail([], facts);

  const open = openSubjects(facts, untestedOf).filter((each) => !tested.has(each));
  const users = usersOf(open, later);
  const canaries = nextCanaries(users, facts);
  if (canaries.length > 0) return { type: 'add', routers: canaries, bakesFirst: given.some(hasJustChanged(facts)) };

  const missing: StageDecision = isOverdue ? fail([], facts) : { type: 'wait' };
  if (users.some(({ presence }) => presence === 'unknown')) return missing;
  // Nobody is left to try the rest. Data that has left a router's files as they were is no reason to stop.
  const rendered = new Set(good.flatMap(({ renders }) => renders));
  const hasUnseenData = (router: Router) => untestedOf(router).some((each) => !rendered.has(each));
  const rejecting = judged.filter((each) => isAsBefore(each, 'rejection') && hasUnseenData(each));
  if (rejecting.length > 0) return excuseOrFail(rejecting, facts);
  if (good.length === 0 && given.length + users.length > 0) return missing;
  const unable = usersOf(
    open.filter((each) => !rendered.has(each)),
    users.filter(({ presence, isHealthy }) => presence === 'offline' || isHealthy === false),
  );
  if (unable.length > facts.untriedMax) return missing;
  return { type: 'pass', untried: idsOf(users.filter(({ presence }) => presence === 'offline')) };
}

/** A router that was unhealthy before may be restarting for that cause, so its silence gets the whole timeout. */
function isUndecided({ state, condition, isHealthy }: GivenRouter): boolean {
  return state.type === 'pending' || (state.type === 'unknown' && condition.wasUnhealthy && isHealthy !== true);
}

function isWorse(router: GivenRouter): boolean {
  return router.state.type === 'harmed' || (router.state.type === 'unknown' && !isUndecided(router));
}

function isAsBefore({ state }: GivenRouter, by?: 'rejection'): boolean {
  return state.type === 'as before' && (by === undefined || state.by === by);
}

/** The last router that could confirm the change is never excused. */
function excuseOrFail(failed: readonly GivenRouter[], facts: StageFacts): StageDecision {
  const reached = facts.given.filter(({ state, isExcused }) => isExcused || state.type !== 'offline');
  const count = failed.length + reached.filter(({ isExcused }) => isExcused).length;
  const remaining = reached.filter((each) => !each.isExcused && !isAsBefore(each));
  const isLast = remaining.length === failed.filter((each) => !isAsBefore(each)).length;
  const isTolerated = count <= toleratedAmong(reached.length, facts.tolerate) && !isLast;
  return isTolerated ? { type: 'excuse', routers: idsOf(failed) } : fail(failed, facts);
}

function fail(failed: readonly GivenRouter[], { given, later, followsHalt }: StageFacts): StageDecision {
  // The change may also be what has harmed the routers without it. Then it does not help those that get it.
  const checked = later.filter(
    ({ presence, isHealthy, condition }) =>
      presence !== 'offline' && isHealthy !== undefined && !condition.wasUnhealthy,
  );
  const hasEarlierDataFailed =
    checked.length > 0 &&
    checked.every(({ isHealthy }) => !isHealthy) &&
    failed.every((each) => each.isHealthy !== false);
  const serving = given.filter(
    ({ state, isHealthy }) => isHealthy && (state.type === 'good' || state.type === 'unknown'),
  );
  const healed = serving.filter(({ condition }) => condition.unhealthyAtStage || hasEarlierDataFailed || followsHalt);
  const isSilent = (each: GivenRouter): boolean => each.state.type === 'unknown' && isUndecided(each);
  const mayBeHealed = failed.every(isSilent) && !given.some(({ isExcused }) => isExcused) ? failed : [];
  return { type: 'fail', routers: idsOf(failed), spared: idsOf([...healed, ...mayBeHealed]) };
}

/** The subjects for which the stage needs evidence. */
function openSubjects(facts: StageFacts, untestedOf: (router: Router) => readonly string[]): readonly string[] {
  if (facts.hasPassed) return [];
  const current = facts.given.filter(({ stage }) => stage === facts.stage);
  const present = current.filter(({ state }) => state.type !== 'offline');
  const own = present.flatMap(untestedOf);
  if (!facts.hasLostCanary && present.length === current.length) return own;
  // What a missing router was to test needs another canary if its next stage is larger than the first.
  const uses = facts.later.flatMap((router) => untestedOf(router).map((subject) => ({ subject, stage: router.stage })));
  const orphaned = [...Map.groupBy(uses, ({ subject }) => subject)].flatMap(([subject, all]) =>
    all[facts.firstSize]?.stage === all[0]?.stage ? subject : [],
  );
  return [wholeChange, ...own, ...orphaned];
}

/** Ready routers go first. */
function nextCanaries(users: readonly LaterRouter[], { stage, given, roundSize }: StageFacts): readonly string[] {
  const able = users.filter(({ presence }) => presence === 'able');
  const ready = able.filter(({ condition }) => !condition.wasUnhealthy && condition.rejectedFor.length === 0);
  const tried = given.filter((each) => each.stage === stage && isAsBefore(each));
  const chosen = ready.length > 0 || tried.length >= troubledRoundsMax * roundSize ? ready : able;
  // Routers of different stages may be each other's redundancy, so they do not go together.
  return idsOf(chosen.filter((each) => each.stage === chosen[0]?.stage).slice(0, roundSize));
}

function hasJustChanged({ latest }: StageFacts): (router: GivenRouter) => boolean {
  const ids = new Set(latest);
  return (router) =>
    ids.has(router.id) &&
    (router.isExcused || isAsBefore(router) || (router.state.type === 'good' && router.tests.length > 0));
}

function usersOf(subjects: readonly string[], routers: readonly LaterRouter[]): readonly LaterRouter[] {
  const wanted = new Set(subjects);
  return wanted.size === 0 ? [] : routers.filter((each) => each.subjects.some((subject) => wanted.has(subject)));
}
