/** Checks on a host that stopping its services leaves the cluster its quorum. */
import { toQuorateError } from '../../../../messaging/errors.js';
import { fail, ok, warn } from '../../../../messaging/finding.js';
import { configurationOf } from '../../../../messaging/health/members.js';
import { majoritiesOf, spareVoters, spareVotersWithout } from '../../../../messaging/health/voters.js';
import type { Finding } from '../../../../messaging/schemas/operations.js';
import type { ConfigurationView } from '../../../../messaging/schemas/status.js';
import { pollLast } from '../../../../messaging/util/poll.js';
import { inOrder } from '../../../../messaging/util/words.js';
import type { Change } from '../../../deploy/changes.js';
import { hostConfigPaths, units } from '../../../deploy/layout.js';
import { unitState } from '../../../deploy/system.js';
import { clientSettings } from '../../config/common.js';
import { loadConfigFile } from '../../config/file.js';
import { resolveSettings } from '../../config/resolve.js';
import { type ClusterView, readCluster } from '../cluster/cluster-view.js';
import type { CommandContext } from '../command.js';
import { type ClientSettings, withSession } from '../session.js';

const check = 'quorum-without-it';
const override = 'To continue although writes may stop, give --accept-downtime.';
/** A voter that answers late on a busy machine gets this long before it counts as down. */
const patienceMs = 3_000;

/** Settings that connect with the key of this host's controller, which every release has installed. */
export function asHostController(id: string): ClientSettings & { readonly speaksAs: 'controller' } {
  const file = loadConfigFile(hostConfigPaths.controller, null);
  const settings = resolveSettings(clientSettings, { flags: { as: id }, env: {}, file });
  return { ...settings, timeoutMs: 5_000, speaksAs: 'controller' };
}

/** Returns no finding if the changes stop nothing that is running. */
export async function quorumFindings(
  context: CommandContext,
  id: string,
  changes: readonly Change[],
  acceptsDowntime: boolean,
): Promise<readonly Finding[]> {
  const stopped = changes.flatMap(({ stops }) => (stops !== undefined && unitState(stops).isActive ? [stops] : []));
  if (stopped.length === 0) return [];
  const finding = await askCluster(context, id, stopped.includes(units.nats)).catch((error: unknown) =>
    unansweredFinding(error, {
      nats: unitState(units.nats).isActive,
      controller: unitState(units.controller).isActive,
    }),
  );
  return [acceptsDowntime && finding.outcome === 'fail' ? warn(check, finding.sentence, 'Writes may stop.') : finding];
}

function askCluster(context: CommandContext, id: string, stopsNats: boolean): Promise<Finding> {
  const given = asHostController(id);
  return withSession(context, given, async ({ client, connection }) => {
    // Include the servers that NATS has announced, because the config file does not list hosts that were added later.
    const known = connection.getServers().map(({ listen }) => `tls://${listen}`);
    const others = known.filter((server) => server !== given.nats[0]);
    const reachesOther = () => withSession(context, { ...given, nats: others }, async () => true).catch(() => false);
    const stopsLastServer = stopsNats && others.length > 0 && !(await reachesOther());
    const look = async (): Promise<Finding> => {
      const view = await readCluster(client, given.cluster);
      return answeredFinding(id, view, { isRunning: unitState(units.controller).isActive, stopsLastServer });
    };
    return pollLast(look, ({ outcome }) => outcome === 'ok', { timeoutMs: patienceMs, everyMs: 0 });
  });
}

/** Judges the statuses that were collected on the host of `id`. */
export function answeredFinding(
  id: string,
  view: ClusterView,
  { isRunning, stopsLastServer }: { readonly isRunning: boolean; readonly stopsLastServer: boolean },
): Finding {
  if (view.rows.length === 0 && isRunning) return unknown('no controller answers');
  return quorumFinding(id, configurationOf(view.facts)?.configuration, ableIn(view), stopsLastServer);
}

/** During an election, every member that answers may be needed. */
function ableIn({ rows, health }: ClusterView): readonly string[] {
  if (rows.some(({ leads }) => leads)) return health.ableVoters;
  return rows.filter(({ record }) => record?.status.state === 'member').map(({ id }) => id);
}

function unknown(cause: string): Finding {
  const sentence = `it is not known whether the cluster keeps its quorum: ${cause}`;
  return fail(check, sentence, `Check \`quorate status\` on another machine. ${override}`);
}

/** Silence is safe only with evidence that the controller has no vote now. This function is pure. */
export function unansweredFinding(error: unknown, running: Readonly<Record<'nats' | 'controller', boolean>>): Finding {
  const { code, message } = toQuorateError(error);
  const isCutOff = code === 'nats-refused' || (code === 'nats-unreachable' && !running.nats);
  if (!isCutOff && running.controller) return unknown(message);
  return ok(check, 'the controller of this host is not connected to the cluster');
}

/** Judges the loss of the controller `id`, given the voters that are able to commit now. This function is pure. */
export function quorumFinding(
  id: string,
  configuration: ConfigurationView | undefined,
  able: readonly string[],
  stopsLastServer: boolean,
): Finding {
  if (configuration === undefined) return ok(check, 'no controller that answers is a member of a cluster');
  const voters = [...new Set(majoritiesOf(configuration).flat())];
  if (voters.every((voter) => voter === id))
    return warn(check, `${id} is the only voter, so writes stop while it is down`, 'Three hosts avoid that.');
  if (spareVoters(configuration, (voter) => able.includes(voter)) < 0)
    return warn(check, 'the cluster has already lost its quorum', '`quorate status` says what to do.');
  if (stopsLastServer)
    return fail(check, 'this host has the only NATS server that answers', `Start the others first. ${override}`);
  if (spareVotersWithout(configuration, id, (voter) => able.includes(voter)) >= 0)
    return ok(check, `the cluster keeps its quorum without ${id}`);
  const down = voters.filter((voter) => !able.includes(voter));
  const sentence = `stopping ${id} would cost the cluster its quorum`;
  if (down.length === 0) return fail(check, `${sentence}, which needs every voter`, `Add a host first. ${override}`);
  return fail(
    check,
    `${sentence}, because ${inOrder(down)} ${down.length === 1 ? 'is' : 'are'} not healthy`,
    `Start or replace ${inOrder(down)} first. ${override}`,
  );
}
