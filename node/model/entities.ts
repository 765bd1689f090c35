/** Creates, updates and deletes entities. Each function returns the change to record, or the refusal. */

import { hash } from 'node:crypto';
import { merge, ownValue, patched } from '../../messaging/rules/model/patch.js';
import {
  checkDeletion,
  checkReferences,
  checkUnique,
  checkUpdate,
  checkVersion,
  type Refusal,
} from '../../messaging/rules/model/rules.js';
import { findKind, type KindDefinition } from '../../messaging/wire/kinds/index.js';
import { patchFor } from '../../messaging/wire/model/changed-configs.js';
import { canonicalJson } from '../../messaging/wire/model/entity-hash.js';
import type { Entity, EntityPatch } from '../../messaging/wire/schemas/model.js';
import type { CreateCommand, DeleteCommand, EntityCommand, ImportCommand, UpdateCommand } from './commands.js';
import { brokenConfigRule } from './config-rules.js';
import { invariant } from './invariant.js';
import { byCodeUnit, type ChangeRow, type EntityStore } from './store.js';

export type EntityChange =
  | {
      readonly ok: true;
      readonly type: 'created' | 'updated' | 'deleted' | 'unchanged';
      readonly entity: Entity;
      /** The inverse patch, set only for an update. See `ChangeRow.replaced`. */
      readonly replaced?: EntityPatch;
    }
  | { readonly ok: false; readonly code: string; readonly message: string };

export function applyEntityCommand(store: EntityStore, command: EntityCommand): EntityChange {
  switch (command.type) {
    case 'create':
      return create(store, command);
    case 'update':
      return update(store, command);
    case 'delete':
      return remove(store, command);
    case 'import':
      return importEntity(store, command);
  }
}

/**
 * Whether the change that the journal holds under this command's request id was made by the same command. If a client uses
 * one id for two requests, the second must not get the outcome of the first.
 */
export function isRepeated({ type, entity, replaced, trimmed }: ChangeRow, command: EntityCommand): boolean {
  const { kind, id } = command.type === 'import' ? command.entity : command;
  if (type !== changeTypeOf[command.type] || entity.kind !== kind || entity.id !== id) return false;
  const { name, tags, spec } = entity;
  if (trimmed !== undefined) {
    const asked = valuesSetBy(command);
    return (asked.name ?? name) === name && (trimmed.digest === null || trimmed.digest === digestOf(asked));
  }
  switch (command.type) {
    case 'create':
      return canonicalJson([name, tags, spec]) === canonicalJson([command.name, command.tags, command.spec]);
    case 'update': {
      const patch = patchFor(entity, command);
      const asked = [patch.name ?? name, merge(tags, patch.tags ?? {}), merge(spec, patch.spec ?? {})];
      const namesOthers = replaced !== undefined && keysOf(replaced) !== keysOf(patch);
      return !namesOthers && canonicalJson([name, tags, spec]) === canonicalJson(asked);
    }
    case 'import':
      return canonicalJson(entity) === canonicalJson(command.entity);
    case 'delete':
      return true;
  }
}

export function valuesSetBy(command: EntityCommand): EntityPatch {
  if (command.type === 'delete') return {};
  if (command.type === 'update') return command.patch;
  return command.type === 'import' ? command.entity : command;
}

/** A digest of the tags and the spec that the request of a change set, or null if the row does not show them. */
export function digestOfChange({ type, entity, replaced }: ChangeRow): string | null {
  if (type === 'created') return digestOf(entity);
  return replaced === undefined ? null : digestOf(replacedBy(replaced, entity));
}

function digestOf({ tags = {}, spec = {} }: EntityPatch): string {
  return hash('sha256', canonicalJson([tags, spec]), 'base64url');
}

export const changeTypeOf = { create: 'created', update: 'updated', delete: 'deleted', import: 'created' } as const;

/**
 * The tag and spec keys that a patch sets, as a comparable string. The entity's name is ignored, because the command
 * line omits it from the patch once the entity has that name.
 */
function keysOf({ tags = {}, spec = {} }: EntityPatch): string {
  return JSON.stringify([Object.keys(tags).sort(byCodeUnit), Object.keys(spec).sort(byCodeUnit)]);
}

function create(store: EntityStore, command: CreateCommand): EntityChange {
  const { kind, id, name, tags, spec, at } = command;
  return insert(store, { kind, id, name, version: 1, createdAt: at, updatedAt: at, tags, spec }, command);
}

