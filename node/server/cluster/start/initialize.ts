/**
 * Initialises a blank controller as a new cluster, as a cluster from a snapshot file, or as a standalone controller. In
 * each case, it first listens for an existing cluster with this name, because there must never be two.
 */

import { randomUUID } from 'node:crypto';
import { hostname } from 'node:os';
import { withRegularFile } from '../../../../messaging/files/given-file.js';
import {
  type ClusterContents,
  contentsOf,
  entityCount,
  twoClustersRemedy,
} from '../../../../messaging/rules/health/advise/two-clusters.js';
import { isOfEarlierDirectory } from '../../../../messaging/rules/health/judge/members.js';
import { shellOperands, shellWord } from '../../../../messaging/util/shell-word.js';
import { QuorateError, toQuorateError } from '../../../../messaging/wire/errors.js';
import type { Member as MemberRecord, NodeStatus } from '../../../../messaging/wire/schemas/status.js';
import { createTimeline } from '../../../member/start/timeline.js';
import { initialConfiguration } from '../../../raft/index.js';
import type { InitialState } from '../../../storage/index.js';
import { noteSuccessor, readLineage, supersedes } from '../../../storage/lineage.js';
import type { Requester } from '../../../workflows/engine/control.js';
import type { ControllerConfig } from '../../config.js';
import type { Context } from '../../context/index.js';
import { idTakenOver } from '../watch/data-loss.js';
import { idOfSuccessor, isServed } from '../watch/rival-clusters.js';
import { type ClusterPlan, isUnused } from './cluster-plan.js';
import { inspectForRestore, stateFromFile } from './initialize-from-snapshot.js';
import { leadersElsewhere } from './leaders-elsewhere.js';

/** Coordinates with other controllers that want to start a cluster. */
interface Founders {
  agreeToBeginAlone(listen: () => Promise<void>): Promise<void>;
}

/** How long a controller listens for an existing cluster before it starts a new one. */
const listenMs = 500;
/** How long a starting controller waits for a NATS server that is slow to answer. */
const roundTripMaxMs = 10_000;

/**
 * Starts a new cluster with this controller as the only voter, and returns true.
 *
 * Returns false if the cluster already exists and lists this controller as a member. The controller has then lost its
 * directory, and must be able to come back even if its service definition always passes `--bootstrap`. It starts blank,
 * and the leader sends it the data.
 * @throws QuorateError `cluster-exists`
 */
export async function bootstrap(context: Context, bootstrapper: Founders): Promise<boolean> {
  try {
    await agreeToBegin(context, bootstrapper, '--bootstrap');
  } catch (error) {
    if (error instanceof QuorateError && error.details?.['isMember'] === true) return false;
    throw error;
  }
  const plan = { clusterId: randomUUID(), timeline: createTimeline([]), members: [describeSelf(context)] };
  await beginCluster(context, plan);
  context.log.info('began a new cluster', { clusterId: plan.clusterId });
  return true;
}

/** Writes the initial contents of a founder's storage, which are the same on all founders. */
export async function beginCluster({ config, storage }: Context, plan: ClusterPlan): Promise<void> {
  const { clusterId, timeline, members } = plan;
  await storage.initialise({
    identity: { clusterName: config.cluster, clusterId, nodeId: config.nodeId },
    timeline,
    // The log starts after index 1. Every joining member therefore needs a snapshot, which has the data that is in no
    // entry.
    snapshot: { index: 1, term: 1, configuration: initialConfiguration(members.map(({ id }) => id)) },
    hardState: { term: 1, vote: '', commit: 1 },
    members,
  });
}

/**
 * Starts a new cluster from the file given by `--restore-from`.
 * @throws QuorateError `cluster-exists`, or the error found in the file
 */
export function beginOnSnapshot(context: Context, bootstrapper: Founders): Promise<void> {
  return withRegularFile(context.config.restoreFrom ?? '', (path) => beginOnFile(context, bootstrapper, path));
}

async function beginOnFile(context: Context, bootstrapper: Founders, path: string): Promise<void> {
  const { config, storage, log, clock } = context;
  // Check the file first, so that its faults are reported even if another cluster exists.
  const file = await inspectForRestore(storage, path);
  await agreeToBegin(context, bootstrapper, '--restore-from');
  const state = stateFromFile(file, config.cluster, describeSelf(context), {
    requestedBy: config.nodeId,
    origin: hostname(),
    now: clock.now(),
  });
  await storage.initialise(state);
  const { clusterId } = state.identity;
  log.info('began a new cluster from a snapshot', { clusterId, file: config.restoreFrom, timeline: state.timeline });
}

/**
 * Checks that a running blank controller may begin the successor of a lost cluster from its staged file, and returns the
 * initial state. The checks are those of {@link beginOnSnapshot}.
 * @throws QuorateError `cluster-exists`, `not-found`, or the error found in the file
 */
