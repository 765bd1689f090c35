/** The order in which `apply` and `import` write entities. Pure. */
import { rulesType, typeOfConfig } from '../../../messaging/wire/kinds/config.js';
import { nameKey } from '../../../messaging/wire/model/entity-key.js';
import type { Entity } from '../../../messaging/wire/schemas/model.js';
import type { Manifest } from '../input/apply/manifests.js';
import type { Step } from './step.js';

/** Entities that others refer to come first. */
const kindOrder = ['configType', 'config', 'router', 'service', 'identity', 'policy'];

/**
 * Sorts kinds so that referenced kinds come first. Unknown kinds come last, because they may refer to any other kind.
 */
export function byReferences(a: string, b: string): number {
  const placeOf = (kind: string): number => (kindOrder.includes(kind) ? kindOrder.indexOf(kind) : kindOrder.length);
  return placeOf(a) - placeOf(b);
}

export interface Match {
  readonly manifest: Manifest;
  /** The entity that the manifest describes; undefined for a new one. */
  readonly held: Entity | undefined;
}

/**
 * Orders the entities so that each is written after those that it refers to, and after the one whose name it takes.
 * Only renames that form a cycle, such as a swap, cannot be ordered in this way.
 */
export function inWritingOrder(matched: readonly Match[]): readonly Match[] {
  const byOldName = new Map(
    matched.flatMap((each) => (each.held === undefined ? [] : [[nameKey(each.held), each] as const])),
  );
  const isNew = ({ held }: Match): number => Number(held === undefined);
  // Rules are written before other configs, so that a site does not try new data under a rule that the same files replace.
  const isData = ({ manifest }: Match): number => Number(typeOfConfig(manifest) !== rulesType);
  const seen = new Set<Match>();
  return matched
    .toSorted((a, b) => byReferences(a.manifest.kind, b.manifest.kind) || isNew(a) - isNew(b) || isData(a) - isData(b))
    .flatMap((first) => {
      const chain: Match[] = [];
      let next: Match | undefined = first;
      while (next !== undefined && !seen.has(next)) {
        seen.add(next);
        chain.push(next);
        next = byOldName.get(nameKey(next.manifest));
      }
      return chain.reverse();
    });
}

/**
 * Groups the steps that may be written concurrently. A rename gets its own phase, because the next step may use the old
 * name.
 */
export function phasesOf(steps: readonly Step[]): readonly (readonly Step[])[] {
  const phases: Step[][] = [];
  const isRename = ({ before, entity }: Step): boolean => before !== null && before.name !== entity.name;
  for (const step of steps) {
    const phase = phases.at(-1);
    const first = phase?.[0];
    if (first?.kind === step.kind && first.type === step.type && !isRename(first) && !isRename(step)) phase?.push(step);
    else phases.push([step]);
  }
  return phases;
}
