/**
 * The verbs with which a key of the access `deploy` changes the cluster. A controller sees only a request's subject, so
 * such a key may send them only with a prefix, from which the controller knows to apply the limits of that access.
 */
import type { ApiVerb } from './schemas/api.js';

export const deployPrefix = 'deploy.';

export const deployVerbs: readonly ApiVerb[] = [
  'model.create',
  'model.update',
  'model.delete',
  'model.import',
  'model.undo',
  'rollout.start',
  'rollout.advance',
  'rollout.end',
  'routers.retry',
];

const byPrefixed = new Map(deployVerbs.map((verb) => [deployPrefix + verb, verb]));

/** The verb that the end of a subject names with the prefix; undefined for any other subject. */
export const deployVerbIn = (text: string): ApiVerb | undefined => byPrefixed.get(text);
