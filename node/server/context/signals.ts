/**
 * Events inside one controller. They let a part inform others that are built after it. Listeners run at once, in the order in
 * which they were added, and an error in one reaches the sender.
 */
import { EventEmitter } from 'node:events';
import type { Timeline } from '../../../messaging/position.js';
import type { VersionRange } from '../../../messaging/protocol.js';
import type { NodeStatus } from '../../../messaging/schemas/status.js';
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
  /** This cluster begins or ceases to stand aside for another one of its name. */
  rivalsChanged: [];
  /** A linearizable read was answered here: the model is current, and so is the leadership if this controller leads. */
  caughtUp: [];
  /** Another process publishes its status under this controller's id. */
  twinHeard: [status: NodeStatus];
  /** A Raft message came from another log of this cluster. */
  otherLog: [from: string, logTimeline: Timeline, relation: OtherLog];
  /** A Raft message was dropped, because its sender has no protocol version in common with this controller. */
  otherVersion: [from: string, theirs: VersionRange];
  /** This controller has published an event that is not a change of the model. */
  eventPublished: [text: string];
  /** The status is to be published soon. */
  statusChanged: [];
  /** The status is to be published at once. */
  statusDue: [];
}

export class Signals extends EventEmitter<SignalTypes> {}
