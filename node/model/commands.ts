/**
 * The commands of the state machine, and their encoding in the log. A command holds everything needed to apply it: the
 * leader that proposes it adds the time, ids and the operator's name, so that every member reaches the same result at
 * any time.
 *
 * An entry's data is one MessagePack array: `[format, type, ...fields]`. `format` is the protocol version that
 * introduced the command, and therefore the lowest version that understands it. A command of a format above 1 is
 * proposed only when a feature gate shows that all members understand it (`gates.ts`). The same applies to `gate.raise`
 * itself. A member that reads an unknown command must stop: if it skipped the command, its model would silently and
 * permanently diverge from the other members' models.
 *
 * Commands that contain entities are written as JSON instead. Stored logs also have entity commands in MessagePack.
 */

import { Decoder, Encoder } from '@msgpack/msgpack';
import { QuorateError } from '../../messaging/wire/errors.js';
import { featureGates } from '../../messaging/wire/feature-gates.js';
import type { Spec } from '../../messaging/wire/kinds/index.js';
import type { Timeline } from '../../messaging/wire/position.js';
import { supportedVersions } from '../../messaging/wire/protocol.js';
import type { HostRegister } from '../../messaging/wire/schemas/hosts.js';
import type { KeyEntry } from '../../messaging/wire/schemas/keys.js';
import type { Entity, EntityPatch } from '../../messaging/wire/schemas/model.js';
import type { Operation } from '../../messaging/wire/schemas/operations.js';
import type { PolicyChange } from '../../messaging/wire/schemas/rollout-policy.js';
import type { RolloutPlan, StagedRollout, StoredPlan } from '../../messaging/wire/schemas/stages.js';
import type { Member } from '../../messaging/wire/schemas/status.js';
import type { Divergence, LostHistoryRecord } from './store.js';

/** Metadata that is attached to every write request. */
export interface Stamp {
  /** The client's request id, which is never reused for another request. A retry uses the same id. */
  readonly requestId: string;
  /** Milliseconds since 1970, by the leader's clock. */
  readonly at: number;
  /** The operator's or controller's name. */
  readonly by: string;
  /**
   * If one operator command makes several changes, the later ones carry the request id of the first change here.
   * Omitted if that id can be derived from `requestId` (see `commandIdOf`). Needs the gate `lasting-journal`.
   */
  readonly partOf?: string;
  /** For the data of a config: the hash of the schema against which the leader validated it. Needs the gate `typed-config`. */
  readonly schemaSha256?: string;
  /** For a write of a staged rollout or of its undo: see `writerOf`. Needs the gate `staged-rollouts`. */
  readonly rollout?: string;
  /** The random id of the proposer's leadership: see `history.ts`. Needs the gate `history-ids`. */
  readonly leadership?: string;
  /**
   * Under a rollout policy: the size of its first stage, and those of the write's routers that are offline. This field and
   * the next need the gate `rollout-policy`.
   */
  readonly fleet?: { readonly limit: number; readonly offline: readonly string[] };
  readonly overridesPolicy?: true;
  /** Set if routers apply the write without waiting for their windows. Needs the gate `windows`. */
  readonly now?: true;
  /** The operator's line for the history. Needs the gate `change-messages`. */
  readonly message?: string | undefined;
  /** The formatted position of the change that this write takes back. Needs the gate `undo-marks`. */
  readonly undoes?: string | undefined;
}

/** The entity that an update or a deletion expects to find. */
export interface Expectation {
  /** The expected version, or null to accept any version. */
  readonly version: number | null;
  /** Distinguishes the entity from a re-created one with the same id and version. Needs the gate `lasting-journal`. */
  readonly createdAt?: number;
}

export type CreateCommand = Stamp & {
  readonly type: 'create';
  readonly kind: string;
  readonly id: string;
  readonly name: string;
  readonly tags: Readonly<Record<string, string>>;
  /** The complete spec, with defaults filled in by the proposer. */
  readonly spec: Readonly<Record<string, unknown>>;
};

