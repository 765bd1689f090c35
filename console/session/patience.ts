/**
 * Applies `--timeout` to requests that may take longer than that, such as the checks of a restore or the writes of an import. Such
 * a request waits only while the cluster shows signs of progress.
 */

import type { ApiClient } from '../../messaging/clients/api/client.js';
import { mayBeDone } from '../../messaging/clients/api/may-be-done.js';
import { asLasting, QuorateError } from '../../messaging/wire/errors.js';
import { type ApiVerb, apiVerbs, takesLong } from '../../messaging/wire/schemas/api.js';

/** How many times per timeout period to poll the status of the controller that is working on a request. */
const looksPerTimeout = 4;
/** Extra time after the timeout, so that a request that times out on its own can report its more precise error. */
const graceMs = 600;
/**
 * Lower limit to which `--timeout` can shorten the collection of statuses, so that a recovery does not overlook a
 * survivor that answers late.
 */
const collectMinMs = 1_500;

/**
 * Wraps a client so that long requests fail once there has been no sign of progress for `timeoutMs`. An answer to any
 * other request counts as progress. If one controller does the work before it answers, a status reply from that
 * controller counts too.
 */
export function withPatience(client: ApiClient, timeoutMs: number): ApiClient {
  const lookEveryMs = timeoutMs / looksPerTimeout;
  let answeredAt = 0;

  /** Calls `giveUp` when there has been no sign of progress for the timeout. Returns a function that ends the watch. */
  function watchSilence(worker: string | undefined, giveUp: () => void): () => void {
    let aliveAt = performance.now();
    let timer: NodeJS.Timeout | undefined;
    const wait = (): void => {
      const leftMs = Math.max(aliveAt, answeredAt) + timeoutMs + graceMs - performance.now();
      if (leftMs <= 0) giveUp();
      else timer = setTimeout(look, Math.ceil(worker === undefined ? leftMs : Math.min(leftMs, lookEveryMs)));
    };
    const look = (): void => {
      if (worker !== undefined)
        client.request('status.get', {}, { node: worker }).then(
          () => {
            aliveAt = performance.now();
          },
          () => undefined,
        );
      wait();
    };
    wait();
    return () => clearTimeout(timer);
  }

  return {
    ...client,
    collectStatus: (waitMs, heard) => client.collectStatus(Math.min(waitMs, Math.max(timeoutMs, collectMinMs)), heard),
    async request(verb, params, options = {}) {
      const mayTakeLong = takesLong(verb) || (options.timeoutMs ?? 0) > timeoutMs;
      if (!mayTakeLong) {
        const result = await client.request(verb, params, options);
        answeredAt = performance.now();
        return result;
      }
      const over = new AbortController();
      let lastFailure: QuorateError | undefined;
      // Forward the caller's abort here, because the client checks its signal only after it has called `onRetry`.
      // `AbortSignal.any` would cost more than the rest of a request during an import.
      const onRetry = (failure: QuorateError): void => {
        lastFailure = failure;
        if (options.signal?.aborted === true) over.abort();
      };
      const givenUp = Promise.withResolvers<never>();
      const endWatch = watchSilence(workerOf(verb, options.node), () => {
        const error = noProgress(verb, timeoutMs, lastFailure);
        const { requestId } = options;
        givenUp.reject(apiVerbs[verb].changes && requestId !== undefined ? mayBeDone(error, requestId) : error);
        over.abort();
      });
      try {
        const asking = client.request(verb, params, Object.assign({}, options, { signal: over.signal, onRetry }));
        const result = await Promise.race([asking, givenUp.promise]);
        answeredAt = performance.now();
        return result;
      } finally {
        endWatch();
      }
    },
  };
}

/**
 * Returns the controller that may work on this request for a long time, or undefined if each attempt should be answered
 * immediately.
 */
function workerOf(verb: ApiVerb, node: string | undefined): string | undefined {
  if (verb === 'status.get') return undefined;
  return takesLong(verb) ? (node ?? 'leader') : apiVerbs[verb].to === 'node' ? node : undefined;
}

/**
 * Returns the error for a request that made no progress. It is marked as `lasting` (not retryable), so that the caller
 * does not retry the request and wait again.
 */
function noProgress(verb: ApiVerb, timeoutMs: number, lastFailure: QuorateError | undefined): QuorateError {
  if (lastFailure !== undefined && lastFailure.code !== 'timeout') return asLasting(lastFailure);
  return new QuorateError('timeout', `the request ${verb} made no progress for ${timeoutMs / 1_000} s`, {
    remedy: 'Check the cluster with `quorate status`. If it is only slow, give a longer --timeout.',
    details: { lasting: true },
  });
}
