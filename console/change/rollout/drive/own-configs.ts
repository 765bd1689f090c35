/** Reads the evidence about the configs that a command has changed, or that its files describe. */
import type { ApiClient } from '../../../../messaging/clients/api/client.js';
import type { RouterConfig } from '../../../../messaging/rules/rollout/command-verdict.js';
import { obstacleOf } from '../../../../messaging/rules/rollout/config-obstacle.js';
import { reportOf } from '../../../../messaging/rules/rollout/programs.js';
import { entityKey } from '../../../../messaging/wire/model/entity-key.js';
import { formatPosition, type Position } from '../../../../messaging/wire/position.js';
import type { Entity } from '../../../../messaging/wire/schemas/model.js';
import { type ConfigCause, isCurrent, type RunningConfig } from '../../../../messaging/wire/schemas/running-configs.js';
import { allOfKind, allRouters } from '../../../client/read-routers.js';
import { allRunningConfigs } from '../../../client/read-running.js';
import { type DescribedConfigs, describedConfigs } from '../../reconcile/described-configs.js';

/** What the files of a command describe. */
export interface Described {
  /** The entities of the files that the command leaves unchanged. */
  readonly entities: readonly Pick<Entity, 'kind' | 'id'>[];
  readonly configs: DescribedConfigs;
}

/** Reads the routers and configs, and finds those that the entities describe. For a command that has not read the model yet. */
export async function describedIn(client: ApiClient, entities: Described['entities']): Promise<Described> {
  const keys = new Set(entities.map(entityKey));
  const model = [...(await allOfKind(client, 'router')), ...(await allOfKind(client, 'config'))];
  return { entities, configs: describedConfigs(model, (entity) => keys.has(entityKey(entity))) };
}

/**
 * The configs of the online routers that the command concerns, and those that its files describe.
 * @param change the position of the command's last write, if there was one
 */
export async function readConfigs(
  client: ApiClient,
  change: Position | undefined,
  described: Described | undefined,
): Promise<readonly RouterConfig[]> {
  const hasFiles = Boolean(described?.configs.size);
  if (change === undefined && !hasFiles) return [];
  const rows = await allRunningConfigs(client, { causes: true, change, concerned: !hasFiles });
  const all = rows
    .filter(({ offline, reportedMsAgo }) => !(offline ?? reportedMsAgo))
    .flatMap((row) =>
      row.routers.map((router) => {
        const files = described?.configs.get(router);
        const isDescribed = files !== undefined && (files.isWhole || files.configs.has(row.type));
        return { router, row, isDescribed, isOwn: change === undefined ? isDescribed : isChangedAt(change, row) };
      }),
    );
  const concerned = new Set(all.flatMap(({ router, isOwn }) => (isOwn ? router : [])));
  return withCauses(
    client,
    all.filter(({ router, isDescribed }) => isDescribed || concerned.has(router)),
  );
}

/**
 * Whether the command at `position` changed this config. A 0.12.0 leader does not send `changed`, so the position of the change
 * that wrote or assigned the config is compared instead.
 */
function isChangedAt(position: Position, { changed, lacks, change }: RunningConfig): boolean {
  const wanted = lacks ?? change;
  return changed ?? (typeof wanted === 'object' && formatPosition(wanted.position) === formatPosition(position));
}

/** Fills in missing causes from the routers' reports, because a 0.12.0 leader sends none. */
async function withCauses(client: ApiClient, configs: readonly RouterConfig[]): Promise<readonly RouterConfig[]> {
  const lacksCause = ({ row }: RouterConfig): boolean => !isCurrent(row) && row.cause === undefined;
  if (!configs.some(lacksCause)) return configs;
  const views = new Map((await allRouters(client)).map((view) => [view.id, view]));
  const causeOf = ({ router, row: { state, type } }: RouterConfig): ConfigCause => {
    if (state !== 'unknown') return state === 'gone-back' ? 'rejected' : 'pending';
    return obstacleOf(reportOf(views.get(router)), type)?.cause ?? 'unproven';
  };
  return configs.map((each) => (lacksCause(each) ? { ...each, row: { ...each.row, cause: causeOf(each) } } : each));
}
