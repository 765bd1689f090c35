/** `quorate model history|diff|undo`: who changed what and when, and how to revert it. */

import { withRegularFile } from '../../../../messaging/files/given-file.js';
import { isTextChange } from '../../../../messaging/rules/model/line-diff.js';
import { withMasks } from '../../../../messaging/util/masks.js';
import { shellOperands } from '../../../../messaging/util/shell-word.js';
import { QuorateError } from '../../../../messaging/wire/errors.js';
import { formatPosition } from '../../../../messaging/wire/position.js';
import { changeNameSchema, type PastChange } from '../../../../messaging/wire/schemas/changes.js';
import { undoChange } from '../../../change/flows/undo.js';
import { findChange, type HistorySource, readHistory, withSnapshotHistory } from '../../../client/read-entities.js';
import { loadPastFiles } from '../../../contents/past-files.js';
import { withFiles } from '../../../contents/views.js';
import { anyText, integer, path, text } from '../../../formats/value-schemas.js';
import { changeColumns } from '../../../presentation/columns/changes.js';
import { pickColumns } from '../../../presentation/columns/column.js';
import { formatTime } from '../../../presentation/format.js';
import { cutNotes } from '../../../presentation/journal-cut.js';
import { fieldsOf, fieldText, shownFieldsOf, shownValue, whyNoBefore } from '../../../presentation/past-changes.js';
import { clean } from '../../../presentation/text.js';
import { withSession } from '../../../session/session.js';
import { type CommandContext, usageError } from '../../../terminal/context.js';
import { diffLines } from '../../../terminal/diff-lines.js';
import { type Column, printedColumns, tableLines } from '../../../terminal/table.js';
import { printList } from '../../../terminal/watch.js';
import {
  clientSettings,
  dryRunSetting,
  requestIdSetting,
  setting,
  switchSetting,
  watchSetting,
  yesSetting,
} from '../../config/common.js';
import { pastTime } from '../../config/setting.js';
import { kindArgument, optionalKindArgument, optionalRefArgument, refArgument } from '../../flags/model.js';
import { stageSettings, waitSettings } from '../../flags/rollout.js';
import { always, argument, defineCommand, defineSessionCommand, requiredArgument } from '../../framework/command.js';

const limitDefault = 20;
const limitMax = 100_000;

export const modelHistoryCommand = defineCommand({
  path: ['model', 'history'],
  summary: 'Show who changed the model, what, and when',
  description:
    'Newest first. Without KIND and NAME, it lists all changes, with one line for each command. The history of a router includes the changes of its configs that have given it other data. A deleted entity has a history too. The cluster keeps the last 100,000 changes, and the newest 64 MiB of large values; a restore clears the history, and the output then names the backup that has it.',
  args: {
    kind: optionalKindArgument,
    ref: optionalRefArgument,
  },
  settings: {
    limit: setting({
      flag: 'limit',
      describe: 'Show at most this many',
      placeholder: 'N',
      schema: integer(1, limitMax).optional(),
      defaultText: `${limitDefault}, or all with --since`,
    }),
    since: setting({
      flag: 'since',
      placeholder: 'TIME',
      describe: 'Only changes since this time: 2h, 90d, or a time such as 2026-12-20T09:30',
      schema: pastTime().optional(),
    }),
    from: setting({
      flag: 'from',
      placeholder: 'FILE',
      completes: 'file',
      describe: 'Read the history in this snapshot instead of asking the cluster',
      schema: path.optional(),
    }),
    watch: watchSetting,
    ...clientSettings,
  },
  examples: {
    'The last changes': 'quorate model history',
    'What has changed at this site?': 'quorate model history router edge-1',
    'Before a restore, without a cluster': 'quorate model history --since 90d --from backup.snapshot',
    'What alice did': 'quorate model history --limit 1000 --json | jq \'.changes[] | select(.by == "alice")\'',
  },
  async run(context, { kind, ref, since, from, limit = since === undefined ? limitDefault : Infinity, ...given }) {
    if (kind !== undefined && ref === undefined)
      throw usageError('NAME is missing: which entity?', `Name it: \`quorate model history ${kind} NAME\`.`);
    const print = (source: HistorySource) =>
      printList(
        context,
        given,
        async () => {
          const { next, ...json } = await readHistory(source, { kind, ref, limit, since });
          const { changes, forgotten, cut } = json;
          const gaps = cut === undefined ? [] : cutNotes(cut, since);
          const span =
            since === undefined || gaps.length > 0
              ? `after ${formatPosition(forgotten)}, where the history begins`
              : `since ${formatTime(since)} in the history, which begins after ${formatPosition(forgotten)}`;
          const all = `${changes.length === 0 ? 'No changes' : 'These are all changes'} ${span}.`;
          const more = limit < limitMax ? `--limit ${Math.min(limit * 5, limitMax)}` : '--since instead of --limit';
          return {
            json: context.out.json ? withMasks(withFiles(json)) : json,
            lines: changes.length === 0 ? [] : tableLines(context.out, changes, columns(context)),
            notes: next === null ? [all, ...gaps] : [`To see older changes, give ${more}.`],
          };
        },
        from && `Reading ${from}`,
      );
    return from === undefined
      ? withSession(context, given, ({ client }) =>
          print(async (params) => {
            const page = await client.request('model.history', params);
            await loadPastFiles(client, page.changes, context.out.json);
            return page;
          }),
        )
      : withRegularFile(from, (file) => withSnapshotHistory(file, print));
  },
});

