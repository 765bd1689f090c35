/**
 * Brings a journal that is far above its size limit back to it, after an upgrade or a very large command. A write trims
 * only as much as it adds, so that no entry stalls the members. The leader proposes `noop` entries for the rest, each of
 * which trims one slice.
 */

import { unlessPaused } from '../../member/callers/pause.js';
import type { Replica } from '../../member/replica.js';
import { encodeCommand, nextToTrim } from '../../model/index.js';
import type { Context } from '../context/index.js';

/** Pause between two slices, which leaves most of the time to other work. */
const pauseMs = 25;

export class JournalTrimmer {
  readonly #context: Context;
  readonly #replica: Pick<Replica, 'propose'>;
  /** Set while a slice or the pause after it is in progress. */
  #slice: { cancelPause?: () => void } | undefined;

  constructor(context: Context, { replica }: { readonly replica: Pick<Replica, 'propose'> }) {
    this.#context = context;
    this.#replica = replica;
  }

  /** Starts trimming if it is due. The leader calls this periodically. */
  look(): void {
    const { storage, clock } = this.#context;
    if (this.#slice !== undefined || nextToTrim(storage.model) === undefined) return;
    const slice = {};
    this.#slice = slice;
    unlessPaused(this.#replica, storage.model).propose(encodeCommand({ type: 'noop' }), ({ ok }) => {
      if (this.#slice !== slice) return;
      this.#slice.cancelPause = clock.after(pauseMs, () => {
        this.#slice = undefined;
        if (ok) this.look();
      });
    });
  }

  stop(): void {
    this.#slice?.cancelPause?.();
    this.#slice = undefined;
  }
}
