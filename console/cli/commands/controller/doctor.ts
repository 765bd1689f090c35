/** `quorate doctor`: examines a stopped controller's data directory. */
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { fail, ok } from '../../../../messaging/rules/operations/finding.js';
import { identifierSchema, nodeIdSchema } from '../../../../messaging/wire/identifiers.js';
import type { Finding } from '../../../../messaging/wire/schemas/operations.js';
import { plural } from '../../../presentation/format.js';
import { connectionSettings, controllerIdFlag, dataDirectorySetting, setting } from '../../config/common.js';
import { type SettingValues, text } from '../../config/setting.js';
import { findingLines } from '../../output/operation-lines.js';
import { type CommandContext, defineCommand, type ExitCode } from '../command.js';
import { noSuchDirectory } from './reset.js';

export const loadDoctor = () => import('../../../../node/storage/directory/doctor.js');
const loadTable = () => import('../../../../node/member/start/decide-start.js');
type StartOutcome = ReturnType<Awaited<ReturnType<typeof loadTable>>['decideStart']>;

export const doctorSettings = {
  dataDirectory: dataDirectorySetting,
  id: setting({
    ...controllerIdFlag,
    describe: 'Id that the controller would be started with',
    defaultText: 'as the directory says',
    schema: text(nodeIdSchema).optional(),
  }),
  cluster: setting({
    ...connectionSettings.cluster,
    group: 'Options',
    describe: 'Name of the cluster that the controller would be started with',
    defaultText: 'as the directory says',
    schema: text(identifierSchema).optional(),
  }),
} as const;

export const doctorCommand = defineCommand({
  path: ['doctor'],
  summary: 'Examine the data directory of a stopped controller',
  description:
    'Reads both databases page by page, every log entry with its checksum, every entity, and every snapshot in the directory. Reports whether the log and the model are consistent, how much space is left, and how the controller would start. Changes nothing. Also works on a backup that `quorate reset` has made. Exit code 1 if something is wrong. It cannot detect data that was changed but is still well-formed: for that, `quorate verify` compares the members.\nOn a host of `quorate deploy`, root needs no options. While the controller of that host runs, the command checks its services, its certificates, its disk and its health instead of its files.',
  settings: doctorSettings,
  examples: {
    'Why does it not start?': 'quorate doctor --data-dir /var/lib/quorate',
    'In a script: what is wrong':
      'quorate doctor --data-dir /var/lib/quorate --json | jq \'.findings[] | select(.outcome == "fail")\'',
  },
  run: (context, given) => examineStopped(context, given, []),
});

/** Reports on the data directory, together with the findings about its host. */
export async function examineStopped(
  { out }: CommandContext,
  given: SettingValues<typeof doctorSettings>,
  ofHost: readonly Finding[],
): Promise<ExitCode> {
  const directory = resolve(given.dataDirectory);
  if (!existsSync(directory)) throw noSuchDirectory(directory);
  const [{ examineDirectory }, { decideStart }] = await Promise.all([loadDoctor(), loadTable()]);
  const { contents, factsAtStart, findings } = examineDirectory(directory);
  const start = decideStart(factsAtStart, {
    clusterName: given.cluster ?? contents.cluster ?? 'default',
    nodeId: given.id ?? contents.node ?? 'ID',
    bootstrap: false,
    restoreFrom: null,
    recover: false,
  });
  const all = [...findings, startFinding(start), ...ofHost];
  const wrong = all.filter((finding) => finding.outcome === 'fail');
  if (out.json) out.printJson({ directory, contents, findings: all, start });
  else {
    const subject = wrong.some((finding) => ofHost.includes(finding)) ? 'this host' : directory;
    const verdict =
      wrong.length === 0
        ? `${out.style('good', '✔')} ${directory}: nothing is wrong`
        : `${out.style('bad', '✖')} ${subject}: ${plural(wrong.length, 'thing is', 'things are')} wrong`;
    out.print([...findingLines(out, all), '', verdict].join('\n'));
  }
  return wrong.length === 0 ? 0 : 1;
}

function startFinding(start: StartOutcome): Finding {
  const why = `(start-up table: ${start.rule})`;
  const check = 'start';
  switch (start.outcome) {
    case 'refuse':
      return fail(check, `It would refuse to start, with ${start.code}: ${start.found} ${why}`, start.remedy);
    case 'start-blank':
      return ok(check, `It would start blank, and wait to be joined ${why}.`);
    case 'start-member':
      return ok(check, `It would start as a member ${why}.`);
    case 'serve-as-removed':
      return ok(check, `It would start, and answer only that it was removed ${why}.`);
    case 'begin-standalone':
    case 'start-standalone':
      return ok(check, `It would start as a standalone controller ${why}.`);
    case 'bootstrap':
    case 'restore':
    case 'recover':
      return ok(check, `It would begin a new timeline: ${start.outcome} ${why}.`);
  }
}
