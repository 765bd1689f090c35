/**
 * Checks all documents of a file before the first is written, so that a mistake in one does not leave the others half applied.
 * Another operator may still change the model between the check and the writes.
 */

import type { ApiClient } from '../../../messaging/clients/api/client.js';
import { defaultId } from '../../../messaging/rules/model/labels.js';
import { merge } from '../../../messaging/rules/model/patch.js';
import { referencesOf } from '../../../messaging/rules/model/rules.js';
import { ignoring, QuorateError, toQuorateError } from '../../../messaging/wire/errors.js';
import { entityKey } from '../../../messaging/wire/model/entity-key.js';
import type { EntityPatch } from '../../../messaging/wire/schemas/model.js';
import { atPlace, type Draft, type EntityRules, entityRules } from '../../model-files/entity-rules.js';
import type { UnquotedText } from '../../model-files/unquoted.js';
import { TrialModel } from '../reconcile/trial-model.js';

export interface Update {
  readonly kind: string;
  /** Name or id of the entity. */
  readonly ref: string;
  readonly version: number | undefined;
  readonly patch: EntityPatch;
  readonly unquoted?: readonly UnquotedText[] | undefined;
}

export interface PrecheckOptions {
  readonly client: ApiClient;
  readonly signal: AbortSignal;
  /** Returns the location of the document with this index, for use in messages. */
  readonly placeOf: (at: number) => string;
  /**
   * The command's request id, if one was given. The command may then be a retry, and find its own changes in the model.
   */
  readonly requestId: string | undefined;
}

/** Whether the command's first write was already made by an earlier run. */
async function isRepetition(kind: string | undefined, { client, requestId }: PrecheckOptions): Promise<boolean> {
  if (kind === undefined || requestId === undefined) return false;
  return (await client.request('model.get', { kind, changedBy: requestId }).catch(ignoring('not-found'))) !== undefined;
}

/** @throws QuorateError the error with which a controller would reject one of the drafts. */
export async function precheckCreates(drafts: readonly Draft[], options: PrecheckOptions): Promise<void> {
  const rules = await rulesFor(drafts, options);
  checkEach(drafts, options, (draft) => rules.checkNew(draft));
  const trial = new TrialModel(rules);
  const named = drafts.flatMap(({ kind, name, id = defaultId(kind, name) }): readonly Lookup[] =>
    id === undefined
      ? [{ kind, name }]
      : [
          { kind, name },
          { kind, id },
        ],
  );
  await fetchInto(
    trial,
    drafts.flatMap(({ kind, spec }) => referencesOf(kind, spec)),
    options,
  );
  const repeats = await isRepetition(drafts[0]?.kind, options);
  if (!repeats) await fetchInto(trial, named, options);
  const seen = new Set<string>();
  checkEach(drafts, options, (draft) => {
    const { kind, name, id = defaultId(kind, name) } = draft;
    const key = entityKey({ kind, id: id ?? '' });
    // A repeated command may have created the entity already, and other documents may refer to it.
    if (repeats && id !== undefined && !seen.has(key)) trial.delete(kind, id);
    seen.add(key);
    trial.put(trial.tryCreate(draft));
  });
}

/** @throws QuorateError the error with which a controller would reject one of the updates. */
export async function precheckUpdates(updates: readonly Update[], options: PrecheckOptions): Promise<void> {
  const rules = await rulesFor(updates, options);
  checkEach(updates, options, ({ kind, patch }) => rules.checkPatch(kind, patch));
  if (await isRepetition(updates[0]?.kind, options)) return;
  const trial = new TrialModel(rules);
  const named = updates.flatMap(({ kind, ref, patch }): readonly Lookup[] => [
    { kind, id: ref },
    { kind, name: ref },
    { kind, name: patch.name ?? ref },
  ]);
  await fetchInto(trial, named, options);
  const referred = updates.flatMap(({ kind, ref, patch }) => {
    const held = trial.named(kind, ref) ?? trial.get(kind, ref);
    return referencesOf(kind, merge(held?.spec ?? {}, patch.spec ?? {}));
  });
  await fetchInto(trial, referred, options);
  checkEach(updates, options, ({ kind, ref, version, patch }) => {
    const held = trial.named(kind, ref) ?? trial.get(kind, ref);
    if (held === undefined) throw new QuorateError('not-found', `there is no ${kind} ${ref}`);
    trial.put(trial.tryUpdate(held, patch, version));
  });
}

/** Reads the type of a config. Returns undefined if that fails, because the write that follows reports the cause. */
export async function configTypeOf(client: ApiClient, { type: id }: Draft['spec']) {
  if (typeof id !== 'string') return undefined;
  return (await client.request('model.get', { kind: 'configType', id }).catch(() => null))?.entity;
}

async function rulesFor(
  documents: readonly { readonly kind: string }[],
  { client }: PrecheckOptions,
): Promise<EntityRules> {
  const leader = await client.request('status.get', {}, { node: 'leader' });
  return entityRules(
    leader,
    documents.map(({ kind }) => kind),
  );
}

function checkEach<Item>(items: readonly Item[], { placeOf }: PrecheckOptions, check: (item: Item) => void): void {
  for (const [at, item] of items.entries()) {
    try {
      check(item);
    } catch (error) {
      throw atPlace(placeOf(at), toQuorateError(error));
    }
  }
}

type Lookup = { readonly kind: string } & ({ readonly id: string } | { readonly name: string });

const lookupsAtOnce = 32;

/**
 * Fetches entities into the trial model. The lookups run concurrently, because sequential round trips would take longer
 * than the writes.
 */
async function fetchInto(
  trial: TrialModel,
  lookups: readonly Lookup[],
  { client, signal }: PrecheckOptions,
): Promise<void> {
  const waiting = new Map(lookups.map((each) => [JSON.stringify(each), each])).values();
  const worker = async (): Promise<void> => {
    for (const lookup of waiting) {
      signal.throwIfAborted();
      // A string that is not a valid id is rejected as an invalid request, which also means that there is no such
      // entity.
      const found = await client.request('model.get', lookup).catch(ignoring('not-found', 'invalid-request'));
      if (found !== undefined) trial.put(found.entity);
    }
  };
  await Promise.all(Array.from({ length: lookupsAtOnce }, worker));
}
