/**
 * The health of a router that has a rule for each of several programs. A rule without a config is *idle*: its program may be
 * switched off, so its health counts only for a change of its own types. Pure.
 */
import type { Entity } from '../../wire/schemas/model.js';
import { type Applied, worstHealthOf } from '../../wire/schemas/rollout.js';
import { touchedTypesIn } from './router-effects.js';

/** The report with the health that counts for a change of these config types. */
export function reportFor(applied: Applied, changed: readonly string[]): Applied {
  const { health, ...rest } = applied;
  const { idle = [], configTypes = [], programs } = applied;
  const concerned = idle.filter(({ types }) => types.some((type) => changed.includes(type)));
  if (concerned.length === 0) return applied;
  const hasActive = idle.flatMap(({ types }) => types).length < configTypes.length;
  return {
    ...rest,
    ...worstHealthOf(hasActive ? [{ health }, ...concerned] : concerned),
    ...(programs && { programs: hasActive ? [...programs, ...concerned] : concerned }),
  };
}

export type InChange = <Router extends { readonly id: string; readonly applied?: Applied | undefined }>(
  router: Router,
) => Router;

/** Applies {@link reportFor} to routers. `read` is called at most once, when the first one with an idle rule appears. */
export function inChange(read: () => Readonly<Record<'before' | 'after', readonly Entity[]>>): InChange {
  let typesOf: ((router: string) => readonly string[]) | undefined;
  return (router) => {
    if (router.applied?.idle === undefined) return router;
    typesOf ??= touchedTypesIn(read());
    return { ...router, applied: reportFor(router.applied, typesOf(router.id)) };
  };
}
