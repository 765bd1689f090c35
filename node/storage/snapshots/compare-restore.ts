/**
 * Computes the changes that restoring a snapshot makes: as counts by kind for the operator's preview, and as a list for
 * routers. Entities are compared by their bodies, because the same version number may have different contents in two
 * timelines. Runs in the worker thread.
 */

import { hash } from 'node:crypto';
import { differingFiles } from '../../../messaging/contents/expand.js';
import { verifiedBlocks } from '../../../messaging/contents/read.js';
import { hasReferences } from '../../../messaging/contents/references.js';
import { isTextChange, lineDiff, splitAtTexts } from '../../../messaging/rules/model/line-diff.js';
import { affectedRouters, routersById } from '../../../messaging/rules/rollout-policy/allowance.js';
import { visibleLine } from '../../../messaging/util/escapes.js';
import { withMasks } from '../../../messaging/util/masks.js';
import { tryOr } from '../../../messaging/util/try-or.js';
import { plural } from '../../../messaging/util/words.js';
import { configIdsOf, nextOfConfig, withoutStagedData } from '../../../messaging/wire/kinds/config.js';
import { canonicalJson } from '../../../messaging/wire/model/entity-hash.js';
import type { Entity } from '../../../messaging/wire/schemas/model.js';
import { type EntityDifference, entityDifferenceSchema } from '../../../messaging/wire/schemas/router.js';
import { byCodeUnit } from '../../model/store.js';
import { differenceBytesMax, differenceEntitiesMax } from '../../model/transition.js';
import { openReadOnly, translate, withDatabase } from '../database.js';
import type { RestoreComparison } from '../types.js';

/** Each query returns the kind, name and body of the affected entities. */
const queries = {
  added: `SELECT kind, name, body FROM file.entities AS theirs
    WHERE NOT EXISTS (SELECT 1 FROM main.entities AS ours WHERE ours.kind = theirs.kind AND ours.id = theirs.id)`,
  changed: `SELECT theirs.kind AS kind, theirs.name AS name, theirs.body AS body FROM main.entities AS ours
    JOIN file.entities AS theirs ON theirs.kind = ours.kind AND theirs.id = ours.id
    WHERE theirs.body <> ours.body`,
  removed: `SELECT kind, name, body FROM main.entities AS ours
    WHERE NOT EXISTS (SELECT 1 FROM file.entities AS theirs WHERE theirs.kind = ours.kind AND theirs.id = ours.id)`,
} as const;

/** Writes are paused meanwhile, so this reads the models once, and again only if the counts show created entities. */
const differenceQuery = `WITH old AS MATERIALIZED (
    SELECT iif(theirs.id IS NULL, 'deleted', 'updated') AS type, ours.rowid AS ours, theirs.rowid AS theirs
    FROM main.entities AS ours LEFT JOIN file.entities AS theirs USING (kind, id)
    WHERE theirs.body IS NOT ours.body LIMIT ${differenceEntitiesMax + 1})
  SELECT type, (SELECT body FROM main.entities WHERE rowid = ours) FROM old WHERE type = 'deleted'
  UNION ALL SELECT type, (SELECT body FROM file.entities WHERE rowid = theirs) FROM old WHERE type = 'updated'
  UNION ALL SELECT 'created', body FROM (${queries.added} LIMIT (SELECT count(*) FROM file.entities)
    - (SELECT count(*) FROM main.entities) + (SELECT count(*) FROM old WHERE type = 'deleted'))`;

/**
 * Returns the changes that turn the current model into the one at `path`. Returns null if they exceed
 * `differenceEntitiesMax` or `differenceBytesMax`. It also returns null if the current model cannot be read, because a
 * restore is the remedy for a damaged model, and must not depend on it.
 */
export function differenceTo(modelPath: string, path: string): readonly EntityDifference[] | null {
  let database: ReturnType<typeof openReadOnly> | undefined;
  try {
    database = openReadOnly(modelPath);
    database.prepare('ATTACH ? AS file').run(path);
    const changes: EntityDifference[] = [];
    let bytes = 0;
    for (const [type, body] of database.prepare<[], [string, string]>(differenceQuery).raw().iterate()) {
      bytes += Buffer.byteLength(body);
      if (bytes > differenceBytesMax || changes.length === differenceEntitiesMax) return null;
      changes.push(entityDifferenceSchema.parse({ type, entity: JSON.parse(body) }));
    }
    return changes;
  } catch {
    return null;
  } finally {
    database?.close();
  }
}

/** Maximum number of names for each kind and query, so that the answer fits into one message. */
const namesMax = 100;

