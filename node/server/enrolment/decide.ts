/** Decides whether a router gets a JWT for the key that it sent, and how the key is recorded in the model. Pure. */

import { QuorateError } from '../../../messaging/errors.js';
import {
  keysOfRouter,
  keyTag,
  pendingTokenOf,
  replacedKeysOf,
  replacedKeysTag,
  revokedTag,
  tokenTag,
} from '../../../messaging/revocation.js';
import type { Entity, EntityPatch } from '../../../messaging/schemas/model.js';
import { shellOperands } from '../../../messaging/util/shell-word.js';

export interface KeyRequest {
  readonly router: string;
  readonly publicKey: string;
  /** The key that authorises the request: either the key of an enrolment token or the router's current key. */
  readonly by: string;
}

/** Maximum number of replaced keys per router. It is limited because each must be remembered until it is revoked. */
export const replacedKeysMax = 8;

/**
 * Returns the change that must be committed before the JWT is sent, or null if the request is a retry. A token is valid
 * only while the router's entity refers to it, so there is no need for a list of used, replaced or withdrawn tokens.
 * @throws QuorateError `enrolment-refused`
 */
export function decideKey(
  { router, publicKey, by }: KeyRequest,
  entity: Pick<Entity, 'tags' | 'spec'> | null,
  now: number,
): EntityPatch | null {
  const unknown = `router ${router} has no such token or key: it was used, replaced or revoked`;
  if (entity === null) throw new QuorateError('enrolment-refused', unknown);
  const isRevoked = entity.tags[revokedTag] !== undefined;
  const token = pendingTokenOf(entity);
  const isToken = token?.publicKey === by;
  const current = isRevoked ? undefined : entity.tags[keyTag];
  if (!isToken && publicKey === current) return null;
  if (!isToken && by !== current) throw new QuorateError('enrolment-refused', unknown);
  const earlier = keysOfRouter(entity);
  if (publicKey === by || earlier.includes(publicKey))
    throw new QuorateError('enrolment-refused', 'the key is not new', { remedy: 'Create a new key, and try again.' });
  const tags = { [keyTag]: publicKey, [replacedKeysTag]: earlier.length === 0 ? null : earlier.join(' ') };
  if (isToken) {
    if (token.expiresAt <= now)
      throw new QuorateError('enrolment-refused', `the token expired at ${new Date(token.expiresAt).toISOString()}`);
    const spent = { ...tags, [tokenTag]: null, [revokedTag]: null };
    return isRevoked ? { tags: spent, spec: { disabled: false } } : { tags: spent };
  }
  if (entity.spec['disabled'] === true)
    throw new QuorateError('enrolment-refused', `router ${router} is disabled in the model`, {
      remedy: `Enable it: quorate model update router ${shellOperands(router, ' --set disabled=false')}`,
    });
  if (replacedKeysOf(entity).length >= replacedKeysMax)
    throw new QuorateError(
      'enrolment-refused',
      `router ${router} has ${replacedKeysMax} earlier keys that are still valid`,
      {
        remedy: "Revoke them with `quorate auth push` on the operator's machine, then try again.",
      },
    );
  return { tags };
}
