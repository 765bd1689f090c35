/** The state machine's side of the register of keys. `messaging/rules/registers/key-register.ts` has the rules for merging entries. */

import { mergeHostRegisters, noHosts } from '../../messaging/rules/registers/host-register.js';
import {
  asRestored,
  changedEntries,
  entryIdOf,
  holderIdOf,
  isCurrent,
  nextOrder,
} from '../../messaging/rules/registers/key-register.js';
import { entriesInTags, revokedTag, tokenTag } from '../../messaging/rules/registers/revocation.js';
import type { KeyEntry, KeyHolder } from '../../messaging/wire/schemas/keys.js';
import type { Entity } from '../../messaging/wire/schemas/model.js';
import type { EntityCommand, HostRecordCommand, KeyRecordCommand } from './commands.js';
import { everyEntity } from './every-entity.js';
import { isGateRaised } from './gates.js';
import type { ModelStore } from './store.js';

/** The entries of one identity or of all, in the order of their ids. */
export function keyEntries(
  store: Pick<ModelStore, 'recordsBetween'>,
  holder?: KeyHolder,
  { after = '', limit = Number.MAX_SAFE_INTEGER } = {},
): readonly KeyEntry[] {
  const prefix = holder === undefined ? '' : holderIdOf(holder);
  return store.recordsBetween('key', after > prefix ? after : prefix, `${prefix}~`, limit);
}

function merge(store: ModelStore, entries: readonly KeyEntry[]): void {
  for (const added of Map.groupBy(entries, holderIdOf).values())
    for (const entry of changedEntries(keyEntries(store, added[0]), added))
      store.putRecord('key', entryIdOf(entry), entry);
}

/** Applies `key.record`. Returns false, and changes nothing, if the entry that it uses is no longer current. */
export function recordKeys(store: ModelStore, { entries, uses }: KeyRecordCommand): boolean {
  const used = uses === null ? undefined : store.record('key', uses);
  if (used !== undefined && !isCurrent(used)) return false;
  merge(store, entries);
  return true;
}

export function recordHosts(store: ModelStore, { account, added }: HostRecordCommand): void {
  store.putRecord('hosts', account, mergeHostRegisters(store.record('hosts', account) ?? noHosts, added));
}

/** Takes over the keys in the tags of routers. This happens once, when the gate `key-register` is raised. */
export function migrateKeyTags(store: ModelStore): void {
  merge(store, entriesInTags(everyEntity(store, 'router'), keyEntries(store)));
}

/** After a recovery or a lost history, the register may lack the last enrolments. */
export function markKeysRestored(store: ModelStore): void {
  merge(store, keyEntries(store).map(asRestored));
}

/**
 * `quorate auth` also issues tokens and revokes routers by writing tags. Only its key may use the name
 * `registrar`, so these writes are the only changes of entities that reach the register.
 */
export function recordRegistrarWrite(store: ModelStore, command: EntityCommand, entity: Entity): void {
  if (command.by !== 'registrar' || entity.kind !== 'router' || !isGateRaised(store, 'key-register')) return;
  const tags = command.type === 'update' ? (command.patch.tags ?? {}) : entity.tags;
  const held = keyEntries(store, { role: 'router', name: entity.id });
  if (typeof tags[tokenTag] === 'string') {
    const tokens = entriesInTags([entity], held).filter(({ kind }) => kind === 'token');
    merge(
      store,
      tokens.map((token) => ({ ...token, ...nextOrder(held) })),
    );
  } else if (typeof tags[revokedTag] === 'string')
    merge(
      store,
      held.map((entry) => ({ ...entry, identityRevokedAt: command.at })),
    );
}
