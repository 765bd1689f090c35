/** Validates one request against the table of verbs, and passes it to the handler of its verb. */

import { needsAdmin } from '../../../messaging/rules/registers/deploy-access.js';
import { compiled } from '../../../messaging/util/compiled-schema.js';
import { QuorateError, validate } from '../../../messaging/wire/errors.js';
import { supportedVersions, type VersionRange } from '../../../messaging/wire/protocol.js';
import {
  type ApiParsedParams,
  type ApiResult,
  type ApiVerb,
  apiRequestSchema,
  apiVerbs,
  sinceOf,
  subjectVerbOf,
} from '../../../messaging/wire/schemas/api.js';
import type { RequestContext } from '../../member/callers/requests.js';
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

/** The tokens of a request's subject. NATS permissions enforce the sender and the verb. */
export interface Asked extends Pick<RequestContext, 'isDeployKey'> {
  readonly to: string;
  readonly from: string;
  readonly verb: string;
}

/**
 * Validates the request, calls its handler, and returns the handler's result.
 * @throws QuorateError `invalid-request` | `unsupported-version` | `unknown-verb`, or the handler's refusal
 */
export function dispatch(
  body: unknown,
  { verb: ofSubject, from, isDeployKey }: Asked,
  { handlers, protocol }: DispatchOptions,
): unknown {
  const {
    v,
    verb = ofSubject,
    protocolMax,
    requestId,
    partOf,
    overridePolicy,
    stages,
    message,
    now,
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
  if (subjectVerbOf(verb) !== ofSubject)
    throw new QuorateError('invalid-request', `${verb} is sent on the subject of ${subjectVerbOf(verb)}`);
  if (apiVerbs[verb].changes && hasProtoKey(params, keyDepthMax))
    throw new QuorateError('invalid-request', '`__proto__` cannot be used as a key', { remedy: 'Choose another key.' });
  if (isDeployKey && overridePolicy !== undefined) throw needsAdmin('overriding the rollout policy');
  // The cast is safe because each verb's parameters are validated by its own schema, which TypeScript cannot infer from
  // the key.
  const handler = handlers[verb] as (params: unknown, context: RequestContext) => unknown;
  return handler(validate(compiled(apiVerbs[verb].params), params ?? {}, 'invalid-request', verb), {
    requestId,
    partOf,
    overridePolicy,
    stages,
    message,
    now,
    origin,
    protocolMax,
    from,
    isDeployKey,
  });
}

/**
 * Depth to which parameters are searched for `__proto__`. The deepest keys that a client chooses are in
 * `params.patch.tags`.
 */
const keyDepthMax = 3;

/**
 * Whether the value has a `__proto__` key. Schemas drop that key silently, so the write would be acknowledged without
 * it.
 */
function hasProtoKey(value: unknown, depth: number): boolean {
  if (depth === 0 || typeof value !== 'object' || value === null) return false;
  return Object.hasOwn(value, '__proto__') || Object.values(value).some((each) => hasProtoKey(each, depth - 1));
}

export function isVerb(verb: string): verb is ApiVerb {
  return Object.hasOwn(apiVerbs, verb);
}
