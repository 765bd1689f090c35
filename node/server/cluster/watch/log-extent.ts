/**
 * Reports how much of the log this controller has, and what silent members last reported about theirs. After a
 * permanent loss of quorum, the operator uses these figures to choose the survivor to recover from.
 */
import type { Held, NodeStatus, SilentMember } from '../../../../messaging/wire/schemas/status.js';
import type { RaftStatus } from '../../../raft/index.js';
import type { Context } from '../../context/index.js';
import type { StatusBoard } from './status-board.js';

export interface LogExtentsDeps {
  readonly board: Pick<StatusBoard, 'all'>;
}

/** A controller counts as away if its status, which it publishes once a second, has been missing for this long. */
const silentAfterMs = 5_000;
/** Maximum number of silent members in a status. Those with the newest logs are listed. */
const silentMax = 16;

export class LogExtents {
  readonly #context: Context;
  readonly #deps: LogExtentsDeps;
  /** Index and time of the last change. They are cached because reading the change may load a large entity. */
  #lastChange: { readonly index: number; readonly at: number | null } = { index: 0, at: null };

  constructor(context: Context, deps: LogExtentsDeps) {
    this.#context = context;
    this.#deps = deps;
  }

  /**
   * Returns the extent of this controller's log. `raft` is the status of the Raft core that uses the log. Without it, the
   * controller is out of service, and only its model counts.
   */
  own(raft: RaftStatus | null): Held | null {
    const { raft: log, model } = this.#context.storage;
    const meta = model.meta();
    if (meta === undefined || meta.position.indexType !== 'raft') return null;
    const entities = Object.values(model.countsByKind()).reduce((sum, count) => sum + count, 0);
    const voters = [...meta.configuration.voters];
    const { index } = meta.position;
    // Do not read the journal of a damaged model.
    if (raft === null)
      return { lastTerm: meta.term, lastIndex: index, commit: index, entities, lastChangeAt: null, voters };
    // Count only stored entries. When the disk is full, the core has entries in memory that a restart would lose.
    const lastIndex = Math.max(log.lastIndex(), meta.position.index);
    const lastTerm = lastIndex === raft.lastIndex ? raft.lastTerm : (log.term(lastIndex) ?? meta.term);
    return {
      lastTerm,
      lastIndex,
      commit: Math.min(raft.commit, lastIndex),
      entities,
      lastChangeAt: this.#lastChangeAt(meta.lastChangeIndex),
      voters,
    };
  }

  silent(own: Pick<NodeStatus, 'node' | 'clusterId' | 'logTimeline'>): SilentMember[] {
    const { clock } = this.#context;
    const { board } = this.#deps;
    const nowMs = clock.monotonicMs();
    return board
      .all()
      .flatMap(({ status, heardAtMs }) => {
        const { node, held, clusterId, logTimeline } = status;
        const isOfThisLog = clusterId === own.clusterId && logTimeline?.id === own.logTimeline?.id;
        const ageMs = nowMs - heardAtMs;
        if (held === null || node === own.node || !isOfThisLog || ageMs < silentAfterMs) return [];
        return [{ ...held, node, heardAt: clock.now() - ageMs }];
      })
      .sort((one, other) => other.lastTerm - one.lastTerm || other.lastIndex - one.lastIndex)
      .slice(0, silentMax);
  }

  #lastChangeAt(index: number): number | null {
    if (index !== this.#lastChange.index) {
      const [change] = index === 0 ? [] : this.#context.storage.model.changesAfter(index - 1, 1);
      this.#lastChange = { index, at: change?.at ?? null };
    }
    return this.#lastChange.at;
  }
}
