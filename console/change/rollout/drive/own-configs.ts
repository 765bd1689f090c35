/** Reads the evidence about the configs that a command has changed, or that its files describe. */
import type { ApiClient } from '../../../../messaging/clients/api/client.js';
import type { RouterConfig } from '../../../../messaging/rules/rollout/command-verdict.js';
import { entityKey } from '../../../../messaging/wire/model/entity-key.js';
import type { Position } from '../../../../messaging/wire/position.js';
import type { Entity } from '../../../../messaging/wire/schemas/model.js';
import { allOfKind } from '../../../client/read-routers.js';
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
        return { router, row, isDescribed, isOwn: change === undefined ? isDescribed : row.changed === true };
      }),
    );
  const concerned = new Set(all.flatMap(({ router, isOwn }) => (isOwn ? router : [])));
  return all.filter(({ router, isDescribed }) => isDescribed || concerned.has(router));
}
