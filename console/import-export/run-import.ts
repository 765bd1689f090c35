/**
 * Carries out the plan of an import with many requests at a time; entities that others refer to come first. The requests are
 * numbered under one id, so that they are undone together, and each is repeated until its outcome is known. Existing entities
 * count as done, so an interrupted import can simply be run again.
 */
import type { ApiClient } from '../../messaging/api-client.js';
import { isRetryable, QuorateError, toQuorateError } from '../../messaging/errors.js';
import { newRequestId, nthRequestId } from '../../messaging/identifiers.js';
import type { Entity } from '../../messaging/schemas/model.js';
import { isSame, phasesOf, type Remark, type Wanted } from './plan.js';

/** Requests at the same time: enough for the leader to write many at once, also on a busy machine, and far below its limit. */
const underWayMax = 1_024;
/** On a busy machine they take seconds. Sending them again sooner would only add to its work. */
const attemptMs = 10_000;
/**
 * Time without any answer after which the import stops; long enough for an election and a busy leader. An entity whose answer is
 * late is sent again as long as others get theirs.
 */
const patienceMs = 60_000;

export interface ImportOutcome {
  readonly imported: number;
  /** Equal entities that somebody else created meanwhile. */
  readonly existed: number;
  readonly refused: readonly Remark[];
}

export interface RunImportOptions {
  readonly client: ApiClient;
  readonly signal: AbortSignal;
  readonly onProgress: (done: number) => void;
}

/**
 * A refused entity does not stop the others. Any other failure (no leader, no NATS) ends the import, and the error tells how far
 * it came.
 */
export async function runImport(create: readonly Wanted[], options: RunImportOptions): Promise<ImportOutcome> {
  const tally = { imported: 0, existed: 0 };
  const refused: Remark[] = [];
  let failure: QuorateError | undefined;
  const importId = newRequestId();
  let sent = 0;

  const done = (): number => tally.imported + tally.existed + refused.length;

  async function one(wanted: Wanted, requestId = nthRequestId(importId, ++sent)): Promise<void> {
    const before = done();
    try {
      const existed = await importOne(options, wanted, requestId);
      tally[existed ? 'existed' : 'imported'] += 1;
    } catch (error) {
      const { code, message } = toQuorateError(error);
      // The cluster works, and only this answer is late.
      if (isRetryable(error) && done() > before && !options.signal.aborted) return one(wanted, requestId);
      if (!refusals.has(code)) throw error;
      refused.push({ kind: wanted.kind, name: wanted.name, why: message });
    }
    options.onProgress(done());
  }

  for (const phase of phasesOf(create)) {
    const waiting = phase.values();
    const worker = async (): Promise<void> => {
      for (const wanted of waiting) {
        if (failure !== undefined || options.signal.aborted) return;
        await one(wanted).catch((error: unknown) => {
          failure ??= toQuorateError(error);
        });
      }
    };
    await Promise.all(Array.from({ length: Math.min(underWayMax, phase.length) }, worker));
    if (failure !== undefined || options.signal.aborted) break;
  }
  if (failure !== undefined) throw stopped(failure, tally.imported + tally.existed, create.length);
  return { ...tally, refused };
}

/** Refusals that concern one entity. Any other error concerns the whole import. */
const refusals: ReadonlySet<string> = new Set([
  'already-exists',
  'name-taken',
  'reference-missing',
  'invalid-entity',
  'unknown-kind',
  'invalid-request',
  'too-large',
]);

/** Returns whether the entity existed already. */
async function importOne({ client, signal }: RunImportOptions, wanted: Wanted, requestId: string): Promise<boolean> {
  const { kind, id, name, tags, spec, entity } = wanted;
  const options = { signal, requestId, attemptMs, timeoutMs: patienceMs };
  if (entity !== null) return (await client.request('model.import', { entity }, options)).existed;
  try {
    await client.request('model.create', { kind, id, name, tags: { ...tags }, spec: { ...spec } }, options);
    return false;
  } catch (error) {
    if (toQuorateError(error).code !== 'already-exists') throw error;
    const held: Entity = (await client.request('model.get', { kind, id }, { signal })).entity;
    if (!isSame(wanted, held)) throw error;
    return true;
  }
}

function stopped(error: QuorateError, done: number, total: number): QuorateError {
  const { code, message, remedy } = error.toWire();
  return QuorateError.fromWire({
    code,
    message: `the import stopped after ${done} of ${total} entities: ${message}`,
    remedy: `${isRetryable(error) ? 'Run' : `${remedy} Then run`} the same import again: it continues where it stopped.`,
    details: { done, total },
  });
}
