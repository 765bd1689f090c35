/** Reads the part of the model that a change of one site's own config concerns, at a cost that does not depend on the fleet. */

import type { ApiClient } from '../../messaging/clients/api/client.js';
import { ignoring } from '../../messaging/wire/errors.js';
import { identifierSchema } from '../../messaging/wire/identifiers.js';
import { configIdsOf, typeOfConfig } from '../../messaging/wire/kinds/config.js';
import type { Entity } from '../../messaging/wire/schemas/model.js';

/** Undefined unless a router is the only entity that refers to this config. A leader of 0.13.0 does not say. */
export async function ownerOfConfig(client: ApiClient, id: string): Promise<string | undefined> {
  const found = await client.request('model.get', { kind: 'config', id, referrers: 2 }).catch(ignoring('not-found'));
  const [first, second] = found?.referrers ?? [];
  return first?.kind === 'router' && second === undefined ? identifierSchema.safeParse(first.id).data : undefined;
}

/** The config's only router, with all its configs and their types. Undefined if there is no such router. */
export async function readSite(client: ApiClient, config: string): Promise<readonly Entity[] | undefined> {
  const owner = await ownerOfConfig(client, config);
  if (owner === undefined) return undefined;
  const read = (kind: string, ids: Iterable<string>): Promise<Entity[]> =>
    Promise.all(Array.from(ids, async (id) => (await client.request('model.get', { kind, id })).entity));
  const routers = await read('router', [owner]);
  const configs = await read('config', new Set([config, ...routers.flatMap((router) => configIdsOf(router))]));
  return [...routers, ...configs, ...(await read('configType', new Set(configs.map(typeOfConfig))))];
}
