/**
 * Encodes Raft messages for the wire. Each message is a MessagePack array that can be decoded without earlier messages:
 *
 * `[needs, min, max, clusterId, incarnation, logTimeline, kind, term, ...fields]`
 *
 * `raftLayouts` below lists the kinds and their fields. `needs` is the lowest protocol version that understands the
 * message, and `min` to `max` are the versions that the sender understands. Members of different versions can replicate
 * as long as their ranges overlap. The first four fields never change, so that an older member can still report the
 * cluster and versions of a sender whose message it rejects. The sender and receiver are not in the array: they are
 * tokens of the subject, which NATS permissions enforce. Decoding a malformed message returns a failure value, and
 * never throws.
 *
 * If the id of the sender or of the receiver was readmitted after a removal, `generation, toGeneration` follow the
 * fields.
 *
 * Rules for later versions:
 * - A new field is appended to its kind, after the generations. It must be optional, and older members ignore it.
 * - A new kind is appended to the table. It needs the new protocol version, and is sent only to members that support
 *   that version.
 */
import { Decoder, Encoder } from '@msgpack/msgpack';
import type { Timeline } from './position.js';
import { agreeVersion, supportedVersions, type VersionRange } from './protocol.js';

/** The protocol version that the current Raft messages need. It is raised only when their meaning changes. */
export const raftMessagesNeed = 1;

/** A log entry: a command for the model, a membership change, or the empty entry that a new leader appends first. */
export type WireEntry =
  | { readonly type: 'normal'; readonly term: number; readonly index: number; readonly data: Uint8Array }
  | { readonly type: 'configuration'; readonly term: number; readonly index: number; readonly change: WireConfChange }
  | { readonly type: 'empty'; readonly term: number; readonly index: number };

export interface WireConfChange {
  readonly changes: readonly {
    readonly type: 'addVoter' | 'addLearner' | 'remove' | 'update';
    readonly id: string;
    /** With `addLearner`: the id belonged to a removed member, and is readmitted with the next generation number. */
    readonly readmit?: true;
  }[];
  readonly transition: 'auto' | 'joint-implicit' | 'joint-explicit' | 'leave-joint';
  readonly context?: Uint8Array;
}

/**
 * The last known incarnation of a member, and the term and index that it last voted in or acknowledged. This is
 * `KnownPast` of the Raft core.
 */
interface WirePast {
  readonly id: string;
  readonly generation?: number | undefined;
  readonly life: number;
  readonly before: number;
  readonly term: number;
  readonly index: number;
  readonly isSilent?: true | undefined;
}

interface WireReadContext {
  readonly leader: string;
  readonly term: number;
  readonly round: number;
}

/** Types of fields, by the names that the layouts use. */
interface FieldTypes {
  count: number;
  flag: boolean;
  /** A flag that a later version added. It is absent instead of false. */
  mark: true | undefined;
  text: string;
  entries: readonly WireEntry[];
  bytesList: readonly Uint8Array[];
  readContext: WireReadContext | undefined;
  /** This field and the next may be absent. */
  pasts: readonly WirePast[] | undefined;
  owed: { readonly life: number; readonly index: number } | undefined;
  outcome: WireOutcome;
}

/**
 * The result of a forwarded proposal or read: a log index and possibly its term, or an error with the leader's id if
 * that is known.
 */
export type WireOutcome =
  | { readonly ok: true; readonly term?: number; readonly index: number }
  | { readonly ok: false; readonly code: string; readonly message: string; readonly leader?: string };

type FieldType = keyof FieldTypes;
type Layout = readonly (readonly [name: string, type: FieldType])[];

/**
 * The fields of each kind, in their order on the wire. New kinds must be appended, because a kind's number is its
 * position in this table.
 */
