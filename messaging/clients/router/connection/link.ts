/** The router's requests to the controllers: over its own connection, and over trials when that one does not reach them. */

import type * as z from 'zod';
import type { NatsConnection } from '../../../nats/connection.js';
import { arrivalsOn } from '../../../nats/dial/received-bytes.js';
import { requestAnswer } from '../../../nats/requests/request.js';
import { compiled } from '../../../util/compiled-schema.js';
import { parseOrUndefined } from '../../../util/try-or.js';
import type { BlocksQuestion, RouterInspection } from '../../../wire/schemas/router.js';
import {
  type SyncRequest,
  type UndoAnswer,
  type UndoQuestion,
  undoAnswerSchema,
} from '../../../wire/schemas/router.js';
import { keepaliveAddressee, type RouterVerb, subjectsOf } from '../../../wire/subjects.js';
import { routerLimits as limits } from '../limits.js';
import { showsBandwidth } from './answer-size.js';
import { Dialer } from './dialer.js';
import { Download } from './download.js';
import type { Outgoing } from './heartbeat-filter.js';
import { LeaderSearch } from './leader-search.js';
import { findLeader, type LeaderContact } from './leader-trial.js';
import type { LinkOptions } from './link-options.js';
import type { LinkQuality } from './link-quality.js';
import { Search } from './search.js';
import { routesOf } from './servers.js';
import { Subscriptions } from './subscriptions.js';
import { type Contact, contactIn, isWorthMoving, type TrialOptions, trialRequest, tryRoute } from './trials.js';

const slowAnswerMs = 1_000;
const afterMoveMs = 15_000;
const decoder = new TextDecoder();

export class RouterLink {
  readonly dialer: Dialer;
  readonly subscriptions: Subscriptions;
  readonly download: Download;
  /** Files have a separate download, so that a large folder delays no change of the model. */
  readonly #blocks: Download;
  readonly search: Search;
  readonly leaderSearch: LeaderSearch;
  readonly #options: LinkOptions;
  readonly #subjects;
  readonly #trials: TrialOptions;
  /** The leader for which the router has moved. It is asked first, because requests for any controller may be lost. */
  #movedFor: { readonly leader: string; readonly untilMs: number } | undefined;

  constructor(options: LinkOptions) {
    const { clock, keepaliveMs, router } = options;
    this.#options = options;
    this.#subjects = subjectsOf(options.cluster);
    this.subscriptions = new Subscriptions(options, () => dialer.connection);
    const dialer: Dialer = new Dialer({
      ...options,
      subscribe: (connection) => this.subscriptions.subscribe(connection),
      onDown: () => {
        this.#blocks.disconnected();
        this.leaderSearch.end();
        this.subscriptions.broadcasts.reset();
      },
    });
    this.dialer = dialer;
    this.download = new Download((body, controller) => this.#sendSync(body, controller), clock);
    this.#blocks = new Download((body, controller) => this.#sendSync(body, controller), clock);
    this.#trials = {
      router,
      origin: () => options.origin?.(),
      subjectOf: (verb) => this.#subjectOf(verb),
      open: (route, timeoutMs) => dialer.openTrial(route, timeoutMs),
    };
    this.search = new Search({ ...this.#trials, clock, keepaliveMs, dialer, here: () => this.contact() });
    this.leaderSearch = new LeaderSearch({
      clock,
      keepaliveMs,
      spread: dialer.spread,
      search: (isDone) => dialer.search(isDone),
      here: () => this.#findLeader((subject, body) => this.#answerTo(subject, body, limits.helloTimeoutMs)),
      there: ({ connection }) => this.#findLeaderOver(connection),
      onLeaderless: () => options.handlers.leaderless?.(),
      move: (trial, leader) => {
        this.#movedFor = { leader, untilMs: clock.now() + afterMoveMs };
        dialer.adopt(trial);
      },
    });
  }

  get quality(): LinkQuality {
    return this.dialer.quality;
  }

  start(): void {
    this.dialer.start();
  }

  close(): Promise<void> {
    this.search.end();
    this.leaderSearch.end();
    return this.dialer.close();
  }

  #subjectOf(verb: RouterVerb, controller?: string): string {
    const { router } = this.#options;
    if (verb === 'sync' && this.subscriptions.isDirected) return this.#subjects.routerRequest(router, 'hello');
    return this.#subjects.routerRequest(router, verb, controller);
  }

  /** A directed router names the controller in the body, because its key may allow no other subject. */
  #syncTo(controller: string | undefined, body: SyncRequest): readonly [subject: string, body: object] {
    return [this.#subjectOf('sync', controller), this.subscriptions.isDirected ? { ...body, controller } : body];
  }

  get #preferred(): string | undefined {
    return this.#options.clock.now() < (this.#movedFor?.untilMs ?? 0) ? this.#movedFor?.leader : undefined;
  }

