/** What a change of delivered rules means for each agent: which types it will handle, and which rules it would test. Pure. */

import { reportOf, withExpectedRules } from '../../../../messaging/rules/rollout/programs.js';
import { textsWithRouters } from '../../../../messaging/rules/rollout/reports.js';
import { type Models, targetsOf } from '../../../../messaging/rules/rollout/targets.js';
import { allowsUnchecked, type Trial } from '../../../../messaging/rules/rollout/unchecked.js';
import { routersById } from '../../../../messaging/rules/rollout-policy/allowance.js';
import { memoized } from '../../../../messaging/util/memoize.js';
import { tryOr } from '../../../../messaging/util/try-or.js';
import { configOf, rulesType, typeOfConfig } from '../../../../messaging/wire/kinds/config.js';
import { byIdOfKind } from '../../../../messaging/wire/model/entity-key.js';
import type { Entity } from '../../../../messaging/wire/schemas/model.js';
import type { RouterView } from '../../../../messaging/wire/schemas/router.js';
import { fileOfField } from '../../../agent/rules/field.js';
import { hashOfRule, pathsOf, typesOf } from '../../../agent/rules/rule.js';
import { parseRules } from '../../../agent/rules/rules-config.js';
import { knownBlocks } from '../../../contents/known.js';

export const isRulesConfig = (entity: Pick<Entity, 'kind' | 'spec'>): boolean =>
  entity.kind === 'config' && typeOfConfig(entity) === rulesType;

/** The parsed rules of a config, or false if they are invalid. A separate check refuses invalid rules. */
const parsed = memoized(({ spec }: Entity) =>
  tryOr(() => parseRules(fileOfField(spec['data'], 'rules', knownBlocks)), false as const),
);

const rulesOf = memoized((config: Entity) =>
  Object.entries(parsed(config) || {}).map(([name, rule]) => ({
    name,
    hash: hashOfRule(rule),
    types: typesOf(rule),
    hasCheck: rule.health !== undefined,
    paths: pathsOf(rule),
  })),
);

function configsIn(model: readonly Entity[]): (router: string, type: string) => Entity | undefined {
  const [routers, configs] = [routersById(model), byIdOfKind(model, 'config')];
  const reader = { get: (_kind: string, id: string) => configs.get(id) };
  return (router, type) =>
    routers.get(router)?.spec['disabled'] === true ? undefined : configOf(reader, routers.get(router), type);
}

/** Maps each router that gets new rules to the config that contains them. */
export function newRulesIn(change: Models): ReadonlyMap<string, Entity> {
  const configs = byIdOfKind(change.after.filter(isRulesConfig), 'config');
  if (configs.size === 0) return new Map();
  const targets = targetsOf(change);
  return new Map(
    targets.routers
      .flatMap((id) => targets.newDataOf(id))
      .flatMap(({ router, config }) => [configs.get(config) ?? []].flat().map((rules) => [router, rules] as const)),
  );
}

/** The routers as they will report once they have their new rules. */
export function withDeliveredRules(routers: readonly RouterView[], change: Models): readonly RouterView[] {
  const configs = newRulesIn(change);
  return routers.map((view) => {
    const config = configs.get(view.id);
    return config && view.applied && reportOf(view)?.changedByRules
      ? { ...view, applied: withExpectedRules(view.applied, rulesOf(config)) }
      : view;
  });
}

/**
 * Returns one trial for each router and each rule that is new to it. A router tests a rule only if it has a config for that
 * rule.
 */
export function ruleTrialsIn(change: Models, routers: readonly RouterView[]): readonly Trial[] {
  const configs = newRulesIn(change);
  if (configs.size === 0) return [];
  const has = configsIn(change.after);
  return routers.flatMap((view) => {
    const [config, report] = [configs.get(view.id), reportOf(view)];
    if (config === undefined || report?.changedByRules === undefined) return [];
    return rulesOf(config).flatMap(({ name, hash, types, hasCheck }): Trial[] => {
      const own = types.flatMap((type) => has(view.id, type) ?? []);
      if (own[0] === undefined || report.rules?.some((each) => each.name === name && each.hash === hash)) return [];
      const counts = hasCheck || allowsUnchecked(config.tags) || own.every(({ tags }) => allowsUnchecked(tags));
      const about = { type: typeOfConfig(own[0]), config: config.name, subject: `the rule ${name} of ${config.name}` };
      return [{ router: view.id, isOnline: view.online, ...about, evidence: counts ? 'counts' : 'unchecked' }];
    });
  });
}

/**
 * Returns warnings about the config types and paths that the new rules no longer cover. A typo in a type or a path may pass
 * every check on a site.
 */
export function droppedCoverageWarnings(change: Models): readonly string[] {
  const configs = newRulesIn(change);
  if (configs.size === 0) return [];
  const [had, has] = [configsIn(change.before), configsIn(change.after)];
  const found = [...configs].flatMap(([router, config]) => {
    const [earlier, next] = [had(router, rulesType), rulesOf(config)];
    return (earlier && parsed(config) ? rulesOf(earlier) : []).flatMap(({ name, types, paths }) => {
      const kept = types.filter((type) => has(router, type));
      const unruled = kept.filter((type) => !next.some((each) => each.types.includes(type)));
      const isContinued = kept.length > unruled.length;
      const dropped = paths.filter((path) => isContinued && !next.some((each) => each.paths.includes(path)));
      return [
        ...unruled.map(
          (type) => `no delivered rule has ${type} any more. Unless a local one does, its config is ignored`,
        ),
        ...dropped.map(
          (path) => `the rule ${name} no longer names ${path}, which is deleted or gets its original back`,
        ),
      ].map((sentence) => ({ router, sentence }));
    });
  });
  return textsWithRouters(found, ({ sentence }) => sentence);
}