export const raftLayouts = {
  preVote: [
    ['lastIndex', 'count'],
    ['lastTerm', 'count'],
    ['commit', 'count'],
    ['commitTerm', 'count'],
    ['pasts', 'pasts'],
  ],
  preVoteReply: [
    ['granted', 'flag'],
    ['commit', 'count'],
    ['commitTerm', 'count'],
    ['pasts', 'pasts'],
  ],
  vote: [
    ['lastIndex', 'count'],
    ['lastTerm', 'count'],
    ['transfer', 'flag'],
    ['commit', 'count'],
    ['commitTerm', 'count'],
    ['pasts', 'pasts'],
  ],
  voteReply: [
    ['granted', 'flag'],
    ['commit', 'count'],
    ['commitTerm', 'count'],
  ],
  append: [
    ['prevIndex', 'count'],
    ['prevTerm', 'count'],
    ['commit', 'count'],
    ['entries', 'entries'],
  ],
  appendReply: [
    ['rejected', 'flag'],
    ['index', 'count'],
    ['hintIndex', 'count'],
    ['hintTerm', 'count'],
  ],
  heartbeat: [
    ['commit', 'count'],
    ['readContext', 'readContext'],
    ['pasts', 'pasts'],
    ['owed', 'owed'],
  ],
  heartbeatReply: [
    ['readContext', 'readContext'],
    ['full', 'mark'],
    ['isDoubtful', 'mark'],
  ],
  snapshot: [
    ['index', 'count'],
    ['snapshotTerm', 'count'],
  ],
  timeoutNow: [],
  propose: [
    ['proposalId', 'text'],
    ['data', 'bytesList'],
  ],
  proposeReply: [
    ['proposalId', 'text'],
    ['result', 'outcome'],
  ],
  readIndex: [['requestId', 'text']],
  readIndexReply: [
    ['requestId', 'text'],
    ['result', 'outcome'],
  ],
  transferLeadership: [['target', 'text']],
  removed: [['index', 'count']],
} as const satisfies Record<string, Layout>;

export type RaftMessageKind = keyof typeof raftLayouts;

/** The types of the fields that a message may leave out. */
type AddedType = 'mark' | 'pasts' | 'owed';
type FieldsOf<L extends Layout> = {
  readonly [F in L[number] as F[1] extends AddedType ? never : F[0]]: FieldTypes[F[1]];
} & {
  readonly [F in L[number] as F[1] extends AddedType ? F[0] : never]?: FieldTypes[F[1]];
};

/** A decoded message: sender, receiver, term, and the fields of its kind. */
export type RaftWireMessage = {
  [K in RaftMessageKind]: {
    readonly type: K;
    readonly from: string;
    readonly to: string;
    readonly term: number;
    readonly generation?: number;
    readonly toGeneration?: number;
  } & FieldsOf<(typeof raftLayouts)[K]>;
}[RaftMessageKind];

export interface RaftEnvelope {
  /** Protocol versions that the sender understands. */
  readonly protocol: VersionRange;
  readonly clusterId: string;
  readonly incarnation: number;
  /** The timeline with which the sender's log began; null while the sender has none. On the wire `[id, epoch]`. */
  readonly logTimeline: Timeline | null;
  readonly message: RaftWireMessage;
}

/** A message whose protocol version this build does not understand. */
export interface UnsupportedRaftMessage {
  readonly clusterId: string;
  /** Protocol versions that the sender understands. */
  readonly protocol: VersionRange;
  /** True if the sender's version range does not overlap with ours, so none of its messages can be understood. */
  readonly isRefused: boolean;
}

const kinds = Object.keys(raftLayouts) as readonly RaftMessageKind[];
const kindNumbers: ReadonlyMap<string, number> = new Map(kinds.map((kind, number) => [kind, number]));
const headerLength = 8;

/**
 * Limits for the decoder, so that a malicious message cannot allocate much memory. NATS itself limits messages by
 * `max_payload`.
 */
const bytesMax = 8 * 1024 * 1024;
const itemsMax = 65_536;

const encoder = new Encoder({ ignoreUndefined: true });
const decoder = new Decoder({
  maxStrLength: 65_536,
  maxBinLength: bytesMax,
  maxArrayLength: itemsMax,
  maxMapLength: 0,
  maxExtLength: 0,
});

/** Encodes a message without `message.from` and `message.to`, which are part of the subject. */
export function encodeRaftMessage(envelope: RaftEnvelope): Uint8Array {
  const { message, protocol } = envelope;
  const { generation = 0, toGeneration = 0 } = message;
  const values: unknown[] = [
    raftMessagesNeed,
    protocol.min,
    protocol.max,
    envelope.clusterId,
    envelope.incarnation,
    envelope.logTimeline === null ? null : [envelope.logTimeline.id, envelope.logTimeline.epoch],
    kindNumbers.get(message.type),
    message.term,
  ];
  for (const [name, type] of raftLayouts[message.type] as Layout) {
    values.push(pack(type, (message as unknown as Record<string, unknown>)[name]));
  }
  if (generation + toGeneration > 0) values.push(generation, toGeneration);
  return encoder.encode(values);
}

