/**
 * The files in which a router keeps a model that a reload has replaced. Only the files `model.previous-N.json` are ever
 * deleted, because the cluster has superseded their contents with ordinary changes. Any other may be a last copy.
 *
 * A router reports its `lost` and `differs` files in every heartbeat, until a leader says that an operator has dealt
 * with them. The alarm therefore returns even if the controllers lose their own record of it.
 */

import { readdirSync, writeFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { ignoringErrors, tryOr } from '../../../util/try-or.js';
import { type KeptModel, keptReportedMax } from '../../../wire/history-mark.js';
import { entitiesSha256 } from '../../../wire/model/entity-hash.js';
import { routerLimits as limits } from '../limits.js';
import type { Doubt } from '../sync/reload.js';
import { type ModelCopy, type Owner, writeModelFile, writeModelFileSync } from './model-file.js';

const reportedName = /^model\.(lost|differs)-([0-9a-z-]{1,64})-(\d{1,15})-[0-9a-f]{8}\.json$/;
const previousName = /^model\.previous-(\d{1,15})\.json$/;
/** An empty file with this suffix records that a kept model needs no more reports. */
const settledSuffix = '.settled';

export class KeptModels {
  readonly #owner: Owner & { readonly directory: string };
  /** The files of this process come first, newest first. */
  #unsettled: readonly KeptModel[];

  constructor(owner: Owner & { readonly directory: string }) {
    this.#owner = owner;
    const names = this.#names();
    this.#unsettled = names.filter((name) => !names.includes(name + settledSuffix)).flatMap(reportOf);
  }

  report(): KeptModel[] {
    return this.#unsettled.slice(0, keptReportedMax);
  }

  settle(file: string): void {
    if (!this.#unsettled.some((each) => each.file === file)) return;
    this.#unsettled = this.#unsettled.filter((each) => each.file !== file);
    // If this fails, the next process reports the file again, and gets the same answer.
    ignoringErrors(() => writeFileSync(this.#pathOf(file + settledSuffix), '', { flag: 'wx' }));
  }

  /** Returns the path once the file is on disk. Its name depends on its contents, so it overwrites no other model. */
  keepDoubted(copy: ModelCopy, kept: Doubt): string {
    const { id, index } = copy.history ?? { id: 'none', index: copy.position.index };
    const file = `model.${kept}-${id}-${index}-${entitiesSha256(copy.entities).slice(0, 8)}.json`;
    writeModelFileSync(this.#pathOf(file), this.#owner, { ...copy, kept });
    this.#unsettled = [...reportOf(file), ...this.#unsettled.filter((each) => each.file !== file)];
    return this.#pathOf(file);
  }

  /** Keeps the last model of a timeline, and returns the path. */
  async keepEpoch(copy: ModelCopy): Promise<string> {
    const path = this.#pathOf(`model.epoch-${copy.position.timeline.epoch}.json`);
    await writeModelFile(path, this.#owner, { ...copy, kept: 'epoch' });
    return path;
  }

  async keepPrevious(copy: ModelCopy): Promise<void> {
    const pathOf = (number: number): string => this.#pathOf(`model.previous-${number}.json`);
    const numbers = this.#names()
      .flatMap((name) => previousName.exec(name)?.[1] ?? [])
      .map(Number)
      .sort((a, b) => b - a);
    await writeModelFile(pathOf((numbers[0] ?? 0) + 1), this.#owner, { ...copy, kept: 'previous' });
    for (const old of numbers.slice(limits.earlierCopiesMax - 1)) await rm(pathOf(old), { force: true });
  }

  #names(): readonly string[] {
    return tryOr(() => readdirSync(this.#owner.directory), []);
  }

  #pathOf(file: string): string {
    return join(this.#owner.directory, file);
  }
}

function reportOf(file: string): readonly KeptModel[] {
  const [, reason, id = '', index] = reportedName.exec(file) ?? [];
  return reason === 'lost' || reason === 'differs' ? [{ file, reason, history: { id, index: Number(index) } }] : [];
}
