/** The cluster as the command line sees it: the collected statuses, and the health that the console also shows. */

import type { ApiClient } from '../../messaging/clients/api/client.js';
import type { NatsConnection } from '../../messaging/nats/connection.js';
import { exceededLimitOf, natsFailureOf } from '../../messaging/nats/failure.js';
import { type Health, judgeHealth } from '../../messaging/rules/health/judge/judge.js';
import {
  type ClusterFacts,
  type HeardStatus,
  heard,
  isOvertaken,
  type LoginRefusal,
  type MemberRow,
  membersOf,
} from '../../messaging/rules/health/judge/members.js';
import { currentMoment, steadyNow } from '../../messaging/util/steady-time.js';
import type { OperationView } from '../../messaging/wire/schemas/operations.js';
import type { NodeStatus } from '../../messaging/wire/schemas/status.js';
import type { SessionClient } from '../client/leader-search/search.js';
import { statusesNearLeader } from '../client/leader-search/search.js';
import { roundTripMaxMs } from '../client/leader-search/statuses.js';
import type { Session } from './session.js';

export interface ClusterView {
  readonly facts: ClusterFacts;
  readonly health: Health;
  readonly rows: readonly MemberRow[];
}

export { roundTripMaxMs };

const operationsMax = 5;
/**
 * Timeout for listing operations. A leader without a quorum does not answer that request, so the status is then shown
 * without operations.
 */
const operationsMaxMs = 1_000;

/** The controllers that requests can reach. If no leader is among them, the client first looks for it at its other addresses. */
export async function readCluster(client: SessionClient, cluster: string): Promise<ClusterView> {
  return viewOf(factsOf(await statusesNearLeader(client), cluster));
}

/** For display: also has the members that answer only at the client's other addresses. */
export async function readWholeCluster({ client, connection }: Session, cluster: string): Promise<ClusterView> {
  const here = await statusesNearLeader(client);
  const all = [...here, ...((await client.search?.membersElsewhere(here)) ?? [])];
  const facts = factsOf(
    all.sort((one, other) => (one.node < other.node ? -1 : 1)),
    cluster,
  );
  return viewOf({
    ...facts,
    connection: {
      ...facts.connection,
      serversViewed: client.search?.serversViewed,
      maxPayloadBytes: connection.info?.max_payload,
    },
  });
}

/** Turns statuses that were collected just now into facts for judging the cluster's health. */
export function factsOf(statuses: readonly NodeStatus[], cluster: string): ClusterFacts {
  const { now, wallOffsetMs } = currentMoment();
  return {
    now,
    wallOffsetMs,
    startedAt: null,
    cluster,
    connection: { up: true, since: now, lastHeardAt: now },
    nodes: new Map(statuses.map((each) => [each.node, heard(each, now)])),
  };
}

/** The most recent operations, newest first; empty if no leader can be asked. */
export async function newestOperations(client: ApiClient, { rows }: ClusterView): Promise<readonly OperationView[]> {
  if (!rows.some((row) => row.leads)) return [];
  const asked = client.request('operation.list', { limit: operationsMax }, { timeoutMs: operationsMaxMs });
  return asked.then(
    ({ operations }) => operations,
    () => [],
  );
}

export interface ClusterFollower {
  readonly view: () => ClusterView;
  readonly stop: () => void;
}

/**
 * Follows the statuses that controllers publish. All controllers are asked once at the start, so that the first view is not
 * empty.
 */
export async function followCluster(
  client: ApiClient,
  connection: NatsConnection,
  cluster: string,
): Promise<ClusterFollower> {
  const startedAt = steadyNow();
  const nodes = new Map<string, HeardStatus>();
  let lastHeardAt: number | null = null;
  const hear = (status: NodeStatus): void => {
    const before = nodes.get(status.node);
    if (before !== undefined && isOvertaken(status, before, steadyNow())) return;
    lastHeardAt = steadyNow();
    nodes.set(status.node, heard(status, lastHeardAt, nodes.get(status.node)));
  };
  const stop = client.watchStatus(hear);
  let upSince = startedAt;
  let isUp = true;
  let refusal: ClusterFacts['connection']['refusal'];
  void (async () => {
    for await (const change of connection.status()) {
      const up: boolean = change.type === 'reconnect' ? true : change.type === 'disconnect' ? false : isUp;
      if (up !== isUp) upSince = steadyNow();
      isUp = up;
      const cause = change.type === 'error' ? loginRefusalOf(change.error) : undefined;
      if (cause !== undefined) refusal = { cause, at: steadyNow() };
      if (change.type === 'reconnect') refusal = undefined;
    }
  })();
  for (const status of await client.collectStatus(roundTripMaxMs)) hear(status);
  return {
    stop,
    view: () =>
      viewOf({
        ...currentMoment(),
        startedAt,
        cluster,
        connection: { up: isUp, since: upSince, lastHeardAt, refusal },
        nodes: new Map(nodes),
      }),
  };
}

/** Undefined unless the error of a connection means that the server is reachable, and refuses this client. */
export function loginRefusalOf(error: unknown): LoginRefusal | undefined {
  if (exceededLimitOf(error) === 'connections') return 'connection-limit';
  return natsFailureOf(error) === 'unknown-credentials' ? 'credentials' : undefined;
}

export function viewOf(facts: ClusterFacts): ClusterView {
  return { facts, health: withoutStableSentences(judgeHealth(facts)), rows: membersOf(facts) };
}

/** Commands print the health as JSON, which does not include the forms that only the screens compare. */
function withoutStableSentences({ stableSentence: _, ...health }: Health): Health {
  return { ...health, reasons: health.reasons.map(({ stableSentence: _stable, ...reason }) => reason) };
}
