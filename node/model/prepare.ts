/**
 * Turns a request into a command. The leader checks here all rules that need only the request itself, before it proposes the
 * command. Rules that depend on the rest of the model (is the name free, does the version match, do referenced entities
 * exist) are checked when the command is applied (`apply.ts`), because only then are all earlier changes known.
 */

import { checkLabels, checkPatchedLabels, defaultId } from '../../messaging/rules/model/labels.js';
import { QuorateError } from '../../messaging/wire/errors.js';
import { kindNamed } from '../../messaging/wire/kinds/index.js';
import type { ApiParsedParams } from '../../messaging/wire/schemas/api.js';
import type { Entity, EntityPatch } from '../../messaging/wire/schemas/model.js';
import type { CreateCommand, DeleteCommand, ImportCommand, Stamp, UpdateCommand } from './commands.js';

/**
 * Builds a create command. An entity without an explicit or default id gets the request id as its id. A retry then
 * cannot create a second entity, even after the request has been pruned from the journal.
 * @throws QuorateError `unknown-kind` | `invalid-entity`
 */
export function prepareCreate(draft: ApiParsedParams<'model.create'>, stamp: Stamp): CreateCommand {
  const kind = kindNamed(draft.kind);
  checkLabels(draft);
  return {
    type: 'create',
    ...stamp,
    kind: draft.kind,
    id: draft.id ?? defaultId(draft.kind, draft.name) ?? stamp.requestId,
    name: draft.name,
    tags: draft.tags,
    spec: kind.parseSpec(draft.spec),
  };
}

/** @throws QuorateError `unknown-kind` | `invalid-entity` */
export function prepareUpdate(params: ApiParsedParams<'model.update'>, stamp: Stamp): UpdateCommand {
  const kind = kindNamed(params.kind);
  const { name, tags, spec } = params.patch;
  checkPatchedLabels(params.kind, params.patch);
  // Beside other fields it is dropped, so that a printed config can be written back.
  if (
    params.kind === 'config' &&
    Object.keys(spec ?? {}).join() === 'next' &&
    name === undefined &&
    Object.keys(tags ?? {}).length === 0
  )
    throw new QuorateError('invalid-entity', 'only a rollout can write the field spec.next of a config', {
      remedy: 'Change spec.data with --stages. To remove staged data: `quorate rollout abort`.',
    });
  const patch: EntityPatch = { name, tags, spec: spec === undefined ? undefined : { ...kind.parsePatch(spec) } };
  return { type: 'update', ...stamp, kind: params.kind, id: params.id, version: params.version ?? null, patch };
}

/** @throws QuorateError `unknown-kind` */
export function prepareDelete(params: ApiParsedParams<'model.delete'>, stamp: Stamp): DeleteCommand {
  kindNamed(params.kind);
  return { type: 'delete', ...stamp, kind: params.kind, id: params.id, version: params.version ?? null };
}

/** @throws QuorateError `unknown-kind` | `invalid-entity` */
export function prepareImport(given: Entity, stamp: Stamp): ImportCommand {
  const kind = kindNamed(given.kind);
  checkLabels(given);
  return { type: 'import', ...stamp, entity: { ...given, spec: { ...kind.parseSpec(given.spec) } } };
}
