/**
 * Encodes answers so that each fits into one NATS message. Lists are returned in pages with a fixed number of items, or
 * fewer if the items are large. To read a whole list, a client continues after the last item for as long as `more` is
 * set.
 */

import { QuorateError } from '../../../messaging/wire/errors.js';
import { protocolVersion } from '../../../messaging/wire/protocol.js';
import type { ApiBatchResult, ApiResult, ApiVerb } from '../../../messaging/wire/schemas/api.js';
import { shorterHistory, shorterUndoPlan } from './shortened.js';

/**
 * The smallest `max_payload` that `check nats` accepts, less room for headers. A leaf node on the route may have that limit,
 * and closes its link if a message exceeds it.
 */
const portableBytesMax = 508 * 1024;

/**
 * A page ends with the item that reaches this size. Even if that item is the largest possible config, the page stays within
 * `portableBytesMax`.
 */
export const pageBytesMax = 256 * 1024;

/** Verbs that answer with pages, and the field that holds the items. */
const pages = {
  'routers.list': 'routers',
  'model.list': 'entities',
  'model.changes': 'changes',
  'history.list': 'events',
  batch: 'answers',
} as const satisfies { readonly [V in ApiVerb]?: keyof ApiResult<V> } & { readonly batch: keyof ApiBatchResult };

/**
 * A long read that is done in steps. The function is called repeatedly until it returns a result. The result is encoded
 * immediately, so that results do not pile up in memory.
 */
export type Reading<Result> = () => Result | undefined;

export interface Answering {
  readonly node: string;
  /** `max_payload` of the NATS server. */
  readonly bytesMax: number;
}

/**
 * Encodes a successful answer, and halves a page until it fits.
 * @throws QuorateError `too-large` if not even one item fits
 */
export function encodeAnswer(verb: string, result: unknown, { node, bytesMax }: Answering): Uint8Array {
  for (let fitting = result; ;) {
    // The first attempt fits nearly always, so the result is encoded only once.
    const bytes = Buffer.from(JSON.stringify({ v: protocolVersion, ok: true, node, result: fitting }));
    if (bytes.byteLength <= Math.min(bytesMax, portableBytesMax)) return bytes;
    const smaller = shorter(verb, fitting);
    if (smaller === null && bytes.byteLength <= bytesMax) return bytes;
    if (smaller === null)
      throw new QuorateError(
        'too-large',
        `the answer to ${verb} has ${bytes.byteLength} bytes; the NATS server accepts at most ${bytesMax} in one message`,
        { remedy: 'Raise `max_payload` of the NATS server.' },
      );
    fitting = smaller;
  }
}

/** The casts are safe, because a result comes from the handler of its verb. */
function shorter(verb: string, result: unknown): unknown {
  if (verb === 'model.plan-undo') return shorterUndoPlan(result as ApiResult<typeof verb>);
  return verb === 'model.history' ? shorterHistory(result as ApiResult<typeof verb>) : halved(verb, result);
}

function halved(verb: string, result: unknown): unknown {
  if (!isPaged(verb) || typeof result !== 'object' || result === null) return null;
  const field = pages[verb];
  const items: unknown = Object.entries(result).find(([name]) => name === field)?.[1];
  if (!Array.isArray(items) || items.length < 2) return null;
  return { ...result, [field]: items.slice(0, Math.floor(items.length / 2)), more: true };
}

function isPaged(verb: string): verb is keyof typeof pages {
  return Object.hasOwn(pages, verb);
}

/** Calls `encode` when its answer may be sent. @throws QuorateError `overloaded`, or the error of `encode` */
export type Paced = (encode: () => Uint8Array) => Promise<Uint8Array>;

export const unpaced: Paced = async (encode) => encode();