export async function successorState(
  context: Context,
  bootstrapper: Founders,
  { sha256, name }: { readonly sha256: string; readonly name: string },
  by: Requester & { readonly id: string },
): Promise<InitialState> {
  const { config, storage, clock } = context;
  const staged = storage.stagedRestore(sha256);
  if (staged === null)
    throw new QuorateError('not-found', `${config.nodeId} no longer has ${name}`, { remedy: 'Restore it again.' });
  const file = await inspectForRestore(storage, staged.path);
  if (file.sha256 !== sha256) throw new QuorateError('snapshot-invalid', `another file has replaced ${name}`);
  await agreeToBegin(context, bootstrapper, null);
  return stateFromFile(file, config.cluster, describeSelf(context), { ...by, name, now: clock.now() });
}

/** @throws QuorateError `cluster-exists` */
export async function beginStandalone(context: Context, bootstrapper: Founders): Promise<void> {
  const { config, storage, log } = context;
  await agreeToBegin(context, bootstrapper, '--standalone');
  const clusterId = randomUUID();
  await storage.initialiseStandalone({
    identity: { clusterName: config.cluster, clusterId, nodeId: config.nodeId },
    timeline: createTimeline([]),
    members: [describeSelf(context)],
  });
  log.info('initialised a standalone controller', { clusterId });
}

/**
 * Refuses to start if another cluster with this name is running and this controller may be the one that is wrong,
 * because two leaders would then answer the same requests. The check applies if this controller has no other voters, or
 * if no entry has been added since its cluster was founded.
 *
 * A member of a cluster that has entries and other voters always starts, so that a stray controller cannot keep a
 * cluster down. A single voter without entries gives way even to a cluster that has no quorum.
 *
 * A successor and its predecessor both start. The predecessor stands aside, and its model can still be saved.
 * @throws QuorateError `cluster-exists`
 */
export async function listenIfAlone(context: Context): Promise<void> {
  const { config, storage } = context;
  const meta = storage.model.meta();
  if (meta === undefined) return;
  const isJustBegun = isUnused(meta, storage.raft.lastIndex());
  const isShared = meta.configuration.voters.length > 1;
  if (isShared && !isJustBegun) return;
  const heard = await context.client.collectStatus(listenMs);
  const own = readLineage(storage);
  if (own.supersededBy !== undefined || heard.some((other) => noteSuccessor(storage.raft, other, own))) return;
  const rivals = heard.filter(
    (other) =>
      other.node !== config.nodeId &&
      other.clusterId !== meta.clusterId &&
      other.supersededBy === undefined &&
      !supersedes(own, other) &&
      ((isJustBegun && !isShared) || isServed(other)),
  );
  const rivalId = rivals.find(({ clusterId }) => clusterId !== null)?.clusterId;
  const rival = contentsOf(heard.filter(({ clusterId }) => clusterId === rivalId));
  refuseOthers(config, rivals, () => twoClustersRemedy(rival, ownContents(context, config.nodeId)));
}

/** What the data directory of this starting controller holds. */
function ownContents({ config, storage }: Context, name: string): ClusterContents {
  const isCurrent = storage.raft.lastIndex() <= (storage.model.meta()?.position.index ?? 0);
  const entities = entityCount(storage.model.countsByKind(), isCurrent);
  return { controllers: [name], entities, directory: config.dataDirectory };
}

/**
 * Refuses to start if another process uses this id. Other controllers would treat the two processes as one, and would
 * mistake two single-voter clusters for one cluster.
 *
 * Call this before this controller answers requests, so that NATS reports immediately if there is no responder. A
 * cloned machine may also have the key of the original controller, in which case NATS refuses the request itself.
 * @throws QuorateError `id-in-use`, `nats-refused`
 */
export async function refuseToBeTwin(context: Context): Promise<void> {
  const { config, storage } = context;
  const { nodeId, cluster } = config;
  const isBlank = storage.raft.identity() === null;
  const twin = await askOwnId(context).catch((error: unknown) => {
    if (isBlank && toQuorateError(error).code === 'nats-refused')
      throw new QuorateError(
        'nats-refused',
        `the NATS server does not allow these credentials to be used for the controller ${nodeId}`,
        `Each controller needs its own credentials: \`quorate auth add controller ${shellOperands(nodeId)}\` creates a key, and explains how to use it.`,
      );
    return undefined;
  });
  if (twin === undefined || twin.state === 'stopping') return;
  const { clusterId = null, generation } = storage.raft.identity() ?? {};
  const own = { clusterId, generation, state: storage.raft.removedMark() === null ? 'member' : 'removed' } as const;
  // The other process runs on the old directory of this id, and exits when it receives this controller's status.
  if (isOfEarlierDirectory(twin, own)) return;
  if (isOfEarlierDirectory(own, twin)) throw idTakenOver(config);
  const lineage = readLineage(storage);
  // A controller of a replaced cluster exits in the same way.
  if (supersedes(lineage, twin)) return;
  if (supersedes(twin, lineage) && noteSuccessor(storage.raft, twin, lineage)) throw idOfSuccessor(config);
  throw new QuorateError(
    'id-in-use',
    `another controller named ${cluster}/${nodeId} has been running since ${new Date(twin.startedAt).toISOString()}`,
    isBlank ? {} : { remedy: twinRemedy(context, twin) },
  );
}

