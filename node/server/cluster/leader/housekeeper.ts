/**
 * Proposes maintenance work in small slices, because doing it in one log entry would stall the members:
 * - Trimming a journal that is far above its size limit, after an upgrade or a very large command. A write trims only
 *   as much as it adds.
 * - Freeing the contents that nothing needs any more.
 */

import { contentsBytesMax } from '../../../../messaging/contents/blocks.js';
import { unlessPaused } from '../../../member/callers/pause.js';
import type { Replica } from '../../../member/replica.js';
import { type Command, encodeCommand, GateCache, nextToFree, nextToTrim } from '../../../model/index.js';
import type { Context } from '../../context/index.js';

/** Pause between two slices, which leaves most of the time to other work. */
const pauseMs = 25;
const alarmShare = 0.8;

export class Housekeeper {
  readonly #context: Context;
  readonly #replica: Pick<Replica, 'propose'>;
  readonly #gates: GateCache;
  /** Set while a slice or the pause after it is in progress. */
  #slice: { cancelPause?: () => void } | undefined;

  constructor(context: Context, { replica }: { readonly replica: Pick<Replica, 'propose'> }) {
    this.#context = context;
    this.#replica = replica;
    this.#gates = new GateCache(context.storage.model);
  }

  /** Starts the work that is due. The leader calls this periodically. */
  look(): void {
    const { storage, clock } = this.#context;
    const command = this.#slice === undefined ? this.#due() : undefined;
    if (command === undefined) return;
    const slice = {};
    this.#slice = slice;
    unlessPaused(this.#replica, storage.model).propose(encodeCommand(command), ({ ok }) => {
      if (this.#slice !== slice) return;
      this.#slice.cancelPause = clock.after(pauseMs, () => {
        this.#slice = undefined;
        if (ok) this.look();
      });
    });
  }

  #due(): Command | undefined {
    const { storage, clock } = this.#context;
    if (nextToTrim(storage.model) !== undefined) return { type: 'noop' };
    const at = clock.now();
    // A cluster that was started from a snapshot has contents before its gates are raised.
    return this.#gates.hasBaseline() && nextToFree(storage.model, at) ? { type: 'content.collect', at } : undefined;
  }

  /** Raises or clears the alarm about the limit of all contents. */
  updateCapacityAlarm(): void {
    const { storage, alarms } = this.#context;
    const code = 'contents-nearly-full';
    if (storage.model.contents.totalBytes() < alarmShare * contentsBytesMax) return alarms.clear(code);
    alarms.raise(code, {
      code,
      severity: 'warning',
      message: `the stored files of configs take more than ${alarmShare * 100} % of their limit of ${contentsBytesMax / 2 ** 20} MiB`,
      remedy:
        'At the limit, the oldest changes lose their undo, and then uploads are refused. Remove large files from configs, or delete unused configs.',
    });
  }

  stop(): void {
    this.#context.alarms.clear('contents-nearly-full');
    this.#slice?.cancelPause?.();
    this.#slice = undefined;
  }
}
