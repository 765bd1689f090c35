/** Routers that are only their reports, so that a thousand can be simulated hundreds of times. */

import { healthOfRules } from '../../../../messaging/clients/router/config/rule-health.js';
import { reportOf } from '../../../../messaging/rules/rollout/programs.js';
import type { Applied } from '../../../../messaging/wire/schemas/rollout.js';
import type { Progress } from '../../../../node/server/fleet/routers/index.js';
import type { Random } from '../../../support/random.js';
import { written } from '../../../support/reports.js';
import type { PlayedFleet } from '../../../system/rollouts/played-rollout.js';

export type Effect = 'harmless' | 'direct' | 'indirect';

interface Fault {
  readonly kind: 'restarts' | 'offline' | 'ill' | 'rejects';
  /** The program that is ill, or rejects. */
  readonly type: string;
  readonly atMs: number;
  readonly untilMs?: number;
}

const troubleChance = 0.01;
/** The chance of a whole fleet for a recent loss, for a program that is switched off, and for one that is down. */
const fleetTroubleChance = 0.1;
const silenceShowsMs = 15_000;
const recoveryMs = 15_000;

export class NoisyFleet implements PlayedFleet {
  /** The routers that were well when they got a change, and that it harms, as `TYPE ROUTER`. */
  readonly harmed = new Set<string>();
  readonly #ids: readonly string[];
  readonly #random: Random;
  readonly #harms: ReadonlyMap<
    string,
    { readonly effect: Effect; readonly kind: Fault['kind']; readonly share: number }
  >;
  readonly #faults = new Map<string, Fault>();
  readonly #sessions = new Map<string, Progress['ended']>();
  readonly #dead = new Set<string>();
  readonly #applied = new Map<string, Applied>();
  readonly #begun = new Set<string>();
  /** A further program on each router, which is down. It is switched off if it `isIdle`. */
  #down: { readonly isIdle: boolean } | undefined;

  /**
   * A router's own trouble begins at a random time within `durationMs`, and lasts.
   * @param effects by the type of each program, the effect of its change
   */
  constructor(ids: readonly string[], effects: Readonly<Record<string, Effect>>, durationMs: number, random: Random) {
    this.#ids = ids;
    this.#random = random;
    for (const id of ids.filter(() => random.chance(troubleChance)))
      this.#faults.set(id, {
        kind: random.pick(['restarts', 'offline', 'ill'] as const),
        type: 'web.v1',
        atMs: random.between(1, durationMs),
      });
    const harmOf = (effect: Effect) =>
      effect === 'indirect'
        ? { kind: random.pick(['ill', 'offline'] as const), share: random.pick([1, 0.8]) }
        : { kind: random.pick(['ill', 'offline', 'restarts', 'rejects'] as const), share: random.pick([1, 0.5, 0.2]) };
    this.#harms = new Map(Object.entries(effects).map(([type, effect]) => [type, { effect, ...harmOf(effect) }]));
  }

  /** @param outside the routers that the change does not concern; most of them may have died a moment ago */
  addEarlierTrouble(outside: readonly string[], random: Random): void {
    const drawn = random.next();
    if (drawn < 2 * fleetTroubleChance) this.#down = { isIdle: drawn < fleetTroubleChance };
    if (!random.chance(fleetTroubleChance)) return;
    for (const id of outside.filter(() => random.chance(0.7))) {
      this.#dead.add(id);
      this.#faults.set(id, { kind: 'offline', type: 'web.v1', atMs: silenceShowsMs });
    }
  }

  /** Direct harm hits a share of these routers. Indirect harm hits a share of all others, once the first has the change. */
  give(type: string, routers: readonly string[], nowMs: number): void {
    const { effect = 'harmless', kind = 'ill', share = 0 } = this.#harms.get(type) ?? {};
    const others = this.#begun.has(type) ? [] : this.#ids.filter((id) => !routers.includes(id));
    this.#begun.add(type);
    for (const id of { harmless: [], direct: routers, indirect: others }[effect].filter(() =>
      this.#random.chance(share),
    )) {
      if (this.#dead.has(id) || this.#faultOf(id, nowMs) !== undefined) continue;
      this.#faults.set(id, { kind, type, atMs: nowMs + this.#random.between(1_000, 30_000) });
      this.harmed.add(`${type} ${id}`);
    }
  }

  /** A router that has gone offline does not get the undo. */
  undo(type: string, nowMs: number): void {
    for (const [id, fault] of this.#faults)
      if (this.harmed.has(`${type} ${id}`) && fault.kind !== 'offline')
        this.#faults.set(id, { ...fault, untilMs: nowMs + recoveryMs });
  }

  reports(nowMs: number, isWanted = (_id: string) => true): Progress[] {
    return this.#ids.filter(isWanted).map((id) => {
      const { kind: fault, type = '' } = this.#faultOf(id, nowMs) ?? {};
      if ((fault === 'restarts' || fault === 'offline') && !this.#sessions.has(id)) {
        const cause = fault === 'offline' ? 'offline' : 'restarted';
        this.#sessions.set(id, [{ cause, incarnation: 1, position: written, from: written, until: written }]);
      }
      return {
        id,
        position: written,
        applied: reportOf({
          applied: this.#applied.getOrInsertComputed(`${fault} ${type}`, () => this.#reportWith(fault, type)),
        }),
        presence: fault === 'offline' ? 'offline' : 'online',
        isSilent: fault === 'offline',
        ended: this.#sessions.get(id) ?? [],
        heardAt: this.#dead.has(id) ? -1 : nowMs,
      };
    });
  }

  #reportWith(fault: Fault['kind'] | undefined, faulty: string): Applied {
    const rejected =
      fault === 'rejects' ? [{ kind: 'config', id: faulty, version: 2, reason: 'bad', final: true }] : [];
    const changed = [...this.#harms.keys()].map((type) => ({
      ...{ types: [type], isIdle: false, health: { healthy: fault !== 'ill' || type !== faulty } },
      rejects: type === faulty ? rejected.map(({ id }) => id) : [],
    }));
    const rules = [
      ...changed,
      ...(this.#down ? [{ types: ['vpn.v1'], health: { healthy: false }, ...this.#down }] : []),
    ];
    const configTypes = rules.flatMap(({ types }) => types);
    return { position: written, rejected, rejectedCount: rejected.length, configTypes, ...healthOfRules(rules) };
  }

  #faultOf(id: string, nowMs: number): Fault | undefined {
    const fault = this.#faults.get(id);
    return fault !== undefined && fault.atMs <= nowMs && nowMs < (fault.untilMs ?? Infinity) ? fault : undefined;
  }
}
