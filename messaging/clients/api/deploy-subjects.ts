/**
 * Sends the writes of a key with the access `deploy` on the subjects of that access. NATS does not tell a client its
 * permissions, so the client learns them from the first refusal.
 */

import { natsFailureOf } from '../../nats/failure.js';
import { deployPrefix, deployVerbs } from '../../wire/deploy-verbs.js';
import { QuorateError, toQuorateError } from '../../wire/errors.js';
import type { Attempt } from './batches.js';
import { isUncertain } from './may-be-done.js';

type Send = (attempt: Attempt) => Promise<unknown>;

/** A denied request has reached no controller, so it may be sent again. */
const isDenied = (error: unknown): boolean =>
  natsFailureOf(error) === 'not-permitted' && !isUncertain(toQuorateError(error));

export function withDeploySubjects(send: Send): Send {
  let isDeployKey = false;

  function sendAs(isDeploy: boolean, attempt: Attempt): Promise<unknown> {
    if (!isDeploy) return send(attempt);
    const { subject, verb } = attempt;
    return send({ ...attempt, subject: subject.slice(0, -verb.length) + deployPrefix + verb }).catch(
      (error: unknown) => {
        if (toQuorateError(error).code !== 'unknown-verb') throw error;
        throw new QuorateError('unsupported-version', 'the leader is too old for a key with deploy access', {
          remedy: 'Upgrade the controllers to 0.10.0 or later, or use the credentials of an administrator.',
        });
      },
    );
  }

  return (attempt) => {
    if (!deployVerbs.includes(attempt.verb)) return send(attempt);
    const tried = isDeployKey;
    return sendAs(tried, attempt).catch((error: unknown) => {
      if (!isDenied(error)) throw error;
      isDeployKey = !tried;
      return sendAs(!tried, attempt);
    });
  };
}