export interface UpdateCommand extends Stamp, Expectation {
  readonly type: 'update';
  readonly kind: string;
  readonly id: string;
  readonly patch: EntityPatch;
  /** The config references of a router that the write changes, as in `PlannedWrite`. Needs the gate `parallel-rollouts`. */
  readonly changedConfigs?: readonly string[] | undefined;
}

export interface DeleteCommand extends Stamp, Expectation {
  readonly type: 'delete';
  readonly kind: string;
  readonly id: string;
}

/**
 * Creates an entity with the given version and timestamps. If an identical entity exists, nothing happens, so an
 * interrupted import can be run again at any time.
 */
export type ImportCommand = Stamp & {
  readonly type: 'import';
  readonly entity: Entity;
};

/** Raises a feature gate: see `gates.ts`. */
export interface GateRaiseCommand {
  readonly type: 'gate.raise';
  readonly gate: string;
  /** The protocol version that introduced the feature. */
  readonly version: number;
  /** Milliseconds since 1970, by the leader's clock. */
  readonly at: number;
}

/**
 * Writes the record of an operation if the stored record still has `revision`. Revision 0 means that no record exists.
 */
export interface OperationPutCommand {
  readonly type: 'operation.put';
  readonly revision: number;
  readonly operation: Operation;
}

/** Writes the record of a staged rollout: see `rollout.ts`. Needs the gate `staged-rollouts`. */
export interface RolloutPutCommand {
  readonly type: 'rollout.put';
  readonly rollout: StagedRollout;
  /** The plan if the rollout starts, and otherwise null. A stored plan needs the gate `contents`. */
  readonly plan: RolloutPlan | StoredPlan | null;
}

/** Sets or clears the rollout policy. Needs the gate `rollout-policy`. */
export interface PolicyPutCommand {
  readonly type: 'policy.put';
  readonly change: PolicyChange;
}

/** Begins the bake time of routers that have applied a write in their window. Needs the gate `windows`. */
export interface PolicyAppliedCommand {
  readonly type: 'policy.applied';
  /** The routers, each with the index of the write that it has applied. */
  readonly routers: readonly (readonly [router: string, index: number])[];
  readonly at: number;
}

/** Updates the record of a member, for example after its upgrade. Ignored for a controller that is not a member. */
export interface MemberDescribeCommand {
  readonly type: 'member.describe';
  readonly member: Member;
}

/** Begins a new timeline after this entry, and deletes the journal. Refused unless the epoch is higher. */
export interface TimelineBeginCommand {
  readonly type: 'timeline.begin';
  readonly timeline: Timeline;
}

/** Like {@link TimelineBeginCommand}, but keeps the journal. Needs the gate `lasting-journal`. */
export interface TimelineContinueCommand {
  readonly type: 'timeline.continue';
  readonly timeline: Timeline;
  /** Null, unless a leader of release 0.3.0 began the timeline automatically. */
  readonly lostHistory: LostHistoryRecord | null;
}

/** Merges findings into the records of `divergences.ts`. Needs the gate `history-ids`. */
export interface DivergencePutCommand {
  readonly type: 'divergence.put';
  readonly divergences: readonly Divergence[];
}

/** Lets the routers of these earlier clusters follow this one. Needs the gate `router-adoption`. */
export interface ClusterSucceedCommand {
  readonly type: 'cluster.succeed';
  readonly clusterIds: readonly string[];
}

/** Replaces the entities with those of a file that members have staged, on a new timeline: see `restore.ts`. */
export interface RestoreCommand {
  readonly type: 'model.restore';
  /** Id of the operation that performs the restore. */
  readonly operation: string;
  /** Checksum of the file, in hexadecimal. */
  readonly sha256: string;
  readonly timeline: Timeline;
}