/**
 * Decodes a message. Never throws.
 * @param from the sender, from the subject
 * @param to the receiver, from the subject
 * @param ours the protocol versions that the receiver understands
 */
export function decodeRaftMessage(
  bytes: Uint8Array,
  from: string,
  to: string,
  ours: VersionRange = supportedVersions,
): RaftEnvelope | UnsupportedRaftMessage | 'undecodable' {
  let values: unknown;
  try {
    values = decoder.decode(bytes);
  } catch {
    return 'undecodable';
  }
  if (!Array.isArray(values) || values.length < headerLength) return 'undecodable';
  const [needs, min, max, clusterId, incarnation, timeline, kindNumber, term] = values as unknown[];
  if (!isCount(needs) || !isCount(min) || !isCount(max) || typeof clusterId !== 'string') return 'undecodable';
  const protocol = { min, max };
  const isRefused = agreeVersion(ours, protocol) === null;
  if (isRefused || needs > ours.max) return { clusterId, protocol, isRefused };
  const type = isCount(kindNumber) ? kinds[kindNumber] : undefined;
  const logTimeline = unpackTimeline(timeline);
  if (type === undefined || !isCount(incarnation) || !isCount(term) || logTimeline === malformed) return 'undecodable';
  const message: Record<string, unknown> = { type, from, to, term };
  let place = headerLength;
  for (const [name, fieldType] of raftLayouts[type] as Layout) {
    const field = unpack(fieldType, values[place]);
    if (field === malformed) return 'undecodable';
    message[name] = field;
    place += 1;
  }
  const [generation, toGeneration] = [values[place], values[place + 1]] as unknown[];
  if (isCount(generation) && isCount(toGeneration)) Object.assign(message, { generation, toGeneration });
  return { protocol, clusterId, incarnation, logTimeline, message: message as unknown as RaftWireMessage };
}

// ------------------------------------------------------------------------------------------------------------- the fields

const malformed = Symbol('malformed');
type Malformed = typeof malformed;

const entryNumbers = { empty: 0, normal: 1, configuration: 2 } as const;
const changeTypes = ['addVoter', 'addLearner', 'remove', 'update'] as const;
/** A readmission has its own type number, so that an older version cannot mistake it for a plain `addLearner`. */
const readmitNumber = 4;
const transitions = ['auto', 'joint-implicit', 'joint-explicit', 'leave-joint'] as const;

function pack(type: FieldType, value: unknown): unknown {
  switch (type) {
    case 'entries':
      return (value as readonly WireEntry[]).map(packEntry);
    case 'readContext': {
      const context = value as WireReadContext | undefined;
      return context === undefined ? null : [context.leader, context.term, context.round];
    }
    case 'pasts':
      return (value as readonly WirePast[] | undefined)?.map(packPast) ?? null;
    case 'owed': {
      const owed = value as FieldTypes['owed'];
      return owed === undefined ? null : [owed.life, owed.index];
    }
    case 'outcome': {
      const outcome = value as WireOutcome;
      return outcome.ok
        ? [true, outcome.term ?? null, outcome.index]
        : [false, outcome.code, outcome.message, outcome.leader ?? null];
    }
    case 'mark':
      return value ?? null;
    case 'count':
    case 'flag':
    case 'text':
    case 'bytesList':
      return value;
  }
}

function unpack(type: FieldType, value: unknown): unknown {
  switch (type) {
    case 'count':
      return isCount(value) ? value : malformed;
    case 'flag':
      return typeof value === 'boolean' ? value : malformed;
    case 'mark':
      return value === true ? value : undefined;
    case 'text':
      return typeof value === 'string' ? value : malformed;
    case 'entries':
      return unpackList(value, unpackEntry);
    case 'bytesList':
      return unpackList(value, (item) => (item instanceof Uint8Array ? item : malformed));
    case 'readContext': {
      if (value === null || value === undefined) return undefined;
      if (!Array.isArray(value)) return malformed;
      const [leader, term, round] = value as unknown[];
      return typeof leader === 'string' && isCount(term) && isCount(round) ? { leader, term, round } : malformed;
    }
    case 'pasts':
      return value === null || value === undefined ? undefined : unpackList(value, unpackPast);
    case 'owed': {
      if (value === null || value === undefined) return undefined;
      const [life, index] = Array.isArray(value) ? (value as unknown[]) : [];
      return isCount(life) && isCount(index) ? { life, index } : malformed;
    }
    case 'outcome':
      return unpackOutcome(value);
  }
}

