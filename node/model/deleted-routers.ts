/** A router needs no entity to connect, so deleting a disabled one would enable it. A record prevents that. */
import { retiredTag } from '../../messaging/rules/registers/revocation.js';
import { isDisabledRouter } from '../../messaging/wire/kinds/router.js';
import type { Entity } from '../../messaging/wire/schemas/model.js';
import type { EntityCommand } from './commands.js';
import { isGateRaised } from './gates.js';
import type { ModelStore } from './store.js';

/** Retiring a router frees its id, because its key is revoked instead. */
export function staysRefused(router: Entity): boolean {
  return isDisabledRouter(router) && !(retiredTag in router.tags);
}

export function recordDeletedRouter(store: ModelStore, { type }: EntityCommand, entity: Entity): void {
  if (entity.kind !== 'router' || type !== 'delete' || !isGateRaised(store, 'deleted-routers')) return;
  if (staysRefused(entity)) store.putRecord('deletedRouter', entity.id, {});
  else store.deleteRecord('deletedRouter', entity.id);
}
