/**
 * Reports that a controller without other voters has started on a directory that had lost writes. Nobody can repair that,
 * so the alarm stays until a restore, or until an operator acknowledges it.
 */

import { tryOr } from '../../../../messaging/util/try-or.js';
import type { Context } from '../../context/index.js';

const code = 'lost-writes';
const noteEveryMs = 1_000;

export class LostWritesWatch {
  readonly #context: Context;
  #cancelNote: (() => void) | undefined;

  constructor(context: Context) {
    this.#context = context;
    const { signals, storage, clock } = context;
    signals.on('applied', (entries) => {
      if (entries.some(({ outcome }) => outcome.type === 'restored')) this.clear('a restore');
      // The model's own writes report a failed disk.
      if (storage.raft.standalone())
        this.#cancelNote ??= clock.after(noteEveryMs, () => tryOr(() => this.#noteSynced(), undefined));
    });
  }

  start(): void {
    const { storage, alarms, nodeId } = this.#context;
    const found = storage.raft.notes().lostWrites;
    if (found === undefined) return;
    alarms.raise(code, {
      code,
      severity: 'warning',
      message: `${nodeId} may have lost acknowledged writes. ${found.replace(/\.$/, '')}`,
      remedy:
        'Look for them in a backup, or in the original directory: `quorate snapshot save FILE --data-dir DIR`. Then run `quorate restore FILE`. To continue without them: `quorate verify --acknowledge`.',
    });
  }

  stop(): void {
    this.#cancelNote?.();
  }

  /** Returns whether the alarm was raised. */
  clear(by: string): boolean {
    const { storage, alarms, log } = this.#context;
    if (storage.raft.notes().lostWrites === undefined) return false;
    storage.raft.note({ lostWrites: undefined, synced: undefined });
    alarms.clear(code);
    log.info('the alarm lost-writes was cleared', { by });
    return true;
  }

  /** A standalone controller has no log, which would show that its model lacks writes. */
  #noteSynced(): void {
    this.#cancelNote = undefined;
    const { raft, model } = this.#context.storage;
    if (raft.standalone()) raft.note({ synced: model.meta()?.position });
  }
}
