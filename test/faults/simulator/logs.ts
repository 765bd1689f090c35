/**
 * The Raft logs that a cluster has had. A simulation begins with one log. When the quorum is lost permanently and a
 * survivor is recovered, a new log begins on a new timeline. Members of the old log may return, and continue it until
 * they learn of the recovery. Each log has its own checker for Raft's invariants, and the answers of its members are
 * checked for linearizability separately.
 *
 * A recovery may lose only the acknowledged writes that the chosen survivor's log lacks. Every write in that log must
 * be in the new model exactly once.
 */
import type { Timeline } from '../../../messaging/wire/position.js';
import type { ModelMeta, ModelStore } from '../../../node/model/index.js';
import { type Configuration, type Index, membersOf, type NodeId } from '../../../node/raft/index.js';
import type { Checker } from './checker.js';
import { type EntityState, entityStateOf } from './client.js';
import type { SimulatedController } from './controller.js';
import { count } from './coverage.js';
import type { LogBefore } from './disk.js';
import type { World } from './world.js';

export interface Log {
  readonly timeline: Timeline;
  readonly checker: Checker;
  /** The recovery that began the log. Undefined for the first log. */
  readonly begun?: Recovery;
}

/** The recovery that began a new log. */
export interface Recovery {
  readonly by: NodeId;
  readonly at: number;
  /** The index at which the new log begins. All its entries come after this index. */
  readonly index: Index;
  readonly parent: Log;
  /** The state of each key that clients write, at the time of the recovery. */
  readonly states: ReadonlyMap<string, EntityState>;
  /**
   * The requests whose outcome the survivor knew, and with which it answers retries. The value is true if that outcome
   * is the only answer that the client can have received.
   */
  readonly inherited: ReadonlyMap<string, boolean>;
}

export function beginFirstLog(checker: Checker, timeline: Timeline, configuration: Configuration): Log {
  checker.begin(1, 1, configuration);
  return { timeline, checker };
}

export interface RecoveredLog {
  readonly by: SimulatedController;
  readonly meta: ModelMeta;
  readonly model: ModelStore;
  readonly before: LogBefore;
  readonly parent: Log;
  readonly checker: Checker;
}

export function beginRecoveredLog(world: World, recovered: RecoveredLog): Log {
  const { by, meta, model, parent, checker } = recovered;
  checkBeginning(world, recovered);
  checkNothingIsLost(world, recovered);
  const { index, timeline } = meta.position;
  checker.begin(index, meta.term, meta.configuration);
  const inherited = new Map<string, boolean>();
  for (const requestId of world.requestIds()) {
    const row = model.outcomeOf(requestId);
    if (row === undefined) continue;
    // If a request was decided both before and after a restore, its client may have received the earlier answer.
    const isAnswer = isCommittedHere(recovered, row.index) && !parent.checker.wasJudgedEarlier(requestId);
    inherited.set(requestId, isAnswer);
    checker.inherit(requestId, row.index, row.type !== 'refused');
  }
  const states = new Map(world.keys.map((key) => [key, entityStateOf(model, key)] as const));
  return { timeline, checker, begun: { by: by.id, at: world.queue.now, index, parent, states, inherited } };
}

/**
 * Checks the start of a recovered log: its epoch is above all others, its term is new, the survivor is the only voter,
 * and all other members are removed.
 */
function checkBeginning(world: World, { by, meta, before, parent }: RecoveredLog): void {
  const wrong = (text: string): void => world.violate('recovery', `${by.id} has gone on alone, and ${text}`);
  const { position, logTimeline, configuration, term } = meta;
  const epochMax = Math.max(parent.checker.epoch, ...world.logs.map(({ checker }) => checker.epoch));
  // The epoch must also exceed that of a restore which the survivor missed, because routers may have followed it.
  if (position.timeline.epoch <= epochMax)
    wrong(`begins epoch ${position.timeline.epoch}; there was ${epochMax} already`);
  if (position.timeline.epoch <= before.meta.position.timeline.epoch) wrong('its timeline is not above the one before');
  if (logTimeline.id !== position.timeline.id) wrong('its log is not told from the old one');
  if (position.index <= before.lastIndex) wrong(`begins at ${position.index}, and its log reached ${before.lastIndex}`);
  if (term <= before.term) wrong(`begins in term ${term}, and has voted in ${before.term}`);
  if (membersOf(configuration).join() !== by.id) wrong(`the members are ${membersOf(configuration).join()}`);
  const former = [...membersOf(before.meta.configuration), ...before.meta.configuration.removed];
  const forgotten = former.filter((id) => id !== by.id && !configuration.removed.includes(id));
  if (forgotten.length > 0) wrong(`${forgotten.join()} may come back as if nothing had been`);
}

/** Every effective write in the survivor's log must be in the new model. */
function checkNothingIsLost(world: World, recovered: RecoveredLog): void {
  const { by, model, before, parent } = recovered;
  const { checker } = parent;
  let lost = 0;
  for (const [requestId, index] of checker.requests) {
    const isHere = isCommittedHere(recovered, index);
    const isMeant = index < (before.stoppedAt ?? Number.POSITIVE_INFINITY) && index > (before.restoredAt ?? 0);
    if (!isHere || !isMeant) lost += 1;
    else if (model.outcomeOf(requestId) === undefined)
      world.violate('recovery', `${by.id} has gone on alone without ${requestId}, which stands at ${index} of its log`);
  }
  count(world.coverage, lost > 0 ? 'recovery: writes were only elsewhere' : 'recovery: nothing was lost');
}

/** Whether the survivor's entry at `index` was the committed one. */
function isCommittedHere({ before, parent: { checker } }: RecoveredLog, index: Index): boolean {
  const term = before.termAt(index);
  return term === 'compacted' || (term !== undefined && term === checker.committedTermAt(index));
}
