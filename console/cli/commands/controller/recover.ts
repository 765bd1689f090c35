/** `quorate recover`: continues the cluster with one survivor after the quorum was lost for good. */

import { randomUUID } from 'node:crypto';
import { resolve } from 'node:path';
import type { ApiClient } from '../../../../messaging/clients/api/client.js';
import { isMoreUpToDate, type Survivor, viewOfRecovery } from '../../../../messaging/rules/operations/recovery.js';
import { shellOperands, shellOption } from '../../../../messaging/util/shell-word.js';
import { QuorateError } from '../../../../messaging/wire/errors.js';
import { identifierSchema, nodeIdSchema } from '../../../../messaging/wire/identifiers.js';
import { formatPosition } from '../../../../messaging/wire/position.js';
import { isKnown } from '../../../../messaging/wire/schemas/operations.js';
import { chooseSurvivor, collectMs, lossesOf, recoveryMaxMs, untilItLeads } from '../../../admin/leaderless.js';
import { refuseReadOnly } from '../../../admin/read-only.js';
import { aimedText } from '../../../presentation/aimed-commands.js';
import { listed } from '../../../presentation/format.js';
import { survivorDifferences } from '../../../presentation/recovery.js';
import {
  clientSettings,
  dataDirectorySetting,
  dryRunSetting,
  requestIdSetting,
  setting,
  switchSetting,
  understoodSetting,
  yesSetting,
} from '../../config/common.js';
import { anyText, list, text } from '../../config/setting.js';
import { isOutdated } from '../../output/confirm.js';
import { argument, type CommandContext, defineCommand } from '../command.js';
import { withSession } from '../session.js';
import { confirmNode, type Given } from './recover-confirm.js';
import { recoverOffline } from './recover-offline.js';
import { afterwards, nothingDone, showSurvivors } from './recover-report.js';

const optionSettings = {
  leaveBehind: setting({
    flag: 'leave-behind',
    placeholder: 'ID,...',
    completes: 'controller',
    repeatable: true,
    describe: 'Discard the entries that these reachable members have and the chosen survivor lacks',
    schema: list(text(nodeIdSchema)).optional(),
  }),
  fromRemoved: switchSetting({
    flag: 'from-removed',
    describe: 'Allow continuing with a controller that was removed from the cluster',
  }),
  dryRun: dryRunSetting('Show what the survivors hold, and change nothing'),
  yes: setting({ ...yesSetting, describe: 'Do not ask for confirmation; needs --i-understand' }),
  understood: understoodSetting('NODE', 'Id of the survivor to continue with, instead of typing it'),
  requestId: requestIdSetting,
} as const;

export const recoverCommand = defineCommand({
  path: ['recover'],
  summary: 'Continue with one survivor when the quorum is permanently lost',
  description:
    'Use this only if the missing voters will never come back: if they can be started again, start them instead. Shows what every reachable controller holds (voters, learners, and members that were removed), recommends the one with the newest log, shows how much would be lost, and asks you to type `recover` and its id. That controller then begins a new timeline as the only voter, with everything in its log, even entries not known to be committed; a snapshot of the previous state stays in its backups. All others are removed, and are notified if they come back; reset them, and join them again. A controller that was removed is used only with --from-removed. Refused if a leader or a quorum is reachable. With --data-dir, it works on the directory of a stopped controller. Exit code 1 if nothing was recovered, except for a --dry-run that found it possible.',
  args: {
    node: argument({
      placeholder: 'NODE',
      completes: 'controller',
      describe: 'Id of the survivor to continue with; without it, the recommended one',
      schema: nodeIdSchema.optional(),
    }),
  },
  settings: {
    ...optionSettings,
    dataDirectory: setting({
      ...dataDirectorySetting,
      env: undefined,
      key: undefined,
      required: false,
      describe: 'Work on this data directory of a stopped controller',
      schema: anyText.optional(),
    }),
    id: setting({
      flag: 'id',
      placeholder: 'ID',
      describe: 'With --data-dir: id of the controller, if the directory no longer records it',
      defaultText: 'as the directory says',
      schema: text(nodeIdSchema).optional(),
    }),
    owner: setting({
      flag: 'owner-cluster',
      placeholder: 'NAME',
      describe: 'With --data-dir: name of its cluster, if the directory no longer records it',
      defaultText: 'as the directory says',
      schema: text(identifierSchema).optional(),
    }),
    ...clientSettings,
  },
  examples: {
    'What do the survivors hold, and which is the one to use?': 'quorate recover --dry-run',
    'Continue with the recommended one, after a typed confirmation': 'quorate recover',
    'In a script': 'quorate recover ctrl3 --yes --i-understand ctrl3',
    'On the directory of a stopped controller': 'quorate recover --data-dir /var/lib/quorate',
  },
  run: (context, given) =>
    given.dataDirectory === undefined
      ? withSession(context, given, async ({ client, connection }) => {
          await refuseReadOnly(connection, given);
          return online(context, given, client);
        })
      : recoverOffline(context, given, resolve(given.dataDirectory)),
});

