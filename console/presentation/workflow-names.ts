/**
 * Builds the title of an operation from its parameters, so that workflows that a later version adds also get a title.
 */

import { ownValue } from '../../messaging/rules/model/patch.js';
import type { ParametersView } from '../../messaging/wire/schemas/operations.js';
import { harmless } from './text.js';

/** Verbs for the workflows whose name alone does not describe the action. */
const verbs: Readonly<Record<string, string>> = {
  transfer: 'transfer leadership',
  rollback: 'roll back',
  adopt: 'adopt routers',
  recover: 'continue alone with',
  'new-cluster': 'create a new cluster with',
};

/** The words that follow the controller's id in a workflow's title. */
const becomes: Readonly<Record<string, string>> = {
  migrate: 'to a cluster',
  rollback: 'to a standalone controller',
  'new-cluster': 'from',
};

/** The word that precedes a parameter's value. For a parameter that is not listed, its own name is used. */
const prepositions: Readonly<Record<string, string>> = {
  node: '',
  name: '',
  role: 'as',
  to: 'to',
  from: 'from',
  with: 'with',
  by: 'by',
  leaveBehind: 'leaving behind',
};

/** Parameters that are omitted from titles, such as digests and sizes, because they do not describe the action. */
const unnamed: ReadonlySet<string> = new Set(['workflow', 'sha256', 'sizeBytes', 'clusterIds', 'epoch']);

/** A title such as `remove n3`. It is built from the parameters if no controller has supplied it. */
export function operationTitle(operation: { readonly parameters: ParametersView; readonly title?: string }): string {
  return harmless(operation.title ?? phraseOf(operation.parameters));
}

function phraseOf(parameters: ParametersView): string {
  const { workflow } = parameters;
  const ending = ownValue(becomes, workflow);
  const phrases = Object.entries(parameters).flatMap(([name, value]: [string, unknown]) => {
    const end = name === 'node' && ending !== null ? [ending] : [];
    if (unnamed.has(name) || value === null || value === undefined || value === false) return end;
    const before = ownValue(prepositions, name) ?? wordsOf(name);
    if (value === true) return [before];
    if (Array.isArray(value) ? value.length === 0 : typeof value === 'object') return [];
    const shown = Array.isArray(value) ? value.join(', ') : String(value);
    return [before === '' ? shown : `${before} ${shown}`, ...end];
  });
  return [ownValue(verbs, workflow) ?? wordsOf(workflow), ...phrases].join(' ');
}

/** Converts `rollBack` and `roll-back` to `roll back`. */
function wordsOf(name: string): string {
  return name
    .replaceAll(/[-_]/gu, ' ')
    .replaceAll(/([a-z])([A-Z])/gu, '$1 $2')
    .toLowerCase();
}

/**
 * Shortens an id to its last characters, because the ids of operations from the same minute begin with the same
 * characters.
 */
export function shortId(id: string): string {
  return id.slice(-8);
}
