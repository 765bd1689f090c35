/** The writes of the model that a key with the access `deploy` may not make. Pure. */
import { shellOperands } from '../../util/shell-word.js';
import { QuorateError } from '../../wire/errors.js';
import type { Entity, EntityPatch } from '../../wire/schemas/model.js';
import { keyTags, retiredTag, revokedTag } from './revocation.js';

/** These tags of a router record its keys, or exempt a write from the rollout policy. */
export const adminTags: readonly string[] = [...keyTags, retiredTag];

export interface RouterWrite {
  readonly type: 'created' | 'updated' | 'deleted';
  readonly id: string;
  readonly patch: EntityPatch;
}

export interface HeldRouter extends Pick<Entity, 'tags'>, Partial<Pick<Entity, 'spec'>> {
  /** Whether the register has a valid key or token of the router. */
  readonly hasKey: boolean;
}

export function needsAdmin(what: string, remedy?: string): QuorateError {
  return new QuorateError('access-denied', `${what} needs admin access, and this key has deploy access`, { remedy });
}

export const mayEnable = ({ spec }: EntityPatch): boolean =>
  spec?.['disabled'] !== undefined && spec['disabled'] !== true;

export function deployRefusal({ type, id, patch }: RouterWrite, held: HeldRouter | undefined): QuorateError | null {
  if (type === 'deleted')
    return held?.hasKey || adminTags.some((tag) => held?.tags[tag] !== undefined)
      ? needsAdmin(
          `deleting the enrolled router ${id}`,
          `An administrator can retire it: \`quorate routers retire ${shellOperands(id)}\`.`,
        )
      : null;
  if (mayEnable(patch) && held?.tags[revokedTag] !== undefined && held.spec?.['disabled'] === true)
    return needsAdmin(`enabling the revoked router ${id}`, 'An administrator can enrol it again.');
  const changed = adminTags.find(
    (tag) => patch.tags?.[tag] !== undefined && patch.tags[tag] !== (held?.tags[tag] ?? null),
  );
  return changed === undefined ? null : needsAdmin(`changing the tag ${changed} of the router ${id}`);
}

/** A value that is unchanged now is dropped, because an enrolment may change the tag before the write is applied. */
export function withoutAdminTags<Content extends Pick<EntityPatch, 'tags'>>(content: Content): Content {
  if (content.tags === undefined) return content;
  return {
    ...content,
    tags: Object.fromEntries(Object.entries(content.tags).filter(([tag]) => !adminTags.includes(tag))),
  };
}
