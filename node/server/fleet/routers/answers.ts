/** Answers the requests of routers that any member can serve: hellos, and requests for the model or its changes. */

import { setImmediate as nextTurn } from 'node:timers/promises';
import { parseJson } from '../../../../messaging/clients/api/client.js';
import type { Msg, Subscription } from '../../../../messaging/nats/connection.js';
import { compiled } from '../../../../messaging/util/compiled-schema.js';
import { QuorateError, toQuorateError, validate, type WireError } from '../../../../messaging/wire/errors.js';
import { protocolVersion } from '../../../../messaging/wire/protocol.js';
import { partRequestSchema } from '../../../../messaging/wire/schemas/directed.js';
import {
  type EndpointList,
  type HelloRequest,
  type SyncRequest,
  syncRequestSchema,
} from '../../../../messaging/wire/schemas/router.js';
import { anyControllerQueue, subjectToken } from '../../../../messaging/wire/subjects.js';
import type { OwnCounters, RouterServiceOptions } from './contract.js';
import type { DirectedDelivery } from './directed/index.js';
import { answerHello, type HelloFacts, refusalAsPlainOnly, refusalByModel } from './greeting/hello.js';
import { serviceLimits as limits } from './limits.js';
import { kindOfHello, overloaded, type RouterMessages } from './messages.js';
import { SharedBlocks } from './sync/shared-blocks.js';
import { SharedChanges } from './sync/shared-changes.js';
import { SharedDifference } from './sync/shared-difference.js';
import { SharedModel, type Wanted } from './sync/shared-model.js';
import { SplitAnswers } from './sync/split-answers.js';
import { SyncPacer } from './sync/sync-pacer.js';
import { undoBehind } from './undo-cause.js';
import { refuseLostMark } from './verification/mark-check.js';
import { isOtherCluster } from './verification/objections.js';

export interface RouterAnswersOptions
  extends Pick<
    RouterServiceOptions,
    'connection' | 'subjects' | 'nodeId' | 'model' | 'readBarrier' | 'endpoints' | 'leader' | 'log'
  > {
  readonly messages: RouterMessages;
  readonly directed: DirectedDelivery;
  readonly counters: OwnCounters;
  readonly now: () => number;
  readonly helloIn: (message: Msg) => HelloRequest;
  readonly facts: (hello: HelloRequest) => HelloFacts;
  readonly isPlainOnly: (router: string) => boolean;
}

const addressSchema = partRequestSchema.pick({ controller: true });

export class RouterAnswers {
  readonly #options: RouterAnswersOptions;
  readonly #messages: RouterMessages;
  readonly #model: SharedModel;
  readonly #changes: SharedChanges;
  readonly #difference: SharedDifference;
  readonly #blocks: SharedBlocks;
  readonly #pacer: SyncPacer;
  readonly #split: SplitAnswers;
  #answering: Subscription[] = [];
  #waiting = 0;
  #stopped = false;