function importEntity(store: EntityStore, command: ImportCommand): EntityChange {
  const { entity } = command;
  const { kind, id } = entity;
  const held = store.get(kind, id);
  if (held === undefined) return insert(store, entity, command);
  if (canonicalJson(held) === canonicalJson(entity)) return { ok: true, type: 'unchanged', entity: held };
  return refuse({
    code: 'already-exists',
    message: `there is already a ${kind} with the id ${id}, and it is different`,
  });
}

function insert(store: EntityStore, entity: Entity, command: EntityCommand): EntityChange {
  const { kind, id, spec } = entity;
  const references = definitionOf(kind).references(spec);
  const broken = checkReferences(store, entity, references) ?? brokenConfigRule(store, entity, command);
  // The id and name are nearly always unused, so insert first, and look for a conflict only after a failure.
  if (broken === undefined && store.insert(entity, references)) return { ok: true, type: 'created', entity };
  const refusal = checkUnique(store, entity) ?? broken;
  invariant(refusal !== undefined, () => `the store refused the new ${kind} ${id}`);
  return refuse(refusal);
}

function update(store: EntityStore, command: UpdateCommand): EntityChange {
  const { kind, id } = command;
  const definition = definitionOf(kind);
  const found = findForChange(store, command);
  if (!found.ok) return found;
  const before = found.entity;
  const patch = patchFor(before, command);
  const { name, tags, spec } = patched(before, patch);
  const references = definition.references(spec);
  // The clocks of successive leaders may differ, but an entity's timestamps must never decrease.
  const updatedAt = Math.max(command.at, before.updatedAt);
  const entity: Entity = {
    kind,
    id,
    name,
    version: before.version + 1,
    createdAt: before.createdAt,
    updatedAt,
    tags,
    spec,
  };
  const broken = checkUpdate(store, before, entity, references) ?? brokenConfigRule(store, entity, command);
  if (broken !== undefined) return refuse(broken);
  store.replace(entity, references);
  return { ok: true, type: 'updated', entity, replaced: replacedBy(patch, before) };
}

/** Returns the inverse patch, which holds the previous value of each field that `patch` sets. */
function replacedBy(patch: EntityPatch, before: Entity): EntityPatch {
  return {
    ...(patch.name === undefined ? {} : { name: before.name }),
    ...(patch.tags === undefined ? {} : { tags: valuesOf(before.tags, patch.tags) }),
    ...(patch.spec === undefined ? {} : { spec: valuesOf(before.spec, patch.spec) }),
  };
}

/** Picks the keys of `named` from `values`. A missing key gets the value null. */
function valuesOf<Value>(values: Readonly<Record<string, Value>>, named: object): Record<string, Value | null> {
  return Object.fromEntries(Object.keys(named).map((key) => [key, ownValue(values, key)]));
}

function remove(store: EntityStore, command: DeleteCommand): EntityChange {
  const { kind, id } = command;
  const found = findForChange(store, command);
  if (!found.ok) return found;
  const refusal = checkDeletion(store, found.entity);
  if (refusal !== undefined) return refuse(refusal);
  store.delete(kind, id);
  return { ok: true, type: 'deleted', entity: found.entity };
}

function findForChange(
  store: EntityStore,
  command: UpdateCommand | DeleteCommand,
): { readonly ok: true; readonly entity: Entity } | (EntityChange & { readonly ok: false }) {
  const { kind, id, version, createdAt } = command;
  const entity = store.get(kind, id);
  if (entity === undefined) return refuse({ code: 'not-found', message: `there is no ${kind} with the id ${id}` });
  const outdated = checkVersion(entity, version);
  if (outdated !== undefined) return refuse(outdated);
  if (createdAt !== undefined && createdAt !== entity.createdAt)
    return refuse({ code: 'version-mismatch', message: `the ${kind} ${entity.name} was deleted and created again` });
  return { ok: true, entity };
}

/**
 * Looks up a kind. An unknown kind violates an invariant: a command with a newer kind also has a newer format, which
 * decoding would already have rejected.
 */
function definitionOf(kind: string): KindDefinition {
  const definition = findKind(kind);
  invariant(
    definition !== undefined,
    () => `the log contains an entity of the kind ${kind}, which this version does not know`,
  );
  return definition;
}

function refuse({ code, message }: Refusal): EntityChange & { readonly ok: false } {
  return { ok: false, code, message };
}
