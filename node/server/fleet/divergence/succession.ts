/**
 * Completes a restore or an adoption for routers that it could not know of. The operator has decided that the routers of
 * the predecessors follow this cluster. But a backup does not record what happened after it was written: its cluster may
 * have reached a higher epoch, or may have been restored once before. The leader adopts such routers when it hears them.
 */

import { randomUUID } from 'node:crypto';
import type { Operation } from '../../../../messaging/wire/schemas/operations.js';
import type { Replica } from '../../../member/replica.js';
import { storedOperations } from '../../../model/operations.js';
import { type ClusterLineage, readLineage } from '../../../storage/lineage.js';
import { fileOfThisCluster } from '../../../workflows/checks/restore.js';
import { adoptRouters } from '../../cluster/operations/adoption-actions.js';
import type { Context } from '../../context/index.js';
import type { RouterService } from '../routers/index.js';
import { clustersOf, type Objection } from '../routers/verification/objections.js';

export interface SuccessionDeps {
  readonly replica: Replica;
  readonly routers: () => Pick<RouterService, 'objections'> | undefined;
  /** Whether another cluster of this name is present, an operation is running, or the baseline is not raised. */
  readonly mustWait: () => boolean;
}

/** Long enough to hear a running cluster to which the routers belong before the first decision. */
const lookEveryMs = 3_000;
/** For this long after the backup of another cluster was restored, any related cluster is taken to be an earlier one. */
const justRestoredMs = 600_000;
/** Each adoption makes all routers reload, so faulty routers must not be able to cause any number of them. */
const adoptionsMax = 3;

export class Succession {
  readonly #context: Context;
  readonly #deps: SuccessionDeps;
  #adoptions = 0;
  #isAdopting = false;
  #stopLooking: (() => void) | undefined;

  constructor(context: Context, deps: SuccessionDeps) {
    this.#context = context;
    this.#deps = deps;
  }

  start(): void {
    this.stop();
    this.#stopLooking = this.#context.clock.every(lookEveryMs, () => void this.#look());
  }

  stop(): void {
    this.#stopLooking?.();
  }

  async #look(): Promise<void> {
    const { storage, log } = this.#context;
    const { replica, mustWait } = this.#deps;
    if (this.#isAdopting || this.#adoptions >= adoptionsMax) return;
    this.#isAdopting = true;
    try {
      const routers = this.#inherited();
      if (routers.length === 0 || mustWait()) return;
      const clusterIds = [...new Set(routers.flatMap(clustersOf))];
      const epoch = routers.reduce((highest, { position }) => Math.max(highest, position.timeline.epoch), 0);
      await adoptRouters({ storage, replica }, { clusterIds, epoch, timelineId: randomUUID() });
      this.#adoptions += 1;
      log.info('began a timeline for the routers of a replaced cluster', { routers: routers.length, clusterIds });
    } catch {
      // Nothing can be committed without a quorum. The next check tries again.
    } finally {
      this.#isAdopting = false;
    }
  }

  #inherited(): readonly Objection[] {
    const { storage, clock } = this.#context;
    const own = readLineage(storage);
    const objections = own.succeeds === undefined ? [] : (this.#deps.routers()?.objections() ?? []);
    if (objections.length === 0) return [];
    const isJustRestored = storedOperations(storage.model).some(
      (operation) => restoresOtherCluster(operation) && Math.abs(clock.now() - operation.startedAt) < justRestoredMs,
    );
    return objections.filter((router) => isInherited(router, own, isJustRestored));
  }
}

function restoresOtherCluster({ parameters, state, findings }: Operation): boolean {
  if (parameters.workflow === 'new-cluster') return true;
  return (
    state === 'done' && findings.some(({ check, outcome }) => check === fileOfThisCluster.name && outcome === 'warn')
  );
}

/** Whether an operator's restore or adoption covers this router, although the router does not follow by itself. */
export function isInherited(
  router: Pick<Objection, 'clusterId' | 'succeeds'>,
  { clusterId, succeeds = [] }: Pick<ClusterLineage, 'clusterId' | 'succeeds'>,
  isJustRestored: boolean,
): boolean {
  const clusters = clustersOf(router);
  // The router belongs to this cluster, or to one that has replaced it.
  if (clusters.some((id) => id === clusterId)) return false;
  if (isJustRestored) return clusters.some((id) => succeeds.includes(id));
  return router.succeeds !== undefined && succeeds.some((id) => id === router.clusterId);
}
