/**
 * Tags on a router's entity that show its keys. They are only a copy for readers, and the register is authoritative. In a model
 * that was stored before the gate `key-register`, the tags are the only record of these keys.
 */

import { type KeyEntry, keyEntrySchema } from '../../wire/schemas/keys.js';
import type { Entity } from '../../wire/schemas/model.js';

/** The time when the router's key was revoked. It is set and removed together with `disabled`. */
export const revokedTag = 'quorate.revoked';

/** Set just before `quorate routers retire` deletes the entity, so that every controller forgets the router. */
export const retiredTag = 'quorate.retired';

/** In NATS operator mode, the public key for which the controllers most recently signed a JWT. */
export const keyTag = 'quorate.key';

/**
 * The router's earlier keys, separated by spaces. NATS accepts them until `quorate auth push` is run, because
 * controllers cannot revoke keys.
 */
export const replacedKeysTag = 'quorate.key.replaced';

/** The only enrolment token that the router may use, as its public key and its expiry time, separated by a space. */
export const tokenTag = 'quorate.token';

export function replacedKeysOf({ tags }: Pick<Entity, 'tags'>): readonly string[] {
  return (tags[replacedKeysTag] ?? '').split(' ').filter((key) => key !== '');
}

/** Every key that the controllers have signed for the router, and that may still be valid. */
export function keysOfRouter(entity: Pick<Entity, 'tags'>): readonly string[] {
  const current = entity.tags[keyTag];
  return [...(current === undefined ? [] : [current]), ...replacedKeysOf(entity)];
}

export interface PendingToken {
  readonly publicKey: string;
  /** Milliseconds since 1970. */
  readonly expiresAt: number;
}

export function formatTokenTag({ publicKey, expiresAt }: PendingToken): string {
  return `${publicKey} ${new Date(expiresAt).toISOString()}`;
}

export function pendingTokenOf({ tags }: Pick<Entity, 'tags'>): PendingToken | null {
  const [publicKey = '', time = ''] = (tags[tokenTag] ?? '').split(' ');
  const expiresAt = Date.parse(time);
  return Number.isNaN(expiresAt) ? null : { publicKey, expiresAt };
}

/** The tags that enrolment and revocation write. */
export const keyTags: readonly string[] = [keyTag, replacedKeysTag, tokenTag, revokedTag];

/**
 * Converts the tags of routers into entries of the register, except for the keys in `known`. A key in several entities
 * belongs to the oldest, from which the others were copied.
 */
export function entriesInTags(routers: Iterable<Entity>, known: readonly KeyEntry[]): readonly KeyEntry[] {
  const seen = new Set(known.map(({ publicKey }) => publicKey));
  const entries: KeyEntry[] = [];
  for (const entry of [...routers].sort((a, b) => a.createdAt - b.createdAt).flatMap(entriesOfRouter)) {
    if (!seen.has(entry.publicKey) && keyEntrySchema.safeParse(entry).success) entries.push(entry);
    seen.add(entry.publicKey);
  }
  return entries;
}

function entriesOfRouter(entity: Entity): readonly KeyEntry[] {
  const { id, name, tags, createdAt, updatedAt } = entity;
  const alias = name === id ? {} : { alias: name };
  const common = { role: 'router', name: id, ...alias, generation: 0, issuedAt: createdAt } as const;
  const keys = keysOfRouter(entity).map(
    (publicKey): KeyEntry => ({
      ...common,
      publicKey,
      kind: 'key',
      enrolled: true,
      ...(publicKey === tags[keyTag] ? { serial: 1 } : { serial: 0, replacedAt: updatedAt }),
      ...(revokedTag in tags ? { revokedAt: updatedAt } : {}),
    }),
  );
  const token = pendingTokenOf(entity);
  return token === null ? keys : [...keys, { ...common, ...token, kind: 'token', serial: 1 }];
}
