/**
 * Checks all documents of a file before the first is written, so that a mistake in one does not leave the others half applied.
 * Another operator may still change the model between the check and the writes.
 */
import type { ApiClient } from '../../../../messaging/api-client.js';
import { QuorateError, toQuorateError } from '../../../../messaging/errors.js';
import type { Entity, EntityPatch } from '../../../../messaging/schemas/model.js';
import { atPlace, entityRules, referencesOf } from '../../../import-export/entity-rules.js';
import type { Wanted } from '../../../import-export/plan.js';

export type Draft = Pick<Wanted, 'kind' | 'name' | 'tags' | 'spec'> & { readonly id: string | undefined };

export interface Update {
  readonly kind: string;
  /** Name or id of the entity. */
  readonly ref: string;
  readonly version: number | undefined;
  readonly patch: EntityPatch;
}

export interface PrecheckOptions {
  readonly client: ApiClient;
  readonly signal: AbortSignal;
  /** Names the document with this index in messages. */
  readonly placeOf: (at: number) => string;
  /** A command with a request id may be a repetition, which finds its own changes in the model. */
  readonly mayRepeat: boolean;
}

/** @throws QuorateError with which a controller would refuse one of the drafts. */
export async function precheckCreates(drafts: readonly Draft[], options: PrecheckOptions): Promise<void> {
  const rules = entityRules(await options.client.request('status.get', {}, { node: 'leader' }));
  await checkEach(drafts, options, (draft) => rules.checkNew(draft));
  const model = new FutureModel(options.mayRepeat ? null : options.client);
  await model.prefetch(drafts, options.signal);
  const referred = options.mayRepeat ? new FutureModel(options.client) : model;
  await checkEach(drafts, options, async ({ kind, id, name, spec }) => {
    if (id !== undefined && (await model.find(kind, { id })) !== null)
      throw new QuorateError('already-exists', `there is already a ${kind} with the id ${id}`);
    await model.refuseTakenName(kind, name);
    await referred.refuseMissingReferences(kind, spec);
    for (const each of [model, referred]) each.put({ kind, id: id ?? '', name, version: 1 });
  });
}

/** @throws QuorateError with which a controller would refuse one of the updates. */
export async function precheckUpdates(updates: readonly Update[], options: PrecheckOptions): Promise<void> {
  const rules = entityRules(await options.client.request('status.get', {}, { node: 'leader' }));
  await checkEach(updates, options, ({ kind, patch }) => rules.checkPatch(kind, patch));
  if (options.mayRepeat) return;
  const model = new FutureModel(options.client);
  await model.prefetch(
    updates.map(({ kind, ref }) => ({ kind, id: ref, name: ref })),
    options.signal,
  );
  await checkEach(updates, options, async ({ kind, ref, version, patch }) => {
    const held = (await model.find(kind, { name: ref })) ?? (await model.find(kind, { id: ref }));
    if (held === null) throw new QuorateError('not-found', `there is no ${kind} ${ref}`);
    if (version !== undefined && version !== held.version)
      throw new QuorateError(
        'version-mismatch',
        `the ${kind} ${held.name} has version ${held.version}, not ${version}`,
      );
    const name = patch.name ?? held.name;
    if (name !== held.name) await model.refuseTakenName(kind, name);
    await model.refuseMissingReferences(kind, patch.spec ?? {});
    model.put({ kind, id: held.id, name, version: held.version + 1 }, held.name);
  });
}

async function checkEach<Item>(
  items: readonly Item[],
  { signal, placeOf }: PrecheckOptions,
  check: (item: Item) => void | Promise<void>,
): Promise<void> {
  for (const [at, item] of items.entries()) {
    signal.throwIfAborted();
    try {
      await check(item);
    } catch (error) {
      throw atPlace(placeOf(at), toQuorateError(error));
    }
  }
}

const lookupsAtOnce = 32;

type Known = Pick<Entity, 'kind' | 'id' | 'name' | 'version'>;

/** The model as it will be after the documents so far. Without a client, it begins empty. */
class FutureModel {
  readonly #client: ApiClient | null;
  /** By kind and id or name; null: there is no such entity. */
  readonly #known = new Map<string, Known | null>();

  constructor(client: ApiClient | null) {
    this.#client = client;
  }

  async find(kind: string, by: { readonly id: string } | { readonly name: string }): Promise<Known | null> {
    const key = JSON.stringify([kind, by]);
    if (this.#client !== null && !this.#known.has(key)) {
      const found = await this.#client.request('model.get', { kind, ...by }).catch((error: unknown) => {
        // A text that cannot be an id is refused as an invalid request.
        if (['not-found', 'invalid-request'].includes(toQuorateError(error).code)) return null;
        throw error;
      });
      this.#known.set(key, found?.entity ?? null);
    }
    return this.#known.get(key) ?? null;
  }

  /** Looks up many entities at a time, because one round trip for each would take longer than the writes. */
  async prefetch(wanted: readonly Pick<Draft, 'kind' | 'id' | 'name'>[], signal: AbortSignal): Promise<void> {
    const waiting = wanted.values();
    const worker = async (): Promise<void> => {
      for (const { kind, id, name } of waiting) {
        signal.throwIfAborted();
        await Promise.all([this.find(kind, { name }), id === undefined ? null : this.find(kind, { id })]);
      }
    };
    await Promise.all(Array.from({ length: lookupsAtOnce }, worker));
  }

  put(entity: Known, formerName = entity.name): void {
    const { kind, id, name } = entity;
    this.#known.set(JSON.stringify([kind, { name: formerName }]), null);
    this.#known.set(JSON.stringify([kind, { name }]), entity);
    this.#known.set(JSON.stringify([kind, { id }]), entity);
  }

  async refuseTakenName(kind: string, name: string): Promise<void> {
    if ((await this.find(kind, { name })) !== null)
      throw new QuorateError('name-taken', `there is already a ${kind} called ${name}`);
  }

  async refuseMissingReferences(kind: string, spec: Wanted['spec']): Promise<void> {
    for (const { kind: other, id } of referencesOf(kind, spec))
      if ((await this.find(other, { id })) === null)
        throw new QuorateError('reference-missing', `the ${kind} refers to the ${other} ${id}, which does not exist`, {
          remedy: 'Create that entity in an earlier document, or correct the reference.',
        });
  }
}
