/** Writes, settles and describes the records of `node/model/divergences.ts`. */

import { formatCount, listed } from '../../../../messaging/util/words.js';
import type { KeptModel } from '../../../../messaging/wire/history-mark.js';
import { propose } from '../../../member/callers/requests.js';
import {
  type Divergence,
  divergenceKey,
  divergencesMax,
  isOpen,
  mergeDivergence,
  openDivergences,
  routersNamedMax,
  settled,
} from '../../../model/index.js';
import type { WorkflowSources } from './sources.js';

/** Keeps an entry well below the size limit of a proposal. */
const recordsInEntryMax = 100;
const describedMax = 3;

export function divergenceOfFile(router: string, { reason, history, file }: KeptModel): Divergence {
  return { kind: reason === 'lost' ? 'lost' : 'reloaded', ...history, routers: [router], file };
}

/** Commits the divergences that add to the stored records, and returns all open divergences. */
export async function recordDivergences(
  { storage, replica }: Pick<WorkflowSources, 'storage' | 'replica'>,
  found: readonly Divergence[],
): Promise<readonly Divergence[]> {
  const stored = new Map(storage.model.records('divergence').map(({ key, value }) => [key, value]));
  const merged = new Map(stored);
  for (const each of found) merged.set(divergenceKey(each), mergeDivergence(merged.get(divergenceKey(each)), each));
  const openOfKind = Map.groupBy([...stored.values()].filter(isOpen), ({ kind }) => kind);
  const changed = [...merged].flatMap(([key, value]) => {
    const hasRoom = stored.has(key) || (openOfKind.get(value.kind)?.length ?? 0) < divergencesMax;
    return value !== stored.get(key) && hasRoom ? value : [];
  });
  for (let at = 0; at < changed.length; at += recordsInEntryMax)
    await propose(replica, { type: 'divergence.put', divergences: changed.slice(at, at + recordsInEntryMax) });
  return [...merged.values()].filter(isOpen);
}

/** Records an operator's decision to give up the reported data, including that of the routers that do not follow. */
export async function settleDivergences(sources: WorkflowSources): Promise<void> {
  const ofStrangers = (sources.routers()?.objections() ?? []).flatMap(({ id, reason, history }): Divergence[] =>
    history === undefined || reason === 'ahead' ? [] : [{ kind: 'lost', ...history, routers: [id] }],
  );
  const found = [...openDivergences(sources.storage.model), ...ofStrangers, ...partsReported(sources)];
  await recordDivergences(sources, found.map(settled));
}

/**
 * The lost parts that scoped routers report, if the record of that history does not list the router yet. Each part needs a
 * record of its own, or the next leader would count it as late.
 */
function partsReported({ storage, routers }: WorkflowSources): readonly Divergence[] {
  const records = new Map(storage.model.records('divergence').map(({ key, value }) => [key, value]));
  const parts = (routers()?.routers() ?? []).flatMap(({ id, scope, kept = [] }) =>
    (scope === 'own' ? kept : [])
      .map((file) => divergenceOfFile(id, file))
      .filter((part) => part.kind === 'lost' && records.get(divergenceKey(part))?.routers.includes(id) === false),
  );
  // At the limit, a new record would displace a settlement that covers more routers.
  return parts.slice(0, Math.max(0, divergencesMax - records.size)).map((part) => ({ ...part, isLate: true }));
}

/** Returns undefined for an empty list. */
export function divergencesInWords(divergences: readonly Divergence[]): string | undefined {
  const sentences = divergences.slice(0, describedMax).map(sentenceOf);
  if (divergences.length > describedMax) sentences.push(`and ${formatCount(divergences.length - describedMax)} more`);
  return sentences.length === 0 ? undefined : sentences.join('; ');
}

function sentenceOf({ kind, routers, index, file }: Divergence): string {
  const names = listed(routers.length < routersNamedMax ? routers : [...routers.slice(0, -1), 'others']);
  const subject = `${routers.length === 1 ? 'router' : 'routers'} ${names}`;
  const kept = file === undefined ? `${routers[0]} has not kept them in a file` : `kept in ${file} on ${routers[0]}`;
  switch (kind) {
    case 'lost':
      return `${subject} held changes up to index ${index} that this cluster does not have (${kept})`;
    case 'reloaded':
      return `${subject} held entities that differed from the model, and reloaded (${kept})`;
    case 'ahead':
      return `${subject} reported changes up to index ${index} that this cluster did not have`;
    case 'differs':
      return `${subject} reported entities that differ from the model, and did not reload`;
  }
}