function unpackList<T>(value: unknown, unpackItem: (item: unknown) => T | Malformed): readonly T[] | Malformed {
  if (!Array.isArray(value)) return malformed;
  const items: T[] = [];
  for (const each of value as unknown[]) {
    const item = unpackItem(each);
    if (item === malformed) return malformed;
    items.push(item as T);
  }
  return items;
}

function packPast({ id, generation = 0, life, before, term, index, isSilent }: WirePast): unknown {
  if (generation > 0) return [id, life, before, term, index, isSilent === true, generation];
  return isSilent ? [id, life, before, term, index, true] : [id, life, before, term, index];
}

function unpackPast(value: unknown): WirePast | Malformed {
  const [id, life, before, term, index, isSilent, generation] = Array.isArray(value) ? (value as unknown[]) : [];
  return typeof id === 'string' && isCount(life) && isCount(before) && isCount(term) && isCount(index)
    ? {
        id,
        life,
        before,
        term,
        index,
        ...(isSilent === true && { isSilent }),
        ...(isCount(generation) && { generation }),
      }
    : malformed;
}

/** `[type, term, index]`, followed by the command (see node/model/commands.ts) or the change of membership. */
function packEntry(entry: WireEntry): unknown {
  switch (entry.type) {
    case 'empty':
      return [entryNumbers.empty, entry.term, entry.index];
    case 'normal':
      return [entryNumbers.normal, entry.term, entry.index, entry.data];
    case 'configuration':
      return [entryNumbers.configuration, entry.term, entry.index, packConfChange(entry.change)];
  }
}

function unpackEntry(value: unknown): WireEntry | Malformed {
  if (!Array.isArray(value)) return malformed;
  const [number, term, index, content] = value as unknown[];
  if (!isCount(term) || !isCount(index)) return malformed;
  switch (number) {
    case entryNumbers.empty:
      return { type: 'empty', term, index };
    case entryNumbers.normal:
      return content instanceof Uint8Array ? { type: 'normal', term, index, data: content } : malformed;
    case entryNumbers.configuration: {
      const change = unpackConfChange(content);
      return change === malformed ? malformed : { type: 'configuration', term, index, change };
    }
    default:
      return malformed;
  }
}

function packConfChange(change: WireConfChange): unknown {
  const changes = change.changes.map((each) => [
    each.readmit ? readmitNumber : changeTypes.indexOf(each.type),
    each.id,
  ]);
  return [transitions.indexOf(change.transition), changes, change.context ?? null];
}

function unpackConfChange(value: unknown): WireConfChange | Malformed {
  if (!Array.isArray(value)) return malformed;
  const [transitionNumber, packed, context] = value as unknown[];
  const transition = isCount(transitionNumber) ? transitions[transitionNumber] : undefined;
  const changes = unpackList<WireConfChange['changes'][number]>(packed, (item) => {
    if (!Array.isArray(item)) return malformed;
    const [typeNumber, id] = item as unknown[];
    if (typeNumber === readmitNumber && typeof id === 'string') return { type: 'addLearner', id, readmit: true };
    const type = isCount(typeNumber) ? changeTypes[typeNumber] : undefined;
    return type === undefined || typeof id !== 'string' ? malformed : { type, id };
  });
  if (transition === undefined || changes === malformed) return malformed;
  if (context === null || context === undefined) return { changes, transition };
  return context instanceof Uint8Array ? { changes, transition, context } : malformed;
}

function unpackOutcome(value: unknown): WireOutcome | Malformed {
  if (!Array.isArray(value)) return malformed;
  const [ok, first, second, leader] = value as unknown[];
  if (ok === true) {
    if (!isCount(second)) return malformed;
    if (first === null || first === undefined) return { ok, index: second };
    return isCount(first) ? { ok, term: first, index: second } : malformed;
  }
  if (ok !== false || typeof first !== 'string' || typeof second !== 'string') return malformed;
  return typeof leader === 'string'
    ? { ok, code: first, message: second, leader }
    : { ok, code: first, message: second };
}

function unpackTimeline(value: unknown): Timeline | null | Malformed {
  if (value === null) return null;
  if (!Array.isArray(value)) return malformed;
  const [id, epoch] = value as unknown[];
  return typeof id === 'string' && isCount(epoch) ? { id, epoch } : malformed;
}

function isCount(value: unknown): value is number {
  return typeof value === 'number' && Number.isSafeInteger(value) && value >= 0;
}