async function online(context: CommandContext, given: Given, client: ApiClient): Promise<0> {
  const { out } = context;
  const requestId = given.requestId ?? randomUUID();
  const earlier = given.requestId === undefined ? null : await recoveredBy(client, requestId);
  const statuses = await out.during('Asking the controllers', client.collectStatus(collectMs));
  const view = viewOfRecovery(statuses);
  const chosen = chooseSurvivor(view, earlier ?? given.node);
  const behind = view.survivors.filter((each) => isMoreUpToDate(each, chosen));
  const losses = await lossesOf(client, view, chosen);
  const leaveBehind = given.leaveBehind ?? [];
  if (earlier === null) showSurvivors(out, given, view, chosen, losses);
  if (earlier === null && view.obstacle !== null) throw new QuorateError(view.obstacle.code, view.obstacle.message);
  const unnamed = behind.filter(({ node }) => !leaveBehind.includes(node));
  if (unnamed.length > 0) {
    const names = unnamed.map(({ node }) => node);
    throw new QuorateError(
      'better-survivor',
      `${listed(names)} ${names.length === 1 ? 'has' : 'have'} a newer log than ${chosen.node}`,
      `Continue with the survivor that has the newest log: \`${commandFor(view.survivors[0] ?? chosen)}\`. To discard the newer entries: ${shellOption('leave-behind', names.join(','))}.`,
    );
  }
  const told = {
    node: chosen.node,
    survivors: view.survivors,
    missing: view.missing,
    silent: view.silent,
    mayBeLost: losses,
  };
  if (given.dryRun) {
    if (out.json) out.printJson({ ...told, recovered: false, ...nothingDone });
    else
      out.note(
        aimedText(`Nothing was changed. To continue with ${chosen.node}: ${commandFor(chosen)}`, context.target?.flags),
      );
    return 0;
  }
  if (chosen.removed && !given.fromRemoved)
    throw new QuorateError('removed', `${chosen.node} was removed from the cluster; nothing was changed`, {
      remedy: `If all current members are permanently lost, or have older logs: \`${commandFor(chosen)}\`.`,
    });
  if (earlier === null) await confirmNode(context, given, chosen.node);
  const compare = async () =>
    survivorDifferences(view.survivors, viewOfRecovery(await client.collectStatus(collectMs)).survivors);
  if (earlier === null && (await isOutdated(out, given.yes, compare))) return online(context, given, client);
  const result = await out.during(
    `Recovering ${chosen.node} as the only voter`,
    client.request(
      'recovery.begin',
      { leaveBehind: [...leaveBehind], fromRemoved: given.fromRemoved },
      { node: chosen.node, requestId, timeoutMs: recoveryMaxMs },
    ),
  );
  await out.during(`Waiting until ${chosen.node} leads`, untilItLeads(client, chosen.node, requestId));
  const isDeployed = statuses.some(({ host }) => host?.platform === 'systemd');
  out.result(
    { ...told, recovered: true, ...result },
    () =>
      `${out.style('good', '✔')} ${chosen.node} leads alone, at ${formatPosition(result.position)}\n${afterwards(context, chosen.node, result, isDeployed)}`,
  );
  return 0;
}

/** Returns the controller that an earlier run with this request id recovered, or null if there was no such run. */
async function recoveredBy(client: ApiClient, requestId: string): Promise<string | null> {
  const operation = await client
    .request('operation.get', { id: requestId }, { timeoutMs: collectMs })
    .catch(() => null);
  const { parameters } = operation ?? {};
  return parameters !== undefined && isKnown(parameters) && parameters.workflow === 'recover' ? parameters.node : null;
}

/** Returns the command line that recovers from this survivor, ready to be pasted. */
function commandFor({ node, removed }: Survivor): string {
  return `quorate recover ${shellOperands(node, removed ? ' --from-removed' : '')}`;
}