/** Merges entries into the register of keys: see `keys.ts`. Needs the gate `key-register`. */
export interface KeyRecordCommand {
  readonly type: 'key.record';
  readonly entries: readonly KeyEntry[];
  /** For an enrolment, the id of the token or key that authorises it. The command is refused if that was used meanwhile. */
  readonly uses: string | null;
}

/** Merges into the register of hosts of a NATS account. Needs the gate `host-register`. */
export interface HostRecordCommand {
  readonly type: 'host.record';
  readonly account: string;
  readonly added: HostRegister;
}

/** Stores packed blocks: see `contents.ts`. This command and the next need the gate `contents`. */
export interface ContentPutCommand {
  readonly type: 'content.put';
  readonly blocks: readonly Uint8Array[];
  /** Milliseconds since 1970, by the leader's clock. */
  readonly at: number;
}

/** Frees a bounded number of unused blocks. */
export interface ContentCollectCommand {
  readonly type: 'content.collect';
  readonly at: number;
}

/** Has no effect; used as a barrier. */
export interface NoopCommand {
  readonly type: 'noop';
}

export type EntityCommand = CreateCommand | UpdateCommand | DeleteCommand | ImportCommand;
export type Command =
  | EntityCommand
  | OperationPutCommand
  | RolloutPutCommand
  | PolicyPutCommand
  | PolicyAppliedCommand
  | MemberDescribeCommand
  | TimelineBeginCommand
  | TimelineContinueCommand
  | ClusterSucceedCommand
  | DivergencePutCommand
  | GateRaiseCommand
  | RestoreCommand
  | KeyRecordCommand
  | HostRecordCommand
  | ContentPutCommand
  | ContentCollectCommand
  | NoopCommand;

/** The entity that a command changes, and the fields of its spec that the command sets. */
export function subjectOf(command: EntityCommand): Pick<Entity, 'kind' | 'id'> & { readonly spec?: Spec } {
  if (command.type === 'import') return command.entity;
  return command.type === 'update' ? { kind: command.kind, id: command.id, spec: command.patch.spec } : command;
}

/** Thrown when this member cannot apply a committed entry. The member must stop without applying it. */
export class UnappliableEntry extends QuorateError {
  /** `newer`: a newer version wrote the entry, so upgrade this member. `undecodable`: the entry is damaged, or there is a bug. */
  readonly reason: 'newer' | 'undecodable';

  constructor(reason: 'newer' | 'undecodable', message: string, options?: ErrorOptions) {
    super(reason === 'newer' ? 'newer-command' : 'undecodable-command', message, options);
    this.reason = reason;
  }
}

const encoder = new Encoder({ ignoreUndefined: true });
const decoder = new Decoder();
const utf8 = new TextDecoder('utf-8', { fatal: true });
/** The first byte of a JSON array; no MessagePack array begins with it. */
const bracket = 0x5b;

/** The version that introduced the newest of the optional fields of an entity command. */
const entityFormat = featureGates['undo-marks'].since;

/**
 * The data of the log entry that carries this command. Entities are written as JSON, which takes half as long to decode
 * as MessagePack, and preserves a byte order mark, which MessagePack drops from long strings. In JSON, the last element
 * holds the optional fields.
 */
export function encodeCommand(command: Command): Uint8Array {
  switch (command.type) {
    case 'create':
    case 'update':
    case 'delete':
    case 'import':
      return Buffer.from(JSON.stringify([...layOut(command), optionsOf(command)]));
    case 'rollout.put':
      return Buffer.from(JSON.stringify([...layOut(command), {}]));
    default:
      return encoder.encode(layOut(command));
  }
}

function optionsOf(command: EntityCommand): object {
  const { partOf, schemaSha256, rollout, leadership, fleet, overridesPolicy, now, message, undoes } = command;
  const createdAt = 'createdAt' in command ? command.createdAt : undefined;
  const changedConfigs = command.type === 'update' ? command.changedConfigs : undefined;
  return {
    partOf,
    createdAt,
    changedConfigs,
    schemaSha256,
    rollout,
    leadership,
    fleet,
    overridesPolicy,
    now,
    message,
    undoes,
  };
}