/** A directory with data would be refused under another id too, and it may hold more than the running controller. */
function twinRemedy(context: Context, twin: NodeStatus): string {
  const { config, storage } = context;
  if (twin.clusterId === null) return `The running ${twin.node} is blank. Stop it, and start this controller again.`;
  const running = { ...contentsOf([twin]), controllers: [`the running ${twin.node}`] };
  if (twin.clusterId !== storage.raft.identity()?.clusterId)
    return `${twoClustersRemedy(running, ownContents(context, 'this controller'))} Each controller needs its own --id.`;
  const own = storage.model.meta()?.position;
  const other = twin.position;
  if (
    own !== undefined &&
    (other === null || (own.timeline.epoch - other.timeline.epoch || own.index - other.index) > 0)
  )
    return `This directory has newer data than the running ${twin.node}. Stop that controller, keep its directory, and start this one again.`;
  return `If this directory is a copy of that controller's directory, make it blank: \`quorate reset --data-dir ${shellWord(config.dataDirectory)}\`, start it with a new --id, and join it: \`quorate members join ID\`. Otherwise, stop the other controller.`;
}

/**
 * Requests the status of this controller's id. Returns undefined if there is no answer. Silence counts only after a
 * round trip to the NATS server, because on a slow link or a busy machine, the refusal or the answer may still be unread.
 */
async function askOwnId({ client, connection, clock, nodeId }: Context): Promise<NodeStatus | undefined> {
  const silence = Promise.withResolvers<undefined>();
  const cancel = clock.after(listenMs, () => silence.resolve(connection.flush().then(() => undefined)));
  const once = { node: nodeId, timeoutMs: roundTripMaxMs, attemptMs: roundTripMaxMs, retry: false };
  return await Promise.race([client.request('status.get', {}, once), silence.promise]).finally(cancel);
}

/** @throws QuorateError `cluster-exists` with this remedy, if other controllers form a cluster of this name. */
export async function listenForOthers(
  { config, client }: Pick<Context, 'client'> & { readonly config: Pick<ControllerConfig, 'cluster' | 'nodeId'> },
  remedy: string,
  counts: (heard: NodeStatus) => boolean = ({ node }) => node !== config.nodeId,
): Promise<void> {
  refuseOthers(config, (await client.collectStatus(listenMs)).filter(counts), (there) => remedyFor(there, remedy));
}

function refuseOthers(
  config: Pick<ControllerConfig, 'cluster' | 'nodeId'>,
  heard: readonly NodeStatus[],
  remedyOf: (there: readonly NodeStatus[]) => string,
): void {
  const there = heard.filter(({ clusterId }) => clusterId !== null);
  const first = there[0];
  if (first === undefined) return;
  throw new QuorateError(
    'cluster-exists',
    `the cluster ${config.cluster} already exists: ${there.map((status) => status.node).join(', ')} (cluster id ${first.clusterId})`,
    {
      remedy: remedyOf(there),
      details: { isMember: there.some(({ members }) => members.some(({ id }) => id === config.nodeId)) },
    },
  );
}

/** Adapts the advice to join a cluster to the state of that cluster. */
function remedyFor(there: readonly NodeStatus[], joining: string): string {
  if (there.every(({ supersededBy }) => supersededBy !== undefined))
    return 'That cluster was replaced, and answers no requests. Stop its controllers, and try again.';
  return there.some(({ state }) => state === 'standalone')
    ? `The running controller is standalone, so first make it a cluster: \`quorate migrate\`. ${joining}`
    : joining;
}

/** Listens for an existing cluster, and for others that want to begin one now. @throws QuorateError `cluster-exists` */
async function agreeToBegin(context: Context, bootstrapper: Founders, setting: string | null): Promise<void> {
  const join = `join it: quorate members join ${shellOperands(context.config.nodeId)}`;
  const remedy = setting === null ? `Leave it blank, and ${join}` : `Start it without ${setting}, then ${join}`;
  try {
    await bootstrapper.agreeToBeginAlone(async () => {
      // Wait for the full time. NATS reports immediately if no controller answers, but controllers that are just
      // starting answer later.
      const whole = new Promise<void>((resolve) => context.clock.after(listenMs, resolve));
      const [leaders] = await Promise.all([leadersElsewhere(context), listenForOthers(context, remedy), whole]);
      refuseOthers(
        context.config,
        leaders,
        (there) =>
          `It answers only through another NATS server, so first fix the routes: \`quorate check nats\`. ${remedyFor(there, remedy)}`,
      );
    });
  } catch (error) {
    const { code, message, details, remedy: given } = toQuorateError(error);
    // The refusal of `listenForOthers` already has the remedy that fits the other cluster. The default one names no id.
    throw code === 'cluster-exists' &&
      details?.['isSilent'] !== true &&
      (details?.['isMember'] === undefined || given === new QuorateError('cluster-exists').remedy)
      ? new QuorateError('cluster-exists', message, { remedy, details })
      : error;
  }
}

function describeSelf({ config, version, clock, protocol }: Context): MemberRecord {
  return {
    id: config.nodeId,
    name: config.name,
    version,
    protocol,
    addresses: [...config.advertise],
    addedAt: clock.now(),
  };
}
