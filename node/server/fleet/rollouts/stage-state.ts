/**
 * The facts from which a stage is decided, and the possible decisions.
 *
 * A *subject* is something that needs a canary of its own: a shared config, the configs of one sort, a delivered rule, or the
 * change as a whole. It is *tested* once a router is good with it, and the router's files have changed. An agent's rule without `health`
 * tests nothing.
 */
import type { Condition, RouterState } from './router-state.js';

/** The subject of all routers that get new data. If there are none, every router has it. */
export const wholeChange = 'the change';

export interface Router {
  readonly id: string;
  readonly stage: number;
  readonly condition: Condition;
  readonly subjects: readonly string[];
  /** By its last report. Undefined without a health check. */
  readonly isHealthy: boolean | undefined;
  /**
   * The subjects for which the router is known to count as evidence. An agent's rule without `health` does not count. Default:
   * all.
   */
  readonly checks?: readonly string[];
}

/** A router of the stages so far. */
export interface GivenRouter extends Router {
  readonly state: RouterState;
  readonly isExcused: boolean;
  /** Whether it was unhealthy when it got the change, or is outside the rollout, and has not recovered since. */
  readonly isIllWithoutChange: boolean;
  /** Whether a router with a fault still has time to apply the change and to recover. */
  readonly hasTime: boolean;
  /** Whether it has passed its own stage, and has only not yet confirmed the write of a later one. */
  readonly isCatchingUp?: boolean;
  /** False if the change has not reached its program, or has left its files as they were. */
  readonly runsChange: boolean;
  /** True if its program has refused the change, was taken back from it, or has not loaded it. */
  readonly lacksChange?: boolean;
  /** Those of its subjects that it tests if it is good, and those that it has rendered to the same files as before. */
  readonly tests: readonly string[];
  readonly renders: readonly string[];
  /** The subjects whose new files it has loaded through a rule without `health`. */
  readonly unchecked?: readonly string[];
  /** Set if the router is not good, but some of its programs are. `tests` and `renders` then have only their subjects. */
  readonly isPartlyGood?: boolean;
  /** Set if the router is offline, and its window has not opened since it got the change. */
  readonly waitsOffline?: boolean;
}

/** A router of a later stage. `able` means that it is online, and can get its data early. */
export interface LaterRouter extends Router {
  readonly presence: 'able' | 'online' | 'unknown' | 'offline';
  /** Those of its subjects whose programs were ready at the start, even if another program was not. */
  readonly readyFor?: readonly string[];
  /** The time at which the router's window lets it take the change. */
  readonly opensAt?: number;
}

export interface StageFacts {
  readonly stage: number;
  readonly given: readonly GivenRouter[];
  readonly later: readonly LaterRouter[];
  /** The number of routers that are online, or have got the change. */
  readonly fleetSize: number;
  /** The routers that have become unhealthy since the start, and are not judged in this stage. */
  readonly illAhead: readonly string[];
  /** The routers of the stages so far on which another rollout has harmed a program that it changed. */
  readonly harmedByOthers?: readonly string[];
  /** The watched routers that have fallen silent without the change, and the number of all watched ones. */
  readonly silent: readonly string[];
  readonly onlineAtStart: number;
  /** The routers that have joined the stage last. */
  readonly latest: readonly string[];
  readonly hasPassed: boolean;
  /** Whether a router of the stage was revoked, retired or given other configs. */
  readonly hasLostCanary: boolean;
  /** Set if the stage was planned without routers. It has to test all data that is untried, and waits for offline routers. */
  readonly isOpen?: boolean;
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

export interface StageFailure {
  readonly type: 'fail';
  readonly routers: readonly string[];
  /** The rollout is undone, unless there are routers from which that could take a fix away. */
  readonly spared: readonly string[];
  /** Whether further reports of the same harm would turn the halt into an undo. */
  readonly isProvisional: boolean;
  /** The subjects that only rules without `health` have tried, if that is the cause. */
  readonly unchecked?: readonly string[];
  /** Set if only the harm of another rollout has kept the stage from passing. The rollout then stands still. */
  readonly isForeign?: boolean;
}

export type StageDecision =
  | { readonly type: 'wait' }
  /**
   * The stage waits only for the windows of these routers. If other routers of the stage have the change, their bake time runs
   * first.
   */
  | { readonly type: 'window'; readonly routers: readonly string[]; readonly bakesFirst: boolean }
  /** The stage waits until one of these routers of later stages is online, because no other can test their data. */
  | { readonly type: 'offline'; readonly routers: readonly string[]; readonly bakesFirst: boolean }
  /** These routers have failed within the tolerance. The stage is decided again without them. */
  | { readonly type: 'excuse'; readonly routers: readonly string[] }
  | StageFailure
  /** These routers try the change next. If routers of the stage have changed, the bake time comes first. */
  | { readonly type: 'add'; readonly routers: readonly string[]; readonly bakesFirst: boolean }
  /** The stage passes after the bake time. The `untried` routers are offline, and nobody has tested their data. */
  | { readonly type: 'pass'; readonly untried: readonly string[] };

/** A router that was unhealthy before may be restarting for that cause, so its silence gets the whole timeout. */
export function isUndecided({ state, condition, isHealthy }: GivenRouter): boolean {
  return state.type === 'pending' || (state.type === 'unknown' && condition.wasUnhealthy && isHealthy !== true);
}

export function isWorse(router: GivenRouter): boolean {
  return router.state.type === 'harmed' || (router.state.type === 'unknown' && !isUndecided(router));
}

export function isAsBefore({ state }: GivenRouter, by?: 'rejection'): boolean {
  return state.type === 'as before' && (by === undefined || state.by === by);
}

/** Whether the router is evidence for its `tests`. */
export function confirms(router: GivenRouter): boolean {
  return router.state.type === 'good' || (router.isPartlyGood === true && isAsBefore(router));
}
