/** The transport between members: NATS in production, and a simulated network in the simulator. */
import type { Lane } from '../../../messaging/wire/subjects.js';
import type { Message } from '../../raft/types.js';

export interface Transport {
  /** Sends a message without waiting. Messages may be lost, duplicated or delayed. */
  send(message: Message): void;
  /** Reopens the connection for entries. Called when entries or their acknowledgements do not arrive. */
  renew?(): void;
  /**
   * Sets the handler for incoming messages. It replaces the previous handler, because a recovery creates a new member.
   */
  receive(handler: (message: Message) => void): void;
  /** Sends a non-Raft request to another controller. Rejects with `timeout`, `no-responders` or the peer's error. */
  request(to: string, verb: PeerVerb, body: Uint8Array, timeoutMs: number): Promise<Uint8Array>;
  /** Sets the handler for requests. An error that it throws is returned to the requester. */
  answer(handler: (from: string, verb: string, body: Uint8Array) => Promise<Uint8Array>): void;
}

export type PeerVerb =
  /** Asks for events that the sender may have missed. */
  | 'history.read'
  /** Asks when the receiver last heard some routers. */
  | 'routers.known'
  | 'host.uninstalled'
  | 'stop.reserve'
  | 'stop.release'
  /** Asks for a description of the snapshot for this follower. */
  | 'snapshot.describe'
  /** Asks for a chunk of that snapshot. */
  | 'snapshot.chunk'
  /**
   * Asks for the state of the receiver's restore file, and tells the receiver which member to fetch it from if it is
   * missing.
   */
  | 'restore.ask'
  /** Tells the receiver to discard a restore file that is no longer needed. */
  | 'restore.discard'
  /** Asks the receiver to back up its model before a restore replaces it. */
  | 'restore.backup'
  /** Asks a controller for the measurements that are checked before it joins. */
  | 'candidate.probe'
  /** Tells a blank controller which cluster it joins. */
  | 'candidate.prepare'
  /** Withdraws the invitation to join. */
  | 'candidate.release'
  /** Tells a blank controller that it is a member that has lost its data, and must receive the log before it votes. */
  | 'member.return'
  /**
   * Asks the receiver to promise not to start another cluster while several blank controllers bootstrap one together.
   */
  | 'bootstrap.promise'
  /** Tells the receiver that all founders have promised, so that it starts the cluster too. */
  | 'bootstrap.begin'
  /** The sender is about to recover as the only voter, and asks the receiver to promise not to do the same. */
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
