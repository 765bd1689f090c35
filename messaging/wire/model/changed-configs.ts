/**
 * Lets two rollouts change different config references of the same router: each writes only the references that it changes. Pure.
 */

import { isDeepStrictEqual } from 'node:util';
import { configIdsOf } from '../kinds/config.js';
import type { Entity, EntityPatch } from '../schemas/model.js';

type Holder = Pick<Entity, 'spec'>;

interface Write {
  readonly patch: EntityPatch;
  readonly changedConfigs?: readonly string[] | undefined;
}

/** The ids of the configs that only one of the two refers to. */
export function changedConfigsBetween(before: Holder, after: Holder): string[] {
  return [...new Set(configIdsOf(before)).symmetricDifference(new Set(configIdsOf(after)))];
}

/**
 * Adapts the patch of a write to the router's current references.
 *
 * Example: a rollout was planned to turn `[web1, dns1]` into `[web2, dns1]`. If another has replaced `dns1` with `dns2` since,
 * the patch has `[web2, dns2]`.
 */
export function patchFor(held: Holder | undefined, { patch, changedConfigs }: Write): EntityPatch {
  if (held === undefined || changedConfigs === undefined || patch.spec?.['configs'] === undefined) return patch;
  const [has, wanted] = [configIdsOf(held), configIdsOf({ spec: patch.spec })];
  const ids = wanted.filter((id) => changedConfigs.includes(id) || has.includes(id));
  for (const [at, id] of has.entries()) if (!changedConfigs.includes(id) && !ids.includes(id)) ids.splice(at, 0, id);
  if (isDeepStrictEqual(ids, wanted)) return patch;
  return { ...patch, spec: { ...patch.spec, configs: ids.length === 0 ? null : ids } };
}

/** Whether the patch sets nothing but some of these fields of the spec. */
export function setsOnly({ name, tags = {}, spec = {} }: EntityPatch, ...fields: readonly string[]): boolean {
  return name === undefined && Object.keys(tags).length === 0 && Object.keys(spec).every((key) => fields.includes(key));
}

/** The config references that a write changes. Undefined if the write also changes anything else in its entity. */
export function partOf({ patch, changedConfigs }: Write): readonly string[] | undefined {
  return setsOnly(patch, 'configs') ? changedConfigs : undefined;
}
