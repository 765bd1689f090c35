/**
 * Begins a history on a controller without one: as a new cluster, as a cluster from a snapshot file, or standalone. Each way
 * first listens for an existing cluster of this name, because there must never be a second one beside it.
 */
import { randomUUID } from 'node:crypto';
import { hostname } from 'node:os';
import { QuorateError, toQuorateError } from '../../../messaging/errors.js';
import { isOfEarlierDirectory } from '../../../messaging/health/members.js';
import type { Member as MemberRecord, NodeStatus } from '../../../messaging/schemas/status.js';
import { shellOperands, shellWord } from '../../../messaging/text/shell-word.js';
import { createTimeline } from '../../member/start/timeline.js';
import { initialConfiguration } from '../../raft/index.js';
import type { ControllerConfig } from '../config.js';
import type { Context } from '../context/index.js';
import { idTakenOver } from '../watch/data-loss.js';
import { isServed } from '../watch/rival-clusters.js';
import type { Bootstrapper } from './bootstrap-expect.js';
import { type ClusterPlan, isUnused } from './cluster-plan.js';
import { inspectForRestore, stateFromFile } from './initialize-from-snapshot.js';

/** Asks other controllers that want to begin a cluster. */
type Founders = Pick<Bootstrapper, 'agreeToBeginAlone'>;

/** How long a controller that wants to begin a cluster listens for one that is there already. */
const listenMs = 500;

/**
 * False where the cluster is there and counts this controller among its members: its directory was lost, and a service that always
 * passes `--bootstrap` must bring it back all the same. It starts blank, and the leader fills it up.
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

/** The first contents of a founder's storage, the same on all founders. */
export async function beginCluster({ config, storage }: Context, plan: ClusterPlan): Promise<void> {
  const { clusterId, timeline, members } = plan;
  await storage.initialise({
    identity: { clusterName: config.cluster, clusterId, nodeId: config.nodeId },
    timeline,
    // The log begins after index 1, so that every joining member takes a snapshot with the data that no entry holds.
    snapshot: { index: 1, term: 1, configuration: initialConfiguration(members.map(({ id }) => id)) },
    hardState: { term: 1, vote: '', commit: 1 },
    members,
  });
}

/** @throws QuorateError `cluster-exists`, and whatever is wrong with the file */
export async function beginOnSnapshot(context: Context, bootstrapper: Founders): Promise<void> {
  const { config, storage, log, clock } = context;
  // Check the file first, so that its faults are reported even if another cluster exists.
  const file = await inspectForRestore(storage, config.restoreFrom ?? '');
  await agreeToBegin(context, bootstrapper, '--restore-from');
  const state = stateFromFile(file, config.cluster, describeSelf(context), {
    requestedBy: config.nodeId,
    origin: hostname(),
    now: clock.now(),
  });
  await storage.initialise(state);
  const { clusterId } = state.identity;
  log.info('began a new cluster on a snapshot', { clusterId, file: file.path, timeline: state.timeline });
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
  log.info('began to serve alone', { clusterId });
}

/**
 * Refuses to start if another cluster of this name is running and this controller's history may be the wrong one: it
 * has no other voters, or nothing was added to it since it began. Otherwise two leaders would answer the same requests.
 * A used history that other voters share does start, so that a stray controller cannot keep a cluster down. A single
 * voter with an unused history gives way even to a cluster without a quorum.
 * @throws QuorateError `cluster-exists`
 */
export async function listenIfAlone(context: Context): Promise<void> {
  const { config, storage } = context;
  const meta = storage.model.meta();
  if (meta === undefined) return;
  const isJustBegun = isUnused(meta, storage.raft.lastIndex());
  const isShared = meta.configuration.voters.length > 1;
  if (isShared && !isJustBegun) return;
  const remedy = `Join this controller to it: make the directory blank (\`quorate reset --data-dir ${shellWord(config.dataDirectory)}\`), start it, then \`quorate members join ${shellOperands(config.nodeId)}\`. If the other one is wrong, stop it first.`;
  await listenForOthers(
    context,
    remedy,
    (other) =>
      other.node !== config.nodeId &&
      other.clusterId !== meta.clusterId &&
      ((isJustBegun && !isShared) || isServed(other)),
  );
}

