/**
 * Reads the whole model at a single position while writes continue.
 *
 * The pages are read at different times. Afterwards, all changes since the first page are applied to them. Each change
 * contains the whole entity, so the result is the model as of the last change, regardless of which changes the pages
 * already contained. The controllers need no extra state for this.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { ApiClient } from '../../messaging/clients/api/client.js';
import { QuorateError } from '../../messaging/wire/errors.js';
import { entityKey } from '../../messaging/wire/model/entity-key.js';
import { comparable, type Position, relateTimelines } from '../../messaging/wire/position.js';
import type { ApiResult } from '../../messaging/wire/schemas/api.js';
import type { Entity, ModelChange } from '../../messaging/wire/schemas/model.js';
import type { NodeStatus } from '../../messaging/wire/schemas/status.js';

export interface WholeModel {
  readonly entities: readonly Entity[];
  readonly position: Position;
  /** The leader's status from before the first page. */
  readonly status: NodeStatus;
}

export interface ReadModelOptions {
  readonly client: ApiClient;
  /** Kinds to read even if the leader reports no entities of them. */
  readonly kinds: readonly string[];
  readonly onProgress?: (done: number, total: number) => void;
  readonly signal?: AbortSignal;
  /** Entities per page; set by tests. */
  readonly pageSize?: number;
}

const pageSizeDefault = 1_000;
/**
 * Maximum number of attempts. The read restarts after a change of timeline, or if the journal no longer contains all
 * changes since the first page.
 */
const attemptsMax = 3;
/** A deposed leader may answer with a position older than the pages. Ask again until the new leader answers. */
const behindTriesMax = 50;
const behindWaitMs = 100;
/** Timeout for one page. It is long enough for an election and a busy leader. */
const pagePatienceMs = 60_000;

/** @throws QuorateError `snapshot-required` if the model changes faster than it can be read, and the errors of the requests. */
export async function readModel(options: ReadModelOptions): Promise<WholeModel> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await readOnce(options);
    } catch (error) {
      const again = error instanceof QuorateError && error.code === 'snapshot-required' && attempt < attemptsMax;
      if (!again) throw error;
    }
  }
}

async function readOnce(options: ReadModelOptions): Promise<WholeModel> {
  const { client, kinds, onProgress, signal, pageSize } = options;
  const status = await client.request('status.get', {}, { node: 'leader', signal });
  if (status.position === null) throw new QuorateError('not-a-member');
  const counts = status.storage?.entities ?? {};
  const total = Object.values(counts).reduce((sum, count) => sum + count, 0);
  const entities = new Map<string, Entity>();
  let newest = status.position;
  for (const kind of new Set([...kinds, ...Object.keys(counts)])) {
    for await (const page of pagesOf(client, kind, signal, pageSize)) {
      for (const entity of page.entities) entities.set(entityKey(entity), entity);
      newest = later(newest, page.position);
      onProgress?.(entities.size, Math.max(total, entities.size));
    }
  }
  const position = await layOver(options, entities, { since: status.position, atLeast: newest });
  return { entities: [...entities.values()], position, status };
}

/** Yields the entities of one kind in pages, in id order. The pages are read at different times. */
export async function* pagesOf(
  client: ApiClient,
  kind: string,
  signal: AbortSignal | undefined,
  limit = pageSizeDefault,
): AsyncGenerator<ApiResult<'model.list'>> {
  const ask = (after: string | undefined): Promise<ApiResult<'model.list'>> => {
    signal?.throwIfAborted();
    const asking = client.request('model.list', { kind, after, limit }, { signal, timeoutMs: pagePatienceMs });
    // Avoid an unhandled rejection if the caller stops before it awaits this page.
    asking.catch(() => undefined);
    return asking;
  };
  // The leader reads the next page while the caller works on this one.
  for (let next: ReturnType<typeof ask> | null = ask(undefined); next !== null;) {
    const page: ApiResult<'model.list'> = await next;
    next = page.more ? ask(page.entities.at(-1)?.id) : null;
    yield page;
  }
}

/** Applies the changes after `since` until the position `atLeast` is reached. Returns the position of the last answer. */
async function layOver(
  { client, signal, pageSize = pageSizeDefault }: ReadModelOptions,
  entities: Map<string, Entity>,
  { since, atLeast }: { readonly since: Position; readonly atLeast: Position },
): Promise<Position> {
  let after = since;
  for (let behind = 0; ;) {
    const answer = await client.request(
      'model.changes',
      { after, limit: pageSize },
      { node: 'leader', signal, timeoutMs: pagePatienceMs },
    );
    later(since, answer.position);
    for (const change of answer.changes) lay(entities, change);
    after = answer.changes.at(-1)?.position ?? after;
    if (answer.more) continue;
    if (answer.position.index >= atLeast.index) return answer.position;
    behind += 1;
    if (behind > behindTriesMax) throw new QuorateError('behind');
    await sleep(behindWaitMs, undefined, { signal });
  }
}

function lay(entities: Map<string, Entity>, { type, entity }: ModelChange): void {
  if (type === 'deleted') entities.delete(entityKey(entity));
  else entities.set(entityKey(entity), entity);
}

/**
 * Returns the later position. @throws QuorateError `snapshot-required` if the positions belong to different histories
 */
export function later(held: Position, seen: Position): Position {
  if (relateTimelines(held.timeline, seen.timeline) === 'conflict')
    throw new QuorateError('snapshot-required', 'controllers of two different timelines answer for this cluster', {
      remedy: 'Run `quorate status`, which names both leaders. Stop writing until one of them is stopped.',
    });
  if (!comparable(held, seen))
    throw new QuorateError('snapshot-required', 'a new timeline began while the model was being read', {
      remedy: 'Run the command again.',
    });
  return seen.index > held.index ? seen : held;
}
