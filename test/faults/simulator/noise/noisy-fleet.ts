/** Routers that are only their reports, so that a thousand can be simulated hundreds of times. */

import { healthOfRules } from '../../../../messaging/clients/router/config/rule-health.js';
import { reportOf } from '../../../../messaging/rules/rollout/programs.js';
import type { Applied } from '../../../../messaging/wire/schemas/rollout.js';
import type { Progress } from '../../../../node/server/routers/index.js';
import type { Random } from '../../../support/random.js';
import { written } from '../../../support/reports.js';

export type Effect = 'harmless' | 'direct' | 'indirect';

interface Fault {
  readonly kind: 'restarts' | 'offline' | 'ill' | 'rejects';
  readonly atMs: number;
}

const troubleChance = 0.01;
/** The chance of a whole fleet for a recent loss, for a program that is switched off, and for one that is down. */
const fleetTroubleChance = 0.1;
const silenceShowsMs = 15_000;
const rejection = { kind: 'config', id: 'web', version: 2, reason: 'bad', final: true };
const well: Applied = {
  position: written,
  rejected: [],
  rejectedCount: 0,
  configTypes: ['web.v1'],
  health: { healthy: true },
};
const ill: Applied = { ...well, health: { healthy: false } };
const rejecting: Applied = { ...well, rejected: [rejection], rejectedCount: 1 };

/** Adds a second program, which is down. It is switched off if its rule `isIdle`. */
const withSecondProgram = (applied: Applied, isIdle: boolean): Applied => ({
  ...applied,
  configTypes: ['web.v1', 'vpn.v1'],
  ...healthOfRules([
    { types: ['web.v1'], health: applied.health, isIdle: false, rejects: applied.rejected.map(({ id }) => id) },
    { types: ['vpn.v1'], health: { healthy: false }, isIdle },
  ]),
});
const reportsWith = (isIdle: boolean) => ({
  well: withSecondProgram(well, isIdle),
  ill: withSecondProgram(ill, isIdle),
  rejecting: withSecondProgram(rejecting, isIdle),
});

export class NoisyFleet {
  /** The routers that were well when they got the change, and that it harms. */
  readonly harmed = new Set<string>();
  readonly #ids: readonly string[];
  readonly #random: Random;
  readonly #effect: Effect;
  readonly #harm: { readonly kind: Fault['kind']; readonly share: number };
  readonly #faults = new Map<string, Fault>();
  readonly #sessions = new Map<string, Progress['ended']>();
  readonly #dead = new Set<string>();
  #applied = { well, ill, rejecting };
  #hasBegun = false;

  /** A router's own trouble begins at a random time within `durationMs`, and lasts. */
  constructor(ids: readonly string[], effect: Effect, durationMs: number, random: Random) {
    this.#ids = ids;
    this.#random = random;
    this.#effect = effect;
    for (const id of ids.filter(() => random.chance(troubleChance)))
      this.#faults.set(id, {
        kind: random.pick(['restarts', 'offline', 'ill'] as const),
        atMs: random.between(1, durationMs),
      });
    this.#harm =
      effect === 'indirect'
        ? { kind: random.pick(['ill', 'offline'] as const), share: random.pick([1, 0.8]) }
        : { kind: random.pick(['ill', 'offline', 'restarts', 'rejects'] as const), share: random.pick([1, 0.5, 0.2]) };
  }

  /** @param outside the routers that the change does not concern; most of them may have died a moment ago */
  addEarlierTrouble(outside: readonly string[], random: Random): void {
    const drawn = random.next();
    if (drawn < 2 * fleetTroubleChance) this.#applied = reportsWith(drawn < fleetTroubleChance);
    if (!random.chance(fleetTroubleChance)) return;
    for (const id of outside.filter(() => random.chance(0.7))) {
      this.#dead.add(id);
      this.#faults.set(id, { kind: 'offline', atMs: silenceShowsMs });
    }
  }

  /** Direct harm hits a share of these routers. Indirect harm hits a share of all others, once the first has the change. */
  give(routers: readonly string[], nowMs: number): void {
    const others = this.#hasBegun ? [] : this.#ids.filter((id) => !routers.includes(id));
    const exposed = { harmless: [], direct: routers, indirect: others }[this.#effect];
    this.#hasBegun = true;
    for (const id of exposed.filter(() => this.#random.chance(this.#harm.share))) {
      if (this.#dead.has(id) || this.#faultOf(id, nowMs) !== undefined) continue;
      this.#faults.set(id, { kind: this.#harm.kind, atMs: nowMs + this.#random.between(1_000, 30_000) });
      this.harmed.add(id);
    }
  }

  reports(nowMs: number, isWanted = (_id: string) => true): Progress[] {
    return this.#ids.filter(isWanted).map((id) => {
      const fault = this.#faultOf(id, nowMs);
      if ((fault === 'restarts' || fault === 'offline') && !this.#sessions.has(id)) {
        const cause = fault === 'offline' ? 'offline' : 'restarted';
        this.#sessions.set(id, [{ cause, incarnation: 1, position: written, from: written, until: written }]);
      }
      return {
        id,
        position: written,
        applied: reportOf({
          applied: this.#applied[fault === 'ill' ? 'ill' : fault === 'rejects' ? 'rejecting' : 'well'],
        }),
        presence: fault === 'offline' ? 'offline' : 'online',
        isSilent: fault === 'offline',
        ended: this.#sessions.get(id) ?? [],
        heardAt: this.#dead.has(id) ? -1 : nowMs,
      };
    });
  }

  #faultOf(id: string, nowMs: number): Fault['kind'] | undefined {
    const fault = this.#faults.get(id);
    return fault !== undefined && fault.atMs <= nowMs ? fault.kind : undefined;
  }
}