export function compareRestore(modelPath: string, path: string): RestoreComparison {
  return withDatabase(openReadOnly(modelPath), (database) => {
    return translate(path, () => {
      database.prepare('ATTACH ? AS file').run(path);
      const count = (query: string) =>
        new Map(
          database.prepare<[], [string, number]>(`SELECT kind, count(*) FROM (${query}) GROUP BY kind`).raw().all(),
        );
      const names = (query: string, kind: string) =>
        database
          .prepare<[string], string>(`SELECT name FROM (${query}) WHERE kind = ? LIMIT ${namesMax}`)
          .pluck()
          .all(kind);
      const added = count(queries.added);
      const changed = count(queries.changed);
      const removed = count(queries.removed);
      const kinds = [...new Set([...added.keys(), ...changed.keys(), ...removed.keys()])].sort(byCodeUnit);
      const differences = kinds.map((kind) => ({
        kind,
        added: added.get(kind) ?? 0,
        changed: changed.get(kind) ?? 0,
        removed: removed.get(kind) ?? 0,
        names: {
          added: added.has(kind) ? names(queries.added, kind) : [],
          changed: changed.has(kind) ? names(queries.changed, kind) : [],
          removed: removed.has(kind) ? names(queries.removed, kind) : [],
        },
      }));
      const read = (schema: string) =>
        kinds.includes('config') || kinds.includes('router') ? routersAndConfigs(database, schema) : [];
      const after = read('file').map(withoutStagedData);
      const routers = affectedRouters({ before: read('main'), after });
      const restored = routersById(after);
      const windowed = routers.changed.flatMap((id) => {
        const window = restored.get(id)?.spec['window'];
        return window == null ? [] : { id, spec: { window } };
      });
      const diffs = textDiffs(database, differences.find(({ kind }) => kind === 'config')?.names.changed ?? []);
      const fetchers = routersWithReferences(database);
      return {
        differences,
        routers,
        ...(windowed.length > 0 && { windowed }),
        ...(diffs.length > 0 && { diffs }),
        ...(fetchers.length > 0 && { fetchers }),
      };
    });
  });
}

function routersWithReferences(database: ReturnType<typeof openReadOnly>): readonly string[] {
  const ofKind = (kind: string) =>
    database
      .prepare<[string], string>(`SELECT body FROM file.entities WHERE kind = ? AND ${hasReadableBody}`)
      .pluck()
      .iterate(kind);
  const configs = new Set<string>();
  for (const body of ofKind('config')) {
    const { id, spec }: Entity = JSON.parse(body);
    if (hasReferences(spec['data'])) configs.add(id);
  }
  const routers = configs.size === 0 ? [] : Array.from(ofKind('router'), (body): Entity => JSON.parse(body));
  return routers.filter((router) => configIdsOf(router).some((id) => configs.has(id))).map(({ id }) => id);
}

/** Maximum size of all diffs, so that the answer fits into one message. */
const diffBytesMax = 128 * 1024;

const jsonLines = (value: unknown): string => (value === undefined ? '' : `${JSON.stringify(value, null, 2)}\n`);

/** Each config gets an equal share of the space. Lines that do not fit are counted. */
function textDiffs(database: ReturnType<typeof openReadOnly>, configs: readonly string[]) {
  const bodies = database
    .prepare<[string], string[]>(
      `SELECT ours.body, theirs.body FROM file.entities AS theirs JOIN main.entities AS ours USING (kind, id)
      WHERE kind = 'config' AND theirs.name = ?`,
    )
    .raw();
  const blocksOf = (schema: string) =>
    verifiedBlocks((hash) =>
      database
        .prepare<[string], Buffer>(
          `SELECT packed FROM ${schema}.blocks JOIN ${schema}.block_bodies ON id = body_id WHERE hash = ?`,
        )
        .pluck()
        .get(hash),
    );
  return configs.flatMap((config) => {
    const [ours, theirs] = (bodies.get(config) ?? []).map((body, side) => ({
      data: tryOr((): unknown => JSON.parse(body).spec.data, undefined),
      blocks: blocksOf(side === 0 ? 'main' : 'file'),
    }));
    if (ours === undefined || theirs === undefined) return [];
    const before = tryOr(() => differingFiles(ours, theirs), undefined);
    const after = tryOr(() => differingFiles(theirs, ours), undefined);
    const changes = splitAtTexts(withMasks({ field: 'data', before, after }));
    if (changes.length === 0) return [];
    const texts = changes.map((each) =>
      isTextChange(each) ? each : { ...each, before: jsonLines(each.before), after: jsonLines(each.after) },
    );
    for (const changedMax of [Infinity, 100, 20, 4, 0]) {
      const lines = texts.flatMap((text) => [visibleLine(text.field), ...lineDiff(text, changedMax).lines]);
      if (Buffer.byteLength(JSON.stringify(lines)) <= diffBytesMax / configs.length) return { config, lines };
    }
    return { config, lines: [`… and ${plural(texts.length, 'changed value')}`] };
  });
}

export const hasReadableBody = `CASE WHEN json_valid(body) THEN json_type(body, '$.spec') = 'object' AND json_type(body, '$.tags') = 'object' END`;

/** Replaces the data of configs with its hash, to save memory. Skips damaged rows, which a restore is meant to repair. */
function routersAndConfigs(database: ReturnType<typeof openReadOnly>, schema: string): readonly Entity[] {
  const query = `SELECT body FROM ${schema}.entities WHERE kind IN ('config', 'router') AND ${hasReadableBody}`;
  const hashed = (data: unknown) => ({ hash: hash('sha256', canonicalJson(data ?? {})) });
  return Array.from(database.prepare<[], string>(query).pluck().iterate(), (body) => {
    const entity: Entity = JSON.parse(body);
    if (entity.kind !== 'config') return entity;
    const next = nextOfConfig(entity);
    return {
      ...entity,
      spec: {
        ...entity.spec,
        data: hashed(entity.spec['data']),
        ...(next && { next: { ...next, data: hashed(next.data) } }),
      },
    };
  });
}