const stampOf = ({ requestId, at, by }: Stamp) => [requestId, at, by];

function layOut(command: Command): unknown[] {
  switch (command.type) {
    case 'create':
      return [
        entityFormat,
        'create',
        ...stampOf(command),
        command.kind,
        command.id,
        command.name,
        command.tags,
        command.spec,
      ];
    case 'update':
      return [entityFormat, 'update', ...stampOf(command), command.kind, command.id, command.version, command.patch];
    case 'delete':
      return [entityFormat, 'delete', ...stampOf(command), command.kind, command.id, command.version];
    case 'import':
      return [entityFormat, 'import', ...stampOf(command), command.entity];
    case 'gate.raise':
      return [2, 'gate.raise', command.gate, command.version, command.at];
    case 'operation.put':
      return [1, 'operation.put', command.revision, command.operation];
    case 'rollout.put':
      return [
        featureGates[command.plan && 'contents' in command.plan ? 'contents' : 'staged-rollouts'].since,
        'rollout.put',
        command.rollout,
        command.plan,
      ];
    case 'policy.put':
      return [featureGates['rollout-policy'].since, 'policy.put', command.change];
    case 'policy.applied':
      return [featureGates.windows.since, 'policy.applied', command.routers, command.at];
    case 'key.record':
      return [featureGates['key-register'].since, 'key.record', command.entries, command.uses];
    case 'host.record':
      return [featureGates['host-register'].since, 'host.record', command.account, command.added];
    case 'member.describe':
      return [1, 'member.describe', command.member];
    case 'timeline.begin':
      return [1, 'timeline.begin', command.timeline];
    case 'timeline.continue':
      return [featureGates['lasting-journal'].since, 'timeline.continue', command.timeline, command.lostHistory];
    case 'divergence.put':
      return [featureGates['history-ids'].since, 'divergence.put', command.divergences];
    case 'cluster.succeed':
      return [featureGates['router-adoption'].since, 'cluster.succeed', command.clusterIds];
    case 'model.restore':
      return [restoreFormat, 'model.restore', command.operation, command.sha256, command.timeline];
    case 'content.put':
      return [featureGates.contents.since, 'content.put', command.blocks, command.at];
    case 'content.collect':
      return [featureGates.contents.since, 'content.collect', command.at];
    case 'noop':
      return [1, 'noop'];
  }
}

const restoreFormat = featureGates['model-restore'].since;
/**
 * The MessagePack prefix that identifies a restore command: the header of a five-element array, the format, and the
 * type.
 */
export const restoreMark: Uint8Array = Uint8Array.from([
  0x95,
  restoreFormat,
  0xa0 | 'model.restore'.length,
  ...new TextEncoder().encode('model.restore'),
]);

/**
 * Decodes the command in an entry's data. The fields are not validated again, because every member runs this for every
 * entry, and the leader validated them before proposing the command (`prepare.ts`).
 * @param formatMax the highest format that this controller understands
 * @throws UnappliableEntry
 */
export function decodeCommand(data: Uint8Array, formatMax: number = supportedVersions.max): Command {
  const [format, type, ...fields] = decodeArray(data);
  if (typeof format !== 'number' || typeof type !== 'string')
    throw new UnappliableEntry('undecodable', 'the entry contains no command');
  if (format > formatMax) {
    throw new UnappliableEntry(
      'newer',
      `the log contains a command (${type}) of protocol version ${format}; this controller understands versions up to ${formatMax}`,
    );
  }
  const command = takeUp(type, fields);
  if (command === undefined) throw new UnappliableEntry('undecodable', `the log contains an unknown command: ${type}`);
  const hasOptions = data[0] === bracket && format >= featureGates['lasting-journal'].since;
  return hasOptions ? Object.assign(command, fields.at(-1)) : command;
}

