import { absoluteOrDash, nameOfGiven, withRegularFile } from '../../../../messaging/files/given-file.js';
import { leaderOrStandalone, prunerIds } from '../../../../messaging/rules/health/judge/members.js';
import { QuorateError } from '../../../../messaging/wire/errors.js';
import { formatPosition } from '../../../../messaging/wire/position.js';
import type { SnapshotView } from '../../../../messaging/wire/schemas/api.js';
import { anyText, path } from '../../../formats/value-schemas.js';
import { saveSnapshot } from '../../../operations/save-snapshot.js';
import { listSnapshots, type SnapshotList, wholeFileMaxMs } from '../../../operations/snapshots.js';
import { pickColumns } from '../../../presentation/columns/column.js';
import { snapshotColumns } from '../../../presentation/columns/snapshots.js';
import { countsInWords, formatBytes } from '../../../presentation/format.js';
import { unprunedNote } from '../../../presentation/snapshots.js';
import { clean } from '../../../presentation/text.js';
import { readCluster } from '../../../session/cluster-view.js';
import { withSession } from '../../../session/session.js';
import { inTarget } from '../../../terminal/context.js';
import { printedColumns, tableLines } from '../../../terminal/table.js';
import { printList, type Shown } from '../../../terminal/watch.js';
import {
  clientSettings,
  nodeSetting,
  requestIdSetting,
  setting,
  switchSetting,
  textFlag,
  watchSetting,
  yesSetting,
} from '../../config/common.js';
import { always, defineCommand, defineGroup, defineSessionCommand, requiredArgument } from '../../framework/command.js';

const snapshotGroup = defineGroup({
  path: ['snapshot'],
  summary: 'Back up the model to one file, and examine such files (alias: backup)',
  examples: {
    'A snapshot, on this machine': 'quorate snapshot save backup.snapshot',
    'A snapshot, on the leader': 'quorate snapshot create',
  },
});

const snapshotCreateCommand = defineSessionCommand({
  path: ['snapshot', 'create'],
  summary: "Write a snapshot to a file on a controller's machine",
  description:
    'The controller writes the file to its own backup directory while it keeps serving. To get a file on the machine where you run the command, use `quorate snapshot save`. The file holds the model, its position in the history, and checksums.',
  changes: always,
  settings: {
    node: nodeSetting('The controller that writes it', 'the leader'),
    name: setting({
      flag: 'name',
      placeholder: 'FILE',
      describe: 'Name of the file, in the backup directory of the controller',
      defaultText: 'made from the time',
      schema: anyText.optional(),
    }),
    requestId: requestIdSetting,
    ...clientSettings,
    yes: yesSetting,
  },
  examples: {
    'On the leader': 'quorate snapshot create',
    'On a follower, to spare the leader': 'quorate snapshot create --node ctrl2 --name before-upgrade.db',
  },
  async run(context, given, { client }) {
    const { out } = context;
    const node = given.node ?? leaderOrStandalone((await readCluster(client, given.cluster)).rows)?.id;
    if (node === undefined)
      throw new QuorateError('no-leader', 'the cluster has no leader', {
        remedy: 'Name the controller that should write it: --node ID.',
      });
    const made = await out.during(
      `Writing a snapshot on ${node}`,
      client.request('snapshot.create', { name: given.name }, { node, timeoutMs: wholeFileMaxMs }),
    );
    out.result({ node, ...made }, () => [
      `${made.path}  ${out.style('dim', `on ${node}${inTarget(context)}, ${formatBytes(made.sizeBytes)}, position ${formatPosition(made.position)}`)}`,
      `sha256 ${made.sha256}`,
    ]);
  },
});

