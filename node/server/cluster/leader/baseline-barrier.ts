/**
 * Refuses changes until the baseline of feature gates is raised, so that other code outside the state machine need not check
 * these gates individually. Every replicating member understands the baseline features, but the state machine applies an entry
 * differently before their gates are raised: for example, it does not register a key.
 *
 * Members and operations can block a gate, so the barrier never stops a membership change, a recovery, or the end of an
 * operation. Reads, snapshots and routers are also still served.
 */
import { shellOperands } from '../../../../messaging/util/shell-word.js';
import { inOrder } from '../../../../messaging/util/words.js';
import { QuorateError } from '../../../../messaging/wire/errors.js';
import { hasBaseline } from '../../../../messaging/wire/feature-gates.js';
import { peerReleaseMin, peerVersionMin } from '../../../../messaging/wire/protocol.js';
import { GateCache } from '../../../model/index.js';
import type { Context } from '../../context/index.js';
import type { StatusBoard } from '../watch/status-board.js';
import { type GateFacts, gatherGateFacts } from './gate-facts.js';

/**
 * Why the cluster accepts no change, or undefined if it does. The code is `gate-closed` if a member or an operation is
 * in the way, and `behind` if the leader is about to raise the gates. Pure.
 */
export function baselineRefusal({ raised, members, operation }: GateFacts): QuorateError | undefined {
  if (hasBaseline(raised)) return undefined;
  const closed = (cause: string, remedy: string): QuorateError =>
    new QuorateError('gate-closed', `the cluster accepts no changes, because ${cause}`, { remedy });
  // The operation comes first, because no member can be removed while it runs.
  if (operation !== undefined && !operation.endsAtOnce)
    return closed(
      `its features are enabled only after the operation ${operation.id}`,
      `Wait for the operation to end (\`quorate operations\`), or cancel it: \`quorate operations cancel ${shellOperands(operation.id)}\`.`,
    );
  const older = members.filter(({ described, said }) => ((said ?? described)?.max ?? 0) < peerVersionMin);
  const [first] = older;
  if (first !== undefined)
    return closed(
      `${inOrder(older.map(({ id }) => id))} last ran a release before ${peerReleaseMin}`,
      `Start ${first.id} with the version of the other members. If it is gone for good: \`quorate members remove ${shellOperands(first.id)}\`.`,
    );
  const pending = members.flatMap(({ id, isUpgradePending }) => (isUpgradePending ? id : []));
  if (pending.length > 0)
    return closed(
      `its features are not enabled while the upgrade of ${inOrder(pending)} can be taken back`,
      'Make the upgrade final: `quorate deploy finalize --ssh USER`.',
    );
  return new QuorateError('behind', 'the leader is still enabling the features of the cluster', {
    remedy: 'Try again in a few seconds.',
  });
}

export class BaselineBarrier {
  readonly #context: Context;
  readonly #board: StatusBoard;
  readonly #gates: GateCache;

  constructor(context: Context, { board }: { readonly board: StatusBoard }) {
    this.#context = context;
    this.#board = board;
    this.#gates = new GateCache(context.storage.model);
  }

  get isOpen(): boolean {
    return this.#gates.hasBaseline();
  }

  /** A new leader may not have applied the gates yet, so trust a refusal only after a read barrier. */
  refusal(): QuorateError | undefined {
    return this.isOpen ? undefined : baselineRefusal(gatherGateFacts(this.#context, this.#board));
  }
}