function columns({ out }: CommandContext): readonly Column<PastChange>[] {
  return printedColumns(out, pickColumns(changeColumns, ['position', 'when', 'who', 'what']), { now: Date.now() });
}

export const modelDiffCommand = defineSessionCommand({
  path: ['model', 'diff'],
  summary: 'Show what a change did to an entity, field by field',
  description: 'Without CHANGE, it shows the last change of the entity.',
  args: {
    kind: kindArgument,
    ref: refArgument,
    change: argument({
      placeholder: 'CHANGE',
      describe: 'Position of the change, such as r42@3, from `quorate model history KIND NAME`',
      schema: text(changeNameSchema).optional(),
    }),
  },
  settings: clientSettings,
  examples: {
    'What was changed last?': 'quorate model diff router edge-1',
    'What did this change do?': 'quorate model diff router edge-1 r42@3',
  },
  async run({ out }, { kind, ref, change }, { client }) {
    const found = await out.during('Asking the leader', findChange(client, kind, ref, change));
    if (found.trimmed === true)
      throw new QuorateError(
        'not-found',
        `the values of the change ${formatPosition(found.position)} are not kept any more`,
        `The history keeps only the newest large values. See the present ones: \`quorate model get ${kind} ${shellOperands(ref)}\`.`,
      );
    await loadPastFiles(client, [found], out.json);
    const fields = fieldsOf(found);
    const missing = `the version of the ${kind} ${ref} before ${formatPosition(found.position)} ${whyNoBefore(found)}`;
    if (fields === null)
      throw new QuorateError(
        'not-found',
        missing,
        `See the entity after the change: \`quorate model history ${kind} ${shellOperands(ref, ' --json')}\`.`,
      );
    if (out.json) return out.printJson(withMasks({ change: withFiles(found), fields }));
    out.note(`${changeHead(found)}`);
    const changes = shownFieldsOf(found) ?? [];
    // A table would cut a value that is wider than its column.
    const room = (out.io.stdout.isTTY ? (out.io.stdout.columns ?? 80) : Infinity) / 4;
    const { values = [], wide = [] } = Object.groupBy(
      changes.filter((each) => !isTextChange(each)),
      (each) => ([each.before, each.after].some((side) => shownValue(side).length > room) ? 'wide' : 'values'),
    );
    const texts = [...wide.map((each) => clean(fieldText(each))), ...diffLines(out, changes, '')];
    const table = tableLines(out, values, [
      { title: 'FIELD', value: ({ field }) => field },
      {
        title: 'BEFORE',
        value: ({ before }) => shownValue(before),
        widthMin: 10,
        paint: (_, shown) => out.style('bad', shown),
      },
      {
        title: 'AFTER',
        value: ({ after }) => shownValue(after),
        widthMin: 10,
        paint: (_, shown) => out.style('good', shown),
      },
    ]);
    out.print([...(values.length === 0 && texts.length > 0 ? [] : table), ...texts].join('\n'));
  },
});

/** Formats the heading of a change, such as `updated by alice, 2026-12-20 10:32:11 (r42@3)`. */
function changeHead({ type, by, at, position }: PastChange): string {
  return `${type} by ${by}, ${formatTime(at)} (${formatPosition(position)})`;
}

export const modelUndoCommand = defineCommand({
  path: ['model', 'undo'],
  summary: 'Undo a change of the model',
  description:
    'Deletes the entities that were created, re-creates those that were deleted, and restores the fields that were updated. All changes of one command are undone together. This is a change like any other: it can be undone, and it is refused if something depends on what it would delete. It is also refused if an entity was changed again since.',
  changes: always,
  args: {
    change: requiredArgument(
      'CHANGE',
      'Position of the change, such as r42@3, from `quorate model history`; or its request id',
      text(changeNameSchema),
    ),
    entity: argument({
      placeholder: 'KIND/NAME',
      required: false,
      describe: 'Undo only what the change did to this config or router, such as config/web',
      schema: anyText.optional(),
    }),
  },
  settings: {
    only: switchSetting({
      flag: 'only',
      describe: 'Undo only the change at this position, not the other changes of the same command',
    }),
    overwrite: switchSetting({
      flag: 'overwrite',
      describe:
        'Undo even if an entity was changed again since: restores the fields that CHANGE affected, and keeps the others',
    }),
    dryRun: dryRunSetting(),
    yes: yesSetting,
    requestId: requestIdSetting,
    ...stageSettings,
    ...waitSettings,
    ...clientSettings,
  },
  examples: {
    'Find the change': 'quorate model history',
    'Preview the undo': 'quorate model undo r42@3 --dry-run',
    'Undo it, after a typed confirmation': 'quorate model undo r42@3',
  },
  run: undoChange,
});
