/**
 * On the leader, joins blank controllers that were started with `--bootstrap-expect N` while the cluster has fewer than
 * N voters. It starts the same operation as `quorate members join`, with the same checks and record.
 */
import { randomUUID } from 'node:crypto';
import { toQuorateError } from '../../../../messaging/wire/errors.js';
import type { NodeStatus } from '../../../../messaging/wire/schemas/status.js';
import type { Configuration } from '../../../raft/index.js';
import type { Context } from '../../context/index.js';
import type { OperationService } from '../operations/index.js';
import type { StatusBoard } from '../watch/status-board.js';

export interface LateJoinsDeps {
  readonly board: StatusBoard;
  readonly operations: Pick<OperationService, 'running' | 'start'>;
}

const lookEveryMs = 500;
const freshMs = 3_000;
/** Pause before another attempt, after a join was refused or undone. */
const againAfterMs = 30_000;

export class LateJoins {
  readonly #context: Context;
  readonly #deps: LateJoinsDeps;
  readonly #triedAtMs = new Map<string, number>();
  #stopLooking: (() => void) | undefined;
  #starting = false;

  constructor(context: Context, deps: LateJoinsDeps) {
    this.#context = context;
    this.#deps = deps;
  }

  /** Starts looking for controllers to join. Call this when this controller becomes the leader. */
  start(): void {
    this.stop();
    this.#stopLooking = this.#context.clock.every(lookEveryMs, () => void this.#look());
  }

  stop(): void {
    this.#stopLooking?.();
    this.#stopLooking = undefined;
  }

  async #look(): Promise<void> {
    const { clock, state, storage, nodeId, log } = this.#context;
    const { board, operations } = this.#deps;
    const members = state.now === 'member' ? storage.model.meta()?.configuration : undefined;
    if (this.#starting || members === undefined || operations.running() !== null) return;
    const now = clock.monotonicMs();
    const fresh = board.all().filter(({ heardAtMs }) => now - heardAtMs < freshMs);
    for (const [node, atMs] of this.#triedAtMs) if (now - atMs > againAfterMs) this.#triedAtMs.delete(node);
    const late = fresh.find(({ status }) => isLate(status, members) && !this.#triedAtMs.has(status.node));
    if (late === undefined) return;
    const { node } = late.status;
    this.#triedAtMs.set(node, now);
    this.#starting = true;
    try {
      await operations.start(
        { workflow: 'join', node, role: 'voter' },
        { requestId: randomUUID(), from: nodeId, origin: null },
      );
    } catch (error) {
      const { message, remedy } = toQuorateError(error);
      log.warn('late-join-refused', 'a blank controller that was started with --bootstrap-expect cannot join yet', {
        candidate: node,
        error: message,
        remedy,
      });
    } finally {
      this.#starting = false;
    }
  }
}

/** Whether this blank controller expects more voters than the cluster has. If its id was used before, an operator must decide. */
export function isLate(
  { node, state, clusterId, bootstrapExpect }: NodeStatus,
  { voters, learners, removed }: Configuration,
): boolean {
  const isKnown = voters.includes(node) || learners.includes(node) || removed.includes(node);
  return state === 'blank' && clusterId === null && !isKnown && voters.length < (bootstrapExpect ?? 0);
}
