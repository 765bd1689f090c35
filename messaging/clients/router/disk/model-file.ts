/**
 * The file in which a router keeps its model. It is a JSON export with the router's id and scope added to the header,
 * so `quorate import` can read it. Reading never throws: if the file cannot be used, the result gives the reason.
 */

import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import * as z from 'zod';
import { referencesOf } from '../../../contents/references.js';
import { isNotFound, replaceFile, replaceFileSync } from '../../../files/atomic-file.js';
import { parseOrUndefined } from '../../../util/try-or.js';
import { formatDuration } from '../../../util/words.js';
import { softwareVersion } from '../../../version.js';
import { type HistoryMark, historyMarkSchema } from '../../../wire/history-mark.js';
import { byKindAndId, EntityHash, entitiesSha256 } from '../../../wire/model/entity-hash.js';
import { type Position, positionSchema, relateTimelines } from '../../../wire/position.js';
import { type Entity, entitySchema } from '../../../wire/schemas/model.js';
import type { EndpointList } from '../../../wire/schemas/router.js';
import { routerLimits as limits } from '../limits.js';
import { modelPathIn } from './model-path.js';

/** Records when the saved model was last confirmed as current, so that an unchanged model need not be rewritten. */
const confirmationFileName = 'model-confirmed.json';

export interface Owner {
  readonly cluster: string;
  readonly router: string;
  readonly scope: 'whole' | 'own';
}

export interface ModelCopy {
  readonly clusterId: string | null;
  readonly position: Position;
  readonly history?: HistoryMark | undefined;
  /** Set if it is not the router's present scope. */
  readonly scope?: string | undefined;
  /** Why the model was set aside. Absent in the file of the current model. */
  readonly kept?: string;
  readonly entities: readonly Entity[];
  /** When a controller last confirmed this model, in milliseconds since 1970. */
  readonly liveAt: number;
}

type Unusable = 'damaged' | 'unreadable' | 'foreign' | 'too-old';

export type ModelFinding =
  | { readonly found: 'model'; readonly copy: ModelCopy }
  | { readonly found: 'missing' }
  | {
      readonly found: Unusable;
      readonly sentence: string;
      /** The model, if it is intact but too old or of another scope. It may still hold lost changes. */
      readonly copy?: ModelCopy;
    };

const fileSchema = z.object({
  format: z.literal('quorate-export'),
  formatVersion: z.literal([1, 2]),
  cluster: z.string(),
  clusterId: z.string().nullable(),
  router: z.string().optional(),
  scope: z.string().optional(),
  position: positionSchema,
  exportedAt: z.iso.datetime(),
  entities: z.array(entitySchema),
  entitiesSha256: z.string(),
  /**
   * A separate hash for the position. The hash of an export covers only its entities, but a damaged position would make
   * the router skip changes.
   */
  positionSha256: z.string().optional(),
  /** The mark has its own hash, because a damaged mark would look like proof of a loss. */
  history: historyMarkSchema.extend({ sha256: z.string() }).optional(),
});
const newerFileSchema = z.object({ format: z.literal('quorate-export'), formatVersion: z.int().min(3) });
type SavedFile = z.infer<typeof fileSchema>;

const confirmationSchema = z.object({ position: positionSchema, liveAt: z.number() });

export interface ReadOptions extends Owner {
  readonly directory: string;
  /** The saved list of controllers, which identifies the cluster that the router belongs to. */
  readonly list: EndpointList | null;
  readonly ageMaxMs: number;
  readonly now: number;
}

export async function readModelFile(options: ReadOptions): Promise<ModelFinding> {
  const path = await modelPathIn(options.directory);
  const unusable = (found: Unusable, why: string, copy?: ModelCopy): ModelFinding => ({
    found,
    ...(copy && { copy }),
    sentence: `the file ${path} ${why}`,
  });
  let text: string;
  try {
    text = await readFile(path, 'utf8');
  } catch (error) {
    if (isNotFound(error)) return { found: 'missing' };
    return unusable('unreadable', `cannot be read: ${error instanceof Error ? error.message : String(error)}`);
  }
  // An editor may have added a byte order mark.
  const value = parseOrUndefined(text.trimStart());
  const { data: file } = fileSchema.safeParse(value);
  if (file === undefined)
    return newerFileSchema.safeParse(value).success
      ? unusable('unreadable', 'was written in the format of a newer version')
      : unusable('damaged', 'is incomplete or not valid');
  const stranger = strangerIn(file, options);
  if (stranger !== null) return unusable('foreign', `belongs to ${stranger}`);
  const { clusterId, position, entities } = file;
  const hash = entitiesSha256(entities);
  const history = file.history && { id: file.history.id, index: file.history.index };
  const isMarkIntact = history === undefined || markSha256(history) === file.history?.sha256;
  if (!isMarkIntact || hash !== file.entitiesSha256 || positionSha256(position, hash) !== file.positionSha256)
    return unusable('damaged', 'has a wrong checksum');
  const liveAt = Math.max(Date.parse(file.exportedAt), await confirmedAt(options.directory, position));
  const copy = { clusterId, position, history, entities, liveAt };
  if (file.scope !== options.scope)
    return unusable('foreign', `belongs to the scope ${file.scope}`, { ...copy, scope: file.scope });
  const ageMs = options.now - liveAt;
  if (ageMs > options.ageMaxMs)
    return unusable(
      'too-old',
      `is ${formatDuration(ageMs)} old; the limit is ${formatDuration(options.ageMaxMs)}`,
      copy,
    );
  return { found: 'model', copy };
}

