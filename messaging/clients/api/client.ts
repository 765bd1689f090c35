/**
 * A typed client for the controllers' API. Requests reach the leader through a subject that only the leader subscribes
 * to. Every retry uses the same request id, so a repeated change is applied only once.
 */

import { randomUUID } from 'node:crypto';
import type { z } from 'zod';
import { asRequestError } from '../../nats/connection.js';
import { inboxOfKey } from '../../nats/credentials/private-inbox.js';
import { isInboxRefused } from '../../nats/failure.js';
import { collectAnswers, requestAnswer } from '../../nats/requests/request.js';
import { backoffMs } from '../../util/backoff.js';
import { tryOr } from '../../util/try-or.js';
import { isRetryable, QuorateError, toQuorateError, validate } from '../../wire/errors.js';
import { newRequestId } from '../../wire/identifiers.js';
import { protocolVersion, supportedVersions } from '../../wire/protocol.js';
import {
  type ApiParams,
  type ApiResult,
  type ApiVerb,
  apiResponseSchema,
  apiVerbs,
  sinceOf,
  subjectVerbOf,
  takesLong,
} from '../../wire/schemas/api.js';
import { eventSchema, type QuorateEvent } from '../../wire/schemas/events.js';
import { type OperationView, operationViewSchema } from '../../wire/schemas/operations.js';
import { type NodeStatus, nodeStatusSchema } from '../../wire/schemas/status.js';
import { subjectsOf, subjectToken } from '../../wire/subjects.js';
import { type Attempt, Batches } from './batches.js';
import { withDeploySubjects } from './deploy-subjects.js';
import { leaderWatchOf } from './leader-watch.js';
import { asUncertain, isUncertainAfter, mayBeDone } from './may-be-done.js';

export interface ApiClientOptions {
  readonly connection: ForeignConnection;
  readonly cluster: string;
  /** Name of the operator or client. It is a token of the request's subject, so NATS permissions can enforce it. */
  readonly from: string;
  /** User and machine of this client, kept in the records of the operations that it starts, e.g. `olga@ops1`. */
  readonly origin?: string;
  /**
   * Total time for a request and its retries. Default: 10,000. A verb marked `takesLong` may exceed it once a
   * controller has started the work, because the checks of a workflow may read the whole model.
   */
  readonly timeoutMs?: number;
}

/**
 * A NATS connection that the caller created, with any version of the client library. It lists only the methods that the
 * API client uses.
 */
export interface ForeignConnection {
  request(subject: string, payload?: string, options?: { timeout: number }): Promise<ForeignMessage>;
  requestMany(subject: string, payload?: string, options?: { maxWait: number }): Promise<AsyncIterable<ForeignMessage>>;
  subscribe(
    subject: string,
    options?: { callback: (error: Error | null, message: ForeignMessage) => void },
  ): { unsubscribe(): void };
  status(): AsyncIterable<{ readonly type: string }>;
}

export interface ForeignMessage {
  readonly subject: string;
  json<T>(): T;
}

export interface RequestOptions {
  /** Id of the controller to ask, for verbs about one controller. */
  readonly node?: string;
  readonly timeoutMs?: number;
  /** Timeout of one attempt, after which the request is sent again. Raise it if many requests are in flight at once. */
  readonly attemptMs?: number;
  /** Id to reuse when the caller repeats an earlier request. Default: a new id. */
  readonly requestId?: string;
  /** If false, the client makes only one attempt, and fails with the error of that attempt. */
  readonly retry?: boolean;
  /**
   * For a command that makes several changes (numbered with `nthRequestId`), the request id of the first change. Undo
   * treats these changes as one.
   */
  readonly partOf?: string;
  /** The name of the cluster, to make the change in spite of the rollout policy. The history records that. */
  readonly overridePolicy?: string;
  /** Waives the default rollout policy for this change. A policy that was set stays in force. */
  readonly stages?: 'none';
  /** For a change of the model: one line that its history keeps, of up to 200 bytes. */
  readonly message?: string;
  /** Routers apply the change at once, even outside their windows. */
  readonly now?: boolean;
  /** A controller whose highest protocol version is lower refuses the request with `unsupported-version`. */
  readonly versionMin?: number;
  /** Aborting stops further attempts; an attempt under way still finishes. */
  readonly signal?: AbortSignal;
  /** Called before each attempt. */
  readonly onAttempt?: () => void;
  /** Called with the failure of each attempt that may be repeated. */
  readonly onRetry?: (failure: QuorateError) => void;
}

