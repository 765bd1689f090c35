/**
 * The policy of a cluster that has set none: no change gives new data to, or stops, more working routers at a time than its first
 * stage has. It judges each change by itself, and any writer may waive it. The leader enforces it, and the commands plan by it.
 * Pure.
 *
 * A router is *working* if it is in service, and has a rule or an `onConfig` handler for a config type that the change touches. A
 * router that loses all its services needs no handler. So a first set-up has no working router.
 */

import { plural } from '../../util/words.js';
import { QuorateError } from '../../wire/errors.js';
import type { RouterView } from '../../wire/schemas/router.js';
import { expectingRules } from '../rollout/delivered-rules.js';
import { cutOffBy } from '../rollout/lost-services.js';
import { reportOf } from '../rollout/programs.js';
import { ignoresSuccessor, namesText } from '../rollout/reports.js';
import type { AllowedChange } from '../rollout/targets.js';
import { type Models, targetsOf } from '../rollout/targets.js';
import { type AffectedRouters, affectedRouters, isInService } from './allowance.js';

/** A change, with the views of at least the routers that it affects. */
export interface ViewedChange extends AllowedChange {
  readonly routers: readonly RouterView[];
}

const noEntities: Models['before'] = [];

/** The working routers that a change without stages would give new data, or stop. */
export function workingRoutersIn(change: ViewedChange, cutOff = cutOffBy(change)): AffectedRouters {
  const views = new Map(change.routers.filter(isInService).map((view) => [view.id, view]));
  const expectedOf = (id: string) => expectingRules(reportOf(views.get(id)), targetsOf(change).touchedTypesOf(id));
  const { changed, stopped } = affectedRouters(change, ignoresSuccessor(expectedOf, true), cutOff);
  const takesPart = handlerLookup(change);
  const losers = new Set(cutOff);
  const isWorking = (id: string): boolean => {
    const types = targetsOf(change).touchedTypesOf(id);
    // A router that runs without an entity has no config to lose, but its programs stop if it is created as disabled.
    return views.get(id)?.refused === null && (losers.has(id) || takesPart(id, types.length > 0 ? types : undefined));
  };
  return { changed: changed.filter(isWorking), stopped: stopped.filter(isWorking) };
}

/** Refuses to change or stop more of these working routers than the first stage has. */
export function defaultPolicyRefusal(routers: readonly string[], limit: number): QuorateError | null {
  if (routers.length <= limit) return null;
  return new QuorateError(
    'policy-violation',
    `this change would reach or stop ${plural(routers.length, 'working router')} at once (${namesText(routers, routers.length)}); the default rollout policy allows ${limit}`,
    {
      remedy:
        'Make the change in stages, with `quorate apply`. To make it at once, set the field `stages` of the request to "none". A command of 0.14.0 or later does that with `--stages none`; an earlier one needs `--i-understand CLUSTER`.',
      details: { routers: routers.length, limit },
    },
  );
}

/** Whether the leader knows only the router's id, from an earlier run, and has no report from it. */
export const isUnheard = ({ online, protocolVersion }: RouterView): boolean => !online && protocolVersion === null;

/**
 * Returns a function that tells whether a router has a rule or an `onConfig` handler for one of the given types (default: any
 * type). A router without a report is assumed to have one, unless another router is known to have a config of that type without
 * any handler.
 */
export function handlerLookup({
  before,
  after,
  routers,
}: ViewedChange): (router: string, types?: readonly string[]) => boolean {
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
