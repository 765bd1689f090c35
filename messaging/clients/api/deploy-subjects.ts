/**
 * Sends the writes of a key with the access `deploy` on the subjects of that access. NATS does not tell a client its
 * permissions, so the client learns them from the first refusal. For any other user, that refusal is final.
 */

import { mayBeDeployKey } from '../../nats/credentials/deploy-key.js';
import { natsFailureOf } from '../../nats/failure.js';
import { deployPrefix, deployVerbs } from '../../wire/deploy-verbs.js';
import { toQuorateError } from '../../wire/errors.js';
import { subjectVerbOf } from '../../wire/schemas/api.js';
import type { Attempt } from './batches.js';
import { isUncertain } from './may-be-done.js';

type Send = (attempt: Attempt) => Promise<unknown>;

/** A denied request has reached no controller, so it may be sent again. */
const isDenied = (error: unknown): boolean =>
  natsFailureOf(error) === 'not-permitted' && !isUncertain(toQuorateError(error));

const withVerb = (attempt: Attempt, verb: string): Attempt => ({
  ...attempt,
  subject: attempt.subject.slice(0, -subjectVerbOf(attempt.verb).length) + verb,
});

export function withDeploySubjects(connection: object, send: Send): Send {
  let isDeployKey = false;
  /** Requests that are refused together share one question, and so keep their order. */
  let asking: Promise<boolean> | undefined;

  function mayUsePrefix(attempt: Attempt): Promise<boolean> {
    asking ??= mayBeDeployKey(connection, (verb) => send(withVerb(attempt, verb)).then(() => false, isDenied)).finally(
      () => {
        asking = undefined;
      },
    );
    return asking;
  }

  function sendAs(isDeploy: boolean, attempt: Attempt): Promise<unknown> {
    return send(isDeploy ? withVerb(attempt, deployPrefix + subjectVerbOf(attempt.verb)) : attempt);
  }

  return (attempt) => {
    if (!deployVerbs.some((verb) => verb === subjectVerbOf(attempt.verb))) return send(attempt);
    const tried = isDeployKey;
    return sendAs(tried, attempt).catch(async (error: unknown) => {
      if (!isDenied(error) || !(tried || isDeployKey || (await mayUsePrefix(attempt)))) throw error;
      isDeployKey = !tried;
      return sendAs(!tried, attempt);
    });
  };
}