  /** Sends a request. Resolves to null if no answer arrives, or if the answer does not match the schema. */
  async request<Schema extends z.ZodType>(
    verb: RouterVerb,
    body: object,
    schema: Schema,
    timeoutMs: number,
    controller?: string,
  ): Promise<z.output<Schema> | null> {
    const subject = this.#subjectOf(verb, verb === 'hello' ? (controller ?? this.#preferred) : controller);
    return this.#decode(subject, await this.#answerTo(subject, body, timeoutMs), schema);
  }

  /** Sends without retrying. If the answer is lost, the operator asks again. */
  sendInspection(answer: RouterInspection): void {
    if (this.dialer.connection?.isClosed() === false)
      this.dialer.connection.publish(this.#subjectOf('alert'), JSON.stringify(answer));
  }

  /** Like {@link request}, for the model or its changes. */
  async sync<Schema extends z.ZodType<{ what: string; cursor?: unknown }>>(
    body: SyncRequest,
    schema: Schema,
    controller?: string,
  ): Promise<z.output<Schema> | null> {
    const beganAtMs = this.#options.clock.now();
    const reply = this.#decode(
      this.#subjectOf('sync', controller),
      await this.download.fetch(body, controller),
      schema,
    );
    // The news of a restore may wait behind the last page. One round trip lets the router read it first.
    if (body.want.what === 'model' && reply && !reply.cursor && this.#options.clock.now() - beganAtMs > slowAnswerMs)
      await this.dialer.connection?.flush().catch(() => {});
    return reply;
  }

  async #sendSync(body: SyncRequest, controller: string | undefined): Promise<Uint8Array | null> {
    const answer = await this.#answerTo(...this.#syncTo(controller ?? this.#preferred, body), limits.syncTimeoutMs);
    if (showsBandwidth(answer?.length ?? 0)) this.dialer.reconnects.progressed();
    return answer;
  }