function decodeArray(data: Uint8Array): unknown[] {
  try {
    const decoded: unknown = data[0] === bracket ? JSON.parse(utf8.decode(data)) : decoder.decode(data);
    if (Array.isArray(decoded)) return decoded;
  } catch (error) {
    throw new UnappliableEntry('undecodable', 'the entry is neither MessagePack nor JSON', { cause: error });
  }
  throw new UnappliableEntry('undecodable', 'the entry contains no command');
}

function takeUp(type: string, fields: unknown[]): Command | undefined {
  const [first, at, by, kind, id, ...rest] = fields;
  // The cast is unchecked. `decodeCommand` explains why the decoded fields are trusted.
  const as = <Kind extends Command>(command: unknown): Kind => command as Kind;
  switch (type) {
    case 'create':
      return as<CreateCommand>({
        type,
        requestId: first,
        at,
        by,
        kind,
        id,
        name: rest[0],
        tags: rest[1],
        spec: rest[2],
      });
    case 'update':
      return as<UpdateCommand>({ type, requestId: first, at, by, kind, id, version: rest[0], patch: rest[1] });
    case 'delete':
      return as<DeleteCommand>({ type, requestId: first, at, by, kind, id, version: rest[0] });
    case 'import':
      return as<ImportCommand>({ type, requestId: first, at, by, entity: kind });
    case 'gate.raise':
      return as<GateRaiseCommand>({ type, gate: first, version: at, at: by });
    case 'operation.put':
      return as<OperationPutCommand>({ type, revision: first, operation: at });
    case 'rollout.put':
      return as<RolloutPutCommand>({ type, rollout: first, plan: at });
    case 'policy.put':
      return as<PolicyPutCommand>({ type, change: first });
    case 'policy.applied':
      return as<PolicyAppliedCommand>({ type, routers: first, at });
    case 'key.record':
      return as<KeyRecordCommand>({ type, entries: first, uses: at });
    case 'host.record':
      return as<HostRecordCommand>({ type, account: first, added: at });
    case 'member.describe':
      return as<MemberDescribeCommand>({ type, member: first });
    case 'timeline.begin':
      return as<TimelineBeginCommand>({ type, timeline: first });
    case 'timeline.continue':
      return as<TimelineContinueCommand>({ type, timeline: first, lostHistory: at });
    case 'divergence.put':
      return as<DivergencePutCommand>({ type, divergences: first });
    case 'cluster.succeed':
      return as<ClusterSucceedCommand>({ type, clusterIds: first });
    case 'model.restore':
      return as<RestoreCommand>({ type, operation: first, sha256: at, timeline: by });
    case 'content.put':
      return as<ContentPutCommand>({ type, blocks: first, at });
    case 'content.collect':
      return as<ContentCollectCommand>({ type, at: first });
    case 'noop':
      return { type };
    default:
      return undefined;
  }
}

// --------------------------------------------------------------------------------------------- changes of membership

/** `context` of a membership change: the records of the members that it adds. */
export interface MembershipContext {
  readonly members: readonly Member[];
}

export function encodeMembershipContext(context: MembershipContext): Uint8Array {
  return encoder.encode([1, context.members]);
}

/** @throws UnappliableEntry */
export function decodeMembershipContext(
  data: Uint8Array | undefined,
  formatMax: number = supportedVersions.max,
): MembershipContext {
  // The entry that leaves a joint configuration has no context if the Raft core proposed it automatically.
  if (data === undefined || data.length === 0) return { members: [] };
  const [format, members] = decodeArray(data);
  if (typeof format === 'number' && format > formatMax)
    throw new UnappliableEntry('newer', `the log contains a membership change of format ${format}`);
  return { members: members as readonly Member[] };
}
