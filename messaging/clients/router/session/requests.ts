/** Greets the controllers, asks them for the model, and passes their answers to the state machine. */

import * as z from 'zod';
import type { WireError } from '../../../wire/errors.js';
import { protocolVersion } from '../../../wire/protocol.js';
import { partReplySchema } from '../../../wire/schemas/directed.js';
import {
  type HelloRequest,
  helloReplySchema,
  type SyncRequest,
  syncReplySchema,
} from '../../../wire/schemas/router.js';
import type { RouterLink } from '../connection/link.js';
import { judgeRefusal } from '../connection/trials.js';
import { routerLimits as limits } from '../limits.js';
import type { LocalModel } from '../program/local-model.js';
import type { Dispute } from '../sync/reload.js';
import { disputeInAnswer } from '../sync/reload.js';
import type { DiskInput, RouterInput, RouterState } from '../sync/router-state.js';
import { originOf, wantsDirected } from '../sync/turn.js';
import { deliveryOf } from './heartbeats.js';
import { requiringDirected } from './key-scope.js';

const notUnderstood = z.unknown().transform(() => ({ what: 'not-understood' }) as const);
const syncOutcomeSchema = z.union([syncReplySchema, notUnderstood]);
const partOutcomeSchema = z.union([partReplySchema, notUnderstood]);

/** The session on whose behalf the requests are sent. Its state can change while one is open. */
export interface Asker {
  readonly keepaliveMs: number;
  readonly applied: () => HelloRequest['applied'];
  readonly onControllerTime: (at: number) => void;
  readonly state: () => RouterState;
  readonly isClosing: () => boolean;
  readonly dispatch: (input: RouterInput | DiskInput) => void;
  readonly giveUpModel: (dispute: Dispute | null) => void;
}

export class Requests {
  private readonly link: RouterLink;
  private readonly local: Pick<LocalModel, 'model' | 'saver'>;
  private readonly asker: Asker;

  constructor(link: RouterLink, local: Pick<LocalModel, 'model' | 'saver'>, asker: Asker) {
    this.link = link;
    this.local = local;
    this.asker = asker;
  }

  async greet(request: number, hello: HelloRequest, controller: string | null): Promise<void> {
    const { state, dispatch, applied, keepaliveMs, isClosing } = this.asker;
    const body: HelloRequest = {
      ...hello,
      history: state().follow.history,
      kept: this.local.saver?.kept.report(),
      entities: this.local.model.size,
      applied: applied(),
      keepaliveMs,
    };
    const answer = await this.link.request(
      'hello',
      wantsDirected(state().settings) ? { ...body, ...deliveryOf(state(), this.link), directed: true } : body,
      helloReplySchema,
      limits.helloTimeoutMs,
      controller ?? undefined,
    );
    let reply = this.link.subscriptions.hasOwnKey ? requiringDirected(answer) : answer;
    if (reply?.ok === false && !this.#obeys(reply.error)) reply = null;
    const newest = state().hello;
    const { directed } = deliveryOf(state(), this.link);
    if (reply?.ok && request === newest.request && directed === (reply.directed !== true)) {
      this.setDirected(!directed);
      // The position in this answer predates the new subscription, so a change in between would go unnoticed.
      return this.greet(request, hello, reply.controller);
    }
    if (reply?.ok && request === newest.request) this.local.model.extendReach(reply.position, reply.reachIndex);
    if (reply?.ok) this.link.dialer.spread.agree(reply.reconnectSpreadMs);
    if (reply?.ok && reply.at !== undefined) this.asker.onControllerTime(reply.at);
    dispatch({ input: 'hello-answered', request, reply });
    if (reply === null || state().session === null) this.link.search.afterHello(body).catch(() => {});
    if (!isClosing() && (state().session !== null || reply?.ok === false))
      this.link.leaderSearch.afterHello(reply === null || reply.leaderless === true);
  }

  #obeys(refusal: WireError): boolean {
    const verdict = judgeRefusal(refusal, originOf(this.asker.state()));
    if (verdict === 'warn') {
      const message = `a refusal is ignored, because its controller does not name its cluster: ${refusal.message}`;
      const alarm = { code: 'router.hello.ignored', kind: '', severity: 'warning', message } as const;
      this.asker.dispatch({ input: 'alarm', alarm: { ...alarm, details: [] } });
    }
    return verdict === 'obey';
  }

  async ask(request: number, want: SyncRequest['want'], controller: string | null): Promise<void> {
    const { state, dispatch, keepaliveMs, giveUpModel } = this.asker;
    const body: SyncRequest = {
      v: protocolVersion,
      router: state().settings.router,
      clusterId: originOf(state())?.clusterId,
      history: state().follow.history,
      // A router that asks for rare keepalives is on a metered link.
      encoding: keepaliveMs > 0 || this.link.quality.state !== undefined ? 'br' : undefined,
      want,
    };
    const reply = await this.link.sync(
      body,
      state().follow.mode.name === 'directed' ? partOutcomeSchema : syncOutcomeSchema,
      controller ?? undefined,
    );
    if (reply !== null) giveUpModel(disputeInAnswer(state(), reply));
    dispatch({ input: 'sync-answered', request, outcome: reply ?? { what: 'failed' } });
  }

  setDirected(directed: boolean): void {
    this.link.subscriptions.setDirected(directed);
    const entities = this.local.model.kinds().flatMap((kind) => this.local.model.list(kind));
    this.asker.dispatch({ input: 'delivery', directed, entities });
  }
}
