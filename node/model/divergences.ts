/**
 * Records that routers held data which the cluster lacks. The records are replicated, so their alarms survive restarts,
 * elections, new timelines and the routers themselves, until an operator settles them.
 */
import type { HistoryMark } from '../../messaging/wire/history-mark.js';
import type { Divergence, ModelStore } from './store.js';

/** Maximum number of records of each kind. */
export const divergencesMax = 1_000;
export const routersNamedMax = 10;

/** Whether the routers presented a mark. They then report their kept files until they learn that these are settled. */
function hasMark({ kind }: Pick<Divergence, 'kind'>): boolean {
  return kind === 'lost' || kind === 'reloaded';
}

export function divergenceKey(divergence: Pick<Divergence, 'kind' | 'id' | 'routers' | 'isLate'>): string {
  const { kind, id, routers, isLate } = divergence;
  if (isLate) return `${kind}/${id}/${routers[0]}`;
  return `${kind}/${hasMark(divergence) ? id : routers[0]}`;
}

export function isOpen({ index, settledThrough = -1 }: Divergence): boolean {
  return index > settledThrough;
}

export function settled(divergence: Divergence): Divergence {
  return { ...divergence, settledThrough: divergence.index };
}

export function openDivergences(store: Pick<ModelStore, 'records'>): readonly Divergence[] {
  return store.records('divergence').flatMap(({ value }) => (isOpen(value) ? value : []));
}

export function isSettled(store: Pick<ModelStore, 'record'>, kind: Divergence['kind'], mark: HistoryMark): boolean {
  const record = store.record('divergence', divergenceKey({ kind, id: mark.id, routers: [] }));
  return mark.index <= (record?.settledThrough ?? -1);
}

/** Combines two records with the same key. Returns `held` itself if `added` has nothing new. */
export function mergeDivergence(held: Divergence | undefined, added: Divergence): Divergence {
  if (held === undefined) return added;
  const settledThrough = Math.max(held.settledThrough ?? -1, added.settledThrough ?? -1);
  if (!isOpen(added)) return settledThrough === held.settledThrough ? held : { ...held, settledThrough };
  if (!hasMark(held) || added.index <= settledThrough) return held;
  if (!isOpen(held)) return { ...added, settledThrough };
  const hasFirstFile = held.file === undefined && added.file !== undefined;
  const isBetter = added.index > held.index || (added.index === held.index && hasFirstFile);
  const [best, other] = isBetter ? [added, held] : [held, added];
  const routers = [...new Set([...best.routers, ...other.routers])].slice(0, routersNamedMax);
  return !isBetter && routers.length === held.routers.length ? held : { ...best, routers, settledThrough };
}

/** Applies `divergence.put`. At the limit, a settled record makes room, and an open one never does. */
export function putDivergences(store: ModelStore, divergences: readonly Divergence[]): void {
  const records = new Map(store.records('divergence').map(({ key, value }) => [key, value]));
  const remove = (key: string): void => {
    records.delete(key);
    store.deleteRecord('divergence', key);
  };
  for (const added of divergences) {
    const key = divergenceKey(added);
    const merged = mergeDivergence(records.get(key), added);
    if (!hasMark(merged) && !isOpen(merged)) {
      remove(key);
      continue;
    }
    const ofKind = [...records.values()].filter(({ kind }) => kind === added.kind);
    if (!records.has(key) && ofKind.length >= divergencesMax) {
      const evicted = ofKind.find((each) => !isOpen(each));
      if (evicted === undefined) continue;
      remove(divergenceKey(evicted));
    }
    records.set(key, merged);
    store.putRecord('divergence', key, merged);
  }
}
