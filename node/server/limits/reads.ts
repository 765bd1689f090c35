/**
 * Admits reads. Only a few reads of each verb run at a time, which bounds the memory of
 * their pages. The others wait briefly, and are then refused while their clients still listen, so that an overloaded
 * controller spends its time only on answers that will be read.
 */
import { isDeepStrictEqual } from 'node:util';
import { QuorateError } from '../../../messaging/wire/errors.js';
import type { ApiVerb, apiVerbs } from '../../../messaging/wire/schemas/api.js';
import type { Clock } from '../../member/clock.js';
import { TurnQueue } from './turn-queue.js';

type ReadVerb = { [Verb in ApiVerb]: (typeof apiVerbs)[Verb]['changes'] extends false ? Verb : never }[ApiVerb];

/**
 * Number of reads of each verb that may run at once. It is lower for verbs that hold more data between their steps. The
 * type requires a row for every read but the status, which must answer however busy the controller is.
 */
const runningMax: Readonly<Record<Exclude<ReadVerb, 'status.get' | `content.${string}`> | 'snapshot.read', number>> = {
  'model.get': 512,
  'model.list': 32,
  'model.changes': 32,
  'routers.list': 32,
  'operation.get': 32,
  'operation.list': 32,
  'metrics.recent': 32,
  'log.tail': 32,
  'snapshot.read': 32,
  'history.list': 8,
  'routers.rollout': 8,
  'routers.rejections': 4,
  'routers.inspect': 64,
  'model.history': 4,
  'model.plan-undo': 2,
  'members.list': 512,
  'key.get': 512,
  'key.list': 32,
  'host.list': 32,
  'rollout.get': 32,
  'rollout.plan': 8,
  'snapshot.list': 32,
  'model.hash': 32,
  'model.compare': 32,
  'operation.plan': 32,
  'operation.plan-resume': 32,
};
export const readsRunningMax: ReadonlyMap<string, number> = new Map(Object.entries(runningMax));

/** A read that has not begun after this time is refused. The API client waits 2.5 s for an answer. */
export const readWaitMsMax = 1_000;
/** Number of attempts that share one read. It is limited because each gets a copy of the answer. */
export const attemptsMax = 8;
const retryAfterMinMs = 100;
const retryAfterMaxMs = 3_000;

/** Limits of the queue of each verb. */
const queueLimits = {
  perTurnMax: Number.POSITIVE_INFINITY,
  perTurnBytesMax: Number.POSITIVE_INFINITY,
  perTurnMsMax: 5,
  waitingMax: 20_000,
  waitingOfSenderMax: 10_000,
  waitingBytesMax: 4 * 2 ** 20,
};

export interface ReadRequest<Message> {
  readonly message: Message;
  readonly bytes: number;
  readonly verb: string;
  readonly from: string;
  readonly requestId: string;
  readonly params: unknown;
  /** The time on the monotonic clock at which the client stops waiting for this attempt. */
  readonly deadlineMs: number;
  /** Starts the work, which must end with a call of `recipients.take`. It is not called for a merged retry. */
  readonly start: (recipients: Recipients<Message>) => void;
}

/** The messages that are waiting for one answer. */
export interface Recipients<Message> {
  /** Whether every client has stopped waiting. */
  areGone(): boolean;
  /** Ends the request, and returns the messages to answer. */
  take(): readonly Message[];
}

interface Read<Message> {
  readonly key: string;
  readonly request: ReadRequest<Message>;
  readonly group: Group<Message>;
  attempts: readonly Pick<ReadRequest<Message>, 'message' | 'deadlineMs'>[];
  state: 'waiting' | 'running' | 'ended';
  cancelTimer?: () => void;
}

interface Group<Message> {
  readonly queue: TurnQueue<Read<Message>>;
  running: number;
}

export class Reads<Message> {
  readonly #clock: Clock;
  readonly #refuse: (message: Message, error: QuorateError) => void;
  readonly #groups = new Map<string, Group<Message>>();
  readonly #unanswered = new Map<string, Read<Message>>();
  #waiting = 0;

