/** Chooses what a new key of a router may read. Pure. */
import type { KeyEntry } from '../../../messaging/wire/schemas/keys.js';
import type { WantedScope } from '../key-manager.js';

/**
 * A router's first key may read only its own part of the model. A later key keeps the scope of the latest key or token, because
 * a wider scope would expose data, and a narrower scope could break the router's program.
 * @param held the router's keys and tokens, including the revoked ones
 */
export function nextScope(
  held: readonly Pick<KeyEntry, 'kind' | 'generation' | 'serial' | 'scope'>[],
  wanted: WantedScope,
): KeyEntry['scope'] {
  if (wanted !== undefined) return wanted === 'own' ? wanted : undefined;
  if (!held.some(({ kind }) => kind === 'key')) return 'own';
  return held.toSorted((one, other) => one.generation - other.generation || one.serial - other.serial).at(-1)?.scope;
}
