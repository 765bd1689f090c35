/** A disabled router is offline, so no stage can give it a change first. This guards the change that enables it. */

import type { ApiClient } from '../../../messaging/clients/api/client.js';
import { hasReached, namesText } from '../../../messaging/rules/rollout/reports.js';
import { isDisabledRouter, type NewData, newDataByRouter } from '../../../messaging/rules/rollout/router-effects.js';
import { routersById } from '../../../messaging/rules/rollout-policy/allowance.js';
import { shellOperands } from '../../../messaging/util/shell-word.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { configIdsOf } from '../../../messaging/wire/kinds/config.js';
import { canonicalJson } from '../../../messaging/wire/model/entity-hash.js';
import { byIdOfKind } from '../../../messaging/wire/model/entity-key.js';
import type { PastChange } from '../../../messaging/wire/schemas/changes.js';
import type { Entity } from '../../../messaging/wire/schemas/model.js';
import { takesPartIn } from './default-stages.js';
import { withoutStagesUnder } from './refusal-text.js';
import { type FleetChange, fleetOf } from './split-stages.js';

/** A config that a router gets when it is enabled. */
type Arrival = NewData & { readonly router: string };

/** The newest changes of an entity, newest first. */
interface History {
  readonly changes: readonly PastChange[];
  readonly next: number | null;
}

const configsById = (model: readonly Entity[]) => byIdOfKind(model, 'config');
const dataOf = (config: Pick<Entity, 'spec'> | null | undefined): string | undefined =>
  config ? canonicalJson(config.spec['data'] ?? {}) : undefined;

/** Refuses to enable several routers with a config that is new to them, unless an online router runs it or will test it. */
export async function enablingRefusal(client: ApiClient, change: FleetChange): Promise<QuorateError | null> {
  const historyOf = (kind: string, ref: string): Promise<History> =>
    client.request('model.history', { kind, ref, trimmed: true });
  const stored = configsById(change.before);
  for (const [id, arrivals] of Map.groupBy(untriedArrivals(change), (each) => each.id)) {
    if (arrivals.length < 2) continue;
    const config = stored.get(id);
    const history = config && (await historyOf('config', id));
    const ids: string[] = [];
    for (const { router, data } of arrivals)
      if (!config || !history || dataWhenDisabled(await historyOf('router', router), config, history) !== data)
        ids.push(router);
    if (ids.length > 1) return enablingError(ids, configsById(change.after).get(id)?.name ?? id, change);
  }
  return null;
}

/** The configs of the routers that the change enables, without those that an online router runs or will test. */
function untriedArrivals(change: FleetChange): readonly Arrival[] {
  const { before, after, routers } = change;
  const held = routersById(before);
  const enabled = [...routersById(after).values()].filter((router) => !isDisabledRouter(router));
  const returning = new Set(enabled.flatMap(({ id }) => (isDisabledRouter(held.get(id)) ? id : [])));
  if (returning.size < 2) return [];
  const [was, will] = [configsById(before), configsById(after)];
  const rewritten = new Set(will.keys().filter((id) => dataOf(was.get(id)) !== dataOf(will.get(id))));
  const { isOnline, appliedOf } = fleetOf(routers);
  const rejects = (router: string, config: string) => appliedOf(router)?.rejected.some(({ id }) => id === config);
  const tried = new Set(
    enabled
      .filter(({ id }) => isOnline(id))
      .flatMap((router) => configIdsOf(router).filter((id) => rewritten.has(id) || !rejects(router.id, id))),
  );
  const views = routers.map((view) => (returning.has(view.id) ? { ...view, refused: null } : view));
  const takesPart = takesPartIn({ ...change, routers: views });
  return [...newDataByRouter(before, after)]
    .flatMap(([router, configs]) => (returning.has(router) ? configs.map((config) => ({ router, ...config })) : []))
    .filter(({ router, id, type }) => !tried.has(id) && takesPart(router, [type]));
}

/** Undefined if the router did not have the config then, or if the histories do not show it. */
function dataWhenDisabled(ofRouter: History, config: Entity, ofConfig: History): string | undefined {
  const disabling = ofRouter.changes.find(({ before }) => before?.spec['disabled'] !== true);
  if (!disabling?.before || !configIdsOf(disabling.before).includes(config.id)) return undefined;
  const later = ofConfig.changes.filter(({ position }) => !hasReached(disabling.position, position));
  if (later.length === ofConfig.changes.length && ofConfig.next !== null) return undefined;
  return later.length === 0 ? dataOf(config) : dataOf(later.at(-1)?.before);
}

function enablingError(routers: readonly string[], config: string, { policy }: FleetChange): QuorateError {
  return new QuorateError(
    'check-failed',
    `the change enables ${namesText(routers, routers.length)}, which would load the config ${config} together; they are not known to have had this data, and no online router runs it`,
    `Nothing was changed. Enable one of them first: \`quorate model update router ${shellOperands(routers[0] ?? 'ID', ' --set disabled=false')}\`. Repeat this command when that router is online and healthy. To enable them all at once, add ${withoutStagesUnder(policy)}.`,
  );
}
