/** Answers `model.history` from the journal. */

import { QuorateError } from '../../../messaging/wire/errors.js';
import { formatPosition } from '../../../messaging/wire/position.js';
import type { ApiParsedParams, ApiResult } from '../../../messaging/wire/schemas/api.js';
import type { PastChange } from '../../../messaging/wire/schemas/changes.js';
import { requireMeta } from '../../member/callers/requests.js';
import { type ChangeRow, type ChangeSearch, commandIdOf, journalBeginning, positionOfRow } from '../../model/index.js';
import { journalCutOf } from '../../model/journal-cut.js';
import { withoutValues } from '../limits/shortened.js';
import {
  AnswerRoom,
  Counts,
  changesBack,
  changesOf,
  firstOf,
  type Journal,
  matching,
  pastChange,
  rowAt,
} from './past-changes.js';
import { changesOfSite } from './site-changes.js';

type Answer = ApiResult<'model.history'>;

/**
 * Cursors must be at least 1, but rows of earlier timelines may have lower indexes. Those are mapped to cursors at or
 * just below this value.
 */
const cursorOfRowZero = 2 ** 48;
const cursorOf = (row: number): number => (row >= 1 ? row : cursorOfRowZero + row);
const rowOfCursor = (cursor: number): number =>
  cursor > cursorOfRowZero / 2 && cursor <= cursorOfRowZero ? cursor - cursorOfRowZero : cursor;

export async function answerHistory(
  journal: Journal,
  params: ApiParsedParams<'model.history'>,
  payloadBytesMax?: number,
): Promise<Answer> {
  const { kind, ref, through, limit, requestIdPrefix, withConfigs = false } = params;
  const meta = requireMeta(journal);
  const last = through === undefined ? null : rowAt(meta, through);
  const given = params.before === undefined ? undefined : rowOfCursor(params.before);
  const before = last === null ? given : last.row + 1;
  // A client that does not know of trimmed changes would take their entities for complete.
  const after = params.trimmed === true ? Number.MIN_SAFE_INTEGER : journal.largeChanges().trimmedThrough;
  const room = new AnswerRoom(payloadBytesMax);
  const found =
    kind === undefined || ref === undefined
      ? await commandsBefore(journal, { before, after, requestText: requestIdPrefix }, limit, room)
      : await entityBefore(
          journal,
          { kind, id: await idOf(journal, kind, ref), before, after, limit, withConfigs },
          room,
        );
  const next = found.next === null ? null : cursorOf(found.next);
  if (params.trimmed !== true && found.changes.some(({ trimmed }) => trimmed))
    throw new QuorateError('overloaded', 'the history was trimmed while it was being read');
  const cut = next === null ? journalCutOf(journal) : undefined;
  return {
    changes: found.changes.map((each) => (params.onlyBefore ? { ...each, entity: withoutValues(each.entity) } : each)),
    ...(cut && { cut }),
    next,
    position: meta.position,
    forgotten: positionOfRow(meta, after),
  };
}

type Page = Pick<Answer, 'changes' | 'next'>;

interface EntitySearch {
  readonly kind: string;
  readonly id: string;
  readonly before?: number | undefined;
  readonly after: number;
  readonly limit: number;
  readonly withConfigs: boolean;
}

async function entityBefore(
  journal: Journal,
  { kind, id, before, after, limit, withConfigs }: EntitySearch,
  room: AnswerRoom,
): Promise<Page> {
  const rows: ChangeRow[] = [];
  const read = new AnswerRoom();
  const found =
    withConfigs && kind === 'router'
      ? changesOfSite(journal, id, before, after)
      : changesOf(journal, kind, id, before, after);
  for await (const row of found) {
    rows.push(row);
    // The row that exceeds a limit is not listed. It shows that more follow.
    if (rows.length > limit || !read.takes(row.entity)) break;
  }
  // The history of a site omits some changes of its configs, so the next row of a config may not be its previous version.
  const earlierOf = ({ entity }: ChangeRow, place: number) =>
    entity.kind === kind ? rows.slice(place + 1).find((each) => each.entity.kind === kind) : undefined;
  const changes = rows
    .slice(0, limit)
    .map((row, place) =>
      pastChange(journal, row, new Counts().add(row.type, row.entity.kind).all, earlierOf(row, place)),
    )
    .filter((change) => room.takes(change));
  return { changes, next: rows.length > changes.length ? (rows[changes.length - 1]?.index ?? null) : null };
}

/**
 * Returns a page of the history, with adjacent changes grouped by command. A command whose changes are far apart is
 * listed twice, and a rollout that another operator has continued is listed once for each.
 */
async function commandsBefore(
  journal: Journal,
  search: Partial<Pick<ChangeSearch, 'before' | 'after' | 'requestText'>>,
  limit: number,
  room: AnswerRoom,
): Promise<Page> {
  const groups = new Map<string, { readonly last: ChangeRow; readonly counts: Counts }>();
  /** Keyed by command. An override is recorded only with its time, so it is attributed to the next write. */
  const overriders = new Map<string, string>();
  const listed = (last: ChangeRow, counts: Counts): PastChange => {
    const change = pastChange(journal, last, counts.all);
    const { overridesPolicy: _ofAnother, ...plain } = change;
    return (overriders.get(commandIdOf(last)) ?? last.by) === last.by ? change : plain;
  };
  const page = (next: number | null): Page => ({
    changes: [...groups.values()].map(({ last, counts }) => listed(last, counts)),
    next,
  });
  const overriddenAt = new Map<string, number>();
  for await (const row of changesBack(journal, search)) {
    const id = commandIdOf(row);
    if (!overriddenAt.has(id)) overriddenAt.set(id, journal.record('policyOverride', id)?.at ?? Infinity);
    if (row.at >= (overriddenAt.get(id) ?? Infinity)) overriders.set(id, row.by);
    const key = `${id} ${row.by}`;
    const group = groups.get(key) ?? { last: row, counts: new Counts() };
    if (!groups.has(key) && (groups.size === limit || !room.takes(pastChange(journal, row, []))))
      return page(row.index + 1);
    groups.set(key, group);
    group.counts.addRow(row);
  }
  return page(null);
}

/** Resolves a name or id to an id. A deleted entity is looked up in the journal, which is the only record of it. */
async function idOf(journal: Journal, kind: string, ref: string): Promise<string> {
  const held = journal.idOfName(kind, ref) ?? journal.get(kind, ref)?.id;
  if (held !== undefined) return held;
  const text = JSON.stringify(ref);
  const isMeant = ({ entity }: ChangeRow): boolean => entity.kind === kind && [entity.name, entity.id].includes(ref);
  const last = await firstOf(matching(changesBack(journal, { entityText: text }), isMeant));
  if (last !== undefined) return last.entity.id;
  throw new QuorateError('not-found', `there is no ${kind} ${ref} in the model or in its history`, {
    remedy: `Changes up to ${formatPosition(journalBeginning(requireMeta(journal)))} are not kept. ${journalCutOf(journal) ? 'The end of `quorate model history` says where they are. ' : ''}List the entities: \`quorate model list ${kind}\`.`,
  });
}
