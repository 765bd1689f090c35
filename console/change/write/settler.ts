/**
 * Runs `settleData` on configs and converts their files to the stored form, for the commands and dialogs that do not read the
 * whole model.
 */

import type { ApiClient } from '../../../messaging/clients/api/client.js';
import { hasReferences } from '../../../messaging/contents/references.js';
import { softwareVersion } from '../../../messaging/version.js';
import { ignoring } from '../../../messaging/wire/errors.js';
import type { Entity } from '../../../messaging/wire/schemas/model.js';
import { loadFiles } from '../../contents/download.js';
import { asHeld, withReferences } from '../../contents/stored-form.js';
import { type EntityRules, entityRules } from '../../model-files/entity-rules.js';
import { clean } from '../../presentation/text.js';
import type { Output } from '../../terminal/output.js';
import { isUnsettled, settleData, type Unsettled } from '../input/apply/settle-data.js';
import { forPlainReaders, possibleReaders, readersByConfig, readPlainReaders } from '../reconcile/plain-readers.js';

export class Settler {
  readonly #out: Pick<Output, 'warn'>;
  readonly #client: ApiClient;
  /** The config types that were read, and those that the command creates, by name. */
  readonly #types: Map<unknown, Pick<Entity, 'name' | 'spec'> | undefined>;
  #rules: EntityRules | undefined;
  #readers: Promise<ReadonlyMap<string, readonly Entity[]>> | undefined;

  constructor(
    out: Pick<Output, 'warn'>,
    client: ApiClient,
    created: readonly Pick<Entity, 'kind' | 'name' | 'spec'>[] = [],
  ) {
    this.#out = out;
    this.#client = client;
    this.#types = new Map(created.filter(({ kind }) => kind === 'configType').map((each) => [each.name, each]));
  }

  /**
   * @param refs the names or ids under which the model may hold the config
   * @throws QuorateError a refusal of the data, or the failure of a request
   */
  async settle<Document extends Unsettled>(
    kind: string,
    document: Document,
    refs: readonly (string | undefined)[],
  ): Promise<Document> {
    if (kind !== 'config' || document.spec?.['data'] === undefined) return document;
    let held: Entity | undefined;
    for (const ref of new Set(refs)) held ??= await this.#read(kind, ref);
    await loadFiles(this.#client, held?.spec);
    const settled = isUnsettled(document) ? await this.#settleValues(document, held) : document;
    const data = await this.#storedForm(settled.spec?.['data'], held, refs.find(Boolean) ?? '');
    return data === settled.spec?.['data'] ? settled : { ...settled, spec: { ...settled.spec, data } };
  }

  async #storedForm(given: unknown, held: Entity | undefined, name: string): Promise<unknown> {
    const data = withReferences(given, held?.spec['data']);
    if (!hasReferences(data)) return asHeld(data, held?.spec['data']);
    this.#readers ??= this.#readReaders();
    const readers = (await this.#readers).get(held?.id ?? '');
    if (readers === undefined) return asHeld(data, held?.spec['data']);
    const plain = forPlainReaders(held?.name ?? name, data, readers);
    for (const warning of plain.warnings) this.#out.warn(clean(warning));
    return plain.data;
  }

  async #readReaders() {
    const routers = await readPlainReaders(this.#client);
    return readersByConfig(await possibleReaders(this.#client, routers), routers);
  }

  async #settleValues<Document extends Unsettled>(document: Document, held: Entity | undefined): Promise<Document> {
    const typeName = document.spec?.['type'] ?? held?.spec['type'];
    if (!this.#types.has(typeName)) this.#types.set(typeName, await this.#read('configType', typeName));
    this.#rules ??= await entityRules({ version: softwareVersion }, ['config']);
    const settled = settleData(document, { held, type: this.#types.get(typeName), rules: this.#rules });
    for (const warning of settled.warnings) this.#out.warn(clean(warning));
    return settled.document;
  }

  /** Reads an entity by name or id. A missing entity is no error here, because the write reports it. */
  async #read(kind: string, ref: unknown): Promise<Entity | undefined> {
    if (typeof ref !== 'string') return undefined;
    const get = (by: { name: string } | { id: string }) =>
      this.#client.request('model.get', { kind, ...by }).catch(ignoring('not-found', 'invalid-request'));
    return ((await get({ name: ref })) ?? (await get({ id: ref })))?.entity;
  }
}
