/** Guards a change that enables routers. A disabled router is offline, so no stage can test new data on it first. */

import type { ApiClient } from '../../../../messaging/clients/api/client.js';
import { programOf } from '../../../../messaging/rules/rollout/programs.js';
import { hasReached, namesText } from '../../../../messaging/rules/rollout/reports.js';
import { type Models, type NewData, targetsOf } from '../../../../messaging/rules/rollout/targets.js';
import {
  allowsUnchecked,
  evidenceOf,
  mayCount,
  type Trial,
  uncheckedError,
} from '../../../../messaging/rules/rollout/unchecked.js';
import { idsOf } from '../../../../messaging/rules/rollout-policy/admission.js';
import { routersById } from '../../../../messaging/rules/rollout-policy/allowance.js';
import { handlerLookup } from '../../../../messaging/rules/rollout-policy/default-policy.js';
import { shellOperands } from '../../../../messaging/util/shell-word.js';
import { QuorateError } from '../../../../messaging/wire/errors.js';
import { configIdsOf, typeOfConfig } from '../../../../messaging/wire/kinds/config.js';
import { isDisabledRouter } from '../../../../messaging/wire/kinds/router.js';
import { canonicalJson } from '../../../../messaging/wire/model/entity-hash.js';
import { byIdOfKind } from '../../../../messaging/wire/model/entity-key.js';
import type { PastChange } from '../../../../messaging/wire/schemas/changes.js';
import type { Entity } from '../../../../messaging/wire/schemas/model.js';
import { settledRouters } from '../../../client/read-routers.js';
import { allRunningConfigs } from '../../../client/read-running.js';
import { type FleetChange, fleetOf } from './split-stages.js';

type Fleet = Pick<FleetChange, 'before' | 'after' | 'routers'>;
type Witness = Omit<Trial, 'subject'> & { readonly id: string; readonly willTest: boolean };

/** The newest changes of an entity, newest first. */
interface History {
  readonly changes: readonly PastChange[];
  readonly next: number | null;
}

const configsById = (model: readonly Entity[]) => byIdOfKind(model, 'config');
const dataOf = (config: Pick<Entity, 'spec'> | null | undefined): string | undefined =>
  config ? canonicalJson(config.spec['data'] ?? {}) : undefined;

/** A config that a router gets when it is enabled, with data that the router is not known to have run before. */
interface Untried extends NewData {
  /** The request that stored the data. Null if the change itself writes it, and undefined if the history does not say. */
  readonly request: string | null | undefined;
}

/**
 * Refuses to enable several routers with data that is new to them, unless an online router runs it or will test it. As in a
 * rollout, per-site configs of one type need only one canary, which is a site that got its data from the same command.
 */
export async function enablingRefusal(client: ApiClient, change: Models): Promise<QuorateError | null> {
  const held = routersById(change.before);
  const isReturning = (router: Entity): boolean => !isDisabledRouter(router) && isDisabledRouter(held.get(router.id));
  const returning = new Set(idsOf([...routersById(change.after).values()].filter(isReturning)));
  if (returning.size < 2) return null;
  const fleet = { ...change, routers: await settledRouters(client) };
  const [stored, wanted] = [configsById(change.before), configsById(change.after)];
  const witnesses = witnessesIn(fleet);
  const byConfig = Map.groupBy(witnesses, ({ id }) => id);
  const single: Untried[] = [];
  for (const [id, arrivals] of Map.groupBy(arrivalsOf(fleet, returning), (each) => each.config)) {
    const trials = byConfig.get(id) ?? [];
    if (trials.some(mayCount)) continue;
    const untried = await untriedArrivals(client, arrivals, stored.get(id));
    if (untried.length > 1) return enablingError(untried, `the config ${wanted.get(id)?.name ?? id}`, trials);
    single.push(...untried);
  }
  for (const [type, sites] of Map.groupBy(single, (each) => each.type)) {
    if (sites.length < 2) continue;
    const trials = witnesses.filter((each) => each.type === type);
    const untried = await withoutCanary(client, sites, trials.filter(mayCount));
    if (untried.length > 1)
      return enablingError(untried, `their configs of the type ${type}`, trials.some(mayCount) ? [] : trials);
  }
  return null;
}

