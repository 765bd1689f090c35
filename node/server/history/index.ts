/**
 * The history of events. Each controller keeps the events that it publishes and hears in a file of its own, and reads from
 * the others what it missed, so that any of them can answer, also without a leader. Changes of the model are in the model's
 * journal already and are read from there.
 *
 * The history costs no entry of the log and no sync of a write, and never stops a controller: while its file cannot be
 * written, events wait in memory, up to a bound.
 */
import { join } from 'node:path';
import { toQuorateError } from '../../../messaging/errors.js';
import { eventKeyOf, historyKindOf } from '../../../messaging/history/kinds.js';
import type { Msg, Subscription } from '../../../messaging/nats/connection.js';
import type { ApiParsedParams } from '../../../messaging/schemas/api.js';
import { eventSchema, type QuorateEvent } from '../../../messaging/schemas/events.js';
import type { HistoryPage } from '../../../messaging/schemas/history.js';
import { type HistoryRow, HistoryStore, historyFileName } from '../../storage/index.js';
import type { HistoryLimits } from '../config.js';
import type { Context } from '../context/index.js';
import type { Reading } from '../limits/answers.js';
import type { LastRun } from '../publish/events.js';
import type { StatusBoard } from '../watch/status-board.js';
import { readPage } from './page.js';
import { HistorySync } from './sync.js';

export const historyLimitsDefault: HistoryLimits = { keepMs: 30 * 24 * 3_600_000, eventsMax: 100_000 };

export interface HistoryParts {
  readonly board: Pick<StatusBoard, 'othersOf'>;
}

/** Events of these namespaces are kept; changes of the model are in its journal. */
const keptNamespaces = ['cluster', 'router', 'alert'] as const;
const writeEveryMs = 250;
/** Events written in one turn of the event loop, which takes a few milliseconds. */
const writtenMax = 200;
/** Events that wait to be written, because many came at once or the disk is full; further ones are lost. */
const waitingMax = 20_000;
/** Name of the mark that says when this controller ran last. */
const runMark = '.run';
const eventBytesMax = 64 * 1024;
/** Time between attempts to open or write a file that could not be written. */
const againAfterMs = 5_000;
const pruneEveryMs = 60_000;
/** After a crash, the time at which this controller ran last is known this exactly. */
const noteRunningEveryMs = 2_000;

export class History {
  readonly #context: Context;
  readonly #limits: HistoryLimits;
  readonly #sync: HistorySync;
  readonly #subscriptions: Subscription[] = [];
  readonly #stopTimers: (() => void)[] = [];
  #store: HistoryStore | undefined;
  /** Events as they arrived, and those that are read but could not be written. */
  readonly #arrived: string[] = [];
  readonly #unwritten: HistoryRow[] = [];
  #againAtMs = 0;
  #lastRun: LastRun | null = null;
  #stopped = false;

