/** What a key with the scope `own` means for the router client. NATS refuses it everything but directed delivery. */

import { isKeyUnreadable, isOwnScopeKey } from '../../../nats/credentials/creds.js';
import { QuorateError } from '../../../wire/errors.js';
import type { HelloReply } from '../../../wire/schemas/router.js';
import type { NewAlarm } from '../alerts.js';
import type { RouterOptions } from '../options.js';

/** Such a key implies the scope `own`. @throws QuorateError `invalid-config` if the program asks for the whole model */
export function withScopeOfKey(options: RouterOptions): RouterOptions {
  if (!isOwnScopeKey(options.credentials)) return options;
  if (options.scope !== 'whole') return { ...options, scope: 'own' };
  throw new QuorateError('invalid-config', `the key of router ${options.id} can read only its own part of the model`, {
    remedy: "Set the scope to 'own', or revoke the key and enrol the router with --scope whole.",
  });
}

/** Whether the scope depends on a key that cannot be read yet. The first connection then decides it. */
export function isScopeUnknown({ scope, credentials }: RouterOptions): boolean {
  return scope === undefined && isKeyUnreadable(credentials);
}

/** The key is read at each connect, but the scope of the model is fixed at the first. Returns an alarm if they conflict. */
export function scopeAlarmOf(scope: RouterOptions['scope'], { credentials }: RouterOptions): NewAlarm | null {
  if (scope === 'own' || !isOwnScopeKey(credentials)) return null;
  return {
    code: 'router.scope.changed',
    kind: '',
    severity: 'error',
    message: 'the new key has the scope own; the router receives no changes until it is restarted',
    details: [],
  };
}

/** Turns a welcome without directed delivery into a refusal, so that the router keeps its model and says why. */
export function requiringDirected(reply: HelloReply | null): HelloReply | null {
  if (reply === null || !reply.ok || reply.directed === true) return reply;
  const message = 'its key can read only its own part of the model, and a controller is too old to send that';
  const error = new QuorateError('hello-refused', message, { remedy: 'Upgrade all controllers.' });
  return { v: reply.v, ok: false, error: error.toWire() };
}
