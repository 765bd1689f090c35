/** The desired state of entities, as the files of `quorate apply` describe it. */

import { merge } from '../../../../messaging/rules/model/patch.js';
import { QuorateError } from '../../../../messaging/wire/errors.js';
import { tagsOfNew } from '../../../model-files/entity-document.js';
import type { Draft } from '../../../model-files/entity-rules.js';
import { storedSelector, withSelector } from '../../../model-files/key-tags.js';
import type { PlacedDocument } from './entity-files.js';

export interface Manifest
  extends Draft,
    Pick<PlacedDocument, 'placeOf' | 'unquoted' | 'suspects' | 'routers' | 'isExported'> {
  /** The selector in the tags, as `model get` and `export` print it. The key `routers` takes precedence. */
  readonly recordedRouters?: string | undefined;
  /** The version on which the file was based. */
  readonly version?: number | undefined;
  /** Warnings about tags that are dropped. They matter only if the entity is new. */
  readonly droppedTags: readonly string[];
}

/**
 * @param given the kind of an entity that names none, and the set that the entity joins
 * @throws QuorateError `invalid-config` if the kind or the name is missing
 */
export function manifestOf(
  document: PlacedDocument,
  given: { readonly kind?: string | undefined; readonly set?: string | undefined } = {},
): Manifest {
  const {
    kind = given.kind,
    id,
    name = id,
    version,
    spec = {},
    placeOf,
    unquoted,
    suspects,
    routers,
    isExported,
  } = document;
  const refusal = (problem: string, remedy: string) =>
    new QuorateError('invalid-config', `${placeOf()}: ${problem}`, { remedy });
  if (kind === undefined) throw refusal('the entity has no kind', 'Write `kind:`, or give --kind.');
  if (name === undefined) throw refusal(`the ${kind} has no name`, 'Write `name:`.');
  if (routers !== undefined && kind !== 'config')
    throw refusal(
      `only a config can select routers, not a ${kind}`,
      'Remove the key `routers`, or move it into `spec`.',
    );
  const { tags, warnings } = tagsOfNew(withSelector(document.tags ?? {}, undefined), given.set);
  const selection = {
    routers,
    recordedRouters: kind === 'config' ? storedSelector(document.tags) : undefined,
    isExported,
  };
  return {
    kind,
    id,
    name,
    version,
    tags,
    spec: merge({}, spec),
    placeOf,
    unquoted,
    suspects,
    ...selection,
    droppedTags: warnings,
  };
}
