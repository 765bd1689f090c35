/** Derives ids for entities that come with a name only. The same name always gives the same id. */
import { createHash } from 'node:crypto';

/**
 * The name itself if it is a valid id; otherwise its valid characters and part of its hash, so that different names get different
 * ids.
 */
export function madeFrom(name: string, lengthMax: number, fits: (text: string) => boolean): string {
  if (fits(name)) return name;
  const mark = createHash('sha256').update(name.normalize('NFC')).digest('hex').slice(0, 8);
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
