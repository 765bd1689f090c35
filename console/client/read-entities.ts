/** Reads entities and their history. */

import type { ApiClient } from '../../messaging/clients/api/client.js';
import type { Selector } from '../../messaging/rules/model/selector.js';
import { shellOperands } from '../../messaging/util/shell-word.js';
import { QuorateError } from '../../messaging/wire/errors.js';
import { formatPosition, type Position, parsePosition } from '../../messaging/wire/position.js';
import type { ApiParsedParams, ApiResult } from '../../messaging/wire/schemas/api.js';
import type { PastChange } from '../../messaging/wire/schemas/changes.js';
import { type Entity, entityIdSchema } from '../../messaging/wire/schemas/model.js';
import { rootsOfEntities, takeBlocks } from '../contents/copies.js';
import { didYouMean } from '../formats/suggest.js';
import { type CommandContext, usageError } from '../terminal/context.js';
import { ProgressLine } from '../terminal/progress.js';
import { listingOf, readPastChange } from './past-change.js';
import { readModel, type WholeModel } from './read-model.js';

export type Written = ApiResult<'model.create'>;

export const kinds = ['router', 'service', 'identity', 'policy', 'config', 'configType'] as const;
export function isKnownKind(kind: string): boolean {
  return kinds.some((each) => each === kind);
}

/** Finds an entity by name; if there is none with that name, by id. */
export async function getEntity(client: ApiClient, kind: string, ref: string, stale = false): Promise<Written> {
  try {
    return await client.request('model.get', { kind, name: ref, stale });
  } catch (error) {
    const isId = entityIdSchema.safeParse(ref).success;
    const isMissing = error instanceof Error && 'code' in error && error.code === 'not-found';
    if (isMissing && !isKnownKind(kind))
      throw new QuorateError('unknown-kind', `there is no kind "${kind}"`, {
        remedy: didYouMean(kind, kinds) ?? `The kinds are ${kinds.join(', ')}.`,
      });
    if (!isId || !isMissing) throw error;
    return client.request('model.get', { kind, id: ref, stale });
  }
}
export async function listAll(
  client: ApiClient,
  given: {
    readonly kind: string;
    readonly filter: string | undefined;
    readonly limit: number | undefined;
    readonly stale: boolean;
    readonly selector: readonly string[];
  },
  selects: Selector,
): Promise<{ entities: readonly Entity[]; position: Written['position'] }> {
  const entities: Entity[] = [];
  const wanted = given.limit ?? Number.POSITIVE_INFINITY;
  for (let after: string | undefined; ;) {
    const page = await client.request('model.list', {
      kind: given.kind,
      filter: given.filter,
      stale: given.stale,
      after,
      limit: given.selector.length > 0 ? 500 : Math.min(500, wanted - entities.length),
    });
    after = page.entities.at(-1)?.id;
    entities.push(...page.entities.filter(selects).slice(0, wanted - entities.length));
    if (!page.more || page.entities.length === 0 || entities.length >= wanted)
      return { entities, position: page.position };
  }
}

/** Maximum number of changes to fetch in one request. */
const pageMax = 200;

type History = ApiResult<'model.history'>;

export type HistorySource = (params: ApiParsedParams<'model.history'>) => Promise<History>;

export async function readHistory(
  source: HistorySource,
  { kind, ref, limit, since = 0 }: { kind: string | undefined; ref: string | undefined; limit: number; since?: number },
): Promise<History> {
  const changes: PastChange[] = [];
  for (let before: number | undefined; ;) {
    const wanted = Math.min(pageMax, limit - changes.length);
    const page = await source({ kind, ref, before, limit: wanted, trimmed: true, ...listingOf(kind) });
    const recent = page.changes.filter(({ at }) => at >= since);
    changes.push(...recent);
    // The clocks of leaders may differ, so one older change does not end the search.
    if (recent.length === 0) return { ...page, changes, next: null };
    if (page.next === null || changes.length >= limit) return { ...page, changes };
    before = page.next;
  }
}

export async function findChange(
  client: ApiClient,
  kind: string,
  ref: string,
  change: string | undefined,
): Promise<PastChange> {
  if (change !== undefined && parsePosition(change) === null)
    throw usageError(
      `CHANGE: "${change}" is not a position`,
      'Give it as `quorate model history KIND NAME` shows it, such as r42@3.',
    );
  const { changes, forgotten } = await readPastChange(client, { kind, ref, through: change, trimmed: true });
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

export function readWhole({ out, signal }: CommandContext, client: ApiClient): Promise<WholeModel> {
  const progress = new ProgressLine(out, 'Reading the model');
  return readModel({ client, kinds, signal, onProgress: progress.show }).finally(() => progress.end());
}

/** Lets `use` read the journal of a snapshot, and leaves the file as it is. @throws QuorateError `snapshot-invalid`, `newer-schema` */
export async function withSnapshotHistory(file: string, use: (source: HistorySource) => Promise<void>): Promise<void> {
  const { withModelOfSnapshot } = await import('../../node/storage/snapshots/as-model.js');
  const { answerHistory } = await import('../../node/server/changes/history-answer.js');
  return withModelOfSnapshot(file, (model) =>
    use(async (params) => {
      const page = await answerHistory(model, params);
      const versions = page.changes.flatMap(({ entity, before }) => [entity, { ...entity, spec: before?.spec }]);
      takeBlocks((hash) => model.contents.packed(hash), rootsOfEntities(versions));
      return page;
    }),
  );
}
