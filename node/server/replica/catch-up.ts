/**
 * Whether this controller's model is recent enough for routers. The controller cannot tell from its own state: a member that
 * was away stands where its log ended, and a new leader does not know yet how many of its entries are committed (section 6.4
 * of the dissertation). So it makes a linearizable read: when that is answered, everything committed before the read is
 * applied here.
 */
import type { Clock } from '../../member/clock.js';
import type { Replica } from '../../member/replica.js';

/**
 * After this time without another leader, a controller may serve routers with the model that it has. An election takes a
 * fraction of this time, and so does the first heartbeat to a restarted follower. The limit also applies to a leader that
 * cannot commit because of its full disk.
 */
export const aloneAfterMs = 5_000;

export interface CatchUpOptions {
  /** The replica that there is now, if there is one. */
  readonly replica: () => Pick<Replica, 'leadership' | 'read'> | undefined;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  /** Called when one of the conditions below becomes true. */
  readonly onChange: () => void;
}

export class CatchUp {
  readonly #options: CatchUpOptions;
  #aloneSinceMs: number | null;
  #asking = false;
  #once = false;
  /** The last term in which a read was answered here while this controller led. */
  #ledInTerm: number | null = null;

  constructor(options: CatchUpOptions) {
    this.#options = options;
    this.#aloneSinceMs = options.clock.monotonicMs();
  }

  /** Whether this controller has held the present state of the cluster at least once since it started. */
  get once(): boolean {
    return this.#once;
  }

  /** Whether this controller leads, and has applied all entries committed by earlier leaders. */
  get leads(): boolean {
    const leadership = this.#options.replica()?.leadership();
    return leadership?.role === 'leader' && leadership.term === this.#ledInTerm;
  }

  /** Whether this controller has heard no other leader for {@link aloneAfterMs}. */
  get isAlone(): boolean {
    const { clock } = this.#options;
    return this.#aloneSinceMs !== null && clock.monotonicMs() - this.#aloneSinceMs >= aloneAfterMs;
  }

  /** Checks the conditions again. Call this when leadership changes, and regularly, because a read may have been refused. */
  look(): void {
    const { replica, clock, onChange } = this.#options;
    const current = replica();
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
      const now = replica()?.leadership();
      if (now?.role === 'leader' && now.term === leadership.term) this.#ledInTerm = now.term;
      onChange();
    });
  }
}
