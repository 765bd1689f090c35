/**
 * Simulates writes on a copy of the model before any of them is sent, with the rules of the state machine.
 * `apply`, `import`, `model create -f` and `model update -f` decide what to write, and this class predicts how a
 * controller would answer. Pure.
 *
 * The copy need not be complete, but it must contain the entities that the writes name or refer to. Another operator
 * may change the model between the plan and the writes, so the controllers validate each write again. The timestamps of
 * a planned entity are meaningless.
 */

import { defaultId } from '../../../messaging/rules/model/labels.js';
import { ModelOverlay } from '../../../messaging/rules/model/overlay.js';
import { patched } from '../../../messaging/rules/model/patch.js';
import {
  checkDeletion,
  checkReferences,
  checkUnique,
  checkUpdate,
  checkVersion,
  type Refusal,
  referencesOf,
} from '../../../messaging/rules/model/rules.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { typeOfConfig } from '../../../messaging/wire/kinds/config.js';
import type { Entity, EntityPatch } from '../../../messaging/wire/schemas/model.js';
import type { Draft, EntityRules } from '../../model-files/entity-rules.js';

export class TrialModel extends ModelOverlay {
  readonly #rules: EntityRules;
  #placeholders = 0;

  constructor(rules: EntityRules, held: Iterable<Entity> = []) {
    super(held);
    this.#rules = rules;
  }

  /**
   * The entity that a valid draft would become. It is not added to the copy.
   * @param exported the entity as another cluster has stored it, if it comes from an export
   * @throws QuorateError `already-exists` | `name-taken` | `reference-missing` | `invalid-entity`
   */
  tryCreate(
    { kind, name, tags, spec, id = defaultId(kind, name) }: Draft,
    exported: Pick<Entity, 'spec'> | null = null,
  ): Entity {
    // If the leader will assign the id, use a placeholder. It is not a valid id, so nothing can refer to it.
    const planned = id ?? `(new ${++this.#placeholders})`;
    const entity = { kind, id: planned, name, version: 1, createdAt: 0, updatedAt: 0, tags, spec };
    refuse(kind, checkUnique(this, entity) ?? checkReferences(this, entity, referencesOf(kind, spec)));
    if (kind === 'config') this.#checkData(entity, exported);
    return entity;
  }

  /**
   * The entity after a valid patch. The copy is not changed.
   * @throws QuorateError `version-mismatch` | `name-taken` | `reference-missing` | `invalid-entity`
   */
  tryUpdate(held: Entity, patch: EntityPatch, version: number | undefined): Entity {
    const { kind } = held;
    refuse(kind, checkVersion(held, version ?? null));
    const changed = this.#rules.checkPatch(kind, patch);
    const content = patched(held, { name: patch.name, tags: patch.tags, spec: changed });
    const entity = Object.assign({}, held, content, { version: held.version + 1 });
    refuse(kind, checkUpdate(this, held, entity, referencesOf(kind, entity.spec)));
    if (kind === 'config' && 'data' in changed) this.#checkData(entity, held);
    return entity;
  }

  /** Removes the entity from a complete copy of the model. @throws QuorateError `still-referenced` */
  deleteUnused(entity: Entity): void {
    refuse(entity.kind, checkDeletion(this, entity));
    this.delete(entity.kind, entity.id);
  }

  #checkData(config: Entity, stored: Pick<Entity, 'spec'> | null): void {
    const type = this.get('configType', typeOfConfig(config));
    if (type !== undefined) this.#rules.checkData(type, config.spec['data'] ?? {}, stored?.spec['data']);
  }
}

function refuse(kind: string, refusal: Refusal | undefined): void {
  if (refusal === undefined) return;
  const { code, message, field } = refusal;
  throw new QuorateError(code, message, field === undefined ? {} : { details: { kind, field } });
}
