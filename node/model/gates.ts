/**
 * Feature gates in the replicated state. A gate is raised once, when every member understands the feature behind it,
 * and is never lowered.
 *
 * The leader's check of that condition is not enough. The state machine checks it again, because commands have a
 * definite order only when they are applied. A concurrent join cannot bypass the check: no gate is raised while an
 * operation is running, and a join reads the gates again after its own record is committed.
 */
import { gatesBeyond } from '../../messaging/rules/health/advise/joining.js';
import { baselineGates, type FeatureGate, isFeatureGate, understandsGate } from '../../messaging/wire/feature-gates.js';
import type { VersionRange } from '../../messaging/wire/protocol.js';
import { type Configuration, membersOf } from '../raft/index.js';
import { type GateRaiseCommand, UnappliableEntry } from './commands.js';
import { isUnderWay } from './operations.js';
import type { GateRecord, ModelStore } from './store.js';

export type GateRaise =
  | { readonly ok: true; readonly record: GateRecord; readonly raised: boolean }
  | { readonly ok: false; readonly code: string; readonly message: string };

type Records = Pick<ModelStore, 'records'>;

export interface RaisedGate extends GateRecord {
  readonly gate: string;
}

/** Returns the raised gates, sorted by name. */
export function raisedGates(store: Records): readonly RaisedGate[] {
  return store.records('gate').map(({ key, value }) => ({ gate: key, ...value }));
}

export function isGateRaised(store: Pick<ModelStore, 'record'>, gate: FeatureGate): boolean {
  return store.record('gate', gate) !== undefined;
}

/**
 * Caches which gates are raised, to avoid reading the store each time. A cached result is valid for one timeline,
 * because a model with fewer gates can replace this one only together with a new timeline.
 */
export class GateCache {
  readonly #store: Pick<ModelStore, 'meta' | 'record'>;
  /** The id of the timeline in which each gate was found raised. */
  readonly #raisedIn = new Map<FeatureGate, string | undefined>();
  #baselineIn: string | undefined;

  constructor(store: Pick<ModelStore, 'meta' | 'record'>) {
    this.#store = store;
  }

  isRaised(gate: FeatureGate): boolean {
    const timeline = this.#store.meta()?.position.timeline.id;
    if (timeline !== undefined && this.#raisedIn.get(gate) === timeline) return true;
    if (!isGateRaised(this.#store, gate)) return false;
    this.#raisedIn.set(gate, timeline);
    return true;
  }

  hasBaseline(): boolean {
    const timeline = this.#store.meta()?.position.timeline.id;
    if (timeline !== undefined && this.#baselineIn === timeline) return true;
    if (!baselineGates.every((gate) => this.isRaised(gate))) return false;
    this.#baselineIn = timeline;
    return true;
  }
}

/**
 * Throws if a raised gate is newer than this controller's protocol version. The controller must stop now, because
 * entries that need the gate may arrive at any time.
 */
export function refuseGatesBeyond(store: Records, protocol: VersionRange): void {
  const [first] = gatesBeyond(raisedGates(store), protocol);
  if (first !== undefined) throw gateNotUnderstood(first.gate, first.version, protocol);
}

/**
 * Applies `gate.raise`. Refuses the command if a member does not support the gate, or if an operation is running.
 * @throws UnappliableEntry if this controller does not know the gate
 */
export function raiseGate(
  store: ModelStore,
  command: GateRaiseCommand,
  at: { readonly index: number; readonly configuration: Configuration; readonly protocol: VersionRange },
): GateRaise {
  const { gate, version } = command;
  if (version > at.protocol.max || !isFeatureGate(gate)) throw gateNotUnderstood(gate, version, at.protocol);
  const known = store.record('gate', gate);
  if (known !== undefined) return { ok: true, record: known, raised: false };
  const unable = membersOf(at.configuration).filter((id) => {
    const member = store.record('member', id);
    return member === undefined || !understandsGate(member.protocol, gate);
  });
  if (unable.length > 0) return refuse('gate-closed', `${unable.join(', ')} does not support the feature ${gate}`);
  const running = store.records('operation').find(({ value }) => isUnderWay(value.operation));
  if (running !== undefined) return refuse('operation-running', `the operation ${running.key} is running`);
  const record: GateRecord = { version, index: at.index, at: command.at };
  store.putRecord('gate', gate, record);
  return { ok: true, record, raised: true };
}

function refuse(code: string, message: string): GateRaise {
  return { ok: false, code, message };
}

function gateNotUnderstood(gate: string, version: number, protocol: VersionRange): UnappliableEntry {
  const lack =
    version > protocol.max ? `understands versions up to ${protocol.max}` : 'runs a build without that feature';
  return new UnappliableEntry(
    'newer',
    `the cluster uses the feature ${gate} of protocol version ${version}; this controller ${lack}`,
  );
}
