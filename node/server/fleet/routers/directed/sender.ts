/** Sends the changes of their parts to the directed routers. Only the leader sends. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { comparable } from '../../../../../messaging/wire/position.js';
import { protocolVersion } from '../../../../../messaging/wire/protocol.js';
import { digestOfRouter, type PartChange } from '../../../../../messaging/wire/schemas/directed.js';
import type { RouterServiceOptions } from '../contract.js';
import { refusalByModel } from '../greeting/hello.js';
import { serviceLimits as limits } from '../limits.js';
import type { Presence } from '../presence/presence.js';
import { planBroadcast } from './broadcast.js';
import type { StepEncoder } from './encoder.js';
import type { LinkedStep, PartLog } from './part-log.js';
import { isLimited, PushLimit } from './push-limit.js';
import type { Addressed, Tracked } from './tracker.js';

export interface SenderOptions extends Pick<RouterServiceOptions, 'connection' | 'subjects' | 'isLeader' | 'model'> {
  readonly presence: Pick<Presence, 'recipient'>;
  readonly encoder: StepEncoder;
  readonly now: () => number;
}

/** The steps for single routers, followed by one broadcast or none. */
interface Batch {
  readonly steps: Map<string, LinkedStep[]>;
  broadcast?: string;
}

export class PartSender {
  readonly #options: SenderOptions;
  readonly #batches: Batch[] = [];
  readonly #reminded = new Map<string, number>();
  readonly #pushLimit: PushLimit;
  #unconfirmedBytes = 0;

  constructor(options: SenderOptions) {
    this.#options = options;
    this.#pushLimit = new PushLimit(options.now);
  }

  /** Queues the steps of one change. A router that the change disables gets it as its last one. */
  add(tracked: Tracked, steps: readonly Addressed[], disabled: string | null): void {
    const { presence, isLeader, encoder } = this.#options;
    if (!isLeader()) return;
    for (const addressed of steps) {
      const { step, routers } = addressed;
      const { position } = step;
      const isLarge = () => encoder.take([{ step, previousIndex: 0 }]).text.length > limits.slowPushBurstBytes;
      const plan =
        steps.length === 1 ? planBroadcast(tracked, addressed, (id) => presence.recipient(id), isLarge) : null;
      for (const router of plan?.others ?? routers)
        if (this.#receives(router) || (router === disabled && presence.recipient(router)?.directed))
          this.#queue(router, { step, previousIndex: tracked.log.lastBefore(router, position.index) });
      if (plan === null) continue;
      const head = JSON.stringify({ v: protocolVersion, position, except: [...plan.except].map(digestOfRouter) });
      const { text } = encoder.take([{ step, previousIndex: plan.previousIndex }]);
      this.#openBatch().broadcast = `${head.slice(0, -1)},"change":${text}}`;
    }
  }

  /**
   * Has the newest change of a router's part sent again, unless the router has confirmed it. The router then applies
   * it, notices a gap, or drops it as a duplicate.
   * @param bytesMax a larger change is not sent
   */
  remind(router: string, bytesMax = Infinity): void {
    this.#reminded.set(router, Math.max(bytesMax, this.#reminded.get(router) ?? 0));
  }

  /** Sends what is queued, in slices, and no faster than the NATS server reads it. */
  async flush({ log }: Tracked): Promise<void> {
    const { connection, isLeader } = this.#options;
    for (const [router, bytesMax] of this.#reminded) this.#queueNewest(log, router, bytesMax);
    this.#reminded.clear();
    let count = 0;
    for (const [subject, text] of this.#messages(this.#batches.splice(0))) {
      if (!isLeader() || connection.isClosed() || connection.isDraining()) return;
      const bytes = Buffer.from(text);
      // The router notices the gap that an oversized message leaves, and the other routers still get theirs.
      if (bytes.length <= (connection.info?.max_payload ?? Infinity)) connection.publish(subject, bytes);
      count += 1;
      this.#unconfirmedBytes += text.length;
      if (this.#unconfirmedBytes >= limits.directedWindowBytes) {
        this.#unconfirmedBytes = 0;
        // If the connection breaks, the routers are reminded when it is back.
        await connection.flush().catch(() => {});
      } else if (count % limits.directedSliceMessages === 0) await nextTurn();
    }
  }

  *#messages(batches: readonly Batch[]): Generator<readonly [subject: string, text: string]> {
    const { subjects, encoder } = this.#options;
    const message = (router: string, changes: string) =>
      [subjects.routerDirect(router), `{"v":${protocolVersion},"what":"part","changes":[${changes}]}`] as const;
    for (const { steps, broadcast } of batches) {
      for (const [router, all] of steps) {
        for (let rest = all; rest.length > 0;) {
          const { text, through } = encoder.take(rest);
          if (!this.#mayPush(router, text, all)) break;
          yield message(router, text);
          rest = rest.filter(({ step }) => step.position.index > through);
        }
      }
      if (broadcast !== undefined) yield [subjects.routerBroadcast(), broadcast];
    }
    for (const [router, position] of this.#pushLimit.due()) {
      // A change that follows its own index is never applied: it is either old, or shows a gap.
      const announcement: PartChange = { position, previousIndex: position.index, put: [], removed: [] };
      if (this.#receives(router)) yield message(router, JSON.stringify(announcement));
    }
  }

  #mayPush(router: string, text: string, queued: readonly LinkedStep[]): boolean {
    const { presence, model } = this.#options;
    const recipient = presence.recipient(router);
    const newest = queued.at(-1);
    if (newest === undefined || !isLimited(recipient)) return true;
    // A router that has just been disabled could not fetch its last changes.
    if (refusalByModel(router, model) !== null) return true;
    return this.#pushLimit.admits(router, Buffer.byteLength(text), newest.step.position);
  }

  #queueNewest(log: PartLog, router: string, bytesMax: number): void {
    const held = this.#options.presence.recipient(router)?.position;
    const last = log.lastBefore(router, Infinity);
    // A router without a model on this timeline fetches its part anyway.
    const isBehind = held != null && comparable(held, log.position) && held.index < last;
    if (!isBehind || !this.#receives(router) || this.#openBatch().steps.has(router)) return;
    for (const linked of log.after(router, last - 1))
      if (this.#options.encoder.take([linked]).text.length <= bytesMax) this.#queue(router, linked);
  }

  #receives(router: string): boolean {
    const recipient = this.#options.presence.recipient(router);
    return recipient?.directed === true && recipient.refused === null && (recipient.online || recipient.recalled);
  }

  #queue(router: string, linked: LinkedStep): void {
    const { steps } = this.#openBatch();
    const queued = steps.get(router);
    if (queued === undefined) steps.set(router, [linked]);
    else queued.push(linked);
  }

  #openBatch(): Batch {
    const last = this.#batches.at(-1);
    if (last !== undefined && last.broadcast === undefined) return last;
    const batch = { steps: new Map() };
    this.#batches.push(batch);
    return batch;
  }
}
