/**
 * Detects from routers that a cluster has lost part of its history. If all controllers came back from older copies, the
 * cluster uses the same indexes again, and a router with a higher index ignores new changes as old ones. If a cluster was
 * created anew under its old name, its history has a lower epoch than the one that routers follow. Both are proven by a
 * router at a position that this history never reached, or with other entities at one of its positions. The leader then
 * commits one entry that begins a new timeline above all known ones, and every router takes the whole model, including
 * routers that are away now.
 *
 * A router may be wrong, or lie. So each router is believed once a day, and none while another cluster of this name is
 * heard, because the router may belong to that one.
 */
import { comparable, formatPosition, type Position } from '../../../messaging/position.js';
import type { RouterView } from '../../../messaging/schemas/router.js';
import type { Clock } from '../../cluster/clock.js';
import type { Replica } from '../../cluster/replica.js';
import { createTimeline } from '../../cluster/start/timeline.js';
import { encodeCommand } from '../../model/index.js';
import type { Log } from '../log/index.js';
import type { Alarms } from '../publish/alarms.js';
import type { EventPublisher } from '../publish/events.js';
import { type Claim, RouterArrival, type RouterModelReader, type RouterService } from '../routers/index.js';

export interface LostHistoryOptions {
  readonly clock: Clock;
  readonly log: Pick<Log, 'warn'>;
  readonly alarms: Pick<Alarms, 'raise' | 'clear'>;
  readonly events: Pick<EventPublisher, 'cluster'>;
  readonly replica: Pick<Replica, 'propose'>;
  readonly reader: RouterModelReader;
  readonly routers: () => RouterService | undefined;
  /** Resolves if this controller still leads and has applied all committed entries. */
  readonly barrier: () => Promise<unknown>;
  /** Whether another cluster of this name is heard, or an operation runs that may begin a timeline itself. */
  readonly mustWait: () => boolean;
}

const lookEveryMs = 500;
/** After a start, others and their routers need a moment to be heard. */
const firstLookMs = 5_000;
/** A router that was believed is not believed again for this long. */
const believedMs = 24 * 3_600_000;
/** Bound on witnesses of one timeline; a single one is enough. */
const witnessesMax = 1_000;
/** Interval for comparing the contents of routers; routers with equal contents are not asked again. */
const compareEveryMs = 60_000;
const compareForMs = 10_000;
/** No real history is this many timelines ahead, and following such a claim would use up the numbers. */
export const epochStepMax = 1_000_000;
const alarm = 'history-lost';

export class LostHistory {
  readonly #options: LostHistoryOptions;
  readonly #believedAtMs = new Map<string, number>();
  readonly #arrival: RouterArrival;
  #stopLooking: (() => void) | undefined;
  #startedAtMs = 0;
  #comparedAtMs = 0;
  #looking = false;

  constructor(options: LostHistoryOptions) {
    this.#options = options;
    const { routers, reader, clock } = options;
    this.#arrival = new RouterArrival({ routers, reader, now: () => clock.monotonicMs() });
  }

  /** As leader. */
  start(): void {
    this.stop();
    this.#startedAtMs = this.#options.clock.monotonicMs();
    this.#comparedAtMs = this.#startedAtMs;
    this.#stopLooking = this.#options.clock.every(lookEveryMs, () => void this.look());
  }

  stop(): void {
    this.#stopLooking?.();
    this.#stopLooking = undefined;
    this.#arrival.end();
  }

  /** The reason why a router is not in sync whatever its position says, also while no new timeline may begin. */
  contentsOf({ id, position, isInherited }: Claim): RouterView['contents'] {
    const held = this.#options.reader.position();
    if (held === null) return undefined;
    if (isBeyond(position, held)) return 'differs';
    if (!comparable(position, held)) return undefined;
    const verdict = this.#arrival.verdictOf(id, position.timeline.id);
    if (verdict === 'differs') return verdict;
    return verdict === 'open' && isInherited ? 'checking' : undefined;
  }

