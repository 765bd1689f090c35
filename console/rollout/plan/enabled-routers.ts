/** A disabled router is offline, so no stage can give it a change first. This guards the change that enables it. Pure. */

import { namesText } from '../../../messaging/rules/rollout/reports.js';
import { isDisabledRouter, newDataByRouter } from '../../../messaging/rules/rollout/router-effects.js';
import { routersById } from '../../../messaging/rules/rollout-policy/allowance.js';
import { shellWord } from '../../../messaging/util/shell-word.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { configIdsOf } from '../../../messaging/wire/kinds/config.js';
import { canonicalJson } from '../../../messaging/wire/model/entity-hash.js';
import type { Entity } from '../../../messaging/wire/schemas/model.js';
import { takesPartIn } from './default-stages.js';
import { withoutStagesUnder } from './refusal-text.js';
import { type FleetChange, fleetOf } from './split-stages.js';

const configsById = (model: readonly Entity[]) =>
  new Map(model.flatMap((each) => (each.kind === 'config' ? [[each.id, each] as const] : [])));
const dataOf = (config: Entity | undefined): string | undefined => config && canonicalJson(config.spec['data'] ?? {});

/** Refuses to enable several routers with a config that is new to them, unless an online router runs it or will test it. */
export function enablingRefusal(change: FleetChange): QuorateError | null {
  const { before, after, routers, policy } = change;
  const held = routersById(before);
  const enabled = [...routersById(after).values()].filter((router) => !isDisabledRouter(router));
  const returning = new Set(enabled.flatMap(({ id }) => (isDisabledRouter(held.get(id)) ? id : [])));
  if (returning.size < 2) return null;
  const [was, will] = [configsById(before), configsById(after)];
  const rewritten = new Set(will.keys().filter((id) => dataOf(was.get(id)) !== dataOf(will.get(id))));
  const isNewTo = (router: Entity | undefined, config: string): boolean =>
    router === undefined ||
    rewritten.has(config) ||
    !configIdsOf(router).includes(config) ||
    (was.get(config)?.updatedAt ?? Infinity) > router.updatedAt;
  const { isOnline, appliedOf } = fleetOf(routers);
  const rejects = (router: string, config: string) => appliedOf(router)?.rejected.some(({ id }) => id === config);
  const tried = new Set(
    enabled
      .filter(({ id }) => isOnline(id))
      .flatMap((router) => configIdsOf(router).filter((id) => rewritten.has(id) || !rejects(router.id, id))),
  );
  const views = routers.map((view) => (returning.has(view.id) ? { ...view, refused: null } : view));
  const takesPart = takesPartIn({ ...change, routers: views });
  const untried = [...newDataByRouter(before, after)]
    .flatMap(([router, configs]) => (returning.has(router) ? configs.map((config) => ({ router, ...config })) : []))
    .filter(({ router, id, type }) => !tried.has(id) && isNewTo(held.get(router), id) && takesPart(router, [type]));
  const together = [...Map.groupBy(untried, ({ id }) => id).values()].find(({ length }) => length > 1) ?? [];
  const ids = together.map(({ router }) => router);
  const [first] = together;
  if (first === undefined) return null;
  return new QuorateError(
    'check-failed',
    `the change enables ${namesText(ids, ids.length)}, which would load the config ${will.get(first.id)?.name} together; it has changed since they were disabled, and no online router runs it`,
    `Nothing was changed. Enable one of them first: \`quorate model update router ${shellWord(first.router)} --set disabled=false\`. Repeat this command when that router is online and healthy. To enable them all at once, add ${withoutStagesUnder(policy)}.`,
  );
}
