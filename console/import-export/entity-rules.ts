/** The rules that controllers apply to each entity, so that a whole file can be checked before its first entity is written. */
import { QuorateError, validate } from '../../messaging/errors.js';
import { kindNamed } from '../../messaging/kinds/index.js';
import { checkName, checkTags } from '../../messaging/kinds/labels.js';
import { type EntityPatch, entityDraftSchema, specFields } from '../../messaging/schemas/model.js';
import type { NodeStatus } from '../../messaging/schemas/status.js';
import { policySides } from '../../messaging/selection.js';
import { softwareVersion } from '../../messaging/version.js';
import type { Wanted } from './plan.js';

type Spec = Readonly<Record<string, unknown>>;

/** Each function throws the error with which a controller would refuse the request. */
export interface EntityRules {
  checkNew(entity: Pick<Wanted, 'kind' | 'name' | 'tags' | 'spec'>): void;
  checkPatch(kind: string, patch: EntityPatch): void;
}

/** A leader of another version may have more kinds and fields. Those are left for it to check. */
export function entityRules(leader: Pick<NodeStatus, 'version'>): EntityRules {
  const isOurVersion = leader.version === softwareVersion;
  const knownPart = (kind: string, spec: Spec): Spec | null => {
    if (isOurVersion) return spec;
    const fields = Object.hasOwn(specFields, kind) ? specFields[kind] : undefined;
    return fields === undefined ? null : Object.fromEntries(Object.entries(spec).filter(([field]) => field in fields));
  };
  return {
    checkNew({ kind, name, tags, spec }) {
      validate(entityDraftSchema, { kind, name, tags, spec }, 'invalid-entity', kind);
      const known = knownPart(kind, spec);
      checkName(kind, name);
      checkTags(kind, tags);
      if (known !== null) kindNamed(kind).parseSpec(known);
    },
    checkPatch(kind, patch) {
      const known = knownPart(kind, patch.spec ?? {});
      if (patch.name !== undefined) checkName(kind, patch.name);
      checkTags(kind, patch.tags ?? {});
      if (known !== null) kindNamed(kind).parsePatch(known);
    },
  };
}

/** The entities that a valid spec names as `@id`, and that must exist. */
export function referencesOf(kind: string, spec: Spec): readonly { readonly kind: string; readonly id: string }[] {
  if (kind !== 'policy') return [];
  return Object.entries(policySides).flatMap(([side, selected]) => {
    const roles: unknown = spec[side];
    const named = Array.isArray(roles) ? roles.map(String).filter((role) => role.startsWith('@')) : [];
    return named.map((role) => ({ kind: selected, id: role.slice(1) }));
  });
}

/** The same error, with the place in the file, and the assurance that nothing was written. */
export function atPlace(place: string, { code, message, remedy, details }: QuorateError): QuorateError {
  return QuorateError.fromWire({ code, message: `${place}: ${message}; nothing was changed`, remedy, details });
}