const snapshotListCommand = defineSessionCommand({
  path: ['snapshot', 'list'],
  summary: 'List the snapshots on the controllers',
  description:
    'Lists the files in each backup directory of each controller that answers, newest first. A directory shared by several controllers is listed once. For files elsewhere, use `quorate snapshot inspect FILE`. Exit code 1 if a file cannot be read, or if a controller that was asked did not answer. Without --node, only reachable controllers are asked.',
  settings: {
    node: nodeSetting('Only those on this controller', 'all that are heard'),
    watch: watchSetting,
    ...clientSettings,
  },
  examples: {
    'What backups are there?': 'quorate snapshot list',
    'The newest one, in a script': 'quorate snapshot list --json | jq -r \'.snapshots[0] | .node + " " + .path\'',
  },
  async run(context, given, { client }) {
    const { out } = context;
    let problems: readonly string[] = [];
    const show = async (): Promise<Shown> => {
      const readRows = async () => (await readCluster(client, given.cluster)).rows;
      const rows = given.node === undefined ? await readRows() : undefined;
      const asked = rows?.flatMap((row) => (row.record === null ? [] : row.id)) ?? [given.node ?? ''];
      if (asked.length === 0) throw new QuorateError('no-responders');
      const json = await listSnapshots(client, asked);
      problems = problemsOf(json);
      const lines =
        json.snapshots.length === 0 ? [] : tableLines(out, json.snapshots, printedColumns(out, listColumns, null));
      // With --node, the other controllers are awaited only if the listing has scheduled backups of theirs.
      const suspected = unprunedNote(json.snapshots, rows ? prunerIds(rows) : asked);
      const unpruned = suspected && !rows ? unprunedNote(json.snapshots, prunerIds(await readRows())) : suspected;
      const note = lines.length === 0 ? 'No snapshots were found.' : unpruned;
      return {
        json,
        lines,
        notes: [...(note === undefined ? [] : [note]), ...(given.watch ? problems : [])],
      };
    };
    await printList(context, given, show, 'Asking the controllers');
    if (given.watch) return 0;
    for (const problem of problems) out.warn(problem);
    return problems.length > 0 ? 1 : 0;
  },
});

function problemsOf({ snapshots, silent }: SnapshotList): readonly string[] {
  return [
    ...snapshots.flatMap(({ name, node, problem }) =>
      problem === null ? [] : [clean(`${name} on ${node}: ${problem}`)],
    ),
    ...silent.map(({ node, reason }) => `the snapshots on ${node} could not be listed: ${reason}`),
  ];
}

const listColumns = pickColumns(snapshotColumns, ['node', 'name', 'position', 'created', 'size', 'origin']);

const snapshotVerifyCommand = defineCommand({
  path: ['snapshot', 'verify'],
  summary: 'Check a whole snapshot against its checksums',
  description:
    'Checks every page, the contents and the description of a local file, or with --node of a file on a controller, by the name that `quorate snapshot list` shows. Exit code 1 if it is incomplete or damaged.',
  args: {
    file: requiredArgument('FILE', 'The snapshot; with --node, its name on that controller', anyText, 'snapshot'),
  },
  settings: {
    node: nodeSetting('The controller that has the file', 'none: a local file'),
    ...clientSettings,
  },
  examples: {
    'Is this backup good?': 'quorate snapshot verify /backup/quorate.snapshot',
    'One on a controller': 'quorate snapshot verify before-upgrade.db --node ctrl2',
  },
  async run(context, given) {
    const { out } = context;
    const printVerified = (found: Verified): void => {
      const where = found.node === null ? '' : ` on ${found.node}`;
      out.result(found, () => [
        `${out.style('good', '✔')} ${clean(found.path)}${where} is complete and undamaged  ${out.style('dim', `${formatBytes(found.sizeBytes)}, position ${formatPosition(found.position)}`)}`,
        `  ${out.style('dim', `sha256 ${found.sha256}`)}`,
      ]);
    };
    const { node } = given;
    if (node !== undefined) {
      return withSession(context, given, async ({ client }) => {
        const work = client.request('snapshot.verify', { name: given.file }, { node, timeoutMs: wholeFileMaxMs });
        const { path, sizeBytes, sha256, position, createdAt, createdBy, origin } = await out.during(
          `Verifying the file on ${node}`,
          work,
        );
        printVerified({ node, path, sizeBytes, sha256, position, createdAt, createdBy, origin });
      });
    }
    const { inspectSnapshot } = await import('../../../../node/storage/snapshots/inspect.js');
    const path = absoluteOrDash(given.file);
    const { sizeBytes, sha256, manifest } = await withRegularFile(path, inspectSnapshot);
    const { createdAt, createdBy, origin, meta } = manifest;
    printVerified({ node: null, path, sizeBytes, sha256, position: meta.position, createdAt, createdBy, origin });
  },
});

interface Verified
  extends Pick<SnapshotView, 'path' | 'sizeBytes' | 'position' | 'createdAt' | 'createdBy' | 'origin'> {
  readonly node: string | null;
  readonly sha256: string;
}

