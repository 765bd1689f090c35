/**
 * Events inside one controller. They let a component notify components that are constructed after it. Listeners run
 * synchronously, in the order in which they were added, and an exception in a listener propagates to the emitter.
 */
import { EventEmitter } from 'node:events';
import type { Timeline } from '../../../messaging/wire/position.js';
import type { VersionRange } from '../../../messaging/wire/protocol.js';
import type { NodeStatus } from '../../../messaging/wire/schemas/status.js';
import type { AppliedEntry } from '../../member/replica.js';
import type { OtherLog } from '../../member/transport/other-log.js';
import type { Leadership } from '../../raft/index.js';

export interface SignalTypes {
  /** An error has stopped the member, or must stop the controller. */
  failed: [error: unknown];
  /** The cluster has removed this member. */
  removed: [by: string];
  /** A recovery elsewhere has replaced this member's log. */
  leftBehind: [by: string, logTimeline: Timeline];
  snapshotInstalled: [index: number];
  applied: [entries: readonly AppliedEntry[]];
  leadership: [leadership: Leadership];
  /** This cluster starts or stops standing aside for another cluster with the same name. */
  rivalsChanged: [];
  /**
   * A linearizable read has completed on this controller. Its model is therefore current, and if it is the leader, its
   * leadership is confirmed.
   */
  caughtUp: [];
  /** Another process publishes its status under this controller's id. */
  twinHeard: [status: NodeStatus];
  /** A Raft message came from another log of this cluster. */
  otherLog: [from: string, logTimeline: Timeline, relation: OtherLog];
  /** A Raft message was dropped, because its sender has no protocol version in common with this controller. */
  otherVersion: [from: string, theirs: VersionRange];
  /** This controller has published an event that is not a change of the model. */
  eventPublished: [text: string];
  /** The status has changed, and should be published soon. */
  statusChanged: [];
  /** The status must be published immediately. */
  statusDue: [];
}

export class Signals extends EventEmitter<SignalTypes> {}
