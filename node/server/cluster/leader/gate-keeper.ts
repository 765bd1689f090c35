/**
 * On the leader, proposes to raise a feature gate when every member supports the feature, according to both its status
 * and its record in the model. The state machine then decides whether the gate is raised (`node/model/gates.ts`).
 * Requests to the leader wait for the gates that are due, so that their outcome does not depend on timing.
 */
import type { QuorateError } from '../../../../messaging/wire/errors.js';
import {
  baselineGates,
  type FeatureGate,
  featureGateNames,
  featureGates,
  understandsGate,
} from '../../../../messaging/wire/feature-gates.js';
import { unlessPaused } from '../../../member/callers/pause.js';
import type { Replica } from '../../../member/replica.js';
import { encodeCommand, GateCache } from '../../../model/index.js';
import type { Context } from '../../context/index.js';
import type { StatusBoard } from '../watch/status-board.js';
import { baselineRefusal } from './baseline-barrier.js';
import { type GateFacts, gatherGateFacts, heardWithinMs } from './gate-facts.js';

export interface GateKeeperDeps {
  readonly replica: Replica;
  readonly board: StatusBoard;
  /** Whether this leader has applied all entries that earlier leaders have committed. */
  readonly isCurrent: () => boolean;
}

/** Delay before another attempt after a proposal was refused or timed out. */
const againAfterMs = 5_000;
/** A leader that cannot commit must still answer, so requests wait for gates at most this long. */
export const gateWaitMaxMs = 5_000;

/**
 * The gates that are not raised and that every member understands. An unreachable member may return with an older version, so
 * it blocks a new gate. It does not block the baseline, because a member without the baseline features could not replicate
 * anyway. Pure.
 */
export function gatesToRaise({ raised, members, operation }: GateFacts): readonly FeatureGate[] {
  if (operation !== undefined || members.length === 0) return [];
  if (members.some(({ isUpgradePending }) => isUpgradePending === true)) return [];
  const understoodByAll = (gate: FeatureGate): boolean =>
    members.every(({ described, said }) =>
      [described, baselineGates.includes(gate) ? (said ?? described) : said].every(
        (range) => range !== null && understandsGate(range, gate),
      ),
    );
  return featureGateNames.filter((gate) => !raised.includes(gate) && understoodByAll(gate));
}

/**
 * Whether a gate will be raised without anybody's help. The leader updates a member's record from its status, and a
 * leader that `isStarting` has yet to hear the statuses of members that are alive. Pure.
 */
export function isGateDue(facts: GateFacts, isStarting: boolean): boolean {
  const members = facts.members.map((member) => {
    const described = member.said ?? member.described;
    return { ...member, described, said: isStarting ? described : member.said };
  });
  const operation = facts.operation?.endsAtOnce ? undefined : facts.operation;
  return gatesToRaise({ ...facts, members, operation }).length > 0;
}

interface Wait {
  /** Undefined once the wait has ended. */
  ended: Promise<void> | undefined;
  end(): void;
}

export class GateKeeper {
  readonly #context: Context;
  readonly #deps: GateKeeperDeps;
  readonly #gates: GateCache;
  readonly #startedAtMs: number;
  #proposals = 0;
  #notBeforeMs = 0;
  /** Set while a gate is due. It stays after the wait has run out of time, so that requests wait only once. */
  #wait: Wait | undefined;

  constructor(context: Context, deps: GateKeeperDeps) {
    this.#context = context;
    this.#deps = deps;
    this.#gates = new GateCache(context.storage.model);
    this.#startedAtMs = context.clock.monotonicMs();
  }

  /** Resolves when the gates that are due have been raised. Undefined if there is nothing to wait for. */
  get whenRaised(): Promise<void> | undefined {
    return this.#wait?.ended;
  }

  /** Proposes all gates that can be raised, so that they need only one write to the disk. */
  look(): void {
    const nowMs = this.#context.clock.monotonicMs();
    if (featureGateNames.every((gate) => this.#gates.isRaised(gate))) return this.stop();
    const facts = gatherGateFacts(this.#context, this.#deps.board);
    const isStarting = nowMs - this.#startedAtMs < heardWithinMs;
    if (!isStarting && this.#deps.isCurrent()) this.#report(baselineRefusal(facts));
    if (!isGateDue(facts, isStarting)) return this.#endWait();
    this.#wait ??= this.#beginWait();
    if (this.#proposals > 0 || nowMs < this.#notBeforeMs || !this.#deps.isCurrent()) return;
    const gates = gatesToRaise(facts);
    this.#proposals = gates.length;
    for (const gate of gates) this.#propose(gate);
  }

  stop(): void {
    this.#report(undefined);
    this.#endWait();
  }

  /** Raises an alarm for as long as a member or an operation keeps the cluster from accepting changes. */
  #report(refusal: QuorateError | undefined): void {
    const { alarms } = this.#context;
    const code = 'gate-closed';
    if (refusal?.code !== code) alarms.clear(code);
    else alarms.raise(code, { code, severity: 'error', message: refusal.message, remedy: refusal.remedy });
  }

  /** Lets the waiting requests continue. */
  #endWait(): void {
    this.#wait?.end();
    this.#wait = undefined;
  }

  #beginWait(): Wait {
    const { promise, resolve } = Promise.withResolvers<void>();
    const end = (): void => {
      cancel();
      wait.ended = undefined;
      resolve();
    };
    const wait: Wait = { ended: promise, end };
    const cancel = this.#context.clock.after(gateWaitMaxMs, end);
    return wait;
  }

  #propose(gate: FeatureGate): void {
    const { clock, storage, log, events } = this.#context;
    const { since: version, summary } = featureGates[gate];
    unlessPaused(this.#deps.replica, storage.model).propose(
      encodeCommand({ type: 'gate.raise', gate, version, at: clock.now() }),
      (result) => {
        this.#proposals -= 1;
        if (!result.ok || result.entry.outcome.type !== 'gate') {
          this.#notBeforeMs = clock.monotonicMs() + againAfterMs;
          return this.#wait?.end();
        }
        if (result.entry.outcome.raised) {
          log.info('raised a feature gate', { gate, version });
          events.cluster('gate.raised', {
            index: result.entry.index,
            message: `all members understand version ${version}: the feature ${gate} is enabled. ${summary}`,
          });
        }
        if (this.#proposals === 0 && this.#deps.isCurrent()) this.look();
      },
    );
  }
}