export interface ApiClient {
  /**
   * Sends a request, and retries it after retryable errors.
   * @throws QuorateError the controller's error, or `timeout`, `no-responders` or `nats-unreachable`
   */
  request<V extends ApiVerb>(verb: V, params: ApiParams<V>, options?: RequestOptions): Promise<ApiResult<V>>;
  /** Calls `handler` with each status that a controller publishes. Returns a function that ends the watch. */
  watchStatus(handler: (status: NodeStatus) => void): () => void;
  /** Calls `handler` with each event. `filter` is the subject's part after `events.`, e.g. `cluster.>`. */
  watchEvents(handler: (event: QuorateEvent) => void, filter?: string): () => void;
  watchOperations(handler: (operation: OperationView) => void): () => void;
  /**
   * Asks every controller for its status, and collects the answers for `waitMs`. Calls `heard` with each answer as it
   * arrives.
   */
  collectStatus(waitMs: number, heard?: (status: NodeStatus) => void): Promise<NodeStatus[]>;
  /** Returns the number of messages that failed validation since the client was created. */
  readonly undecodable: () => number;
}

const defaultTimeoutMs = 10_000;
/**
 * Timeout of one attempt. It is shorter than the request's timeout, because the attempt may have gone to a leader that
 * has just died.
 */
const attemptTimeoutMs = 2_500;
/**
 * Timeout of the first attempt to change the model. It doubles after each unanswered attempt. It is short because the
 * answer is lost if the leader's connection breaks. Retrying early is safe, because a retry waits for the write that is
 * already in flight instead of starting a second one.
 */
const changeTimeoutMs = 600;
const changeTimeoutMaxMs = 5_000;
/**
 * Timeout for slow work on one controller, such as writing or verifying a snapshot. There is no reason to give up
 * early: a retry would start the work again, and NATS reports at once if the controller is gone.
 */
const workTimeoutMs = 30_000;
/** Timeout for verbs marked `takesLong`. A leader change ends the attempt early (see `LeaderWatch`). */
const longTimeoutMs = 60_000;
const retryWaitMinMs = 20;
const retryWaitMaxMs = 250;
const unansweredRead =
  "Check that the controllers are running: `quorate status`. While a wildcard subscriber such as `nats sub '>'` listens, NATS cannot report that none is.";
const explainWaitMs = 400;
/**
 * If the deadline leaves an attempt less time than this, its timeout proves little, so the error of an earlier attempt
 * is reported instead.
 */
const fairAttemptMinMs = 500;
/** Upper limit for the retry delay that an overloaded controller may request. */
const retryAfterMaxMs = 10_000;

function attemptTimeoutOf(verb: ApiVerb, unanswered: number): number {
  const { to, changes } = apiVerbs[verb];
  if (changes && to === 'node') return workTimeoutMs;
  const changesModel = changes && verb.startsWith('model.');
  return changesModel ? backoffMs(unanswered, changeTimeoutMs, changeTimeoutMaxMs) : attemptTimeoutMs;
}

/**
 * Parse options that turn off zod's compilation. Most commands read only one status, and compiling a parser takes
 * longer than that.
 */
const readOnce = { jitless: true };

