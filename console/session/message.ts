/** Sends the `--message` of a command with each of its changes. */
import type { ApiClient } from '../../messaging/clients/api/client.js';
import { messageBytesMax, storedMessage } from '../../messaging/wire/change-message.js';
import { isRevertId } from '../../messaging/wire/identifiers.js';
import { apiVerbs } from '../../messaging/wire/schemas/api.js';

export function withMessage(client: ApiClient, given: string | undefined, warn: (text: string) => void): ApiClient {
  const message = storedMessage(given);
  if (message === undefined) return client;
  if (message.trim() !== given?.trim()) warn(`the message is cut to one line of at most ${messageBytesMax} bytes`);
  let checked: Promise<void> | undefined;
  const check = async (): Promise<void> => {
    // The change itself reports a leader that does not answer.
    const leader = await client.request('status.get', {}, { node: 'leader' }).catch(() => undefined);
    if (leader?.gates.includes('change-messages') === false)
      warn(
        'the message is not stored, because the feature change-messages is not enabled yet; upgrade all controllers',
      );
  };
  return {
    ...client,
    async request(verb, params, options) {
      if (!apiVerbs[verb].changes) return client.request(verb, params, options);
      checked ??= check();
      await checked;
      const isRevert = isRevertId(options?.requestId ?? '');
      return client.request(verb, params, {
        ...options,
        message: isRevert ? storedMessage(`Undo: ${message}`) : message,
      });
    },
  };
}
