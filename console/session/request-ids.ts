/**
 * Request ids of commands. Every change is sent with an id, so a script that passes `--request-id` can safely repeat
 * the command. A change that was already made is not made again, and gets the same answer as the first time.
 */

import type { ApiClient, RequestOptions } from '../../messaging/clients/api/client.js';
import { isUncertain, remedyOfCause } from '../../messaging/clients/api/may-be-done.js';
import { shellOperands, shellOption } from '../../messaging/util/shell-word.js';
import { QuorateError, toQuorateError } from '../../messaging/wire/errors.js';
import { newRequestId, nthRequestId } from '../../messaging/wire/identifiers.js';
import { type ApiVerb, apiVerbs } from '../../messaging/wire/schemas/api.js';

/**
 * Wraps a client so that its changes carry request ids derived from `given`. If the outcome of a change is unknown, the
 * error names a command that shows the outcome.
 * @param common the options that are sent with every change
 */
export function withRequestIds(
  client: ApiClient,
  given: string = newRequestId(),
  common: Pick<RequestOptions, 'overridePolicy' | 'stages' | 'now'> = {},
): ApiClient {
  let changes = 0;
  return {
    ...client,
    async request(verb, params, options = {}) {
      // Uploads get no request id, so that a repeated command numbers its changes the same way even if it has nothing to
      // upload.
      if (!apiVerbs[verb].changes || verb === 'content.put') return client.request(verb, params, options);
      // A repeated command finds no rollout to abort, and its changes must still get the same numbers.
      if (verb !== 'rollout.end' || options.requestId === undefined) changes += 1;
      const requestId = options.requestId ?? nthRequestId(given, changes);
      // `partOf` says that further changes may follow, and that an id which ends in a number is not a part of another command.
      const partOf = `${requestId}-`.startsWith(`${given}-`) ? given : options.partOf;
      try {
        return await client.request(verb, params, { ...common, ...options, requestId, partOf });
      } catch (error) {
        // A request that is confirmed again keeps its number, so that a repeated command finds its operation.
        if (toQuorateError(error).code === 'plan-changed') changes -= 1;
        throw explained(error, verb, params, { requestId, given });
      }
    },
  };
}

/**
 * If the outcome of a change is unknown, returns its error with advice on how to check the result. `given` is the id of
 * the whole command, which may have made other changes before this one.
 */
function explained(
  error: unknown,
  verb: ApiVerb,
  params: object,
  { requestId, given }: { readonly requestId: string; readonly given: string },
): QuorateError {
  const failure = toQuorateError(error);
  if (!isUncertain(failure)) return failure;
  const show = commandThatShows(verb, { ...params }, requestId);
  // A rollout is found by its input, and `apply` has no such flag.
  const again = /^rollout\.(start|advance|end)$/.test(verb)
    ? 'Or repeat the command, which continues an unfinished rollout.'
    : verb === 'rollout.pause'
      ? 'Or repeat the command.'
      : `Or repeat the command with \`${shellOption('request-id', given)}\`: each change is made once.`;
  return Object.assign(
    new QuorateError('timeout', failure.message, {
      remedy: `${remedyOfCause(failure.code, error)}Check the result: \`${show}\`. ${again}`,
      details: failure.details,
      cause: error,
    }),
    { code: failure.code },
  );
}

function commandThatShows(verb: ApiVerb, params: Readonly<Record<string, unknown>>, requestId: string): string {
  switch (verb) {
    case 'model.create':
    case 'model.update':
    case 'model.delete':
      return `quorate model get ${params['kind']} ${shellOperands(String(params['name'] ?? params['id']))}`;
    case 'model.undo':
      return 'quorate model history';
    case 'operation.start':
      return `quorate operations show ${shellOperands(requestId)}`;
    case 'operation.cancel':
    case 'operation.resume':
      return `quorate operations show ${shellOperands(String(params['id']))}`;
    case 'rollout.start':
    case 'rollout.advance':
    case 'rollout.pause':
    case 'rollout.end':
      return 'quorate rollout status';
    case 'rollout.set-policy':
      return 'quorate rollout policy show';
    case 'snapshot.create':
      return 'quorate snapshot list';
    default:
      return 'quorate status';
  }
}
