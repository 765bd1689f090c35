import { warn } from '../../../../messaging/finding.js';
import type { Finding } from '../../../../messaging/schemas/operations.js';
import { pollLast } from '../../../../messaging/util/poll.js';
import { readCluster } from '../../../admin/cluster-view.js';
import type { Change } from '../../../deploy/changes.js';
import { hostConfigPaths, units } from '../../../deploy/layout.js';
import { answeredFinding, unansweredFinding } from '../../../deploy/quorum-check.js';
import { unitState } from '../../../deploy/system.js';
import { clientSettings } from '../../config/common.js';
import { loadConfigFile } from '../../config/file.js';
import { resolveSettings } from '../../config/resolve.js';
import type { CommandContext } from '../command.js';
import { type ClientSettings, withSession } from '../session.js';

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
  return [
    acceptsDowntime && finding.outcome === 'fail' ? warn(finding.check, finding.sentence, 'Writes may stop.') : finding,
  ];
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
