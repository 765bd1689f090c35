/** Derives ids for entities that come with a name only. The same name always gives the same id. */
import { hash } from 'node:crypto';
import { identifierPattern } from '../../messaging/wire/identifiers.js';
import { entityIdSchema } from '../../messaging/wire/schemas/model.js';

export const idLengthMax = (kind: string): number => (kind === 'router' ? 64 : 128);

/**
 * Whether `id` is valid for this kind. A router's id has stricter rules, because it is also a token in NATS subjects.
 */
export function isIdOf(kind: string, id: string): boolean {
  return kind === 'router' ? identifierPattern.test(id) : entityIdSchema.safeParse(id).success;
}

export function idFromName(kind: string, name: string): string {
  return madeFrom(name, idLengthMax(kind), (id) => isIdOf(kind, id));
}

/**
 * The name itself if it is a valid id; otherwise its valid characters and part of its hash, so that different names get different
 * ids.
 */
export function madeFrom(name: string, lengthMax: number, fits: (text: string) => boolean): string {
  if (fits(name)) return name;
  const mark = hash('sha256', name.normalize('NFC')).slice(0, 8);
  const kept = cleaned(name).slice(0, lengthMax - mark.length - 1);
  return kept === '' ? mark : `${kept}-${mark}`;
}

/** Whether {@link madeFrom} cuts off the end of the name. */
export function isCutOff(name: string, lengthMax: number): boolean {
  return cleaned(name).length > lengthMax - 9;
}

function cleaned(name: string): string {
  return name
    .normalize('NFKD')
    .replaceAll(/[^A-Za-z0-9_-]+/g, '-')
    .replaceAll(/^-+|-+$/g, '');
}