  async look(): Promise<void> {
    const { clock, mustWait, barrier, alarms } = this.#options;
    const now = clock.monotonicMs();
    for (const [id, atMs] of this.#believedAtMs) if (now - atMs > believedMs) this.#believedAtMs.delete(id);
    if (this.#believedAtMs.size === 0) alarms.clear(alarm);
    if (this.#looking) return;
    const mayBegin = now - this.#startedAtMs >= firstLookMs && !mustWait();
    this.#looking = true;
    try {
      const doubts = new Set(this.#claims().map((claim) => this.contentsOf(claim)));
      if ((mayBegin && this.#isComparisonDue(now)) || doubts.has('checking')) await this.#compare();
      else this.#arrival.end();
      if (!mayBegin || !doubts.has('differs') || this.#witnesses().length === 0) return;
      // A deposed leader may itself be behind the routers without knowing it.
      await barrier();
      const witnesses = this.#witnesses();
      if (witnesses.length > 0 && this.#stopLooking !== undefined && !mustWait()) this.#begin(witnesses);
    } catch {
      // Without a quorum no timeline can begin; the next look tries again.
    } finally {
      this.#looking = false;
    }
  }

  #claims(): readonly Claim[] {
    return [...(this.#options.routers()?.positions() ?? [])];
  }

  #witnesses(): readonly Claim[] {
    return this.#claims()
      .filter((claim) => this.contentsOf(claim) === 'differs' && !this.#believedAtMs.has(claim.id))
      .slice(0, witnessesMax);
  }

  #isComparisonDue(now: number): boolean {
    if (now - this.#comparedAtMs >= compareEveryMs) this.#comparedAtMs = now;
    if (now - this.#comparedAtMs > compareForMs) return false;
    return this.#claims().some(({ id, position }) => this.#arrival.verdictOf(id, position.timeline.id) !== 'same');
  }

  async #compare(): Promise<void> {
    const { waitingFor } = await this.#arrival.look([]);
    if (waitingFor.length === 0) this.#arrival.end();
  }

  #begin(witnesses: readonly Claim[]): void {
    const { replica, reader, clock } = this.#options;
    const held = reader.position();
    if (held === null) return;
    const timeline = createTimeline([held.timeline, ...witnesses.map(({ position }) => position.timeline)]);
    for (const { id } of witnesses) this.#believedAtMs.set(id, clock.monotonicMs());
    replica.propose(encodeCommand({ type: 'timeline.begin', timeline }), (result) => {
      if (result.ok && result.entry.outcome.type === 'timeline') this.#tell(witnesses, held, timeline.epoch);
      // No timeline began, so these routers may be believed again.
      else for (const { id } of witnesses) this.#believedAtMs.delete(id);
    });
  }

  #tell(witnesses: readonly Claim[], held: Position, epoch: number): void {
    const { alarms, events, log } = this.#options;
    const [first] = witnesses;
    if (first === undefined) return;
    const others = witnesses.length === 1 ? '' : ` and ${witnesses.length - 1} more`;
    const message = `router ${first.id}${others} held changes up to ${formatPosition(first.position)} that this cluster, which stood at ${formatPosition(held)}, does not have: it was started from older copies, or created again. A new timeline began (epoch ${epoch}), and all routers reload the model`;
    alarms.raise(alarm, {
      code: alarm,
      severity: 'warning',
      message,
      remedy:
        'The routers need nothing more. If data is missing in the cluster, restore the newest backup: `quorate restore FILE`.',
    });
    log.warn('history-lost', 'routers held what this cluster does not have; a new timeline began', {
      routers: witnesses.slice(0, 10).map(({ id }) => id),
      epoch,
    });
    // Readers of events treat this like a restore: positions begin anew.
    events.cluster('model.restored', { message });
  }
}

/** Whether this history never reached the position: it is beyond the end, or in another history that is not older. */
export function isBeyond(claimed: Position, held: Position): boolean {
  const { timeline } = held;
  if (claimed.timeline.epoch < timeline.epoch || claimed.timeline.epoch - timeline.epoch > epochStepMax) return false;
  if (claimed.timeline.epoch > timeline.epoch || claimed.timeline.id !== timeline.id) return true;
  return claimed.indexType === held.indexType && claimed.index > held.index;
}
