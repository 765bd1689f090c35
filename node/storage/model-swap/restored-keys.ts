/** A restore merges the register of keys in the snapshot into that of the cluster, so that no revocation is undone. */
import { asRestored, entryIdOf, mergeEntries } from '../../../messaging/key-register.js';
import { entriesInTags } from '../../../messaging/revocation.js';
import type { KeyEntry } from '../../../messaging/schemas/keys.js';
import type { Entity } from '../../../messaging/schemas/model.js';
import type { Connection } from '../database.js';

/** Merges the snapshot's entries into `held`. `snapshot` must still have its own records. */
export function restoredKeys(snapshot: Connection, held: readonly KeyEntry[]): readonly KeyEntry[] {
  const read = <Value>(query: string): Value[] =>
    snapshot
      .prepare<[], string>(query)
      .pluck()
      .all()
      .map((text) => JSON.parse(text));
  const saved = read<KeyEntry>("SELECT value FROM records WHERE bucket = 'key' ORDER BY key");
  const hasRegister = read("SELECT value FROM records WHERE bucket = 'gate' AND key = 'key-register'").length > 0;
  const routers = hasRegister ? [] : read<Entity>("SELECT body FROM entities WHERE kind = 'router' ORDER BY id");
  const known = new Set(held.map(entryIdOf));
  const added = [...saved, ...entriesInTags(routers, [...held, ...saved])].map((entry) =>
    known.has(entryIdOf(entry)) ? entry : asRestored(entry),
  );
  return mergeEntries(held, added);
}
