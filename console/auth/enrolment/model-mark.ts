/**
 * Records in the model that a router was revoked or enrolled again. Controllers reject a revoked router and show the
 * reason, even if a NATS server has not loaded the revocation yet.
 */

import type { ApiClient } from '../../../messaging/clients/api/client.js';
import { revokedTag, tokenTag } from '../../../messaging/rules/registers/revocation.js';
import { shellOperands } from '../../../messaging/util/shell-word.js';
import { ignoring } from '../../../messaging/wire/errors.js';
import type { Entity } from '../../../messaging/wire/schemas/model.js';

export type Marked = 'disabled' | 'was-disabled';

/** Disables the router in the model, and invalidates its token. */
export async function markRevoked(client: ApiClient, router: string, now: number): Promise<Marked> {
  const tags = { [revokedTag]: new Date(now).toISOString() };
  const kind = 'router';
  const id = router;
  const spec = { disabled: true };
  const before = await routerEntity(client, router);
  if (before === null) {
    const isNameTaken = (await routerEntity(client, router, 'name')) !== null;
    await client.request('model.create', { kind, id, name: isNameTaken ? `${router} (revoked)` : router, spec, tags });
    return 'disabled';
  }
  const wasDisabled = before.spec['disabled'] === true;
  if (wasDisabled && !(tokenTag in before.tags)) return 'was-disabled';
  // A router that an operator had disabled does not get the tag, so that it stays disabled if it enrols again.
  const patch = wasDisabled ? { tags: { [tokenTag]: null } } : { spec, tags: { ...tags, [tokenTag]: null } };
  await client.request('model.update', { kind, id, patch });
  return wasDisabled ? 'was-disabled' : 'disabled';
}

/** Enables a router that gets a new key, if it was disabled only by the revocation. */
export async function markEnrolled(client: ApiClient, router: string): Promise<void> {
  const entity = await routerEntity(client, router);
  if (entity?.tags[revokedTag] === undefined) return;
  await client.request('model.update', {
    kind: 'router',
    id: router,
    patch: { spec: { disabled: false }, tags: { [revokedTag]: null } },
  });
}

export const notEnabled = (router: string, { message }: Error): string =>
  `router ${router} stays disabled if it was revoked before (${message}). Enable it with \`quorate model update router ${shellOperands(router, ' --set disabled=false')}\`.`;

export async function routerEntity(
  client: ApiClient,
  router: string,
  by: 'id' | 'name' = 'id',
): Promise<Entity | null> {
  const found = await client.request('model.get', { kind: 'router', [by]: router }).catch(ignoring('not-found'));
  return found?.entity ?? null;
}
