/** Decides whether a router gets a JWT for the key that it sent, and how the key is recorded. Pure. */

import { isCurrent, isValidKey, nextOrder } from '../../../../messaging/rules/registers/key-register.js';
import { keyTag, replacedKeysTag, revokedTag, tokenTag } from '../../../../messaging/rules/registers/revocation.js';
import { shellOperands } from '../../../../messaging/util/shell-word.js';
import { QuorateError } from '../../../../messaging/wire/errors.js';
import type { KeyEntry } from '../../../../messaging/wire/schemas/keys.js';
import type { Entity, EntityPatch } from '../../../../messaging/wire/schemas/model.js';

export interface KeyRequest {
  readonly router: string;
  readonly publicKey: string;
  /** The key that authorises the request: either the key of an enrolment token or the router's current key. */
  readonly by: string;
  /** Whether the router will confirm that it has saved the key. */
  readonly confirms?: boolean;
}

export interface KeyDecision {
  readonly key: KeyEntry;
  /** The token or key that the request uses up. It is null for a retry, whose key is already recorded. */
  readonly used: KeyEntry | null;
  /** The change that shows the key in the router's tags, unless they show it already. */
  readonly patch: EntityPatch | null;
}

/** Maximum number of replaced keys per router. It is limited because each works until it is revoked. */
export const replacedKeysMax = 8;

/**
 * @param held the router's entries in the register
 * @throws QuorateError `enrolment-refused`
 */
export function decideKey(
  request: KeyRequest,
  held: readonly KeyEntry[],
  entity: Pick<Entity, 'tags' | 'spec'> | null,
  now: number,
): KeyDecision {
  const { router, publicKey } = request;
  const by = held.find((each) => each.publicKey === request.by);
  const recorded = held.find((each) => each.publicKey === publicKey);
  const earlier = held.filter((each) => isValidKey(each) && each !== recorded);
  // A key with a scope is not written to the tags. Tags cannot store the scope, so a restore would register the key without it.
  const shown = (recorded ?? by)?.scope === undefined ? publicKey : null;
  const isShown = shown === null ? by?.kind !== 'token' : entity?.tags[keyTag] === shown;
  const patch = entity === null || isShown ? null : patchOf(entity, shown, earlier, by);
  if (recorded?.enrolled === true && isCurrent(recorded)) return { key: recorded, used: null, patch };
  if (by === undefined || !isCurrent(by) || (by.kind === 'key' && by.enrolled !== true)) {
    const why =
      by?.restored === true && by.kind === 'token'
        ? 'it was issued before a restore or a recovery'
        : 'it was used, replaced or revoked';
    throw new QuorateError('enrolment-refused', `router ${router} has no such token or key: ${why}`);
  }
  if (recorded !== undefined)
    throw new QuorateError('enrolment-refused', 'the key is not new', { remedy: 'Create a new key, and try again.' });
  if (by.expiresAt !== undefined && by.expiresAt <= now)
    throw new QuorateError('enrolment-refused', `the token expired at ${new Date(by.expiresAt).toISOString()}`);
  if (by.kind === 'key' && entity?.spec['disabled'] === true)
    throw new QuorateError('enrolment-refused', `router ${router} is disabled in the model`, {
      remedy: `Enable it: quorate model update router ${shellOperands(router, ' --set disabled=false')}`,
    });
  if (by.kind === 'key' && earlier.length > replacedKeysMax)
    throw new QuorateError(
      'enrolment-refused',
      `router ${router} has ${replacedKeysMax} earlier keys that are still valid`,
      "Revoke them with `quorate auth push` on the operator's machine, then try again.",
    );
  const { role, name, alias, account, scope, generation } = by;
  const inherited = { role, name, alias, account, scope, generation };
  const confirmation = request.confirms === true && by.kind === 'key' ? ({ needsConfirmation: true } as const) : {};
  return {
    key: {
      ...inherited,
      ...confirmation,
      kind: 'key',
      enrolled: true,
      publicKey,
      serial: nextOrder(held).serial,
      issuedAt: now,
    },
    used: by.kind === 'token' ? { ...by, spentAt: now } : { ...by, replacedAt: now },
    patch,
  };
}

/** A token also enables a router that only its revocation had disabled. */
function patchOf(
  entity: Pick<Entity, 'tags'>,
  publicKey: string | null,
  earlier: readonly KeyEntry[],
  by: KeyEntry | undefined,
): EntityPatch {
  const replaced = earlier.toSorted((a, b) => b.serial - a.serial).map((each) => each.publicKey);
  const tags = { [keyTag]: publicKey, [replacedKeysTag]: replaced.join(' ') || null };
  if (by?.kind !== 'token') return { tags };
  const spent = { ...tags, [tokenTag]: null, [revokedTag]: null };
  return revokedTag in entity.tags ? { tags: spent, spec: { disabled: false } } : { tags: spent };
}
