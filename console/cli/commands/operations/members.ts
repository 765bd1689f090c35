/** `quorate members`: lists the controllers, and runs the workflows that change the membership. */

import { shellOperands } from '../../../../messaging/util/shell-word.js';
import { nodeIdSchema } from '../../../../messaging/wire/identifiers.js';
import type { ApiResult } from '../../../../messaging/wire/schemas/api.js';
import { choice } from '../../../formats/value-schemas.js';
import { memberLines } from '../../../inspect/status.js';
import { runOperation } from '../../../operations/run.js';
import { memberStanding } from '../../../presentation/columns/members.js';
import { listed } from '../../../presentation/format.js';
import { type ClusterView, followCluster, readWholeCluster } from '../../../session/cluster-view.js';
import type { Session } from '../../../session/session.js';
import { type Output, pending } from '../../../terminal/output.js';
import { type Shown, watch } from '../../../terminal/watch.js';
import { clientSettings, setting, watchSetting } from '../../config/common.js';
import type { Asked } from '../../config/setting.js';
import { operationSettings, understoodSettings } from '../../flags/operations.js';
import { always, argument, defineCommand, defineSessionCommand, requiredArgument } from '../../framework/command.js';

type Committed = ApiResult<'members.list'>;

const membersCommand = defineSessionCommand({
  path: ['members'],
  summary: 'List the members of the cluster; join, remove, replace, promote, demote, transfer',
  description:
    'Lists the committed configuration, as the leader reports it, and the blank controllers that can join. If there is no leader, it says so, and lists what the controllers report about themselves.',
  settings: { ...clientSettings, watch: watchSetting },
  examples: {
    'Who is in the cluster, and who leads': 'quorate members',
    'Join a blank controller as a voter': 'quorate members join ctrl4',
    'Preview the removal of a member': 'quorate members remove ctrl2 --dry-run',
    'The ids of the voters': 'quorate members --json | jq -r \'.members[] | select(.role == "voter").id\'',
  },
  async run(context, given, session) {
    const { out, signal } = context;
    if (given.watch) {
      const follower = await followCluster(session.client, session.connection, given.cluster);
      await watch(out, signal, async () => show(out, follower.view(), await committed(session, 500)));
      follower.stop();
      return 0;
    }
    const [view, known] = await out.during(
      'Asking the controllers',
      Promise.all([readWholeCluster(session, given.cluster), committed(session, given.timeoutMs)]),
    );
    if (known instanceof Error && view.rows.length === 0) throw known;
    const { json, lines } = show(out, view, known);
    out.result(json, () => lines);
    return known instanceof Error ? 1 : 0;
  },
});

/**
 * Asks the leader for the committed members. An error is returned rather than thrown, because the list is shown in
 * either case.
 */
async function committed(session: Session, timeoutMs: number): Promise<Committed | Error> {
  return session.client
    .request('members.list', {}, { timeoutMs })
    .catch((error: unknown) => (error instanceof Error ? error : new Error(String(error))));
}

function show(out: Output, view: ClusterView, known: Committed | Error): Shown {
  const members = view.rows.filter((row) => row.membership !== 'none');
  const outside = view.rows.filter((row) => row.membership === 'none');
  const blank = outside.filter((row) => row.record?.status.state === 'blank' && !row.silent).map((row) => row.id);
  const answered = known instanceof Error ? null : known;
  const json = {
    leader: answered?.leader ?? null,
    position: answered?.position ?? null,
    members: members.map((row) => ({
      id: row.id,
      name: row.name,
      role: row.membership,
      leads: row.leads,
      online: !row.silent,
      version: row.record?.status.version ?? null,
      term: row.raft?.term ?? null,
      commit: row.raft?.commit ?? null,
      applied: row.raft?.applied ?? null,
      lag: row.leads ? 0 : (row.progress?.lag ?? null),
      addedAt: answered?.members.find((each) => each.id === row.id)?.addedAt ?? null,
    })),
    blank,
    removed: answered?.removed ?? [],
  };
  const lines = [...memberLines(out, view, members)];
  if (out.format === 'name') return { json, lines };
  if (blank.length > 0)
    lines.push(
      '',
      `Blank, may join: ${listed(blank)}  ${out.style('dim', out.aimed(`quorate members join ${shellOperands(blank.slice(0, 1))}`))}`,
    );
  const others = outside.filter((row) => !blank.includes(row.id));
  if (others.length > 0)
    lines.push('', `Not members: ${others.map((row) => `${row.id} (${memberStanding(row).text})`).join(', ')}`);
  if (known instanceof Error)
    lines.push('', pending(out, `No leader answers (${known.message}); this is what the controllers report.`));
  return { json, lines };
}