const snapshotInspectCommand = defineCommand({
  path: ['snapshot', 'inspect'],
  summary: 'Verify a snapshot file and show what is in it',
  description:
    'Reads the whole file and checks its structure and contents against its checksums. Exit code 1 if it is incomplete or damaged. Needs no cluster.',
  args: {
    file: requiredArgument('FILE', 'The snapshot', anyText, 'file'),
  },
  settings: {},
  examples: { 'Is this backup good?': 'quorate snapshot inspect /backup/quorate.db' },
  async run({ out }, given) {
    const path = absoluteOrDash(given.file);
    const { inspectSnapshot } = await import('../../../../node/storage/snapshots/inspect.js');
    const found = { ...(await withRegularFile(path, inspectSnapshot)), path };
    const { manifest } = found;
    const { position, term, configuration, logTimeline } = manifest.meta;
    const pairs = [
      ['file', `${nameOfGiven(path)} (${formatBytes(found.sizeBytes)}): complete and undamaged`],
      ['cluster', manifest.clusterName],
      [
        'written',
        `${new Date(manifest.createdAt).toISOString()} by ${manifest.createdBy}, version ${manifest.softwareVersion}`,
      ],
      ['why', originWords[manifest.origin]],
      ['versions', `format ${manifest.formatVersion}, schema ${manifest.schemaVersion}`],
      ['cluster id', manifest.meta.clusterId],
      [
        'position',
        `${formatPosition(position)}: index ${position.index}, term ${term}, timeline ${position.timeline.id} of epoch ${position.timeline.epoch}`,
      ],
      ...(logTimeline.id === position.timeline.id
        ? []
        : [['log', `began with the timeline ${logTimeline.id} of epoch ${logTimeline.epoch}`]]),
      ['voters', configuration.voters.join(', ') || 'none'],
      ...(configuration.learners.length === 0 ? [] : [['learners', configuration.learners.join(', ')]]),
      ...(configuration.removed.length === 0 ? [] : [['removed', configuration.removed.join(', ')]]),
      ['entities', countsInWords(manifest.countByKind) || 'none'],
      ['contents', `sha256 ${manifest.contentSha256}`],
    ];
    out.result(found, () =>
      pairs.map(([title = '', value = '']) => `${out.style('dim', title.padEnd(10))} ${clean(value)}`),
    );
  },
});

const originWords = {
  manual: 'requested by an operator',
  scheduled: 'scheduled backup',
  automatic: 'automatic backup before the model was replaced',
  transfer: 'written for transfer to another member',
} as const;

const snapshotSaveCommand = defineCommand({
  path: ['snapshot', 'save'],
  summary: 'Save a snapshot of the model to a file on this machine',
  description:
    'The file ends up on the machine where you run this command; `quorate snapshot create` leaves one on a controller instead. A controller writes a new snapshot while it keeps serving, and sends it through NATS. The file gets its name only after it was checked against its checksums on this machine. A snapshot from the leader holds every write that was acknowledged before the command began. With --node, it holds what that controller has applied, and needs no quorum. Read-only access is enough. With --data-dir, it reads a stopped controller without changing its directory, and needs no cluster. That snapshot includes all entries that the controller has stored, even those that it did not know to be committed.',
  args: {
    file: requiredArgument('FILE', 'The file to write, on this machine', anyText, 'file'),
  },
  settings: {
    node: nodeSetting('The controller that writes it', 'the leader'),
    name: textFlag('name', 'NAME', 'Save this snapshot of `quorate snapshot list` instead of a new one'),
    // No variable or config key selects this, because hosts and images set those, and their backup jobs run online.
    dataDirectory: setting({
      flag: 'data-dir',
      placeholder: 'DIR',
      completes: 'directory',
      describe: 'Read the data directory of a stopped controller instead of asking the cluster',
      schema: path.optional(),
    }),
    force: switchSetting({ flag: 'force', describe: 'Replace FILE if it exists' }),
    yes: yesSetting,
    ...clientSettings,
  },
  examples: {
    'A backup on this machine': 'quorate snapshot save backup.snapshot',
    'From a survivor, when the quorum is lost': 'quorate snapshot save rescue.snapshot --node ctrl2',
    'From a disk, without a cluster': 'quorate snapshot save rescue.snapshot --data-dir /var/lib/quorate',
  },
  async run(context, given) {
    if (given.dataDirectory === undefined) return saveSnapshot(context, given);
    const { saveFromDirectory } = await import('../../../data-directory/save.js');
    await saveFromDirectory(context, given, given.dataDirectory);
  },
});

export const snapshotCommands = [
  snapshotGroup,
  snapshotSaveCommand,
  snapshotCreateCommand,
  snapshotListCommand,
  snapshotInspectCommand,
  snapshotVerifyCommand,
];
