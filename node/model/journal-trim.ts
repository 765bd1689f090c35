/**
 * Limits the journal in bytes, once the gate `bounded-journal` is raised. The oldest large changes are *trimmed*: they
 * lose their large values, and keep their request id, author, time and the identity of the entity.
 *
 * All members must trim the same rows at the same entry, so changing a number or a rule here needs a new gate.
 */
import { jsonBytes } from '../../messaging/util/json-size.js';
import { digestOfChange } from './entities.js';
import { isGateRaised } from './gates.js';
import { invariant } from './invariant.js';
import { writerOf } from './rollout.js';
import type { ChangeRow, ModelStore } from './store.js';

/** Total size of the large changes that keep their values. */
export const journalBytesMax = 64 * 2 ** 20;
/** Beyond this size, recent commands are trimmed too, so that a command that never ends cannot fill the disk. */
export const journalBytesCeiling = 2 ** 30;
/**
 * A command is recent if it wrote within this many entries of the newest change. Protecting only the very last command
 * would let one write of another client cost a running import its undo.
 */
export const recentIndexes = 256;
/** Bytes that one `noop` entry trims, which takes about ten milliseconds. */
export const trimSliceBytes = 2 ** 20;
/** A trimmed change keeps its tags, and each field of its spec, up to this size. */
const keptValueBytesMax = 160;

/** The index of the change to trim next, or undefined if none is due. */
export function nextToTrim(store: Pick<ModelStore, 'largeChanges' | 'record' | 'records'>): number | undefined {
  const large = store.largeChanges();
  if (large.bytes <= journalBytesMax || !isGateRaised(store, 'bounded-journal')) return undefined;
  // A rollout may wait for days, and its abort needs the values that it replaced.
  const ofRollout = store.records('rollout').flatMap(({ value }) => [value.id, writerOf(value)]);
  for (const { id, lastIndex, changes } of large.commands()) {
    if (ofRollout.includes(id)) continue;
    const isRecent = large.lastIndex - lastIndex < recentIndexes;
    return isRecent && large.bytes <= journalBytesCeiling ? undefined : changes[0]?.index;
  }
  return undefined;
}

/** Trims changes that are due, until the large changes have at most `targetBytes`. */
export function trimJournal(store: ModelStore, targetBytes: number): void {
  while (store.largeChanges().bytes > targetBytes) {
    const index = nextToTrim(store);
    if (index === undefined) return;
    const [row] = store.journalAfter(index - 1, 1);
    invariant(row?.index === index && row.type !== 'refused', () => `the journal has no change at ${index}`);
    store.putTrimmed(trimmed(row));
  }
}

function trimmed(row: ChangeRow): ChangeRow {
  const { replaced: _dropped, entity, ...rest } = row;
  const isKept = (value: unknown): boolean => jsonBytes(value) <= keptValueBytesMax;
  const tags = isKept(entity.tags) ? entity.tags : {};
  const spec = Object.fromEntries(Object.entries(entity.spec).filter(([, value]) => isKept(value)));
  return { ...rest, entity: { ...entity, tags, spec }, trimmed: { digest: digestOfChange(row) } };
}
