/** The transport between members: NATS in production, and a simulated network in the simulator. */
import type { Lane } from '../../../messaging/subjects.js';
import type { Message } from '../../raft/types.js';

export interface Transport {
  /** Sends a message without waiting. Messages may be lost, repeated or late. */
  send(message: Message): void;
  /** Opens a new connection for entries, because entries or their answers do not arrive. */
  renew?(): void;
  /** Sets the receiver of messages and replaces the previous one: a controller that recovers begins a new member. */
  receive(handler: (message: Message) => void): void;
  /** Asks one other controller something that is not Raft. Rejects with `timeout`, `no-responders` or the other's refusal. */
  request(to: string, verb: PeerVerb, body: Uint8Array, timeoutMs: number): Promise<Uint8Array>;
  /** Sets the handler of requests. An error that it throws becomes the refusal for the asker. */
  answer(handler: (from: string, verb: string, body: Uint8Array) => Promise<Uint8Array>): void;
}

export type PeerVerb =
  /** Asks for events that the sender may have missed. */
  | 'history.read'
  /** Asks for a description of the snapshot for this follower. */
  | 'snapshot.describe'
  /** Asks for a chunk of it. */
  | 'snapshot.chunk'
  /** Asks for the state of the file for a restore, and to fetch it from another member if it is missing. */
  | 'restore.ask'
  /** Discards the file, when it is not needed any more. */
  | 'restore.discard'
  /** Measures a candidate before it joins. */
  | 'candidate.probe'
  /** Tells a blank controller which cluster it joins. */
  | 'candidate.prepare'
  /** Takes back the invitation to join. */
  | 'candidate.release'
  /** Tells a blank controller that it is a member that lost its data, so that it receives the log before it votes. */
  | 'member.return'
  /** Several blank controllers begin a cluster: asks for a promise not to begin another one meanwhile. */
  | 'bootstrap.promise'
  /** All have promised, so the receiver begins the cluster, too. */
  | 'bootstrap.begin'
  /** The sender is about to recover alone: asks for a promise not to do the same. */
  | 'recovery.claim'
  /** Asks whether the receiver knows that it was removed. */
  | 'membership.ask';

/** The lane of a message. Heartbeats, votes and reads never wait behind entries and snapshots. */
export function laneOf(message: Message): Lane {
  switch (message.type) {
    case 'append':
    case 'appendReply':
    case 'propose':
    case 'proposeReply':
    case 'snapshot':
      return 'bulk';
    default:
      return 'control';
  }
}