export function createApiClient(options: ApiClientOptions): ApiClient {
  const { connection, cluster, from } = options;
  const subjects = subjectsOf(cluster);
  const leader = leaderWatchOf(connection, cluster);
  const batches = new Batches(withDeploySubjects(connection, attemptOnce));
  let undecodable = 0;
  let chosen: { readonly inbox: string | undefined } | undefined;

  /** Calls `use` at once if the inbox is known, so that requests keep their order among the connection's messages. */
  function withInbox<Result>(timeoutMs: number, use: (inbox: string | undefined) => Promise<Result>): Promise<Result> {
    if (chosen !== undefined) return use(chosen.inbox);
    const choose = (inbox: string | undefined): Promise<Result> => {
      chosen = { inbox };
      return use(inbox);
    };
    const found = inboxOfKey(connection, subjects, from, timeoutMs);
    return found instanceof Promise ? found.then(choose) : choose(found);
  }

  async function request<V extends ApiVerb>(
    verb: V,
    params: ApiParams<V>,
    given: RequestOptions = {},
  ): Promise<ApiResult<V>> {
    const totalMs = given.timeoutMs ?? options.timeoutMs ?? defaultTimeoutMs;
    const deadline = performance.now() + totalMs;
    // `v` is the protocol version that introduced the verb, not the newest one, so that older controllers accept the
    // message.
    const requestId = given.requestId ?? newRequestId();
    const { partOf, overridePolicy, stages, message, now } = given;
    const patienceMs = takesLong(verb) ? longTimeoutMs : Math.min(given.attemptMs ?? attemptTimeoutMs, totalMs);
    const timeoutMs = apiVerbs[verb].changes || !Number.isFinite(patienceMs) ? undefined : patienceMs;
    const body = JSON.stringify({
      v: Math.max(sinceOf(verb), given.versionMin ?? 0),
      verb: subjectVerbOf(verb) === verb ? undefined : verb,
      requestId,
      partOf,
      overridePolicy,
      stages,
      message,
      now,
      origin: options.origin,
      protocolMax: options.origin && supportedVersions.max,
      timeoutMs,
      params,
    });
    const subject = subjects.api(given.node ?? targetOf(verb), from, subjectVerbOf(verb));
    /** Whether a controller may have carried out one of the attempts. */
    let isUncertain = false;
    let timeouts = 0;
    let cause: unknown;
    for (let attempt = 0; ; attempt += 1) {
      given.onAttempt?.();
      const movesBefore = leader.moves;
      const leftMs = deadline - performance.now();
      try {
        const attemptMs = takesLong(verb)
          ? longTimeoutMs
          : Math.min(given.attemptMs ?? attemptTimeoutOf(verb, timeouts), leftMs);
        return (await batches.send({ verb, subject, body, timeoutMs: attemptMs })) as ApiResult<V>;
      } catch (error) {
        const wait = Math.max(
          backoffMs(attempt, retryWaitMinMs, retryWaitMaxMs) * (0.5 + Math.random() / 2),
          retryAfterOf(error),
        );
        isUncertain = apiVerbs[verb].changes && isUncertainAfter(isUncertain, toQuorateError(error));
        if (!isRetryable(error)) throw isUncertain ? mayBeDone(error, requestId) : error;
        given.onRetry?.(toQuorateError(error));
        const isTimeout = error instanceof QuorateError && error.code === 'timeout';
        if (isTimeout) timeouts += 1;
        if (cause === undefined || !isTimeout || leftMs >= fairAttemptMinMs) cause = error;
        const isLast = given.retry === false || given.signal?.aborted === true;
        if (isLast || performance.now() + wait >= deadline) {
          const explained = isLast ? error : await explain(cause, verb);
          throw isUncertain ? mayBeDone(explained, requestId) : explained;
        }
        // Skip the wait if a leader change or a reconnect happened during this attempt. The old leader's refusal may
        // arrive after the new leader was announced.
        if (leader.moves === movesBefore) await leader.pause(wait);
      }
    }
  }

  /** Turns `no-responders` on the leader's subject into `no-leader` if any controller answers a status request. */
  async function explain(error: unknown, verb: ApiVerb): Promise<unknown> {
    if (error instanceof QuorateError && error.code === 'timeout' && !apiVerbs[verb].changes)
      return new QuorateError('timeout', error.message, {
        remedy: unansweredRead,
        details: error.details,
        cause: error.cause,
      });
    if (!(error instanceof QuorateError) || error.code !== 'no-responders' || apiVerbs[verb].to !== 'leader')
      return error;
    const heard = await collectStatus(explainWaitMs).catch(() => []);
    if (heard.length === 0) return error;
    // No controller has received this attempt.
    const details = apiVerbs[verb].changes ? { mayBeDone: false } : undefined;
    const names = heard.map((status) => `${status.node} (${status.state})`).join(', ');
    const mayElect = heard.some(({ state }) => state !== 'blank' && state !== 'removed' && state !== 'damaged');
    return new QuorateError('no-leader', `no leader answered; reachable controllers: ${names}`, {
      ...(!mayElect && {
        remedy: 'None of them can lead. Start the controllers that hold the data: `quorate status`.',
      }),
      cause: error,
      details,
    });
  }

  async function attemptOnce({ verb, subject, body, timeoutMs }: Attempt): Promise<unknown> {
    const { to, changes } = apiVerbs[verb];
    let message: ForeignMessage | undefined;
    let response: z.output<typeof apiResponseSchema>;
    try {
      const answer = send(subject, body, Math.max(1, timeoutMs));
      message = to === 'leader' ? await leader.unlessLost(answer) : await answer;
      const json = parseJson(message);
      if (json === undefined) throw new QuorateError('internal', `the answer to the request ${verb} is not JSON`);
      response = validate(apiResponseSchema, json, 'internal', 'the answer is not valid');
    } catch (error) {
      const failure = asRequestError(error, `the request ${verb}`);
      const isForeignAnswer = message !== undefined;
      throw changes && (isForeignAnswer || isInboxRefused(error)) ? asUncertain(failure) : failure;
    }
    if (!response.ok) throw QuorateError.fromWire(response.error);
    // The result is trusted to match its schema, apart from fields of newer versions, because validating it would cost
    // more than everything else that the client does. Only a status is parsed, because it is read from controllers
    // of any version, and its schema has defaults.
    const status = verb === 'status.get' ? nodeStatusSchema.safeParse(response.result, readOnce).data : undefined;
    return status ?? response.result;
  }

  function send(subject: string, body: string, timeout: number): Promise<ForeignMessage> {
    // A program's stand-in for a connection may answer only through `request`.
    return 'publish' in connection
      ? withInbox(timeout, (inbox) => requestAnswer<string, ForeignMessage>(connection, subject, body, timeout, inbox))
      : connection.request(subject, body, { timeout });
  }

  function watch<Schema extends z.ZodType>(
    subject: string,
    schema: Schema,
    handler: (value: z.output<Schema>) => void,
    isFrom: (message: ForeignMessage, value: z.output<Schema>) => boolean = () => true,
  ): () => void {
    const subscription = connection.subscribe(subject, {
      callback: (error, message) => {
        if (error !== null) return;
        const parsed = schema.safeParse(parseJson(message));
        if (parsed.success && isFrom(message, parsed.data)) handler(parsed.data);
        else undecodable += 1;
      },
    });
    return () => subscription.unsubscribe();
  }

  async function collectStatus(waitMs: number, heard?: (status: NodeStatus) => void): Promise<NodeStatus[]> {
    const found = new Map<string, NodeStatus>();
    const body = JSON.stringify({ v: protocolVersion, requestId: randomUUID(), params: {} });
    const subject = subjects.api('all', from, 'status.get');
    const take = (message: ForeignMessage): void => {
      const response = apiResponseSchema.safeParse(parseJson(message), readOnce);
      const status =
        response.success && response.data.ok ? nodeStatusSchema.safeParse(response.data.result, readOnce) : undefined;
      if (status?.success !== true) {
        undecodable += 1;
        return;
      }
      found.set(status.data.node, status.data);
      heard?.(status.data);
    };
    try {
      await withInbox(waitMs, (inbox) => collectAnswers(connection, subject, body, { waitMs, inbox }, take));
    } catch (error) {
      const failure = asRequestError(error, 'the request status.get');
      if (failure.code !== 'no-responders') throw failure;
    }
    return [...found.values()].sort((a, b) => (a.node < b.node ? -1 : 1));
  }

  return {
    request,
    // NATS permissions enforce only the sender's name in the subject, so ignore a status whose body names another
    // controller.
    watchStatus: (handler) =>
      watch(
        subjects.status('*'),
        nodeStatusSchema,
        handler,
        (message, { node }) => subjectToken(message.subject, 1) === node,
      ),
    watchEvents: (handler, filter = '>') => watch(subjects.event(filter), eventSchema, handler),
    watchOperations: (handler) => watch(subjects.operation('*'), operationViewSchema, handler),
    collectStatus,
    undecodable: () => undecodable,
  };
}

/** Time in milliseconds that an overloaded controller asks clients to wait before the next attempt. */
function retryAfterOf(error: unknown): number {
  const given = error instanceof QuorateError ? error.details?.['retryAfterMs'] : undefined;
  return typeof given === 'number' && given > 0 ? Math.min(given, retryAfterMaxMs) * (1 + Math.random() / 2) : 0;
}

function targetOf(verb: ApiVerb): string {
  const { to } = apiVerbs[verb];
  if (to === 'node') throw new RangeError(`${verb} needs a controller: set options.node`);
  return to;
}

/** Parses the message as JSON. Returns undefined, which no schema accepts, if it is not valid JSON. */
export function parseJson(message: ForeignMessage): unknown {
  return tryOr(() => message.json(), undefined);
}
