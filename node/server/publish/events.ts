/**
 * Publishes events. Only the leader publishes changes of the model. Every member tracks those events, so that a new
 * leader continues where the previous one stopped. Readers detect duplicates by their position.
 */
import * as z from 'zod';
import { parseJson } from '../../../messaging/clients/api/client.js';
import type { NatsConnection, Subscription } from '../../../messaging/nats/connection.js';
import { formatDuration } from '../../../messaging/util/words.js';
import { type Position, positionSchema, type Timeline, timelineSchema } from '../../../messaging/wire/position.js';
import { protocolVersion } from '../../../messaging/wire/protocol.js';
import {
  type ClusterEvent,
  type EntityChangeEvent,
  eventSubjectType,
  type QuorateEvent,
} from '../../../messaging/wire/schemas/events.js';
import { entityTypeOfKind } from '../../../messaging/wire/schemas/model.js';
import type { Alarm } from '../../../messaging/wire/schemas/status.js';
import type { Subjects } from '../../../messaging/wire/subjects.js';
import type { Clock } from '../../member/clock.js';
import type { HistoryLookup } from '../../model/history.js';
import type { ChangeRow } from '../../model/store.js';
import type { RouterServiceEvent } from '../fleet/routers/index.js';
import type { Log } from '../log/index.js';

type CommonField = 'v' | 'event_src_id' | 'timestamp' | 'event_id' | 'timeline';
type MadeHere = CommonField | 'namespace';

/** The end of this controller's previous run. */
export interface LastRun {
  /** Milliseconds since 1970. */
  readonly endedAt: number;
  /** True after a clean shutdown; false if the process was killed or crashed. */
  readonly stopped: boolean;
}

export interface EventPublisherOptions {
  readonly connection: NatsConnection;
  readonly subjects: Subjects;
  readonly clock: Clock;
  readonly nodeId: string;
  readonly incarnation: number;
  /** Present timeline of the model. */
  readonly timeline: () => Timeline | null;
  readonly log: Log;
  /** Stores a published event. It is not called for changes of the model, which are in the journal. */
  readonly keep?: (text: string) => void;
}

/** The fields of a received event that are needed here. Parsing the rest would waste time. */
const heardSchema = z.object({ event_src_id: z.string(), position: positionSchema });
const lostSchema = z.object({ event_src_id: z.string(), timeline: timelineSchema, publishedIndex: z.int() });
/** Interval at which a follower samples the leader's events. It bounds how stale the follower's `publishedIndex` is. */
const hearEveryMs = 50;

export class EventPublisher {
  readonly #options: EventPublisherOptions;
  #count = 0;
  /**
   * Highest index of a model change that this controller has published, or knows that an earlier leader has published.
   */
  publishedIndex = 0;
  /** Highest index whose event is known to have reached the NATS server. */
  #arrivedIndex = 0;
  /**
   * Schedules the next sample of the leader's events, and the confirmation of sent events. Set only while listening.
   */
  #lookSoon: (() => void) | undefined;

  constructor(options: EventPublisherOptions) {
    this.#options = options;
  }

  get published(): number {
    return this.#count;
  }

  /**
   * Tracks how far the current leader has published, so that the next leader repeats few events. The index in the
   * leader's status is not enough: it is up to a second old, so every router would get that second's events twice.
   *
   * Only one event per interval is read, because reading all of them would cost as much as storing them. A leader that
   * steps down announces its last published index, so a planned transfer repeats no events. Returns a function that
   * stops listening.
   */
  listen(isSameHistory: (position: Position) => boolean): () => void {
    const { connection, subjects, nodeId, clock } = this.#options;
    const hearNext = (): Subscription =>
      connection.subscribe(subjects.event('entityChange.>'), {
        max: 1,
        callback: (error, message) => {
          this.#lookSoon?.();
          if (error !== null) return;
          const heard = heardSchema.safeParse(parseJson(message));
          if (heard.success && heard.data.event_src_id !== nodeId && isSameHistory(heard.data.position))
            this.heardPublished(heard.data.position.index);
        },
      });
    let subscription = hearNext();
    const losses = connection.subscribe(subjects.event('cluster.leadership.lost'), {
      callback: (error, message) => {
        const lost = error === null ? lostSchema.safeParse(parseJson(message)).data : undefined;
        if (lost === undefined || lost.event_src_id === nodeId) return;
        if (isSameHistory({ timeline: lost.timeline, indexType: 'raft', index: lost.publishedIndex }))
          this.heardPublished(lost.publishedIndex);
      },
    });
    let cancel: (() => void) | undefined;
    const look = (): void => {
      cancel = undefined;
      if (connection.isClosed() || connection.isDraining()) return;
      if (subscription.isClosed()) subscription = hearNext();
      if (this.#arrivedIndex < this.publishedIndex) this.#confirm().catch(() => this.#lookSoon?.());
    };
    this.#lookSoon = () => {
      cancel ??= clock.after(hearEveryMs, look);
    };
    return () => {
      this.#lookSoon = undefined;
      cancel?.();
      subscription.unsubscribe();
      losses.unsubscribe();
    };
  }

