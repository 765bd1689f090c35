/** What a controller knows about the feature gates, and about everything that can keep one from being raised. */
import type { VersionRange } from '../../../../messaging/wire/protocol.js';
import { isAsked } from '../../../../messaging/wire/schemas/operations.js';
import { isUnderWay, storedOperations } from '../../../model/operations.js';
import { membersOf } from '../../../raft/index.js';
import type { Context } from '../../context/index.js';
import type { StatusBoard } from '../watch/status-board.js';

/** Statuses older than this are ignored, because the member may be restarting with another version. */
export const heardWithinMs = 5_000;

export interface GateFacts {
  readonly raised: readonly string[];
  /** All members of the configuration. */
  readonly members: readonly {
    readonly id: string;
    /** Versions in the member's record; null if the record has none yet. */
    readonly described: VersionRange | null;
    /** Versions in the member's latest status; null if there is no recent status. */
    readonly said: VersionRange | null;
    /** True if the member may still be rolled back to its previous version. */
    readonly isUpgradePending?: boolean;
  }[];
  /** The running operation. `endsAtOnce` is set if it has begun the timeline, and only has to be verified. */
  readonly operation?: { readonly id: string; readonly endsAtOnce?: boolean };
}

/** This reads the records of all operations, which delays writes, so call it only while a gate is not raised. */
export function gatherGateFacts({ storage, clock, nodeId, protocol, config }: Context, board: StatusBoard): GateFacts {
  const { model } = storage;
  const configuration = model.meta()?.configuration;
  const now = clock.monotonicMs();
  const heard = new Map(
    board.all().map(({ status, heardAtMs }) => [status.node, now - heardAtMs <= heardWithinMs ? status : null]),
  );
  const running = storedOperations(model).find(isUnderWay);
  return {
    raised: model.records('gate').map(({ key }) => key),
    members: (configuration === undefined ? [] : membersOf(configuration)).map((id) => ({
      id,
      described: model.record('member', id)?.protocol ?? null,
      said: id === nodeId ? protocol : (heard.get(id)?.protocol ?? null),
      isUpgradePending: (id === nodeId ? config.isUpgradePending?.() : heard.get(id)?.upgradePending) === true,
    })),
    operation: running && { id: running.id, endsAtOnce: !isAsked(running.parameters) },
  };
}
