/** An `apply` without changes fails if a router rejects an entity of its files. Rejections of other entities are ignored. */
import type { ApiClient } from '../../../messaging/clients/api/client.js';
import { routersById } from '../../../messaging/rules/rollout-policy/allowance.js';
import { entityKey } from '../../../messaging/wire/model/entity-key.js';
import type { Entity } from '../../../messaging/wire/schemas/model.js';

/**
 * The routers to wait for, which are all unless `awaited` is set. A router is left out if neither it nor the entity that it
 * rejects is `described`.
 */
export async function withoutForeignRejections(
  client: ApiClient,
  model: readonly Entity[],
  described: ReadonlySet<string>,
) {
  const foreign = new Set<string>();
  // An answer lists only the first rejections.
  for (let awaited: string[] | undefined; ; ) {
    const { rejections } = await client.request('routers.rollout', { allRejections: true, routers: awaited });
    const found = rejections.filter(
      (each) =>
        !described.has(entityKey(each)) &&
        !described.has(entityKey({ kind: 'router', id: each.router })) &&
        !foreign.has(each.router),
    );
    if (found.length === 0) return { awaited, foreign: [...foreign] };
    for (const { router } of found) foreign.add(router);
    awaited = [...routersById(model).keys()].filter((id) => !foreign.has(id));
  }
}
