/**
 * The Raft core: a pure, synchronous state machine that keeps the log identical on all members. It gives the guarantees of
 * the Raft dissertation (Ongaro 2014), and needs a driver that supplies ticks, messages and a disk. The core never waits,
 * reads no clock, does no I/O, and takes random numbers only from the function in its options.
 *
 * ## What goes in
 * `step(message)`, `tick()`, `propose`, `proposeConfChange`, `readIndex`, `transferLeadership`, `installSnapshot`, and the
 * reports `reportUnreachable`, `reportSnapshot`, `persisted`, `applied`.
 *
 * ## What comes out
 * `ready()` gives one `Ready` at a time. The driver does, in this order:
 *  1. sends `messages` (they promise nothing, so the leader can send its appends before its own write);
 *  2. stores, in one transaction: `snapshot` (whole, in place of log and state machine), then `entries` (deleting whatever
 *     the store holds at or after the first of them), then `hardState`; with a sync when `mustSync`, without need for one
 *     otherwise (the core learns a lost commit index again, so the driver may even leave a Ready that holds only a
 *     `hardState` and has `mustSync === false` to the next write);
 *  3. calls `persisted(ready)`;
 *  4. sends `messagesAfterPersist` (votes and answers to appends, which promise that something is stored);
 *  5. applies `committedEntries` in order, each together with its index (and, for `configuration`, the configuration it
 *     leads to: `applyConfChange`) in one transaction of the state machine, and calls `applied(index)`.
 * Readies may overlap: the driver may take the next one and send its `messages` while it writes an earlier one. But it must
 * store, acknowledge and apply Readies in the order in which the core gave them.
 * A configuration takes effect in the core when `applied` passes its entry.
 *
 * ## Outcome of a proposal
 * A proposal is refused (a value with a code) or accepted at `{ term, index }`. An accepted proposal is committed when the
 * entry applied at that index has that term, and lost for good when it has another term. If a snapshot replaces that part of
 * the log, the outcome is unknown. A forwarded proposal ends in `proposalResults` as accepted, refused, or unknown.
 *
 * ## The first start
 * The founder of a cluster stores the result of `bootstrapLog`, with a blank state machine, and starts. Every other member
 * starts with an empty log and `emptyConfiguration`, and joins by a change of membership.
 *
 * ## After a restart
 * Pass the stored hard state and log, and the applied index and configuration of the state machine.
 */

export {
  applyConfChange,
  bootstrapLog,
  emptyConfiguration,
  generationOf,
  generationToJoin,
  initialConfiguration,
  isJoint,
  isLearner,
  isNodeId,
  isRemoved,
  isVoter,
  membersOf,
  votersOf,
  withGeneration,
} from './configuration.js';
export { unknownLogEnd } from './data-loss.js';
export { InvariantViolation } from './invariant.js';
export { Raft } from './raft.js';
export { defaultLimits } from './state.js';
export * from './types.js';
