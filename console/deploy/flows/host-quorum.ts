/** Protects the quorum while a command on a host stops its services. */

import { addressOf } from '../../../messaging/nats/address.js';
import { requestPeer } from '../../../messaging/nats/requests/peer-request.js';
import { natsServersOf } from '../../../messaging/rules/health/judge/nats-servers.js';
import { statusesOf } from '../../../messaging/rules/health/judge/places.js';
import { fail } from '../../../messaging/rules/operations/finding.js';
import { pollLast } from '../../../messaging/util/poll.js';
import { toQuorateError } from '../../../messaging/wire/errors.js';
import type { Finding } from '../../../messaging/wire/schemas/operations.js';
import { subjectsOf } from '../../../messaging/wire/subjects.js';
import { readCluster } from '../../session/cluster-view.js';
import { type ClientSettings, type Session, withSession } from '../../session/session.js';
import type { CommandContext } from '../../terminal/context.js';
import type { Change } from '../host/changes.js';
import { units } from '../host/layout.js';
import { HostReservation } from '../host/reservation.js';
import { unitState } from '../host/system.js';
import { answeredFinding, downtimeAdvice, unansweredFinding, withAcceptedDowntime } from '../plan/quorum-check.js';
import { earlierMembersFinding } from '../rolling/upgrade-path.js';

export interface HostContext extends CommandContext {
  /** Reads the settings that connect with the key of this host's controller. */
  readonly asHostController: (id: string) => ClientSettings;
}

/** A voter that answers late on a busy machine gets this long before it counts as down. */
const patienceMs = 3_000;

const stoppedBy = (changes: readonly Change[]): readonly string[] =>
  changes.flatMap(({ stops }) => (stops !== undefined && unitState(stops).isActive ? [stops] : []));

export interface Stop {
  readonly id: string;
  readonly changes: readonly Change[];
  /** Whether the controller starts again, with the version of this program. */
  readonly restarts: boolean;
  readonly acceptsDowntime: boolean;
  readonly dryRun: boolean;
  /** How long to wait for another operation to end. */
  readonly timeoutMs: number;
}

/** Reserves the right to stop this host's voter, checks the quorum, and calls `work` with the findings and the changes. */
export async function withReservation(
  context: HostContext,
  stop: Stop,
  work: (findings: readonly Finding[], changes: readonly Change[]) => Promise<void>,
): Promise<void> {
  const { id, changes, acceptsDowntime, dryRun, timeoutMs } = stop;
  const quorum = () => quorumFindings(context, stop);
  const before = unitState(units.controller);
  if (dryRun || !before.isActive || stoppedBy(changes).length === 0) return work(await quorum(), changes);
  const given = context.asHostController(id);
  let isConnected = false;
  const reserved = async (session: Session): Promise<void> => {
    isConnected = true;
    const reservation = new HostReservation({ ...session, cluster: given.cluster, node: id, signal: context.signal });
    const guarded = changes.map((change) => ({
      ...change,
      apply(): void {
        if (change.stops !== undefined && unitState(units.controller).isActive) reservation.refuseExpired();
        change.apply();
      },
    }));
    try {
      const taking = context.out.during(
        `Reserving the right to stop ${id}`,
        reservation.take(acceptsDowntime ? 0 : timeoutMs),
      );
      const refusals = await taking.then(
        () => [],
        (error: unknown) => [refusalFinding(error, id, acceptsDowntime)],
      );
      context.signal.throwIfAborted();
      await work([...(await quorum()), ...refusals], guarded);
    } finally {
      const { isActive, invocation } = unitState(units.controller);
      const voter = invocation === before.invocation ? 'unchanged' : 'restarted';
      await reservation.release(isActive ? voter : 'stopped').catch(() => undefined);
    }
  };
  // Prefer the servers of other hosts, because the changes may stop this one.
  const others = await withSession(context, given, (session) => otherServers(session, given)).catch(() => []);
  for (const nats of [others, given.nats].filter(({ length }) => length > 0)) {
    try {
      return await withSession(context, { ...given, nats }, reserved);
    } catch (error) {
      if (isConnected) throw error;
    }
  }
  return work(await quorum(), changes);
}

function refusalFinding(error: unknown, id: string, acceptsDowntime: boolean): Finding {
  const { message, remedy } = toQuorateError(error);
  const sentence = `the cluster did not grant the right to stop ${id}: ${message}`;
  return withAcceptedDowntime(fail('stop-reserved', sentence, `${remedy} ${downtimeAdvice}`), acceptsDowntime);
}

/** Returns no finding if the changes stop nothing that is running. */
export async function quorumFindings(
  context: HostContext,
  { id, changes, restarts, acceptsDowntime }: Omit<Stop, 'dryRun' | 'timeoutMs'>,
): Promise<readonly Finding[]> {
  const stopped = stoppedBy(changes);
  if (stopped.length === 0) return [];
  const finding = await askCluster(context, id, restarts, stopped.includes(units.nats)).catch((error: unknown) =>
    unansweredFinding(error, {
      nats: unitState(units.nats).isActive,
      controller: unitState(units.controller).isActive,
    }),
  );
  return [withAcceptedDowntime(finding, acceptsDowntime)];
}

/**
 * The NATS servers of the other hosts. The config file lists those of the last installation, which may all be gone, so
 * it counts only if no controller has recently found another server working.
 */
async function otherServers({ client }: Session, { cluster, nats }: ClientSettings): Promise<string[]> {
  const [own = '', ...configured] = nats;
  const { facts } = await readCluster(client, cluster);
  const found = natsServersOf(facts).filter(({ address }) => address !== addressOf(own));
  const working = found.filter(({ state }) => state === 'up').map(({ address }) => `tls://${address}`);
  return working.length > 0
    ? working
    : [...new Set([...configured, ...found.map(({ address }) => `tls://${address}`)])];
}

function askCluster(context: HostContext, id: string, restarts: boolean, stopsNats: boolean): Promise<Finding> {
  const given = context.asHostController(id);
  return withSession(context, given, async (session) => {
    const { client } = session;
    const others = await otherServers(session, given);
    const reachesOther = () => withSession(context, { ...given, nats: others }, async () => true).catch(() => false);
    const stopsLastServer = stopsNats && others.length > 0 && !(await reachesOther());
    const look = async (): Promise<Finding> => {
      const view = await readCluster(client, given.cluster);
      const peers = restarts ? statusesOf(view.facts).filter(({ node }) => node !== id) : [];
      return (
        earlierMembersFinding(peers) ??
        answeredFinding(id, view, { isRunning: unitState(units.controller).isActive, stopsLastServer })
      );
    };
    return pollLast(look, ({ outcome }) => outcome === 'ok', { timeoutMs: patienceMs, everyMs: 0 });
  });
}

/** Tells the other controllers that this host is uninstalled. */
export async function announceRemoval(context: HostContext, id: string): Promise<void> {
  try {
    const given = context.asHostController(id);
    await withSession(context, given, async ({ client, connection }) => {
      const { nodes } = (await readCluster(client, given.cluster)).facts;
      const subjects = [...nodes.keys()].map((to) => subjectsOf(given.cluster).peer(to, id, 'host.uninstalled'));
      const options = { what: 'the announcement', timeoutMs: patienceMs };
      await Promise.allSettled(subjects.map((each) => requestPeer(connection, each, new Uint8Array(), options)));
    });
  } catch {
    // Only the wording of their advice depends on it.
  }
}
