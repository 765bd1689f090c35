/** Reads from the journal what stays of a change in parts. The model records only the most recent rollout. */
import { isDeepStrictEqual } from 'node:util';
import { byText } from '../../../messaging/util/words.js';
import { formatPosition } from '../../../messaging/wire/position.js';
import type { CompletedParts } from '../../../messaging/wire/schemas/stages.js';
import { requireMeta } from '../../member/callers/requests.js';
import { commandIdOf } from '../../model/entity-history.js';
import { positionOfRow } from '../../model/journal.js';
import { unfinishedRollout } from '../../model/rollout.js';
import { routersOf } from '../../model/rollout-policy.js';
import type { ModelStore } from '../../model/store.js';
import { changesBack } from '../changes/past-changes.js';
import { partsNotReverted } from '../changes/undo.js';

const routersListedMax = 2_000;

export class CompletedPartsReader {
  readonly #storage: { readonly model: ModelStore };
  /** Clients poll, so the result is kept until the model or the rollout changes. */
  #last: { readonly key: string; readonly found: CompletedParts } | undefined;

  constructor(storage: { readonly model: ModelStore }) {
    this.#storage = storage;
  }

  async of(series: string): Promise<CompletedParts> {
    const { model } = this.#storage;
    const running = unfinishedRollout(model)?.id;
    const key = [series, running, formatPosition(requireMeta(model).position)].join();
    if (this.#last?.key !== key) this.#last = { key, found: await read(model, series, running) };
    return this.#last.found;
  }
}

async function read(model: ModelStore, series: string, running: string | undefined): Promise<CompletedParts> {
  const stays = await partsNotReverted(model, series);
  const [parts, routers] = [new Set<string>(), new Set<string>()];
  let newest: number | undefined;
  for await (const row of changesBack(model, { requestText: series })) {
    const part = commandIdOf(row);
    if (part === running || !stays(part)) continue;
    parts.add(part);
    const { kind, id, spec } = row.entity;
    if (!row.trimmed && !isDeepStrictEqual(model.get(kind, id)?.spec, spec)) continue;
    newest ??= row.index;
    for (const router of routersOf(model, row.entity)) routers.add(router);
  }
  return {
    parts: parts.size,
    routers: [...routers].sort(byText).slice(0, routersListedMax),
    routerCount: routers.size,
    position: newest === undefined ? null : positionOfRow(requireMeta(model), newest),
  };
}
