/** The changes that a pipeline has made, from which the test predicts the outcome of each undo. */
import type { Sites } from './pipeline-world.js';

interface Write {
  readonly change: Change;
  readonly config: string;
  readonly before: number | undefined;
  readonly after: number | undefined;
}

export interface Change {
  /** The command that undoes it, as it was printed. */
  undo: string;
}

export class PipelineHistory {
  readonly #writes: Write[] = [];

  record(change: Change, before: Sites, after: Sites): void {
    for (const config of Object.keys({ ...before, ...after }))
      if (before[config] !== after[config])
        this.#writes.push({ change, config, before: before[config], after: after[config] });
  }

  /** Oldest first. */
  get changes(): readonly Change[] {
    return [...new Set(this.#writes.map(({ change }) => change))];
  }

  /** A site that is opened again gets new ids, so a change that opens or prunes sites is undone only as the last. */
  get undoable(): readonly Change[] {
    const keepsSites = ({ before, after }: Write): boolean => before !== undefined && after !== undefined;
    return this.changes.filter(
      (change) => change === this.#writes.at(-1)?.change || this.#of(change).every(keepsSites),
    );
  }

  /** The sites, with the values that the change has replaced or written. */
  with(sites: Sites, change: Change, side: 'before' | 'after'): Sites {
    const merged = { ...sites, ...Object.fromEntries(this.#of(change).map((write) => [write.config, write[side]])) };
    return Object.fromEntries(
      Object.entries(merged).flatMap(([id, version]) => (version === undefined ? [] : [[id, version]])),
    );
  }

  /** Whether an undo would overwrite a later change. A later change that was taken back does not count. */
  isOverwritten(change: Change): boolean {
    return this.#of(change).some((write) => {
      const later = this.#writes.slice(this.#writes.indexOf(write) + 1).filter(({ config }) => config === write.config);
      const now = (later.at(-1) ?? write).after;
      return now !== write.before && (now !== write.after || later.some(({ after }) => after === write.before));
    });
  }

  #of(change: Change): readonly Write[] {
    return this.#writes.filter((write) => write.change === change);
  }
}