function strangerIn(file: SavedFile, { cluster, router, list }: ReadOptions): string | null {
  if (file.cluster !== cluster) return `the cluster ${file.cluster}`;
  if (file.router !== router) return file.router === undefined ? 'no router' : `the router ${file.router}`;
  if (list === null) return null;
  // Also accept a model of an adopted cluster, because after an adoption the list is saved before the model.
  const isOfCluster = [list.clusterId, ...(list.succeeds ?? [])].includes(file.clusterId ?? list.clusterId);
  if (!isOfCluster) return `another cluster of this name (cluster id ${file.clusterId})`;
  const isRival = relateTimelines(list.position.timeline, file.position.timeline) === 'conflict';
  return isRival ? `the timeline ${file.position.timeline.id}, which this cluster does not have` : null;
}

/** Returns the time when the model at this position was last confirmed as current, or 0 if it never was. */
async function confirmedAt(directory: string, position: Position): Promise<number> {
  const text = await readFile(join(directory, confirmationFileName), 'utf8').catch(() => '');
  const { data } = confirmationSchema.safeParse(parseOrUndefined(text));
  return data !== undefined && positionText(data.position) === positionText(position) ? data.liveAt : 0;
}

export function writeConfirmation(
  directory: string,
  confirmation: Pick<Owner & ModelCopy, 'cluster' | 'clusterId' | 'position' | 'liveAt'>,
): Promise<void> {
  return replaceFile(join(directory, confirmationFileName), [`${JSON.stringify(confirmation)}\n`]);
}

export function writeModelFile(path: string, owner: Owner, copy: ModelCopy): Promise<void> {
  return replaceFile(path, piecesOf(owner, copy));
}

export function writeModelFileSync(path: string, owner: Owner, copy: ModelCopy): void {
  replaceFileSync(path, piecesOf(owner, copy));
}

/**
 * Generates the file in pieces. Each piece is created after the previous one was written, so a large model does not
 * block the router.
 */
function* piecesOf({ cluster, router, scope }: Owner, copy: ModelCopy): Generator<string> {
  const { clusterId, position, history, kept } = copy;
  const entities = copy.entities.toSorted(byKindAndId);
  const counts = [...Map.groupBy(entities, ({ kind }) => kind)].map(([kind, ofKind]) => [kind, ofKind.length]);
  const head = {
    format: 'quorate-export',
    // Version 2 keeps an earlier release from reading the file, because it would mistake references for data.
    formatVersion: entities.some((entity) => referencesOf(entity).length > 0) ? 2 : 1,
    cluster,
    clusterId,
    router,
    scope: copy.scope ?? scope,
    position,
    history: history && { ...history, sha256: markSha256(history) },
    kept,
    exportedAt: new Date(copy.liveAt).toISOString(),
    softwareVersion,
    counts: Object.fromEntries(counts),
  };
  yield `${JSON.stringify(head, null, 2).slice(0, -2)},\n  "entities": [`;
  const hash = new EntityHash();
  for (let from = 0; from < entities.length; from += limits.sliceEntities) {
    const slice = entities.slice(from, from + limits.sliceEntities);
    for (const entity of slice) hash.add(entity);
    yield `${from === 0 ? '' : ','}\n    ${slice.map((entity) => JSON.stringify(entity)).join(',\n    ')}`;
  }
  const digest = hash.digest();
  yield `\n  ],\n  "entitiesSha256": "${digest}",\n  "positionSha256": "${positionSha256(position, digest)}"\n}\n`;
}

function positionText({ timeline, indexType, index }: Position): string {
  return `${timeline.id}/${timeline.epoch}/${indexType}/${index}`;
}

const markSha256 = ({ id, index }: HistoryMark): string => textSha256(`${id}/${index}`);
const positionSha256 = (at: Position, ofEntities: string): string => textSha256(`${positionText(at)}\n${ofEntities}`);

function textSha256(text: string): string {
  const hash = new EntityHash();
  hash.addText(text);
  return hash.digest();
}
