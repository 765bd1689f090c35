import type { Replica } from '../../../member/replica.js';
import type { Context } from '../../context/index.js';

/**
 * After this long without hearing from another leader, a controller may serve routers with the model that it has. An
 * election takes a fraction of this time, and so does the first heartbeat to a restarted follower. The timeout also
 * applies to a leader that cannot commit because its disk is full.
 */
export const aloneAfterMs = 5_000;

export interface CatchUpDeps {
  readonly replica: { readonly current: Pick<Replica, 'leadership' | 'read'> | undefined };
}

export class CatchUp {
  readonly #context: Context;
  readonly #deps: CatchUpDeps;
  #aloneSinceMs: number | null;
  #asking = false;
  #once = false;
  /** The last term in which this controller completed a linearizable read as the leader. */
  #ledInTerm: number | null = null;

  constructor(context: Context, deps: CatchUpDeps) {
    this.#context = context;
    this.#deps = deps;
    this.#aloneSinceMs = context.clock.monotonicMs();
  }

  /** Whether this controller has caught up with the cluster at least once since it started. */
  get once(): boolean {
    return this.#once;
  }

  /** Whether this controller leads, and has applied all entries committed by earlier leaders. */
  get leads(): boolean {
    const leadership = this.#deps.replica.current?.leadership();
    return leadership?.role === 'leader' && leadership.term === this.#ledInTerm;
  }

  /** Whether this controller has not heard from another leader for {@link aloneAfterMs}. */
  get isAlone(): boolean {
    const { clock } = this.#context;
    return this.#aloneSinceMs !== null && clock.monotonicMs() - this.#aloneSinceMs >= aloneAfterMs;
  }

  /**
   * Starts a linearizable read if one is needed to confirm that this controller has caught up. Call this when
   * leadership changes, and also periodically, because a read may be refused.
   */
  look(): void {
    const { clock, signals } = this.#context;
    const { replica } = this.#deps;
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