/**
 * Refuses to start if another process uses this id. All others would take the two processes for one, and two clusters of one
 * voter each for one cluster. Called before this controller answers requests; if no controller answers, NATS reports that at
 * once. A machine that was cloned may also bring the key of the other controller: then the question itself is refused.
 * @throws QuorateError `id-in-use`, `nats-refused`
 */
export async function refuseToBeTwin({ config, client, storage }: Context): Promise<void> {
  const { nodeId, cluster } = config;
  const once = { node: nodeId, timeoutMs: listenMs, retry: false };
  const isBlank = storage.raft.identity() === null;
  const twin = await client.request('status.get', {}, once).catch((error: unknown) => {
    if (isBlank && toQuorateError(error).code === 'nats-refused')
      throw new QuorateError('nats-refused', `the NATS server does not let these credentials speak for ${nodeId}`, {
        remedy: `Each controller needs its own: \`quorate auth add controller ${shellOperands(nodeId)}\` makes a key, and says how to use it.`,
      });
    return undefined;
  });
  if (twin === undefined || twin.state === 'stopping') return;
  const { clusterId = null, generation } = storage.raft.identity() ?? {};
  const own = { clusterId, generation, state: storage.raft.removedMark() === null ? 'member' : 'removed' } as const;
  // The other process ends when it hears this one.
  if (isOfEarlierDirectory(twin, own)) return;
  if (isOfEarlierDirectory(own, twin)) throw idTakenOver(config);
  throw new QuorateError(
    'id-in-use',
    `another controller named ${cluster}/${nodeId} has been running since ${new Date(twin.startedAt).toISOString()}`,
    // With another id, a copy of its directory would be refused as well.
    isBlank
      ? {}
      : {
          remedy: `If this directory is a copy of the other one's, make it blank: \`quorate reset --data-dir ${shellWord(config.dataDirectory)}\`, start it with a new --id, and join that: \`quorate members join ID\`. Else stop the other one.`,
        },
  );
}

/** @throws QuorateError `cluster-exists` with this remedy, if other controllers form a cluster of this name. */
export async function listenForOthers(
  { config, client }: Pick<Context, 'client'> & { readonly config: Pick<ControllerConfig, 'cluster' | 'nodeId'> },
  remedy: string,
  counts: (heard: NodeStatus) => boolean = ({ node }) => node !== config.nodeId,
): Promise<void> {
  const there = (await client.collectStatus(listenMs)).filter((other) => other.clusterId !== null && counts(other));
  const first = there[0];
  if (first === undefined) return;
  throw new QuorateError(
    'cluster-exists',
    `the cluster ${config.cluster} already exists: ${there.map((status) => status.node).join(', ')} (cluster id ${first.clusterId})`,
    { remedy, details: { isMember: there.some(({ members }) => members.some(({ id }) => id === config.nodeId)) } },
  );
}

/** Listens for an existing cluster, and for others that want to begin one now. @throws QuorateError `cluster-exists` */
async function agreeToBegin(context: Context, bootstrapper: Founders, setting: string): Promise<void> {
  const remedy = `Start it without ${setting}, then join it: quorate members join ${shellOperands(context.config.nodeId)}`;
  try {
    await bootstrapper.agreeToBeginAlone(async () => {
      // Listen for the whole time: NATS reports at once that no controller answers, but others that start just now speak later.
      const whole = new Promise<void>((resolve) => context.clock.after(listenMs, resolve));
      await Promise.all([listenForOthers(context, remedy), whole]);
    });
  } catch (error) {
    const { code, message, details } = toQuorateError(error);
    throw code === 'cluster-exists' ? new QuorateError('cluster-exists', message, { remedy, details }) : error;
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
