/**
 * The Raft core: a pure, synchronous state machine that keeps the log identical on all members. It gives the guarantees
 * of the Raft dissertation (Ongaro 2014), and needs a driver that supplies ticks, messages and a disk. The core never
 * blocks, reads no clock, does no I/O, and gets random numbers only from the function in its options.
 *
 * ## Input
 * `step(message)`, `tick()`, `propose`, `proposeConfChange`, `readIndex`, `transferLeadership`, `installSnapshot`, and
 * the reports `reportUnreachable`, `reportSnapshot`, `persisted`, `applied`.
 *
 * ## Output
 * `ready()` returns one `Ready` at a time. The driver handles it in this order:
 *  1. Send `messages`. They do not claim that anything is stored, so the leader can send appends before its own write.
 *  2. In one transaction, store `snapshot` (which replaces the log and the state machine), then `entries` (deleting any
 *     stored entries from the first of their indexes onward), then `hardState`. Sync if `mustSync` is set. If it is not
 *     set and the Ready has only a `hardState`, the write may be deferred to the next one, because the core learns a
 *     lost commit index again.
 *  3. Call `persisted(ready)`.
 *  4. Send `messagesAfterPersist`. These are votes and replies to appends, which claim that something is stored.
 *  5. Apply `committedEntries` in order, and call `applied(index)`. The state machine must store each entry's effect
 *     and its index in one transaction. For a `configuration` entry, that includes the result of `applyConfChange`.
 *
 * Readies may overlap: the driver may get the next one and send its `messages` while it is still writing an earlier
 * one. But it must store, acknowledge and apply Readies in the order in which the core returned them.
 *
 * A new configuration takes effect in the core when `applied` is called with the index of its entry or a later one.
 *
 * ## Outcome of a proposal
 * A proposal is either rejected, with a `Refusal` that has a code, or accepted at `{ term, index }`. An accepted
 * proposal is committed if the entry applied at that index has that term, and is lost for good if the entry has another
 * term. If a snapshot replaces that part of the log, the outcome is unknown. The result of a forwarded proposal appears
 * in `proposalResults`, as accepted, rejected or unknown.
 *
 * ## The first start
 * The founder of a cluster starts from a snapshot that has the result of `initialConfiguration`. Every other
 * member starts with an empty log and `emptyConfiguration`, and joins through a membership change.
 *
 * ## After a restart
 * Pass the stored hard state and log, and the applied index and configuration of the state machine.
 */

export {
  applyConfChange,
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
