/**
 * Carries messages between members over NATS, in two lanes on two connections. It drops and counts messages that cannot be
 * decoded, that belong to another cluster, or that come from an earlier incarnation of the sender.
 */

import type { Msg, NatsConnection, Subscription } from '../../../messaging/nats/connection.js';
import { answerOk, answerRefused, requestPeer } from '../../../messaging/nats/requests/peer-request.js';
import { toQuorateError } from '../../../messaging/wire/errors.js';
import type { Timeline } from '../../../messaging/wire/position.js';
import { supportedVersions, type VersionRange } from '../../../messaging/wire/protocol.js';
import {
  decodeRaftMessage,
  encodeRaftMessage,
  type RaftEnvelope,
  type RaftWireMessage,
} from '../../../messaging/wire/raft-codec.js';
import { isOwnInbox, type Lane, subjectRest, subjectsOf, subjectToken } from '../../../messaging/wire/subjects.js';
import type { Message } from '../../raft/types.js';
import { Backlog } from './backlog.js';
import { laneOf, type PeerVerb, type Transport } from './index.js';
import { type OtherLog, otherLogOf } from './other-log.js';

export interface NatsTransportOptions {
  readonly control: NatsConnection;
  readonly bulk: NatsConnection;
  readonly cluster: string;
  readonly nodeId: string;
  readonly incarnation: () => number;
  /** Protocol versions of this controller; default: all that this build understands. */
  readonly protocol?: VersionRange;
  /**
   * The cluster id. Null if this controller belongs to no cluster; it then neither sends nor receives Raft messages.
   */
  readonly clusterId: () => string | null;
  /** The timeline in which this controller's log began; null if it has no log. */
  readonly logTimeline: () => Timeline | null;
  /** Called when a message was dropped because it belongs to another log of the same cluster. */
  readonly onOtherLog: (from: string, logTimeline: Timeline, relation: OtherLog) => void;
  /** Called when a message was dropped because the controllers share no protocol version. */
  readonly onOtherVersion: (from: string, protocol: VersionRange) => void;
}

/** Maximum unsent bytes per lane. Further messages are dropped, and Raft retransmits them. */
const pendingBytesMax = 16 * 1024 * 1024;

export class NatsTransport implements Transport {
  readonly #options: NatsTransportOptions;
  readonly #subjects;
  readonly #subscriptions: Subscription[] = [];
  readonly #lanes: Readonly<Record<Lane, NatsConnection>>;
  readonly #backlogs: Readonly<Record<Lane, Backlog>>;
  /** Subjects by peer and lane, so that they are not built for each message. */
  readonly #sendSubjects = new Map<string, string>();
  readonly #incarnations = new Map<string, number>();
  #lastAppend: { readonly content: string; readonly bytes: Uint8Array } = { content: '', bytes: new Uint8Array() };
  /** Messages dropped, by reason. */
  readonly dropped: Record<string, number> = {};
  #handler: (message: Message) => void = () => undefined;
  #receiving = false;
  sent = 0;
  received = 0;

  constructor(options: NatsTransportOptions) {
    this.#options = options;
    this.#subjects = subjectsOf(options.cluster);
    this.#lanes = { control: options.control, bulk: options.bulk };
    this.#backlogs = { control: new Backlog(options.control), bulk: new Backlog(options.bulk) };
  }

  send(message: Message): void {
    const clusterId = this.#options.clusterId();
    if (clusterId === null) return;
    const lane = laneOf(message);
    const backlog = this.#backlogs[lane];
    if (backlog.bytes > pendingBytesMax) return this.#drop('backlog');
    const payload = this.#encode(clusterId, message);
    try {
      this.#lanes[lane].publish(this.#sendSubject(message.to, lane), payload);
      backlog.add(payload.length);
      this.sent += 1;
    } catch {
      // The connection is closed or draining, or the message exceeds max_payload. Raft treats this as a lost message.
      this.#drop('not-sent');
    }
  }

  /**
   * Encodes a message. The leader usually sends the same entries to each follower in turn, so the last encoding is
   * reused.
   */
  #encode(clusterId: string, message: Message): Uint8Array {
    const { incarnation, logTimeline, protocol = supportedVersions } = this.#options;
    const envelope = {
      protocol,
      clusterId,
      incarnation: incarnation(),
      logTimeline: logTimeline(),
      message: toWire(message),
    };
    if (message.type !== 'append' || message.entries.length === 0) return encodeRaftMessage(envelope);
    // Within a term, a leader's log has one entry at each index, so these fields identify the bytes.
    const { term, prevIndex, prevTerm, commit, entries, toGeneration } = message;
    const content = `${clusterId} ${toGeneration} ${term} ${prevIndex} ${prevTerm} ${commit} ${entries.length} ${entries.at(-1)?.term}`;
    if (this.#lastAppend.content !== content) this.#lastAppend = { content, bytes: encodeRaftMessage(envelope) };
    return this.#lastAppend.bytes;
  }