  constructor(options: RouterAnswersOptions) {
    this.#options = options;
    this.#messages = options.messages;
    const { model, nodeId, now } = options;
    this.#split = new SplitAnswers(nodeId, now);
    this.#pacer = new SyncPacer(options.connection, now);
    this.#model = new SharedModel({
      reader: model,
      readGraph: options.directed.readGraph,
      controller: nodeId,
      now,
      yieldTurn: () => nextTurn(),
      paced: this.#pacer.paced,
    });
    this.#blocks = new SharedBlocks(model);
    this.#changes = new SharedChanges({ reader: model, controller: nodeId });
    this.#difference = new SharedDifference({ reader: model, controller: nodeId });
  }

  /** Subscribes to the requests of routers if `serves` is true, and unsubscribes otherwise. */
  serve(serves: boolean): void {
    void this.#model.expire();
    if (serves && this.#answering.length === 0) this.#start();
    else if (!serves && this.#answering.length > 0) this.#pause();
  }

  stop(): void {
    this.#stopped = true;
    this.#pacer.stop();
    this.#pause();
  }

  /** Number of requests that are waiting for a page of the model. */
  get waiting(): number {
    return this.#waiting;
  }

  get built(): { readonly modelsBuilt: number; readonly partsBuilt: number } {
    return { modelsBuilt: this.#model.built, partsBuilt: this.#model.partsBuilt };
  }

  /** Answers a request for a part if it names this controller. Every member receives such a request. */
  answerIfAddressed(message: Msg): void {
    const named = compiled(addressSchema).safeParse(parseJson(message)).data?.controller;
    if (named === this.#options.nodeId && this.#answering.length > 0) void this.#answerSync(message);
  }

  #start(): void {
    const { subjects, nodeId } = this.#options;
    const queue = anyControllerQueue;
    this.#answering = [
      this.#messages.serve(subjects.routerRequests('hello'), (message) => this.#answerHello(message), queue),
      this.#messages.serve(subjects.routerRequests('hello', nodeId), (message) => this.#answerHello(message)),
      this.#messages.serve(subjects.routerRequests('sync'), (message) => void this.#answerSync(message), queue),
      this.#messages.serve(subjects.routerRequests('sync', nodeId), (message) => void this.#answerSync(message)),
    ];
  }

  #pause(): void {
    for (const subscription of this.#answering) subscription.unsubscribe();
    this.#answering = [];
  }

  #answerHello(message: Msg): void {
    const kind = kindOfHello(message);
    if (kind === 'part') void this.#answerSync(message);
    if (kind !== 'hello') return;
    let answer: string;
    try {
      this.#messages.checkLimit(message);
      const hello = this.#options.helloIn(message);
      const reply = answerHello(hello, this.#options.facts(hello));
      if (reply.ok && reply.directed === true) {
        reply.position = this.#options.directed.targetOf(hello.router, hello.position, reply.position);
        reply.reachIndex = this.#options.directed.reachIndexOf(hello);
      }
      if (this.#options.leader?.() === null) reply.leaderless = true;
      this.#options.counters[reply.ok ? 'hellos' : 'hellosRefused'] += 1;
      answer = JSON.stringify(reply.ok ? reply : { ...reply, error: this.#signed(reply.error) });
    } catch (error) {
      answer = JSON.stringify({ v: protocolVersion, ok: false, error: toQuorateError(error).toWire() });
    }
    this.#messages.respond(message, answer);
  }

  /** Names this cluster and its timeline in a refusal, so that a router of another one does not obey it. */
  #signed(refusal: WireError): WireError {
    const by = this.#sender();
    return by === null ? refusal : { ...refusal, details: { ...refusal.details, by } };
  }

  #sender(): Pick<EndpointList, 'clusterId' | 'succeeds' | 'position'> | null {
    const list = this.#options.endpoints();
    return list && { clusterId: list.clusterId, succeeds: list.succeeds, position: list.position };
  }

  async #answerSync(message: Msg): Promise<void> {
    try {
      const answer = await this.#syncAnswer(message);
      if (!this.#stopped) this.#messages.respond(message, answer);
    } catch (error) {
      const refusal = toQuorateError(error);
      if (refusal.code === 'overloaded') this.#options.counters.overloaded += 1;
      if (refusal.code === 'internal')
        this.#options.log('router-unanswered', 'a router could not be answered', { error: refusal.message });
      if (!this.#stopped)
        this.#messages.respond(
          message,
          JSON.stringify({ v: protocolVersion, what: 'refused', error: refusal.toWire() }),
        );
    }
  }

  async #syncAnswer(message: Msg): Promise<Uint8Array> {
    this.#messages.checkLimit(message);
    const request = validate(compiled(syncRequestSchema), parseJson(message), 'invalid-request', 'the request');
    const { router, clusterId, history } = request;
    this.#messages.checkSender(message, router);
    if (request.leadership === true) {
      const { nodeId: controller, leader } = this.#options;
      return Buffer.from(JSON.stringify({ v: protocolVersion, controller, leader: leader?.(), by: this.#sender() }));
    }
    // Events carry no cluster id, so an event with a higher epoch also makes the routers of another cluster with this
    // name request the model. Reject those routers.
    if (isOtherCluster(clusterId, this.#options.endpoints()))
      throw new QuorateError('timeline-conflict', `the router follows another cluster (cluster id ${clusterId})`, {
        remedy:
          'Start that cluster again. Otherwise, keep its model with `quorate import model.json`, and then make its routers follow this cluster: `quorate routers adopt`.',
      });
    const refusal =
      refusalByModel(router, this.#options.model) ??
      (this.#options.isPlainOnly(router) ? refusalAsPlainOnly(router, this.#options.model) : null);
    if (refusal !== null) {
      this.#options.counters.refused += 1;
      throw QuorateError.fromWire(this.#signed(refusal));
    }
    await refuseLostMark(this.#options, history);
    if (request.undo !== undefined) {
      const { model, readBarrier } = this.#options;
      if ((model.position()?.index ?? 0) < request.undo.position.index) await readBarrier?.();
      const answer = await undoBehind(model, router, request.undo);
      return Buffer.from(JSON.stringify({ v: protocolVersion, ...answer }));
    }
    const piece = this.#split.further(request);
    if (piece !== undefined) return this.#pacer.paced(() => piece);
    return this.#split.first(request, (bytesMax) => this.#wholeAnswer(message, { ...request, bytesMax }));
  }

  async #wholeAnswer(
    message: Msg,
    { router, history, want, blocks, bytesMax = Infinity }: SyncRequest,
  ): Promise<Uint8Array> {
    if (blocks !== undefined) {
      // This member may not have applied the change yet.
      if (!this.#blocks.mayRead(router, blocks)) await this.#options.readBarrier?.();
      return this.#pacer.paced(() => this.#blocks.answer(router, blocks, bytesMax));
    }
    // After a loss, two histories have the same positions, and a restore can make the marks of both known.
    if (want.what === 'model' && want.from && history && this.#options.model.descendsFrom?.(history) === false)
      want.from = undefined;
    if (subjectToken(message.subject, 2) !== 'sync')
      return this.#whileWaiting(() => this.#partAnswer(router, want, bytesMax));
    if (want.what === 'changes') {
      this.#options.counters.changesAnswers += 1;
      return this.#pacer.paced(() => this.#changes.after(want.after, bytesMax));
    }
    const difference = want.from === undefined || want.cursor !== null ? null : this.#difference.from(want.from);
    if (difference !== null) {
      this.#options.counters.changesAnswers += 1;
      return this.#pacer.paced(() => difference);
    }
    const own = want.scope === 'own' ? router : undefined;
    return this.#whileWaiting(() =>
      this.#page(want.cursor, {
        router,
        own,
        configs: want.configs,
        atLeast: want.atLeast,
        resume: want.resume,
        bytesMax,
      }),
    );
  }

  /** Never answers with anything outside the router's part. A key with the scope `own` can make no other sync request. */
  async #partAnswer(router: string, want: SyncRequest['want'], bytesMax: number): Promise<Uint8Array> {
    const { directed, counters } = this.#options;
    if (want.what === 'changes') {
      counters.changesAnswers += 1;
      return directed.changesAfter(router, want.after, this.#pacer.paced, bytesMax);
    }
    if (want.scope === 'whole')
      throw new QuorateError('invalid-request', "this subject serves only the router's own part of the model", {
        remedy: 'Request the scope `own`.',
      });
    const { cursor, from, resume } = want;
    const difference = from === undefined || cursor !== null ? null : await directed.differenceFrom(router, from);
    if (difference !== null) {
      counters.changesAnswers += 1;
      return this.#pacer.paced(() => difference);
    }
    const atLeast = cursor === null ? await directed.position() : undefined;
    return this.#page(cursor, { router, own: router, configs: true, isConfined: true, atLeast, resume, bytesMax });
  }

  async #page(cursor: string | null, wanted: Wanted): Promise<Uint8Array> {
    const page = await this.#model.page(cursor, wanted);
    this.#options.counters.pages += 1;
    return page;
  }

  async #whileWaiting(answer: () => Promise<Uint8Array>): Promise<Uint8Array> {
    if (this.#waiting >= limits.syncWaitingMax) throw overloaded(limits.retryAfterMaxMs);
    this.#waiting += 1;
    try {
      return await answer();
    } finally {
      this.#waiting -= 1;
    }
  }
}
