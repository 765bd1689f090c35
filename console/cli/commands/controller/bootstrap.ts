/** `quorate bootstrap`: lets waiting controllers begin an empty cluster under a name that was used before. */

import type { ApiClient } from '../../../../messaging/clients/api/client.js';
import { listed } from '../../../../messaging/util/words.js';
import { QuorateError } from '../../../../messaging/wire/errors.js';
import type { NodeStatus } from '../../../../messaging/wire/schemas/status.js';
import { blankAmong } from '../../../admin/leaderless.js';
import { refuseReadOnly } from '../../../admin/read-only.js';
import { clientSettings, dryRunSetting, fileSetting, nodeSetting } from '../../config/common.js';
import { confirm, isOutdated, namedInScript, refuseUnnamed } from '../../output/confirm.js';
import { always, defineCommand, inTarget, usageError } from '../command.js';
import { understoodSettings } from '../operations/confirm-flags.js';
import { operationSettings } from '../operations/operation-flow.js';
import { type Session, withSession } from '../session.js';
import { recoverFrom } from './recover-from.js';

/** How long to collect statuses. Controllers answer within a round trip, so one that takes longer counts as absent. */
const collectMs = 500;

export const bootstrapCommand = defineCommand({
  path: ['bootstrap'],
  summary: 'Start a cluster on blank controllers under a name that was used before, empty or from a backup',
  description:
    'Controllers that were started with --bootstrap-expect do not form a cluster if they find a sign of an earlier cluster with this name: one of its members was seen, a router has its model, or its backups are in the backup directory. The volumes of that cluster may only be missing temporarily. This command makes the controllers start an empty cluster anyway. Backups of the earlier cluster are kept, and its routers keep their model until you run `quorate routers adopt`.\nWith --recover-from, one blank controller starts the successor of the lost cluster from a snapshot instead, and the old cluster never serves again. The other controllers join it by themselves if they run with --bootstrap-expect.',
  changes: always,
  settings: {
    recoverFrom: fileSetting({
      flag: 'recover-from',
      describe: 'Start the successor of the lost cluster from this snapshot',
    }),
    node: nodeSetting(
      'With --recover-from: FILE is the name of a backup that this blank controller can read',
      'FILE is a local file',
    ),
    dryRun: dryRunSetting('Only show the signs of the earlier cluster, or the checks of the snapshot'),
    yes: operationSettings.yes,
    ...understoodSettings,
    ...clientSettings,
  },
  examples: {
    'Why do the controllers wait?': 'quorate bootstrap --dry-run',
    'Start the cluster, after a typed confirmation': 'quorate bootstrap',
    'All members are lost: go back to a backup': 'quorate bootstrap --recover-from night.snapshot',
  },
  async run(context, given) {
    const { out, signal } = context;
    const { recoverFrom: file } = given;
    if (file !== undefined) return withSession(context, given, (session) => recoverFrom(context, given, session, file));
    if (given.node !== undefined) throw usageError('--node is for --recover-from', 'Give --recover-from NAME too.');
    const attempt = async ({ client, connection }: Session): Promise<void> => {
      await refuseReadOnly(connection, given);
      const waiting = waitingAmong(await out.during('Asking the controllers', client.collectStatus(collectMs)));
      const controllers = waiting.map(({ node }) => node);
      const signs = signsOf(waiting);
      const preview = [
        ...signs.map((sign) => `${out.style('warn', '▲')} ${sign}`),
        `${listed(controllers)} would begin an empty cluster. It holds none of the earlier one's entities.`,
      ].join('\n');
      if (given.dryRun) {
        if (out.json) return out.printJson({ controllers, signs, clusterId: null });
        return out.print(`${preview}\nNothing was changed (--dry-run).`);
      }
      const word = given.cluster;
      refuseUnnamed(given, 'begin an empty cluster', word);
      out.note(`${preview}\n`);
      const purpose = `begin an empty cluster${inTarget(context)}`;
      await confirm(context, { action: 'bootstrap', word, purpose, yes: given.yes, inScript: namedInScript(word) });
      const compare = async () =>
        signsOf(waitingAmong(await client.collectStatus(collectMs))).filter((sign) => !signs.includes(sign));
      if (await isOutdated(out, given.yes, compare)) return attempt({ client, connection });
      await Promise.all(controllers.map((node) => client.request('cluster.bootstrap', {}, { node, signal })));
      const clusterId = await out.during('Waiting for a leader', clusterIdOfLeader(client, signal));
      out.result(
        { controllers, signs, clusterId },
        () => `${out.style('good', '✔')} the cluster ${word} has begun (cluster id ${clusterId})`,
      );
    };
    return withSession(context, given, attempt);
  },
});

/**
 * Returns the blank controllers that are waiting to form a cluster.
 * @throws QuorateError if too few controllers are waiting, or if a member of an existing cluster has answered.
 */
function waitingAmong(heard: readonly NodeStatus[]): readonly NodeStatus[] {
  const waiting = blankAmong(heard).filter(({ bootstrapExpect }) => bootstrapExpect !== null);
  const groups = Map.groupBy(waiting, ({ bootstrapExpect }) => bootstrapExpect ?? 0);
  if ([...groups].some(([expected, { length }]) => length >= expected)) return waiting;
  throw new QuorateError('check-failed', 'too few blank controllers with --bootstrap-expect are reachable', {
    remedy: 'Start N controllers with --bootstrap-expect N; `quorate status` lists the reachable ones.',
  });
}

function signsOf(waiting: readonly NodeStatus[]): readonly string[] {
  return waiting.flatMap(({ alarms }) =>
    alarms.flatMap(({ code, message }) => (code === 'earlier-cluster' ? [message] : [])),
  );
}

async function clusterIdOfLeader(client: ApiClient, signal: AbortSignal): Promise<string | null> {
  // Only a leader that has committed an entry answers this request.
  const { leader } = await client.request('members.list', {}, { signal });
  return (await client.request('status.get', {}, { node: leader, signal })).clusterId;
}