  /**
   * Confirms that the published events have reached the server, which answers a ping only after it has read all earlier
   * messages. Rejects if the connection breaks.
   */
  async #confirm(): Promise<void> {
    const index = this.publishedIndex;
    await this.#options.connection.flush();
    // A new timeline may have begun in the meantime, at a lower index.
    this.heardPublished(Math.min(index, this.publishedIndex));
  }

  /** Records that the events up to `index` are known to be published, for example from the leader's status. */
  heardPublished(index: number): void {
    this.#arrivedIndex = Math.max(this.#arrivedIndex, index);
    this.publishedIndex = Math.max(this.publishedIndex, index);
  }

  /** Marks unconfirmed events as unpublished again, because events in flight are lost when a connection breaks. */
  connectionRestored(): void {
    this.publishedIndex = this.#arrivedIndex;
  }

  /**
   * Resets the published index, for example after a snapshot from another timeline, in which earlier indexes mean
   * nothing.
   */
  restart(index: number): void {
    this.publishedIndex = this.#arrivedIndex = index;
  }

  cluster(eventType: string, fields: Partial<Omit<ClusterEvent, MadeHere | 'eventType'>> = {}): void {
    this.#publish({ ...this.#common(), namespace: 'cluster', eventType, ...fields });
  }

  /** Publishes an event of the router service: presence, refusals, alerts. */
  routerService(event: RouterServiceEvent): void {
    this.#publish({ ...this.#common(), ...event });
  }

  /** Publishes that this controller has started. `last` describes how its previous run ended. */
  started(last: LastRun | null): void {
    const { nodeId, clock } = this.#options;
    const downMs = last === null ? undefined : Math.max(0, clock.now() - last.endedAt);
    const before =
      downMs === undefined
        ? ''
        : `, ${formatDuration(downMs)} after it ${last?.stopped ? 'was stopped' : 'was killed or crashed'}`;
    this.cluster('controller.started', { peers: [{ id: nodeId }], downMs, message: `${nodeId} started${before}` });
  }

  /** Publishes that this controller has its connections to NATS again, which explains why it was unreachable. */
  reconnected(downMs: number, isLeading: boolean): void {
    const { nodeId } = this.#options;
    const message = `${nodeId} is connected to NATS again, after ${formatDuration(downMs)}`;
    this.cluster('nats.reconnected', { downMs, message, ...(isLeading && { leaderId: nodeId }) });
  }

  /** Publishes that an alarm of this controller was raised or has ended. */
  alarm({ code, severity, message, remedy }: Alarm, state: 'raised' | 'ended'): void {
    const { nodeId } = this.#options;
    this.#publish({
      ...this.#common(),
      namespace: 'alert',
      alert_source_type: 'controller',
      alert_source_id: nodeId,
      severity: state === 'ended' ? 'info' : severity === 'warning' ? 'warning' : 'error',
      message: state === 'ended' ? `no longer: ${message}` : message,
      details: state === 'ended' ? [code] : [code, remedy],
      related_entities: { controller: nodeId },
      alarm: { code, state },
    });
  }

  /** Publishes the changes that were not published before; `rows` are in ascending order. */
  changes(rows: readonly ChangeRow[], position: Position, history?: HistoryLookup): void {
    for (const row of rows) {
      const { index } = row;
      if (index <= this.publishedIndex) continue;
      this.publishedIndex = index;
      this.#lookSoon?.();
      this.#publish(Object.assign(changeEvent(row, position, this.#options.nodeId), history?.ofChange(index)));
    }
  }

  #common(): Pick<QuorateEvent, CommonField> {
    const { nodeId, incarnation, clock, timeline } = this.#options;
    return {
      v: protocolVersion,
      event_src_id: nodeId,
      timestamp: new Date(clock.now()).toISOString(),
      event_id: `${nodeId}-${incarnation}-${this.#count}`,
      timeline: timeline() ?? undefined,
    };
  }

  #publish(event: QuorateEvent): void {
    this.#count += 1;
    const { connection, subjects, keep } = this.#options;
    const text = JSON.stringify(event);
    if (event.namespace !== 'entityChange') keep?.(text);
    if (connection.isClosed() || connection.isDraining()) return;
    const subject = subjects.event(eventSubjectType(event));
    try {
      // Pass a Buffer, which comes from a shared pool. For a string, the NATS library would allocate new memory.
      connection.publish(subject, Buffer.from(text));
    } catch (error) {
      // The event exceeds `max_payload`. Readers of the next event notice the gap and ask for the change, which is in the
      // journal.
      this.#options.log.warn('event-not-sent', 'an event could not be sent', { subject, error: String(error) });
    }
  }
}

/** Builds the event for a row of the journal. The timeline comes from `position`, and the index from the row. */
export function changeEvent(row: ChangeRow, position: Position, publisher: string): EntityChangeEvent {
  const { index, previousIndex, type, entity, by, at } = row;
  const eventId = `${position.timeline.epoch}-${index}`;
  return {
    v: protocolVersion,
    namespace: 'entityChange',
    event_src_id: publisher,
    // Use the time of the request, not the time of publishing, so that two leaders publish identical events.
    timestamp: new Date(at).toISOString(),
    event_id: eventId,
    eventId,
    eventType: type,
    entityType: entityTypeOfKind[entity.kind] ?? entity.kind,
    metadata: { author: { type: 'operator', id: by, name: by } },
    initialState: type === 'deleted' ? entity : null,
    finalState: type === 'deleted' ? null : entity,
    position: { ...position, index },
    previousIndex,
  };
}
