/**
 * Fetches from other controllers the events that this controller missed while it was stopped or disconnected. It reads
 * the file of each peer in the order in which it was written, and continues where it stopped the last time.
 */
import { decode, encode } from '@msgpack/msgpack';
import * as z from 'zod';
import { validate } from '../../../messaging/wire/errors.js';
import type { HistoryStore } from '../../storage/index.js';
import type { StatusBoard } from '../cluster/watch/status-board.js';
import type { Context } from '../context/index.js';

export interface HistorySyncDeps {
  readonly board: Pick<StatusBoard, 'othersOf'>;
  readonly store: () => HistoryStore | undefined;
  readonly keep: (text: string) => void;
  /** Writes one batch of the events passed to `keep`. Returns whether more are waiting. */
  readonly write: () => boolean;
}

const askSchema = z.object({
  /** Id of the peer's file that was read before (`store`), and the last row that was read from it (`after`). */
  store: z.string().max(64),
  after: z.int().min(0),
});
const answerSchema = z.object({
  store: z.string().max(64),
  /** The last row of this page. */
  seq: z.int().min(0),
  events: z.array(z.string()),
  more: z.boolean(),
});

const lookEveryMs = 1_000;
/**
 * Interval between reads from one peer. It can be long, because events are normally received when they are published,
 * and a read finds only those that were lost.
 */
const readEveryMs = 60_000;
const askTimeoutMs = 2_000;
const pageEventsMax = 200;
const pageBytesMax = 256 * 1024;
/** Pause between pages, because the messages share a connection with log entries. */
const pageEveryMs = 50;

export class HistorySync {
  readonly #context: Context;
  readonly #deps: HistorySyncDeps;
  /**
   * When each peer was last asked. A silent peer is removed from the map, so that it is asked as soon as it returns.
   */
  readonly #askedAtMs = new Map<string, number>();
  #asking = false;
  #stopTimer: (() => void) | undefined;

  constructor(context: Context, deps: HistorySyncDeps) {
    this.#context = context;
    this.#deps = deps;
  }

  start(): void {
    this.#stopTimer = this.#context.clock.every(lookEveryMs, () => this.#look());
  }

  stop(): void {
    this.#stopTimer?.();
    this.#stopTimer = undefined;
  }

  askAgain(): void {
    this.#askedAtMs.clear();
  }

  answer(body: Uint8Array): Uint8Array {
    const { store: asked, after } = validate(askSchema, decode(body), 'invalid-request', 'history.read');
    const store = this.#deps.store();
    const from = store?.id === asked ? after : 0;
    const rows = store?.after(from, pageEventsMax) ?? [];
    let bytes = 0;
    let seq = from;
    const events: string[] = [];
    for (const row of rows) {
      bytes += row.body.length;
      if (bytes > pageBytesMax && events.length > 0) break;
      events.push(row.body);
      seq = row.seq;
    }
    const more = events.length < rows.length || rows.length === pageEventsMax;
    return encode({ store: store?.id ?? asked, seq, events, more });
  }

  #look(): void {
    const { clock, state } = this.#context;
    const { board, store } = this.#deps;
    const heard = board.othersOf(state.clusterId());
    for (const id of this.#askedAtMs.keys()) if (!heard.includes(id)) this.#askedAtMs.delete(id);
    if (this.#asking || store() === undefined) return;
    const due = heard.find((id) => clock.monotonicMs() - (this.#askedAtMs.get(id) ?? -Infinity) >= readEveryMs);
    if (due === undefined) return;
    this.#askedAtMs.set(due, clock.monotonicMs());
    this.#asking = true;
    // Ignore errors: a peer that does not answer is asked again later.
    this.#read(due)
      .catch(() => undefined)
      .finally(() => {
        this.#asking = false;
      });
  }

  async #read(from: string): Promise<void> {
    const { transport, clock } = this.#context;
    const { store, keep, write } = this.#deps;
    for (let more = true; more && this.#stopTimer !== undefined;) {
      const mark = store()?.mark(from);
      const ask = encode({ store: mark?.store ?? '', after: mark?.seq ?? 0 });
      const answer = await transport.request(from, 'history.read', ask, askTimeoutMs);
      const page = validate(answerSchema, decode(answer), 'internal', `the history of ${from}`);
      for (const text of page.events) keep(text);
      while (write());
      if (page.events.length > 0) store()?.setMark(from, page);
      more = page.more;
      if (more) await new Promise<void>((resolve) => clock.after(pageEveryMs, resolve));
    }
  }
}
