/**
 * What the rollout policy allows outside a rollout. The state machine enforces this rule, so a change to it needs a
 * feature gate. Clients use it to refuse a command before its first write. Pure.
 */

import { formatDuration, plural } from '../../util/words.js';
import { QuorateError } from '../../wire/errors.js';
import { configIdsOf } from '../../wire/kinds/config.js';
import { isDisabledRouter } from '../../wire/kinds/router.js';
import { byIdOfKind } from '../../wire/model/entity-key.js';
import type { Entity } from '../../wire/schemas/model.js';
import type { Admission, Allowance } from '../../wire/schemas/rollout-policy.js';
import type { RouterView } from '../../wire/schemas/router.js';
import { retiredTag, revokedTag } from '../registers/revocation.js';
import { cutOffBy } from '../rollout/lost-services.js';
import { namesText } from '../rollout/reports.js';
import type { AllowedChange } from '../rollout/targets.js';
import { type IgnoresSuccessor, type Models, targetsOf } from '../rollout/targets.js';

const inServiceForMs = 86_400_000;

/** A silent router still serves, and gets every change when it returns. It counts for a day after its last message. */
export function isInService({ online, lastContactMs }: Pick<RouterView, 'online' | 'lastContactMs'>): boolean {
  return online || lastContactMs < inServiceForMs;
}

/**
 * Returns the routers that count against the allowance if they are in service. A revocation, a retirement and a router's
 * first config do not count.
 */
export function limitedRouters(change: Models): readonly string[] {
  const targets = targetsOf(change);
  const was = routersById(change.before);
  const will = routersById(change.after);
  return [...new Set([...was.keys(), ...will.keys()])].filter((id) => {
    const old = was.get(id);
    const next = will.get(id);
    if (next === undefined) return targets.has(id) && old?.tags[retiredTag] === undefined;
    // A router may be online without an entity, and is then stopped by one that is created as disabled.
    if (isDisabledRouter(next)) return !isDisabledRouter(old) && next.tags[revokedTag] === undefined;
    return targets.has(id) && old !== undefined && !isDisabledRouter(old) && configIdsOf(old).length > 0;
  });
}

export interface AffectedRouters {
  /** The routers that keep serving, with other data. */
  readonly changed: readonly string[];
  readonly stopped: readonly string[];
}

/**
 * Divides the {@link limitedRouters} by what happens to them.
 * @param cutOff the routers that lose all their services, which stops them too
 */
export function affectedRouters(
  change: AllowedChange,
  ignores?: IgnoresSuccessor,
  cutOff = cutOffBy(change),
): AffectedRouters {
  const targets = targetsOf(change);
  const losers = new Set(cutOff);
  const { changed = [], stopped = [] } = Object.groupBy(new Set([...limitedRouters(change), ...cutOff]), (id) =>
    targets.has(id) && !targets.stops(id, ignores, change.allowRemoval) && !losers.has(id) ? 'changed' : 'stopped',
  );
  return { changed, stopped };
}

export function routersById(model: readonly Entity[]): ReadonlyMap<string, Entity> {
  return byIdOfKind(model, 'router');
}

/**
 * Returns the error that refuses to change or stop these routers now, or null. `details.allowedInMs` is present
 * if waiting is enough.
 */
export function allowanceRefusal(
  { limit, used }: Allowance,
  routers: readonly string[],
  noun = 'router',
): QuorateError | null {
  const own = new Set(routers);
  const others = used.filter(({ router }) => !own.has(router));
  const excess = own.size + others.length - limit;
  if (own.size === 0 || excess <= 0) return null;
  const what = `this would change or stop ${plural(own.size, noun)} (${namesText([...own], own.size)})`;
  const message = `${what}; the rollout policy allows ${limit} in one bake time`;
  const details = { routers: own.size, limit };
  if (own.size > limit) return new QuorateError('policy-violation', message, { details });
  const allowedInMs = others.flatMap(({ forMs }) => forMs ?? []).sort((one, other) => one - other)[excess - 1];
  const names = namesText(
    others.map(({ router }) => router),
    others.length,
  );
  const isWaiting = allowedInMs === undefined && others.some((each) => each.isWaiting);
  const until =
    allowedInMs === undefined
      ? isWaiting
        ? 'until one bake time after it has had its window'
        : 'in the unfinished rollout'
      : `for another ${formatDuration(Math.ceil(allowedInMs / 1_000) * 1_000)}`;
  return new QuorateError('policy-violation', `${message}, and the change of ${names} still counts ${until}`, {
    details: { ...details, allowedInMs, ...(isWaiting && { isWaiting }) },
  });
}

/**
 * Like {@link allowanceRefusal}, for a new rollout. The first stage of each rollout has its own allowance, but all routers that
 * rollouts stop count against one shared allowance.
 */
export function admissionRefusal(
  { limit, used }: Allowance,
  { canaries, stopped }: Pick<Admission, 'canaries' | 'stopped'>,
  noun?: string,
): QuorateError | null {
  const outside = used.filter(({ rollout }) => rollout === undefined);
  const stops = used.filter(({ rollout, isStopped }) => rollout === undefined || isStopped);
  return (
    allowanceRefusal({ limit, used: outside }, [...canaries, ...stopped], noun) ??
    allowanceRefusal({ limit, used: stops }, stopped, noun)
  );
}
