/**
 * The history of events. Each controller stores the events that it publishes or receives in its own file, and fetches
 * the events that it missed from the other controllers. Any controller can therefore answer queries, even without a
 * leader. Changes of the model are not stored here, but are read from the model's journal.
 *
 * The history adds no log entries and no syncs to the write path, and never stops a controller. While its file cannot
 * be written, a bounded number of events is buffered in memory.
 */
import { join } from 'node:path';
import type { Msg, Subscription } from '../../../messaging/nats/connection.js';
import { compiled } from '../../../messaging/util/compiled-schema.js';
import { tryOr } from '../../../messaging/util/try-or.js';
import { toQuorateError } from '../../../messaging/wire/errors.js';
import { eventKeyOf, historyKindOf } from '../../../messaging/wire/history-kinds.js';
import type { ApiParsedParams } from '../../../messaging/wire/schemas/api.js';
import { eventSchema, type QuorateEvent } from '../../../messaging/wire/schemas/events.js';
import type { HistoryPage } from '../../../messaging/wire/schemas/history.js';
import { type HistoryRow, HistoryStore, historyFileName } from '../../storage/index.js';
import type { StatusBoard } from '../cluster/watch/status-board.js';
import type { HistoryLimits } from '../config.js';
import type { Context } from '../context/index.js';
import type { Reading } from '../limits/answers.js';
import type { LastRun } from '../publish/events.js';
import { readPage } from './page.js';
import { RetentionClock } from './retention-clock.js';
import { HistorySync } from './sync.js';

export const historyLimitsDefault: HistoryLimits = { keepMs: 30 * 24 * 3_600_000, eventsMax: 100_000 };

export interface HistoryDeps {
  readonly board: Pick<StatusBoard, 'othersOf'>;
}

/** Namespaces whose events are stored. Changes of the model are in its journal instead. */
const keptNamespaces = ['cluster', 'router', 'alert'] as const;
const writeEveryMs = 250;
/** Maximum number of events written in one turn of the event loop. Writing that many takes a few milliseconds. */
const writtenMax = 200;
/** Maximum number of events buffered during a burst or while the disk is full. Further events are dropped. */
export const waitingMax = 20_000;
export const waitingBytesMax = 16 * 1024 * 1024;
/** The file may take this much for each event that it may keep. Most events need a third of it, and an alert up to 50 KiB. */
export const fileBytesPerEvent = 2_560;
/** Name of the mark that records when this controller was last running. */
const runMark = '.run';
/** Name of the mark that stores the retention clock. */
const retentionMark = '.retention';
const eventBytesMax = 64 * 1024;
/** Delay before the file is tried again after it could not be opened or written. */
const againAfterMs = 5_000;
const pruneEveryMs = 60_000;
/** Interval at which the run mark is updated. After a crash, the end of the last run is known to this precision. */
const noteRunningEveryMs = 2_000;

export class History {
  readonly #context: Context;
  readonly #limits: HistoryLimits;
  readonly #sync: HistorySync;
  readonly #subscriptions: Subscription[] = [];
  readonly #stopTimers: (() => void)[] = [];
  #store: HistoryStore | undefined;
  /** `#arrived` holds raw events. `#unwritten` holds events that are parsed but not written yet. */
  readonly #arrived: string[] = [];
  readonly #unwritten: HistoryRow[] = [];
  #retention: RetentionClock | undefined;
  #waitingBytes = 0;
  #againAtMs = 0;
  #lastRun: LastRun | null = null;
  #stopped = false;

  constructor(context: Context, { board }: HistoryDeps) {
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
      // Events of this controller are skipped here. It stores them when it publishes them, even without a connection.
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

  /** How the previous run of this controller ended. Null at the first start on this data directory. */
  get lastRun(): LastRun | null {
    return this.#lastRun;
  }

  /**
   * Fetches events from the other controllers again, because some may have been missed while the connection was down.
   */
  connectionRestored(): void {
    this.#sync.askAgain();
  }

  /** Queues an event for writing. `text` is the JSON that was published. */
  keep(text: string): void {
    if (this.#stopped || this.#arrived.length + this.#unwritten.length >= waitingMax) return;
    if (this.#waitingBytes >= waitingBytesMax) return;
    this.#waitingBytes += Buffer.byteLength(text);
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

  /** Answers another controller's request for a page of events that it may have missed. */
  answerPeer(body: Uint8Array): Uint8Array {
    return this.#sync.answer(body);
  }

  #noteRun(state: 'running' | 'stopped'): void {
    this.#attempt((store) => store.setMark(runMark, { store: state, seq: this.#context.clock.now() }));
  }

  #heard(text: string, nodeId: string): void {
    if (!text.includes(`"event_src_id":${JSON.stringify(nodeId)}`)) this.keep(text);
  }

  /** Writes one batch of buffered events. Returns whether more events are waiting that can be written now. */
  #write(): boolean {
    const { clock } = this.#context;
    for (const text of this.#arrived.splice(0, writtenMax)) {
      const event = parseEvent(text);
      if (event !== undefined) this.#unwritten.push(rowOf(event, text, clock.now()));
      else this.#waitingBytes -= Buffer.byteLength(text);
    }
    if (clock.monotonicMs() < this.#againAtMs || (this.#unwritten.length === 0 && this.#store !== undefined))
      return this.#arrived.length > 0;
    const rows = this.#unwritten.slice(0, writtenMax);
    const isWritten = this.#attempt((store) => {
      store.add(rows);
      return true;
    });
    if (isWritten === true)
      for (const { body } of this.#unwritten.splice(0, rows.length)) this.#waitingBytes -= Buffer.byteLength(body);
    return this.#arrived.length > 0 || (isWritten === true && this.#unwritten.length > 0);
  }

  #prune(): void {
    const { clock } = this.#context;
    const { keepMs, eventsMax } = this.#limits;
    const bytesMax = fileBytesPerEvent * Math.max(eventsMax, historyLimitsDefault.eventsMax);
    const more = this.#attempt((store) => {
      // A file from an earlier release has no retention clock, which then starts where the last run ended.
      this.#retention ??= new RetentionClock(clock, store.mark(retentionMark)?.seq ?? this.#lastRun?.endedAt);
      const now = this.#retention.advance(store.oldest());
      store.setMark(retentionMark, { store: '', seq: now });
      return store.prune({ oldest: now - keepMs, eventsMax, bytesMax }, writtenMax);
    });
    if (more === true) this.#stopTimers.push(clock.after(writeEveryMs, () => this.#prune()));
  }

  /** Runs `work` on the store, which is opened on first use. On failure, logs a warning and returns undefined. */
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
      // Close a damaged file, so that the next attempt to open it replaces it.
      if (code === 'damaged') {
        this.#store?.close();
        this.#store = undefined;
      }
      return undefined;
    }
  }
}

function parseEvent(text: string): QuorateEvent | undefined {
  return tryOr(() => compiled(eventSchema).safeParse(JSON.parse(text)).data, undefined);
}

/** Converts an event to a row. `now` is used if the event's timestamp cannot be parsed. */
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