const idOf = (completes: Asked, placeholder = 'ID', describe = 'Id of the controller') =>
  requiredArgument(placeholder, describe, nodeIdSchema, completes);

const joinCommand = defineCommand({
  path: ['members', 'join'],
  summary: 'Make a blank controller a member',
  description:
    'The controller must be running and blank, so that `quorate members` lists it. It becomes a learner, catches up, and is then made a voter. The checks and the effect are shown first.',
  changes: always,
  args: { node: idOf('blank') },
  settings: {
    ...operationSettings,
    role: setting({
      flag: 'role',
      placeholder: 'ROLE',
      choices: ['voter', 'learner'],
      describe: 'Role of the new member: voter or learner',
      defaultText: 'voter',
      schema: choice(['voter', 'learner']).default('voter'),
    }),
    ...clientSettings,
  },
  examples: {
    'Join ctrl4 as a voter': 'quorate members join ctrl4',
    'Only the checks': 'quorate members join ctrl4 --dry-run',
    'In a script': 'quorate members join ctrl4 --yes --json',
  },
  run: (context, given) => runOperation(context, given, { workflow: 'join', node: given.node, role: given.role }),
});

const removeCommand = defineCommand({
  path: ['members', 'remove'],
  summary: 'Remove a member',
  description:
    'If the member is the leader, it hands leadership over first. Its data directory cannot be used again as it is: to reuse the machine, reset the directory and join it, under the same id or a new one.',
  changes: always,
  args: { node: idOf('member') },
  settings: { ...operationSettings, ...understoodSettings, ...clientSettings },
  examples: {
    'Preview the effect': 'quorate members remove ctrl2 --dry-run',
    'Remove it, after a typed confirmation': 'quorate members remove ctrl2',
    'In a script': 'quorate members remove ctrl2 --yes --i-understand ctrl2',
  },
  run: (context, given) => runOperation(context, given, { workflow: 'remove', node: given.node }),
});

const replaceCommand = defineCommand({
  path: ['members', 'replace'],
  summary: 'Replace a member with a blank controller',
  description:
    'Works even if the member is dead or damaged. The new controller must be running and blank. It becomes a learner and catches up; then the two are swapped in one step, so that there are never fewer voters than before. The old data directory must be reset before it can be used again.',
  changes: always,
  args: {
    node: idOf('member', 'OLD', 'Id of the member to remove'),
    with: idOf('blank', 'NEW', 'Id of the blank controller that replaces it'),
  },
  settings: { ...operationSettings, ...understoodSettings, ...clientSettings },
  examples: {
    'Preview the effect': 'quorate members replace ctrl2 ctrl4 --dry-run',
    'Replace it, after a typed confirmation': 'quorate members replace ctrl2 ctrl4',
    'In a script': 'quorate members replace ctrl2 ctrl4 --yes --i-understand ctrl2',
  },
  run: (context, given) =>
    runOperation(context, given, { workflow: 'replace', node: given.node, with: given.with, role: 'voter' }),
});

const promoteCommand = defineCommand({
  path: ['members', 'promote'],
  summary: 'Make a learner a voter',
  changes: always,
  args: { node: idOf('learner') },
  settings: { ...operationSettings, ...clientSettings },
  examples: { 'Promote a learner that has caught up': 'quorate members promote ctrl4' },
  run: (context, given) => runOperation(context, given, { workflow: 'promote', node: given.node }),
});

const demoteCommand = defineCommand({
  path: ['members', 'demote'],
  summary: 'Make a voter a learner',
  description: 'A learner still receives everything, but has no vote. A leader hands leadership over first.',
  changes: always,
  args: { node: idOf('voter') },
  settings: { ...operationSettings, ...clientSettings },
  examples: { 'Preview the effect': 'quorate members demote ctrl4 --dry-run' },
  run: (context, given) => runOperation(context, given, { workflow: 'demote', node: given.node }),
});

const transferCommand = defineCommand({
  path: ['members', 'transfer'],
  summary: 'Transfer leadership to another voter',
  changes: always,
  args: {
    to: argument({
      placeholder: 'ID',
      completes: 'voter',
      describe: 'Id of the new leader, a voter; without it, the one that is most up to date',
      schema: nodeIdSchema.optional(),
    }),
  },
  settings: { ...operationSettings, ...clientSettings },
  examples: {
    'To ctrl2': 'quorate members transfer ctrl2',
    'Transfer to any other voter, in a script': 'quorate members transfer --yes',
  },
  run: (context, given) => runOperation(context, given, { workflow: 'transfer', to: given.to ?? null }),
});

export const memberCommands = [
  membersCommand,
  joinCommand,
  removeCommand,
  replaceCommand,
  promoteCommand,
  demoteCommand,
  transferCommand,
];