  constructor(context: Context, { board }: HistoryParts) {
    this.#context = context;
    this.#limits = context.config.history ?? historyLimitsDefault;
    this.#sync = new HistorySync(context, {
      board,
      store: () => this.#store,
      keep: (text) => this.keep(text),
      write: () => this.#write(),
    });
    context.signals.on('eventPublished', (text) => this.keep(text));
  }

  start(): void {
    const { connection, subjects, clock, nodeId } = this.#context;
    const callback = (error: Error | null, message: Msg): void => {
      // This controller keeps its own events when it publishes them, also while it has no connection.
      if (error === null && message.data.length <= eventBytesMax) this.#heard(message.string(), nodeId);
    };
    for (const namespace of keptNamespaces)
      this.#subscriptions.push(connection.subscribe(subjects.event(`${namespace}.>`), { callback }));
    this.#write();
    const last = this.#attempt((store) => store.mark(runMark));
    this.#lastRun = last === undefined ? null : { endedAt: last.seq, stopped: last.store === 'stopped' };
    this.#noteRun('running');
    this.#prune();
    this.#stopTimers.push(
      clock.every(noteRunningEveryMs, () => this.#noteRun('running')),
      clock.every(writeEveryMs, () => this.#write()),
      clock.every(pruneEveryMs, () => this.#prune()),
    );
    this.#sync.start();
  }

  stop(): void {
    this.#sync.stop();
    for (const subscription of this.#subscriptions) subscription.unsubscribe();
    for (const stop of this.#stopTimers) stop();
    while (this.#write());
    this.#noteRun('stopped');
    this.#stopped = true;
    this.#store?.close();
    this.#store = undefined;
  }

  /** Null at the first start on this data directory. */
  get lastRun(): LastRun | null {
    return this.#lastRun;
  }

  /** After an interruption: others may have told what was not heard here. */
  connectionRestored(): void {
    this.#sync.askAgain();
  }

  /** Keeps an event, given as the JSON that was published. */
  keep(text: string): void {
    if (this.#stopped || this.#arrived.length + this.#unwritten.length >= waitingMax) return;
    this.#arrived.push(text);
  }

  page(params: ApiParsedParams<'history.list'>): Reading<HistoryPage> {
    const { storage, nodeId } = this.#context;
    const read = readPage(params, {
      model: storage.model,
      nodeId,
      events: (query) => {
        const written = this.#attempt((store) => store.page(query)) ?? [];
        return this.#unwritten.length === 0 ? written : withUnwritten(written, this.#unwritten, query);
      },
      keptSince: () => this.#attempt((store) => store.oldest()) ?? null,
    });
    return () => (this.#write() ? undefined : read());
  }

  /** A page for another controller that missed something. */
  answerPeer(body: Uint8Array): Uint8Array {
    return this.#sync.answer(body);
  }

  #noteRun(state: 'running' | 'stopped'): void {
    this.#attempt((store) => store.setMark(runMark, { store: state, seq: this.#context.clock.now() }));
  }

  #heard(text: string, nodeId: string): void {
    if (!text.includes(`"event_src_id":${JSON.stringify(nodeId)}`)) this.keep(text);
  }

  /** Writes some of the events that wait. Returns whether more are waiting that can be written now. */
  #write(): boolean {
    const { clock } = this.#context;
    for (const text of this.#arrived.splice(0, writtenMax)) {
      const event = parseEvent(text);
      if (event !== undefined) this.#unwritten.push(rowOf(event, text, clock.now()));
    }
    if (clock.monotonicMs() < this.#againAtMs || (this.#unwritten.length === 0 && this.#store !== undefined))
      return this.#arrived.length > 0;
    const rows = this.#unwritten.slice(0, writtenMax);
    const isWritten = this.#attempt((store) => {
      store.add(rows);
      return true;
    });
    if (isWritten === true) this.#unwritten.splice(0, rows.length);
    return this.#arrived.length > 0 || (isWritten === true && this.#unwritten.length > 0);
  }

  #prune(): void {
    const oldest = this.#context.clock.now() - this.#limits.keepMs;
    const more = this.#attempt((store) => store.prune({ oldest, eventsMax: this.#limits.eventsMax }, writtenMax));
    if (more === true) this.#stopTimers.push(this.#context.clock.after(writeEveryMs, () => this.#prune()));
  }

  /** Works with the file, which is opened when it is first needed. Undefined if that fails: see the log. */
  #attempt<Result>(work: (store: HistoryStore) => Result): Result | undefined {
    const { clock, dataDirectory, subjects, log } = this.#context;
    if (this.#stopped || clock.monotonicMs() < this.#againAtMs) return undefined;
    try {
      this.#store ??= new HistoryStore(join(dataDirectory, historyFileName), subjects.cluster);
      return work(this.#store);
    } catch (error) {
      this.#againAtMs = clock.monotonicMs() + againAfterMs;
      const { code, message } = toQuorateError(error);
      log.warn('history-not-written', 'the history of events cannot be written or read', { error: message });
      // Opening it again replaces a damaged file.
      if (code === 'damaged') {
        this.#store?.close();
        this.#store = undefined;
      }
      return undefined;
    }
  }
}

function parseEvent(text: string): QuorateEvent | undefined {
  try {
    return eventSchema.safeParse(JSON.parse(text)).data;
  } catch {
    return undefined;
  }
}

/** `now` replaces a time that cannot be read. */
function rowOf(event: QuorateEvent, body: string, now: number): HistoryRow {
  const at = Date.parse(event.timestamp);
  return {
    key: eventKeyOf(event),
    at: Number.isNaN(at) ? now : at,
    id: event.event_id,
    kind: historyKindOf(event),
    body,
  };
}

function withUnwritten(
  written: readonly HistoryRow[],
  unwritten: readonly HistoryRow[],
  { since, until, kinds, before, limit }: Parameters<HistoryStore['page']>[0],
): readonly HistoryRow[] {
  const isAfter = (row: HistoryRow): boolean =>
    before === undefined || row.at < before.at || (row.at === before.at && row.id < before.id);
  const wanted = unwritten.filter(
    (row) => row.at >= since && row.at < until && kinds.includes(row.kind) && isAfter(row),
  );
  const byKey = new Map([...wanted, ...written].map((row) => [row.key, row]));
  return [...byKey.values()].sort((a, b) => b.at - a.at || (a.id < b.id ? 1 : -1)).slice(0, limit);
}
