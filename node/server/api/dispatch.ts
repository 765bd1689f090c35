/** Validates one request against the table of verbs, and passes it to the handler of its verb. */
import { compiled } from '../../../messaging/compiled-schema.js';
import { QuorateError, validate } from '../../../messaging/errors.js';
import { supportedVersions, type VersionRange } from '../../../messaging/protocol.js';
import {
  type ApiParsedParams,
  type ApiResult,
  type ApiVerb,
  apiRequestSchema,
  apiVerbs,
  sinceOf,
} from '../../../messaging/schemas/api.js';
import type { RequestContext } from '../../cluster/callers/requests.js';
import type { Reading } from '../limits/answers.js';

export type ApiHandlers = {
  readonly [V in ApiVerb]: (
    params: ApiParsedParams<V>,
    context: RequestContext,
  ) => ApiResult<V> | Reading<ApiResult<V>> | Promise<ApiResult<V> | Reading<ApiResult<V>>>;
};

export interface DispatchOptions {
  readonly handlers: ApiHandlers;
  /** Protocol versions of this controller; default: all that this build understands. */
  readonly protocol?: VersionRange;
}

/** The tokens of a request's subject. NATS permissions bind the sender and the verb. */
export interface Asked {
  readonly to: string;
  readonly from: string;
  readonly verb: string;
}

/**
 * Returns what the handler returns.
 * @throws QuorateError `invalid-request` | `unsupported-version` | `unknown-verb`, or the handler's refusal
 */
export function dispatch(body: unknown, { verb, from }: Asked, { handlers, protocol }: DispatchOptions): unknown {
  const {
    v,
    requestId,
    origin = null,
    params,
  } = validate(compiled(apiRequestSchema), body, 'invalid-request', 'the request');
  const { min, max } = protocol ?? supportedVersions;
  if (v < min || v > max) {
    throw new QuorateError(
      'unsupported-version',
      `the request has protocol version ${v}; this controller understands ${min} to ${max}`,
    );
  }
  if (!isVerb(verb) || sinceOf(verb) > max) throw new QuorateError('unknown-verb', `there is no verb ${verb}`);
  // Each verb's parameters are validated by its own schema; TypeScript cannot follow that by key.
  const handler = handlers[verb] as (params: unknown, context: RequestContext) => unknown;
  return handler(validate(compiled(apiVerbs[verb].params), params ?? {}, 'invalid-request', verb), {
    requestId,
    origin,
    from,
  });
}

export function isVerb(verb: string): verb is ApiVerb {
  return Object.hasOwn(apiVerbs, verb);
}
