/**
 * On the leader, proposes to raise a feature gate when every member supports the feature, according to both its status
 * and its record in the model. The state machine then decides whether the gate is raised (`node/model/gates.ts`).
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
import { encodeCommand, isUnderWay } from '../../model/index.js';
import { membersOf } from '../../raft/index.js';
import type { Context } from '../context/index.js';
import type { StatusBoard } from '../watch/status-board.js';

export interface GateKeeperDeps {
  readonly replica: Replica;
  readonly board: StatusBoard;
}

/** Statuses older than this are ignored, because the member may be restarting with another version. */
const heardWithinMs = 5_000;
/** Delay before another attempt after a proposal was refused or timed out. */
const againAfterMs = 5_000;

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

/** The first gate that is not raised and that every member understands. Pure. */
export function gateToRaise({ raised, members, operationRunning }: GateFacts): FeatureGate | null {
  if (operationRunning || members.length === 0) return null;
  if (members.some(({ isUpgradePending }) => isUpgradePending === true)) return null;
  const understoodByAll = (gate: FeatureGate): boolean =>
    members.every(({ described, said }) =>
      [described, said].every((range) => range !== null && understandsGate(range, gate)),
    );
  return featureGateNames.find((gate) => !raised.includes(gate) && understoodByAll(gate)) ?? null;
}

export class GateKeeper {
  readonly #context: Context;
  readonly #deps: GateKeeperDeps;
  #proposing = false;
  #notBeforeMs = 0;

  constructor(context: Context, deps: GateKeeperDeps) {
    this.#context = context;
    this.#deps = deps;
  }

  /** Proposes the next gate that can be raised, if there is one. */
  look(): void {
    const { clock, storage, log, events } = this.#context;
    const { replica } = this.#deps;
    if (this.#proposing || clock.monotonicMs() < this.#notBeforeMs) return;
    // Return early if all gates are raised. Gathering the facts reads the records of all operations, which delays
    // writes.
    const raised = storage.model.records('gate').map(({ key }) => key);
    if (featureGateNames.every((name) => raised.includes(name))) return;
    const gate = gateToRaise(this.#facts(raised));
    if (gate === null) return;
    this.#proposing = true;
    const { since: version, summary } = featureGates[gate];
    unlessPaused(replica, storage.model).propose(
      encodeCommand({ type: 'gate.raise', gate, version, at: clock.now() }),
      (result) => {
        this.#proposing = false;
        if (result.ok && result.entry.outcome.type === 'gate') {
          if (!result.entry.outcome.raised) return;
          log.info('raised a feature gate', { gate, version });
          events.cluster('gate.raised', {
            index: result.entry.index,
            message: `all members understand version ${version}: the feature ${gate} is enabled. ${summary}`,
          });
          this.look();
        } else this.#notBeforeMs = clock.monotonicMs() + againAfterMs;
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