  constructor(clock: Clock, refuse: (message: Message, error: QuorateError) => void) {
    this.#clock = clock;
    this.#refuse = refuse;
  }

  get waiting(): number {
    return this.#waiting;
  }

  /** Starts, queues or refuses a read, or merges it with the unanswered request that it repeats. */
  admit(request: ReadRequest<Message>): void {
    const key = `${request.from} ${request.verb} ${request.requestId}`;
    const first = this.#unanswered.get(key);
    if (first !== undefined && this.#merge(first, request)) return;
    const group = this.#groupOf(request);
    const read: Read<Message> = { key, request, group, attempts: [request], state: 'waiting' };
    this.#unanswered.set(key, read);
    this.#waiting += 1;
    if (!group.queue.push(read)) this.#fail(read, overloaded(group.queue.depth));
    if (read.state === 'waiting')
      read.cancelTimer = this.#clock.after(readWaitMsMax, () => this.#fail(read, overloaded(group.queue.depth)));
  }

  /** Refuses the reads that have not begun. */
  stop(): void {
    for (const { queue } of this.#groups.values())
      for (const read of queue.clear()) this.#fail(read, new QuorateError('stopping'));
  }

  /** Adds a retry to its read. Returns false if the request has to run on its own. */
  #merge(read: Read<Message>, { message, params, deadlineMs }: ReadRequest<Message>): boolean {
    const listening = this.#listening(read);
    if (listening.length >= attemptsMax || !isDeepStrictEqual(read.request.params, params)) return false;
    read.attempts = [...listening, { message, deadlineMs }];
    return true;
  }

  #groupOf({ verb, params }: ReadRequest<Message>): Group<Message> {
    // Stale reads have their own group, because they must work while the others wait for a quorum.
    const isStale = typeof params === 'object' && params !== null && 'stale' in params && params.stale === true;
    const name = isStale ? `${verb} stale` : verb;
    const group: Group<Message> = this.#groups.get(name) ?? {
      running: 0,
      queue: new TurnQueue({
        ...queueLimits,
        handle: (read) => this.#begin(read),
        senderOf: ({ request }) => request.from,
        bytesOf: ({ request }) => request.bytes,
        isPaused: () => group.running >= (readsRunningMax.get(verb) ?? 1),
        now: () => this.#clock.monotonicMs(),
      }),
    };
    this.#groups.set(name, group);
    return group;
  }

  #begin(read: Read<Message>): true {
    const areGone = (): boolean => this.#listening(read).length === 0;
    if (areGone()) this.#end(read);
    if (read.state === 'ended') return true;
    read.cancelTimer?.();
    read.state = 'running';
    this.#waiting -= 1;
    read.group.running += 1;
    read.request.start({ areGone, take: () => this.#end(read) });
    return true;
  }

  #fail(read: Read<Message>, error: QuorateError): void {
    for (const message of this.#end(read)) this.#refuse(message, error);
  }

  #end(read: Read<Message>): readonly Message[] {
    if (read.state === 'ended') return [];
    if (read.state === 'waiting') this.#waiting -= 1;
    else read.group.running -= 1;
    read.state = 'ended';
    read.cancelTimer?.();
    read.group.queue.resume();
    if (this.#unanswered.get(read.key) === read) this.#unanswered.delete(read.key);
    return this.#listening(read).map(({ message }) => message);
  }

  #listening({ attempts }: Read<Message>): Read<Message>['attempts'] {
    const now = this.#clock.monotonicMs();
    return attempts.filter(({ deadlineMs }) => now < deadlineMs);
  }
}

/** The delay grows by a millisecond for each queued read, so that refusing many clients does not displace the answers. */
function overloaded(queued: number): QuorateError {
  return new QuorateError('overloaded', 'the controller has more reads than it can answer in time', {
    details: { retryAfterMs: Math.min(retryAfterMaxMs, retryAfterMinMs + queued) },
  });
}
