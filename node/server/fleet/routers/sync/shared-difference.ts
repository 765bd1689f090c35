/**
 * Caches the encoded difference between the previous timeline and the current one, because all routers ask for it at
 * once.
 */
import { isSamePosition, type Position } from '../../../../../messaging/wire/position.js';
import { protocolVersion } from '../../../../../messaging/wire/protocol.js';
import type { SyncReply } from '../../../../../messaging/wire/schemas/router.js';
import type { RouterModelReader } from '../model-reader.js';

interface Encoded {
  readonly from: Position;
  readonly to: Position;
  readonly bytes: Uint8Array;
}

export class SharedDifference {
  readonly #reader: RouterModelReader;
  readonly #controller: string;
  #kept: { readonly timeline: string | undefined; readonly answer: Encoded | null } | null = null;

  constructor(options: { readonly reader: RouterModelReader; readonly controller: string }) {
    this.#reader = options.reader;
    this.#controller = options.controller;
  }

  /** The answer for a router at `from`; null if the router needs the whole model. */
  from(from: Position): Uint8Array | null {
    const timeline = this.#reader.position()?.timeline.id;
    if (this.#kept === null || this.#kept.timeline !== timeline) this.#kept = { timeline, answer: this.#encode() };
    const { answer } = this.#kept;
    if (answer === null || !isSamePosition(answer.from, from)) return null;
    // The router must be able to fetch the changes since the timeline began.
    return this.#reader.changesAfter(answer.to.index, 1) === 'snapshot-required' ? null : answer.bytes;
  }

  #encode(): Encoded | null {
    const transition = this.#reader.transition();
    if (transition === undefined) return null;
    const { from, to, changes } = transition;
    const reply: SyncReply = {
      v: protocolVersion,
      what: 'difference',
      controller: this.#controller,
      from,
      position: to,
      history: this.#reader.historyAt(to.index),
      changes: [...changes],
    };
    return { from, to, bytes: Buffer.from(JSON.stringify(reply)) };
  }
}
