/** Sends the `--message` of a command with each of its changes. */
import type { ApiClient } from '../../messaging/clients/api/client.js';
import { messageBytesMax, storedMessage } from '../../messaging/wire/change-message.js';
import { isRevertId } from '../../messaging/wire/identifiers.js';
import { apiVerbs } from '../../messaging/wire/schemas/api.js';

export function withMessage(client: ApiClient, given: string | undefined, warn: (text: string) => void): ApiClient {
  const message = storedMessage(given);
  if (message === undefined) return client;
  if (message.trim() !== given?.trim()) warn(`the message is cut to one line of at most ${messageBytesMax} bytes`);
  return {
    ...client,
    request(verb, params, options) {
      if (!apiVerbs[verb].changes) return client.request(verb, params, options);
      const isRevert = isRevertId(options?.requestId ?? '');
      return client.request(verb, params, {
        ...options,
        message: isRevert ? storedMessage(`Undo: ${message}`) : message,
      });
    },
  };
}
