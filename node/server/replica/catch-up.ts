import type { Replica } from '../../member/replica.js';
import type { Context } from '../context/index.js';

/**
 * After this time without another leader, a controller may serve routers with the model that it has. An election takes a
 * fraction of this time, and so does the first heartbeat to a restarted follower. The limit also applies to a leader that
 * cannot commit because of its full disk.
 */
export const aloneAfterMs = 5_000;

export interface CatchUpParts {
  readonly replica: { readonly current: Pick<Replica, 'leadership' | 'read'> | undefined };
}

export class CatchUp {
  readonly #context: Context;
  readonly #parts: CatchUpParts;
  #aloneSinceMs: number | null;
  #asking = false;
  #once = false;
  /** The last term in which a read was answered here while this controller led. */
  #ledInTerm: number | null = null;

  constructor(context: Context, parts: CatchUpParts) {
    this.#context = context;
    this.#parts = parts;
    this.#aloneSinceMs = context.clock.monotonicMs();
  }

  /** Whether this controller has held the present state of the cluster at least once since it started. */
  get once(): boolean {
    return this.#once;
  }

  /** Whether this controller leads, and has applied all entries committed by earlier leaders. */
  get leads(): boolean {
    const leadership = this.#parts.replica.current?.leadership();
    return leadership?.role === 'leader' && leadership.term === this.#ledInTerm;
  }

  /** Whether this controller has heard no other leader for {@link aloneAfterMs}. */
  get isAlone(): boolean {
    const { clock } = this.#context;
    return this.#aloneSinceMs !== null && clock.monotonicMs() - this.#aloneSinceMs >= aloneAfterMs;
  }

  /** Checks the conditions again. Call this when leadership changes, and regularly, because a read may have been refused. */
  look(): void {
    const { clock, signals } = this.#context;
    const { replica } = this.#parts;
    const { current } = replica;
    const leadership = current?.leadership();
    const isLed = leadership?.leader !== undefined;
    this.#aloneSinceMs = isLed && leadership.role !== 'leader' ? null : (this.#aloneSinceMs ?? clock.monotonicMs());
    if (current === undefined || !isLed) return;
    if (this.#asking || (this.#once && (leadership.role !== 'leader' || this.leads))) return;
    this.#asking = true;
    current.read((refusal) => {
      this.#asking = false;
      if (refusal !== null) return;
      this.#once = true;
      const now = replica.current?.leadership();
      if (now?.role === 'leader' && now.term === leadership.term) this.#ledInTerm = now.term;
      signals.emit('caughtUp');
    });
  }
}
