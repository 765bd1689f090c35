/**
 * On the leader, proposes to raise a feature gate when every member supports the feature, according to both its status
 * and its record in the model. The state machine then decides whether the gate is raised (`node/model/gates.ts`).
 * Requests to the leader wait for the gates that are due, so that their outcome does not depend on timing.
 */
import {
  type FeatureGate,
  featureGateNames,
  featureGates,
  understandsGate,
} from '../../../messaging/wire/feature-gates.js';
import type { VersionRange } from '../../../messaging/wire/protocol.js';
import { unlessPaused } from '../../member/callers/pause.js';
import type { Replica } from '../../member/replica.js';
import { encodeCommand, GateCache, isUnderWay } from '../../model/index.js';
import { membersOf } from '../../raft/index.js';
import type { Context } from '../context/index.js';
import type { StatusBoard } from '../watch/status-board.js';

export interface GateKeeperDeps {
  readonly replica: Replica;
  readonly board: StatusBoard;
  /** Whether this leader has applied all entries that earlier leaders have committed. */
  readonly isCurrent: () => boolean;
}

/** Statuses older than this are ignored, because the member may be restarting with another version. */
const heardWithinMs = 5_000;
/** Delay before another attempt after a proposal was refused or timed out. */
const againAfterMs = 5_000;
/** A leader that cannot commit must still answer, so requests wait for gates at most this long. */
export const gateWaitMaxMs = 5_000;

export interface GateFacts {
  readonly raised: readonly string[];
  /** All members of the configuration. */
  readonly members: readonly {
    readonly id: string;
    /** Versions in the member's record; null if the record has none yet. */
    readonly described: VersionRange | null;
    /** Versions in the member's latest status; null if there is no recent status. */
    readonly said: VersionRange | null;
    /** True if the member may still be rolled back to its previous version. */
    readonly isUpgradePending?: boolean;
  }[];
  readonly operationRunning: boolean;
}

/** The gates that are not raised and that every member understands. Pure. */
export function gatesToRaise({ raised, members, operationRunning }: GateFacts): readonly FeatureGate[] {
  if (operationRunning || members.length === 0) return [];
  if (members.some(({ isUpgradePending }) => isUpgradePending === true)) return [];
  const understoodByAll = (gate: FeatureGate): boolean =>
    members.every(({ described, said }) =>
      [described, said].every((range) => range !== null && understandsGate(range, gate)),
    );
  return featureGateNames.filter((gate) => !raised.includes(gate) && understoodByAll(gate));
}

/**
 * Whether a gate will be raised without anybody's help. The leader updates a member's record from its status, and a
 * leader that `isStarting` has yet to hear the statuses of members that are alive. Pure.
 */
export function isGateDue(facts: GateFacts, isStarting: boolean): boolean {
  const members = facts.members.map((member) => {
    const expected = member.said ?? (isStarting ? member.described : null);
    return { ...member, described: expected, said: expected };
  });
  return gatesToRaise({ ...facts, members }).length > 0;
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
    const raised = featureGateNames.filter((gate) => this.#gates.isRaised(gate));
    // Gathering the facts reads the records of all operations, which delays writes.
    const facts = raised.length === featureGateNames.length ? undefined : this.#facts(raised);
    if (facts === undefined || !isGateDue(facts, nowMs - this.#startedAtMs < heardWithinMs)) return this.stop();
    this.#wait ??= this.#beginWait();
    if (this.#proposals > 0 || nowMs < this.#notBeforeMs || !this.#deps.isCurrent()) return;
    const gates = gatesToRaise(facts);
    this.#proposals = gates.length;
    for (const gate of gates) this.#propose(gate);
  }

  /** Lets the waiting requests continue. */
  stop(): void {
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

  #facts(raised: readonly string[]): GateFacts {
    const { storage, clock, nodeId, protocol, config } = this.#context;
    const { board } = this.#deps;
    const configuration = storage.model.meta()?.configuration;
    const now = clock.monotonicMs();
    const heard = new Map(
      board.all().map(({ status, heardAtMs }) => [status.node, now - heardAtMs <= heardWithinMs ? status : null]),
    );
    return {
      raised,
      members: (configuration === undefined ? [] : membersOf(configuration)).map((id) => ({
        id,
        described: storage.model.record('member', id)?.protocol ?? null,
        said: id === nodeId ? protocol : (heard.get(id)?.protocol ?? null),
        isUpgradePending: (id === nodeId ? config.isUpgradePending?.() : heard.get(id)?.upgradePending) === true,
      })),
      operationRunning: storage.model.records('operation').some(({ value }) => isUnderWay(value.operation)),
    };
  }
}