  #decode<Schema extends z.ZodType>(subject: string, data: Uint8Array | null, schema: Schema): z.output<Schema> | null {
    if (data === null) return null;
    const parsed = compiled(schema).safeParse(parseOrUndefined(decoder.decode(data)));
    if (parsed.success) return parsed.data;
    this.#options.handlers.undecodable(subject);
    return null;
  }

  /** Returns a function that says whether the link is congested, or one large message has been arriving since this call. */
  watchTransfer(): () => boolean {
    const connection = this.dialer.connection;
    if (connection === null) return () => false;
    const hasArrived = arrivalsOn(connection);
    const { inMsgs } = connection.stats();
    return () => this.quality.state === 'congested' || (hasArrived() && connection.stats().inMsgs === inMsgs);
  }

  /**
   * Sends a request, and resolves to null if no answer arrives in time. Time during which this process was suspended or
   * too busy to read must not count, so after the timeout it makes one round trip to the server. A connection delivers
   * in order, so any answer that the server had already sent has arrived by then. Without this, thousands of routers on
   * one busy machine would discard their answers and ask again.
   */
  async #answerTo(subject: string, body: object, timeoutMs: number): Promise<Uint8Array | null> {
    const connection = this.dialer.connection;
    if (connection === null) return null;
    let cancel = (): void => undefined;
    const tooLate = new Promise<null>((resolve) => {
      cancel = this.#options.clock.after(timeoutMs, () => {
        const giveUp = (): void => void setImmediate(() => resolve(null));
        this.dialer.checks.checkNow();
        connection.flush().then(giveUp, giveUp);
      });
    });
    try {
      const answer = requestAnswer(connection, subject, JSON.stringify(body), timeoutMs + limits.lateAnswerMaxMs);
      return (await Promise.race([answer, tooLate]))?.data ?? null;
    } catch {
      // No responders, a timeout and a lost connection are all handled alike: the caller retries.
      return null;
    } finally {
      cancel();
    }
  }

  /** @param intervalMs the longest time until the next such message */
  report(outgoing: Outgoing, intervalMs = 0): void {
    const connection = this.dialer.connection;
    // Drop the message while disconnected. The library would buffer it and send it later, and an outdated heartbeat
    // would be misleading.
    if (connection === null || connection.isClosed() || !this.dialer.isUp) return;
    this.dialer.checks.sending(intervalMs);
    if ('heartbeat' in outgoing) connection.publish(this.#subjectOf('heartbeat'), JSON.stringify(outgoing.heartbeat));
    else connection.publish(this.#subjectOf('hello', keepaliveAddressee), JSON.stringify(outgoing.keepalive));
  }

  /**
   * Whether a new connection has contact. The existing connection proves nothing, because it survives many changes of
   * firewalls, routes and name resolution.
   */
  probe(): Promise<boolean> {
    const { servers, connection: credentials } = this.#options;
    return this.quality.succeeds(async (timeoutMs) => {
      for (const list of servers()) {
        // The first server that takes the connection may belong to another site.
        for (const route of [
          { servers: list },
          ...(list.length > 1 ? routesOf([list], credentials.tls).values() : []),
        ]) {
          const contact = await tryRoute(this.#trials, route, timeoutMs);
          if (isWorthMoving('none', contact)) return true;
          if (contact === 'unreachable' && route.servers === list) break;
        }
      }
      // The check shows whether the link is congested.
      this.dialer.checks.checkNow();
      return false;
    });
  }

  /** Who answers over the existing connection. */
  async contact(): Promise<Contact> {
    const origin = this.#trials.origin();
    const request = trialRequest(this.#options.router, origin);
    return contactIn(await this.#answerTo(this.#subjectOf('sync'), request, limits.helloTimeoutMs), origin);
  }

  /** Resolves to null if no whole answer arrives. */
  askForBlocks(blocks: BlocksQuestion): Promise<Uint8Array | null> {
    return this.#blocks.fetch({ ...trialRequest(this.#options.router, this.#trials.origin()), blocks });
  }

  /** Undefined if no controller answers the question. */
  async askAboutUndo(undo: UndoQuestion): Promise<UndoAnswer | undefined> {
    const request = { ...trialRequest(this.#options.router, this.#trials.origin()), undo };
    return (await this.request('sync', request, undoAnswerSchema, limits.helloTimeoutMs)) ?? undefined;
  }

  async #findLeader(send: (subject: string, body: object) => Promise<Uint8Array | null>): Promise<LeaderContact> {
    const { router, controllers } = this.#options;
    const origin = this.#trials.origin();
    if (origin === undefined) return 'unknown';
    const question = { ...trialRequest(router, origin), leadership: true };
    return findLeader((controller) => send(...this.#syncTo(controller, question)), controllers?.() ?? [], origin);
  }

  #findLeaderOver(trial: NatsConnection): Promise<LeaderContact> {
    const send = (subject: string, body: object) =>
      requestAnswer(trial, subject, JSON.stringify(body), this.dialer.trialTimeoutMs).then(
        ({ data }) => data,
        () => null,
      );
    return this.#findLeader(send);
  }
}