  receive(handler: (message: Message) => void): void {
    this.#handler = handler;
    if (this.#receiving) return;
    this.#receiving = true;
    for (const lane of ['control', 'bulk'] as const) {
      const callback = (error: unknown, message: Msg): void => {
        if (error !== null) return;
        const decoded = this.#decode(message);
        if (decoded === undefined) return;
        this.received += 1;
        this.#handler(decoded);
      };
      this.#subscriptions.push(
        this.#lanes[lane].subscribe(this.#subjects.raftTo(this.#options.nodeId, lane), { callback }),
      );
    }
  }

  async request(to: string, verb: PeerVerb, body: Uint8Array, timeoutMs: number): Promise<Uint8Array> {
    const subject = this.#subjects.peer(to, this.#options.nodeId, verb);
    return requestPeer(this.#options.bulk, subject, body, { what: `the request ${verb} to ${to}`, timeoutMs });
  }

  answer(handler: (from: string, verb: string, body: Uint8Array) => Promise<Uint8Array>): void {
    const callback = (error: unknown, message: Msg): void => {
      if (error !== null) return;
      const from = subjectToken(message.subject, 2);
      if (!isOwnInbox(this.#subjects, message.reply, ['controller'], from)) return this.#drop('reply');
      handler(from, subjectRest(message.subject, 3), message.data).then(
        (body) => respond(message, answerOk, body),
        (failure: unknown) =>
          respond(message, answerRefused, new TextEncoder().encode(JSON.stringify(toQuorateError(failure).toWire()))),
      );
    };
    this.#subscriptions.push(this.#options.bulk.subscribe(this.#subjects.peerTo(this.#options.nodeId), { callback }));
  }

  renew(): void {
    // Ignore errors: a connection that is already closed, draining or lost needs no reconnect.
    this.#options.bulk.reconnect().catch(() => undefined);
  }

  /** Bytes on each lane that the NATS server has not received yet. */
  backlogBytes(): Readonly<Record<Lane, number>> {
    const { control, bulk } = this.#backlogs;
    return { control: control.bytes, bulk: bulk.bytes };
  }

  /** Stops receiving. The connections stay open, and must be closed by their owner. */
  close(): void {
    for (const subscription of this.#subscriptions) subscription.unsubscribe();
    this.#subscriptions.length = 0;
  }

  #decode(message: Msg): Message | undefined {
    const from = subjectToken(message.subject, 2);
    // A sender publishes an empty message to test its permissions, so count it separately from undecodable messages.
    if (message.data.length === 0) return this.#drop('trial');
    const { nodeId, protocol, onOtherVersion } = this.#options;
    const decoded = decodeRaftMessage(message.data, from, nodeId, protocol);
    if (decoded === 'undecodable') return this.#drop(decoded);
    const clusterId = this.#options.clusterId();
    if (clusterId === null || decoded.clusterId !== clusterId) return this.#drop('other-cluster');
    if ('message' in decoded) return this.#judge(from, decoded);
    if (decoded.isRefused) onOtherVersion(from, decoded.protocol);
    return this.#drop('unsupported-version');
  }

  #judge(from: string, envelope: RaftEnvelope): Message | undefined {
    const { logTimeline } = envelope;
    const relation = otherLogOf(this.#options.logTimeline(), logTimeline);
    if (relation !== undefined && logTimeline !== null) {
      this.#options.onOtherLog(from, logTimeline, relation);
      return this.#drop('other-log');
    }
    // Each generation of an id has its own incarnation numbers.
    const { generation = 0 } = envelope.message;
    const sender = generation === 0 ? from : `${from}.${generation}`;
    if (envelope.incarnation < (this.#incarnations.get(sender) ?? 0)) return this.#drop('earlier-incarnation');
    this.#incarnations.set(sender, envelope.incarnation);
    return fromWire(envelope.message, envelope.incarnation);
  }

  #drop(reason: string): undefined {
    this.dropped[reason] = (this.dropped[reason] ?? 0) + 1;
    return undefined;
  }

  #sendSubject(to: string, lane: Lane): string {
    const key = `${to}.${lane}`;
    let subject = this.#sendSubjects.get(key);
    if (subject === undefined) {
      subject = this.#subjects.raft(to, this.#options.nodeId, lane);
      this.#sendSubjects.set(key, subject);
    }
    return subject;
  }
}

/** Converts a message of the core to its wire form. The two forms differ only in the reply to a forwarded proposal. */
function toWire(message: Message): RaftWireMessage {
  return message as RaftWireMessage;
}

function fromWire(message: RaftWireMessage, incarnation: number): Message {
  if (message.type === 'proposeReply' && message.result.ok) {
    return {
      ...message,
      incarnation,
      result: { ok: true, term: message.result.term ?? 0, index: message.result.index },
    };
  }
  return { ...message, incarnation } as Message;
}

function respond(message: Msg, first: number, body: Uint8Array): void {
  const answer = new Uint8Array(body.length + 1);
  answer[0] = first;
  answer.set(body, 1);
  message.respond(answer);
}
