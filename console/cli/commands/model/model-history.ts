/** `quorate model history|diff`: who changed what, and when. */

import type { ApiClient } from '../../../../messaging/clients/api/client.js';
import { shellOperands } from '../../../../messaging/util/shell-word.js';
import { QuorateError } from '../../../../messaging/wire/errors.js';
import { formatPosition, type Position, parsePosition } from '../../../../messaging/wire/position.js';
import type { ApiResult } from '../../../../messaging/wire/schemas/api.js';
import { changeNameSchema, type PastChange } from '../../../../messaging/wire/schemas/changes.js';
import { entityNameSchema } from '../../../../messaging/wire/schemas/model.js';
import { changeColumns } from '../../../presentation/columns/changes.js';
import { pickColumns } from '../../../presentation/columns/column.js';
import { formatTime } from '../../../presentation/format.js';
import { fieldsOf, valueText } from '../../../presentation/past-changes.js';
import { clientSettings, setting, watchSetting } from '../../config/common.js';
import { countValue, text } from '../../config/setting.js';
import { printedColumns } from '../../output/shared-columns.js';
import { type Column, tableLines } from '../../output/table.js';
import { printList } from '../../output/watch.js';
import { argument, type CommandContext, defineCommand, usageError } from '../command.js';
import { withSession } from '../session.js';
import { kindArgument, refArgument } from './model.js';

const limitDefault = 20;
const limitMax = 100_000;
/** Maximum number of changes to fetch in one request. */
const pageMax = 200;

export const modelHistoryCommand = defineCommand({
  path: ['model', 'history'],
  summary: 'Show who changed the model, what, and when',
  description:
    'Newest first. Without KIND and NAME, it lists all changes, with one line for each command. A deleted entity has a history too. The cluster keeps the last 100,000 changes, and the newest 64 MiB of large values; a restore clears the history.',
  args: {
    kind: argument({ ...kindArgument, required: false, schema: kindArgument.schema.optional() }),
    ref: argument({ ...refArgument, required: false, schema: entityNameSchema.optional() }),
  },
  settings: {
    limit: setting({
      flag: 'limit',
      describe: 'Show at most this many',
      ...countValue({ min: 1, max: limitMax, byDefault: limitDefault }),
    }),
    watch: watchSetting,
    ...clientSettings,
  },
  examples: {
    'The last changes': 'quorate model history',
    'Who changed this router?': 'quorate model history router edge-1',
    'What alice did': 'quorate model history --limit 1000 --json | jq \'.changes[] | select(.by == "alice")\'',
  },
  async run(context, { kind, ref, limit, ...given }) {
    if (kind !== undefined && ref === undefined)
      throw usageError('NAME is missing: which entity?', `Name it: \`quorate model history ${kind} NAME\`.`);
    return withSession(context, given, async ({ client }) => {
      await printList(context, given, async () => {
        const { next, ...json } = await readHistory(client, { kind, ref, limit });
        const { changes, forgotten } = json;
        const all = `${changes.length === 0 ? 'No changes' : 'These are all changes'} after ${formatPosition(forgotten)}, where the history begins.`;
        const lines = changes.length === 0 ? [] : tableLines(context.out, changes, columns(context));
        return {
          json,
          lines,
          notes: [next === null ? all : `To see older changes, give --limit ${Math.min(limit * 5, limitMax)}.`],
        };
      });
    });
  },
});

type History = ApiResult<'model.history'>;

async function readHistory(
  client: ApiClient,
  { kind, ref, limit }: { kind: string | undefined; ref: string | undefined; limit: number },
): Promise<History> {
  const changes: PastChange[] = [];
  for (let before: number | undefined; ; ) {
    const wanted = Math.min(pageMax, limit - changes.length);
    const page = await client.request('model.history', { kind, ref, before, limit: wanted, trimmed: true });
    changes.push(...page.changes);
    if (page.next === null || changes.length >= limit) return { ...page, changes };
    before = page.next;
  }
}

function columns({ out }: CommandContext): readonly Column<PastChange>[] {
  return printedColumns(out, pickColumns(changeColumns, ['position', 'when', 'who', 'what']), { now: Date.now() });
}

export const modelDiffCommand = defineCommand({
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
  async run(context, { kind, ref, change, ...given }) {
    return withSession(context, given, async ({ client }) => {
      const { out } = context;
      const found = await out.during('Asking the leader', findChange(client, kind, ref, change));
      if (found.trimmed === true)
        throw new QuorateError(
          'not-found',
          `the values of the change ${formatPosition(found.position)} are not kept any more`,
          `The history keeps only the newest large values. See the present ones: \`quorate model get ${kind} ${shellOperands(ref)}\`.`,
        );
      const fields = fieldsOf(found);
      if (fields === null)
        throw new QuorateError(
          'not-found',
          `the version of the ${kind} ${ref} before ${formatPosition(found.position)} is not kept`,
          `See the entity after the change: \`quorate model history ${kind} ${shellOperands(ref, ' --json')}\`.`,
        );
      if (out.json) return out.printJson({ change: found, fields });
      out.note(`${changeHead(found)}`);
      out.print(
        tableLines(out, fields, [
          { title: 'FIELD', value: ({ field }) => field },
          {
            title: 'BEFORE',
            value: ({ before }) => valueText(before),
            widthMin: 10,
            paint: (_, shown) => out.style('bad', shown),
          },
          {
            title: 'AFTER',
            value: ({ after }) => valueText(after),
            widthMin: 10,
            paint: (_, shown) => out.style('good', shown),
          },
        ]).join('\n'),
      );
    });
  },
});

/** Formats the heading of a change, such as `updated by alice, 2026-12-20 10:32:11 (r42@3)`. */
export function changeHead({ type, by, at, position }: PastChange): string {
  return `${type} by ${by}, ${formatTime(at)} (${formatPosition(position)})`;
}

async function findChange(
  client: ApiClient,
  kind: string,
  ref: string,
  change: string | undefined,
): Promise<PastChange> {
  const index = change === undefined ? undefined : indexOf(change);
  // Send `before` as well, because controllers older than 0.3.0 ignore `through`.
  const before = index === undefined ? undefined : index + 1;
  const { changes, forgotten } = await client.request('model.history', {
    kind,
    ref,
    before,
    through: change,
    limit: 1,
    trimmed: true,
  });
  const [found] = changes;
  if (found !== undefined && (change === undefined || formatPosition(found.position) === change)) return found;
  throw new QuorateError(
    'not-found',
    change === undefined
      ? `no change of the ${kind} ${ref} is kept`
      : `${change} is not in the history of the ${kind} ${ref}`,
    { remedy: notKeptRemedy(kind, ref, forgotten) },
  );
}

function notKeptRemedy(kind: string, ref: string, forgotten: Position): string {
  return `List its changes: \`quorate model history ${kind} ${shellOperands(ref)}\`. Changes up to ${formatPosition(forgotten)} are not kept.`;
}

function indexOf(change: string): number {
  const position = parsePosition(change);
  if (position === null)
    throw usageError(
      `CHANGE: "${change}" is not a position`,
      'Give it as `quorate model history KIND NAME` shows it, such as r42@3.',
    );
  return position.index;
}
