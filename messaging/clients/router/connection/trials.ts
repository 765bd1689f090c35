/** Finds out over trial connections whether, and through which NATS server, the router reaches its own cluster. */

import type { NatsConnection } from '../../../nats/connection.js';
import { requestAnswer } from '../../../nats/requests/request.js';
import { parseOrUndefined } from '../../../util/try-or.js';
import type { WireError } from '../../../wire/errors.js';
import { protocolVersion } from '../../../wire/protocol.js';
import { type SyncRequest, syncReplySchema } from '../../../wire/schemas/router.js';
import type { Origin } from '../sync/endpoints.js';
import { senderOf, strangerRule } from '../sync/endpoints.js';
import type { Route } from './servers.js';

/**
 * Who has answered a trial request.
 * - `own`: the router's cluster or its successor. Only this is contact.
 * - `refused`: such a cluster, in which the router is disabled.
 * - `foreign`: another cluster of the same name, or an older or rival timeline.
 * - `none`: no controller; `unreachable`: not even a NATS server.
 */
export type Contact = 'own' | 'refused' | 'foreign' | 'none' | 'unreachable';

/**
 * Unlike a hello, this request leaves the router's session alone. Its index type is wrong on purpose: controllers
 * then judge only the cluster and the timeline, and send no changes.
 */
export function trialRequest(router: string, origin: Origin | undefined): SyncRequest {
  const { timeline = { id: 'none', epoch: 1 }, indexType } = origin?.position ?? {};
  const after = { timeline, indexType: indexType === 'raft' ? 'legacy' : 'raft', index: 0 } as const;
  return { v: protocolVersion, router, clusterId: origin?.clusterId, want: { what: 'changes', after }, bytesMax: 1 };
}

/** A router without an origin has never followed a cluster, so none is foreign to it. */
export function contactIn(answer: Uint8Array | null, origin: Origin | undefined): Contact {
  if (answer === null) return 'none';
  const { data } = syncReplySchema.safeParse(parseOrUndefined(Buffer.from(answer).toString()));
  const error = data?.what === 'refused' ? data.error : undefined;
  const code = error?.code;
  if (error && code === 'hello-refused') return authorOf(error, origin) === 'stranger' ? 'foreign' : 'refused';
  return origin !== undefined && (code === 'behind' || code === 'timeline-conflict') ? 'foreign' : 'own';
}

/** Which cluster has refused the router. `unknown` if the controller has no endpoint list, and so cannot name its cluster. */
function authorOf(refusal: WireError, origin: Origin | undefined): 'own' | 'stranger' | 'unknown' {
  if (origin === undefined) return 'own';
  const sender = senderOf(refusal.details?.['by']);
  if (sender === undefined) return 'unknown';
  return strangerRule(origin, sender) === null ? 'own' : 'stranger';
}

/**
 * Decides what the router does with a refused hello. A refusal as disabled stops the router's program, so it is obeyed only if
 * its sender is known. Other refusals merely keep the router from following.
 */
export function judgeRefusal(refusal: WireError, origin: Origin | undefined): 'obey' | 'ignore' | 'warn' {
  const author = authorOf(refusal, origin);
  if (author === 'unknown' && refusal.details?.['disabled'] === true) return 'warn';
  return author === 'stranger' ? 'ignore' : 'obey';
}

/** A router also moves to a cluster that has disabled it, because it must then stop serving. */
export function isWorthMoving(here: Contact, there: Contact): boolean {
  return here !== 'own' && here !== there && (there === 'own' || there === 'refused');
}

export interface TrialOptions {
  readonly router: string;
  readonly origin: () => Origin | undefined;
  readonly subjectOf: (verb: 'hello' | 'sync') => string;
  readonly open: (route: Route, timeoutMs: number) => Promise<NatsConnection | null>;
}

export async function tryRoute(options: TrialOptions, route: Route, timeoutMs: number): Promise<Contact> {
  const connection = await options.open(route, timeoutMs).catch(() => null);
  if (connection === null) return 'unreachable';
  const contact = await askOver(connection, options, timeoutMs);
  await connection.close().catch(() => {});
  return contact;
}

/** @param hello is sent to a foreign cluster, because an operator can adopt only routers that it has heard */
export async function askOver(
  connection: NatsConnection,
  options: TrialOptions,
  timeout: number,
  hello?: object,
): Promise<Contact> {
  const ask = (verb: 'hello' | 'sync', body: object) =>
    requestAnswer(connection, options.subjectOf(verb), JSON.stringify(body), timeout).catch(() => null);
  const origin = options.origin();
  const contact = contactIn((await ask('sync', trialRequest(options.router, origin)))?.data ?? null, origin);
  if (contact === 'foreign' && hello !== undefined) await ask('hello', hello);
  return contact;
}
