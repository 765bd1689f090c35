/** Carries out the plan of an import. Existing entities count as done, so an interrupted import can simply be run again. */

import type { ApiClient, RequestOptions } from '../../../messaging/clients/api/client.js';
import { isUncertain } from '../../../messaging/clients/api/may-be-done.js';
import { isRetryable, QuorateError, toQuorateError } from '../../../messaging/wire/errors.js';
import type { Position } from '../../../messaging/wire/position.js';
import type { Remark, Wanted } from '../../model-files/source.js';
import { isSame } from './import-plan.js';
import { type WriteOptions, Writes } from './run-writes.js';

export interface ImportOutcome {
  readonly imported: number;
  /** Number of entities that another client created with the same values in the meantime. */
  readonly existed: number;
  readonly refused: readonly Remark[];
  /** Position of the last entity that was written; null if there is none. */
  readonly written: Position | null;
}

export interface RunImportOptions extends WriteOptions {
  readonly client: ApiClient;
  /** Number of entities in all phases. */
  readonly total: number;
}

/**
 * Writes the entities. A rejected entity does not stop the others. Any other failure (no leader, no NATS) ends the
 * import with an error that states how many entities were done.
 */
export async function runImport(
  phases: readonly Iterable<Wanted>[],
  options: RunImportOptions,
): Promise<ImportOutcome> {
  let imported = 0;
  let existed = 0;
  const refused: Remark[] = [];
  const writes = new Writes(options);
  await writes.run<Wanted>(phases, async (wanted, request) => {
    try {
      const position = await importOne(options.client, wanted, request);
      if (position === null) existed += 1;
      else imported += 1;
      return position;
    } catch (error) {
      const { code, message } = toQuorateError(error);
      if (!refusals.has(code)) throw error;
      refused.push({ kind: wanted.kind, name: wanted.name, why: message });
      return null;
    }
  });
  if (writes.failure !== null) throw stopped(writes.failure, imported + existed, options.total);
  return { imported, existed, refused, written: writes.position };
}

/** The error codes that affect only one entity. Any other error stops the whole import. */
const refusals: ReadonlySet<string> = new Set([
  'already-exists',
  'name-taken',
  'reference-missing',
  'invalid-entity',
  'unknown-kind',
  'invalid-request',
  'too-large',
  'unsupported-version',
]);

/** Returns the position of the change; null if the entity existed already. */
async function importOne(client: ApiClient, wanted: Wanted, options: RequestOptions): Promise<Position | null> {
  const { kind, id, name, tags, spec, entity } = wanted;
  if (entity !== null) {
    const { existed, position } = await client.request('model.import', { entity }, options);
    return existed ? null : position;
  }
  try {
    return (await client.request('model.create', { kind, id, name, tags, spec }, options)).position;
  } catch (error) {
    const { code } = toQuorateError(error);
    // An earlier release may have stored values that `model.create` now refuses. Only `model.import` accepts them.
    if (code === 'invalid-entity' && kind === 'config' && wanted.wasStored === true) {
      const stored = { kind, id, name, tags, spec, version: 1, createdAt: Date.now(), updatedAt: Date.now() };
      return importOne(client, { ...wanted, entity: stored }, options);
    }
    if (code !== 'already-exists') throw error;
    const held = await client.request('model.get', { kind, id }, { signal: options.signal });
    if (!isSame(wanted, held.entity)) throw error;
    return null;
  }
}

function stopped(error: QuorateError, done: number, total: number): QuorateError {
  const { code, message, remedy } = error.toWire();
  const isOpen = isUncertain(error);
  const failure = QuorateError.fromWire({
    code,
    message: `the import stopped after ${isOpen ? 'at least ' : ''}${done} of ${total} entities: ${message}`,
    remedy: `${isRetryable(error) ? 'Run' : `${remedy} Then run`} the same import again: it continues where it stopped.`,
    details: { done, total, ...(isOpen && { mayBeDone: true }) },
  });
  return Object.assign(failure, { cause: error });
}
