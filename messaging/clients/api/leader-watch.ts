/**
 * Watches for reconnects and leader changes, after which the answers to pending requests are lost, so that those requests
 * are repeated without waiting for their timeout. The API clients of one connection and cluster share a watch.
 */
import { NatsEvents } from '../../nats/connection.js';
import { tryOr } from '../../util/try-or.js';
import { QuorateError } from '../../wire/errors.js';
import { eventSchema } from '../../wire/schemas/events.js';
import { subjectsOf } from '../../wire/subjects.js';

interface Watched {
  subscribe(
    subject: string,
    options: { callback: (error: Error | null, message: { json(): unknown }) => void },
  ): unknown;
  status(): AsyncIterable<{ readonly type: string }>;
}

type Fail = (error: QuorateError) => void;

/** Time that a new leader gets to answer the requests that it has already received, before the client repeats them. */
const newLeaderAnswersMs = 50;
const watches = new WeakMap<Watched, Map<string, LeaderWatch>>();

export function leaderWatchOf(connection: Watched, cluster: string): LeaderWatch {
  const byCluster = watches.getOrInsertComputed(connection, () => new Map());
  return byCluster.getOrInsertComputed(cluster, () => new LeaderWatch(connection, cluster));
}

class LeaderWatch {
  /** Number of leader changes and reconnects so far. */
  moves = 0;
  readonly #connection: Watched;
  readonly #cluster: string;
  readonly #waiting = new Set<Fail>();
  readonly #pausing = new Set<() => void>();
  #hasBegun = false;
  #term: number | undefined;

  constructor(connection: Watched, cluster: string) {
    this.#connection = connection;
    this.#cluster = cluster;
  }

  /** Fails as soon as the leader's answer can no longer arrive. */
  unlessLost<Answer>(answer: Promise<Answer>): Promise<Answer> {
    return new Promise((resolve, reject) => {
      this.#waiting.add(reject);
      void answer.then(resolve, reject).then(() => this.#waiting.delete(reject));
      if (!this.#hasBegun) this.#begin();
    });
  }

  /** Waits between two attempts, but not beyond a reconnect or an election, after which the next one may succeed. */
  pause(waitMs: number): Promise<void> {
    return new Promise((resolve) => {
      const proceed = (): void => {
        clearTimeout(timer);
        this.#pausing.delete(proceed);
        resolve();
      };
      const timer = setTimeout(proceed, waitMs);
      this.#pausing.add(proceed);
    });
  }

  #begin(): void {
    this.#hasBegun = true;
    this.#connection.subscribe(subjectsOf(this.#cluster).event('cluster.leadership.gained'), {
      callback: (error, message) => {
        const event = error === null ? tryOr(() => eventSchema.parse(message.json(), { jitless: true }), null) : null;
        const term = event !== null && 'term' in event ? event.term : undefined;
        if (term === undefined || term === this.#term) return;
        this.#term = term;
        const sentBefore = [...this.#waiting];
        setTimeout(() => abandon(sentBefore, 'leadership-lost'), newLeaderAnswersMs).unref();
        this.#moved();
      },
    });
    void this.#watchReconnects();
  }

  async #watchReconnects(): Promise<void> {
    for await (const { type } of this.#connection.status()) {
      if (type !== NatsEvents.Reconnect) continue;
      abandon(this.#waiting, 'nats-unreachable');
      this.#moved();
    }
  }

  #moved(): void {
    this.moves += 1;
    for (const proceed of this.#pausing) proceed();
  }
}

function abandon(waiting: Iterable<Fail>, code: 'leadership-lost' | 'nats-unreachable'): void {
  for (const fail of waiting) fail(new QuorateError(code));
}
