/**
 * The model and its state machine: kinds of entities, the commands that change them, and the changes that a command
 * makes. Members that have applied the same entries have the same model and have produced the same outcomes. To
 * guarantee that, this code depends only on a `ModelStore`, and uses no clock, network or random numbers. All of it is
 * synchronous.
 *
 * - `prepare…` (on the leader): request → command, or a refusal that names the invalid field.
 * - `encodeCommand` / `decodeCommand`: command ↔ data of a log entry.
 * - `applyBatch`: committed entries → outcomes, in one transaction with the position.
 * - `beginTimeline`: the only function that begins a timeline.
 */

export * from '../../messaging/wire/kinds/index.js';
export * from './apply.js';
export * from './commands.js';
export { schemaSha256Of } from './config-rules.js';
export type * from './content-store.js';
export * from './contents.js';
export * from './divergences.js';
export { applyEntityCommand, changeTypeOf, valuesSetBy } from './entities.js';
export * from './entity-history.js';
export * from './every-entity.js';
export * from './gates.js';
export * from './hash.js';
export * from './history.js';
export * from './invariant.js';
export * from './journal.js';
export * from './journal-trim.js';
export { keyEntries } from './keys.js';
export { isUnderWay, operationsKeptMax } from './operations.js';
export * from './prepare.js';
export { recoverModel } from './recovery.js';
export * from './restore.js';
export * from './rollout.js';
export * from './rollout-policy.js';
export * from './store.js';
export * from './timeline.js';
export * from './undo.js';
