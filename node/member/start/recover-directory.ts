/**
 * Runs a recovery on the directory of a stopped controller. The start-up table decides whether it is allowed, and
 * storage performs it.
 */

import { softwareVersion } from '../../../messaging/version.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import type { Position } from '../../../messaging/wire/position.js';
import {
  contentsOf,
  type DirectoryFacts,
  type DirectoryLock,
  inspectDirectory,
  openStorage,
  type Recovered,
  type RecoverRequest,
} from '../../storage/index.js';
import { decideStart } from './decide-start.js';
import { createTimelineUnasked } from './timeline.js';

/** The owner as given by the operator, for a directory that has lost its log and with it the record of its owner. */
export interface GivenOwner {
  readonly cluster: string | undefined;
  readonly node: string | undefined;
  /** The operator confirms the recovery even though this controller was removed. */
  readonly fromRemoved: boolean;
}

/** Describes the directory of a surviving controller from which recovery is possible. */
export interface RecoverableDirectory {
  readonly cluster: string;
  readonly node: string;
  readonly position: Position;
  readonly lastIndex: number;
  readonly lastTerm: number;
  readonly commit: number;
  readonly voters: readonly string[];
  readonly isRemoved: boolean;
}

/**
 * Checks that the directory can be recovered, and describes it.
 * @throws QuorateError the refusal from the start-up table, such as `removed`, `damaged` or `ambiguous-state`
 */
export function examineForRecovery(facts: DirectoryFacts, given: GivenOwner): RecoverableDirectory {
  const contents = contentsOf(facts);
  const node = given.node ?? contents.node;
  const cluster = given.cluster ?? contents.cluster;
  const { meta } = facts.model;
  const { removed } = facts.raft;
  if (removed?.leftBehindBy !== undefined)
    throw new QuorateError('removed', `A recovery left ${node} behind: the cluster has continued without its data.`, {
      remedy:
        'If `quorate status` shows a leader, make it blank with `quorate reset --data-dir DIR`, and join it again. Otherwise, keep the directory. If no member is left, save it with `quorate snapshot save FILE --data-dir DIR`, and run `quorate bootstrap --recover-from FILE`.',
    });
  const isRemoved = removed !== null || meta?.configuration.removed.includes(node ?? '') === true;
  const asMember = given.fromRemoved ? { ...facts, raft: { ...facts.raft, removed: null } } : facts;
  const outcome = decideStart(asMember, {
    clusterName: cluster ?? 'unknown',
    nodeId: node ?? 'unknown',
    bootstrap: false,
    restoreFrom: null,
    recover: true,
  });
  if (outcome.outcome === 'refuse') throw new QuorateError(outcome.code, outcome.found, { remedy: outcome.remedy });
  if (outcome.outcome !== 'recover' || meta === null)
    throw new QuorateError('not-a-member', `The data directory ${facts.directory} contains nothing to recover.`);
  if (node === null || cluster === null) {
    throw new QuorateError(
      'invalid-config',
      `The data directory ${facts.directory} does not record which controller and cluster it belongs to.`,
      'Give the id of the controller with --id, and the name of its cluster with --owner-cluster.',
    );
  }
  const { lastIndex, lastTerm, hardState } = facts.raft;
  const { position, term, configuration } = meta;
  return {
    cluster,
    node,
    position,
    lastIndex: Math.max(lastIndex, position.index),
    lastTerm: Math.max(lastTerm, term),
    commit: Math.max(hardState.commit, position.index),
    voters: configuration.voters,
    isRemoved,
  };
}

/**
 * Recovers the directory, or leaves it unchanged on failure. A controller started on it then leads a single-member
 * cluster.
 */
export async function recoverDirectory(
  lock: DirectoryLock,
  given: GivenOwner & Pick<RecoverRequest, 'record' | 'onStep'> & { readonly now: () => number },
): Promise<Recovered> {
  const { directory } = lock;
  const facts = inspectDirectory(directory, { lockedByUs: true });
  const { cluster, node, position } = examineForRecovery(facts, given);
  const storage = openStorage({ directory, lock, clusterName: cluster, nodeId: node, softwareVersion, now: given.now });
  try {
    return await storage.recover({
      clusterName: cluster,
      nodeId: node,
      timeline: createTimelineUnasked([position.timeline]),
      leftBehind: [],
      fromRemoved: given.fromRemoved,
      now: given.now(),
      onStep: given.onStep,
      record: given.record,
    });
  } finally {
    storage.close();
  }
}
