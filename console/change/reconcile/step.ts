import type { Entity } from '../../../messaging/wire/schemas/model.js';
import type { FieldChange } from '../../presentation/field-changes.js';

/** One planned write of an entity. */
export interface Step {
  readonly type: 'created' | 'updated' | 'deleted';
  readonly kind: string;
  /** The entity after the step; for a deletion, before it. */
  readonly entity: Entity;
  /** The entity before the step; null for a new entity. */
  readonly before: Entity | null;
  /** The fields that change. For a new entity, these are the fields that the file sets. */
  readonly fields: readonly FieldChange[];
  /** The version that the entity must have for the write to succeed; undefined for a new entity. */
  readonly version: number | undefined;
}
