/** Greets the controllers, asks them for the model, and passes their answers to the state machine. */

import * as z from 'zod';
import { protocolVersion } from '../../../wire/protocol.js';
import { partReplySchema } from '../../../wire/schemas/directed.js';
import {
  type HelloRequest,
  helloReplySchema,
  type SyncRequest,
  syncReplySchema,
} from '../../../wire/schemas/router.js';
import { obeys } from '../connection/trials.js';
import { routerLimits as limits } from '../limits.js';
import { requiringDirected } from '../sync/key-scope.js';
import { disputeInAnswer } from '../sync/reload.js';
import { refusedAsDisabled } from '../sync/router-state.js';
import { wantsDirected } from '../sync/turn.js';
import { type ClientParts, deliveryOf, provenanceOf } from './parts.js';

const notUnderstood = z.unknown().transform(() => ({ what: 'not-understood' }) as const);
const syncOutcomeSchema = z.union([syncReplySchema, notUnderstood]);
const partOutcomeSchema = z.union([partReplySchema, notUnderstood]);

export class Requests {
  readonly #parts: ClientParts;

  constructor(parts: ClientParts) {
    this.#parts = parts;
  }

  async greet(request: number, hello: HelloRequest, controller: string | null): Promise<void> {
    const body: HelloRequest = {
      ...hello,
      ...provenanceOf(this.#parts),
      entities: this.#parts.model.size,
      applied: this.#parts.reporter.report(),
      keepaliveMs: this.#parts.wantedKeepaliveMs,
    };
    const answer = await this.#parts.link.request(
      'hello',
      wantsDirected(this.#parts.state().settings) ? { ...body, ...deliveryOf(this.#parts), directed: true } : body,
      helloReplySchema,
      limits.helloTimeoutMs,
      controller ?? undefined,
    );
    let reply = this.#parts.link.subscriptions.hasOwnKey ? requiringDirected(answer) : answer;
    // A router that is disabled already needs no further proof.
    const trial = async () => (refusedAsDisabled(this.#parts.state()) ? 'refused' : this.#parts.link.contact());
    if (reply?.ok === false && !(await obeys(reply.error, this.#parts.origin(), trial))) reply = null;
    const newest = this.#parts.state().hello;
    const { directed } = deliveryOf(this.#parts);
    if (reply?.ok && request === newest.request && directed === (reply.directed !== true)) {
      this.setDirected(!directed);
      // The position in this answer predates the new subscription, so a change in between would go unnoticed.
      return this.greet(request, hello, reply.controller);
    }
    if (reply?.ok && request === newest.request) this.#parts.model.extendReach(reply.position, reply.reachIndex);
    if (reply?.ok) this.#parts.link.dialer.spread.agree(reply.reconnectSpreadMs);
    this.#parts.dispatch({ input: 'hello-answered', request, reply });
    if (reply === null || this.#parts.state().session === null)
      this.#parts.link.search.afterHello(body).catch(() => {});
    if (!this.#parts.isClosing() && (this.#parts.state().session !== null || reply?.ok === false))
      this.#parts.link.leaderSearch.afterHello(reply === null || reply.leaderless === true);
  }

  async ask(request: number, want: SyncRequest['want'], controller: string | null): Promise<void> {
    const body: SyncRequest = {
      v: protocolVersion,
      router: this.#parts.state().settings.router,
      clusterId: this.#parts.origin()?.clusterId,
      history: this.#parts.state().follow.history,
      // A router that asks for rare keepalives is on a metered link.
      encoding: this.#parts.wantedKeepaliveMs > 0 || this.#parts.link.quality.state !== undefined ? 'br' : undefined,
      want,
    };
    const reply = await this.#parts.link.sync(
      body,
      this.#parts.state().follow.mode.name === 'directed' ? partOutcomeSchema : syncOutcomeSchema,
      controller ?? undefined,
    );
    if (reply !== null) this.#parts.giveUpModel(disputeInAnswer(this.#parts.state(), reply));
    this.#parts.dispatch({ input: 'sync-answered', request, outcome: reply ?? { what: 'failed' } });
  }

  setDirected(directed: boolean): void {
    this.#parts.link.subscriptions.setDirected(directed);
    const entities = this.#parts.model.kinds().flatMap((kind) => this.#parts.model.list(kind));
    this.#parts.dispatch({ input: 'delivery', directed, entities });
  }
}