async function untriedArrivals(
  client: ApiClient,
  arrivals: readonly NewData[],
  config: Entity | undefined,
): Promise<readonly Untried[]> {
  if (config === undefined) return arrivals.map((each) => ({ ...each, request: null }));
  const historyOf = (kind: string, ref: string): Promise<History> =>
    client.request('model.history', { kind, ref, trimmed: true });
  const history = await historyOf('config', config.id);
  const data = dataOf(config);
  const request = history.changes.find(({ before }) => dataOf(before) !== data)?.requestId;
  const untried: Untried[] = [];
  for (const each of arrivals)
    if (dataWhenDisabled(await historyOf('router', each.router), config, history) !== each.to)
      untried.push({ ...each, request: each.to === data ? request : null });
  return untried;
}

/**
 * Returns the sites whose data no canary has tested or will test.
 * @param witnesses the witnesses that have a config of the same type as the sites
 */
async function withoutCanary(
  client: ApiClient,
  sites: readonly Untried[],
  witnesses: readonly Witness[],
): Promise<readonly Untried[]> {
  const running = new Set(witnesses.flatMap(({ router, willTest }) => (willTest ? [] : router)));
  const rows = running.size === 0 ? [] : await allRunningConfigs(client, {});
  const commands = rows.flatMap(({ type, change, routers }) =>
    type === sites[0]?.type && typeof change === 'object' && routers.some((id) => running.has(id)) ? change.id : [],
  );
  const isTested = witnesses.some(({ willTest }) => willTest);
  return sites.filter(({ request }) =>
    request === null ? !isTested : !commands.some((id) => `${request}-`.startsWith(`${id}-`)),
  );
}

/** The configs for which the returning routers have a rule or a handler. */
function arrivalsOf(change: Fleet, returning: ReadonlySet<string>): readonly NewData[] {
  const routers = change.routers.map((view) => (returning.has(view.id) ? { ...view, refused: null } : view));
  const takesPart = handlerLookup({ ...change, routers });
  const targets = targetsOf(change);
  return [...returning]
    .flatMap((router) => targets.newDataOf(router))
    .filter(({ router, type }) => takesPart(router, [type]));
}

/** The online routers that will test new data of a config, or whose program already runs the data and is not unhealthy. */
function witnessesIn({ before, after, routers }: Fleet): readonly Witness[] {
  const { isOnline, appliedOf, isCurrent } = fleetOf(routers);
  const configs = configsById(after);
  const targets = targetsOf({ before, after });
  const online = [...routersById(after).values()].filter((each) => isOnline(each.id) && !isDisabledRouter(each));
  const witnessOf = (router: string, config: Entity): Witness | [] => {
    const type = typeOfConfig(config);
    const report = appliedOf(router);
    const program = programOf(report, type);
    const willTest = targets.changedTypesOf(router).includes(type);
    const runs = isCurrent(router, type) && program?.health?.healthy !== false;
    if (program === undefined || !(willTest || runs)) return [];
    const evidence = evidenceOf(report, { type, allowsUnchecked: allowsUnchecked(config.tags) }, !willTest);
    return { id: config.id, router, type, config: config.name, isOnline: true, evidence, willTest };
  };
  return online.flatMap((router) =>
    configIdsOf(router)
      .flatMap((id) => configs.get(id) ?? [])
      .flatMap((config) => witnessOf(router.id, config)),
  );
}

/**
 * The data of the config at the time when the router was disabled. Undefined if the router did not have the config then, or if
 * the histories do not show it.
 */
function dataWhenDisabled(ofRouter: History, config: Entity, ofConfig: History): string | undefined {
  const disabling = ofRouter.changes.find(({ before }) => before?.spec['disabled'] !== true);
  if (!disabling?.before || !configIdsOf(disabling.before).includes(config.id)) return undefined;
  const later = ofConfig.changes.filter(({ position }) => !hasReached(disabling.position, position));
  if (later.length === ofConfig.changes.length && ofConfig.next !== null) return undefined;
  return later.length === 0 ? dataOf(config) : dataOf(later.at(-1)?.before);
}

function enablingError(untried: readonly Untried[], configs: string, unchecked: readonly Witness[]): QuorateError {
  const routers = untried.map(({ router }) => router);
  const what = `the change enables ${namesText(routers, routers.length)}, which would load ${configs} together`;
  const atOnce = 'To enable them all at once, add `--stages none`.';
  if (unchecked.length > 0) return uncheckedError(`${what}, and no router can confirm the data`, unchecked, atOnce);
  return new QuorateError(
    'check-failed',
    `${what}; they are not known to have had this data, and no healthy online router runs it`,
    `Nothing was changed. Enable one of them first: \`quorate model update router ${shellOperands(routers[0] ?? 'ID', ' --set disabled=false')}\`. Repeat this command when that router is online and healthy. ${atOnce}`,
  );
}
