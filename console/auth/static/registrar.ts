/**
 * With static keys, the registrar accepts enrolments: it replaces a router's one-time token with the key that the
 * router created. It must run on the machine that has the folder of `quorate auth`, because nats-server's configuration
 * is written to that folder.
 */

import { createApiClient, parseJson } from '../../../messaging/clients/api/client.js';
import type { Msg } from '../../../messaging/nats/connection.js';
import { isPublicUserKey } from '../../../messaging/nats/credentials/nkeys.js';
import { SerialQueue } from '../../../messaging/util/serial-queue.js';
import { QuorateError, toQuorateError, validate } from '../../../messaging/wire/errors.js';
import { protocolVersion } from '../../../messaging/wire/protocol.js';
import { type EnrolmentReply, enrolmentRequestSchema } from '../../../messaging/wire/schemas/enrolment.js';
import { isOwnInbox, subjectPatternsOf, subjectsOf, subjectToken } from '../../../messaging/wire/subjects.js';
import { aborted } from '../../terminal/context.js';
import { accessTo, connectAs, registrar } from '../access.js';
import { markEnrolled, notEnabled } from '../enrolment/model-mark.js';
import { enrolled, registrarName } from '../folder/deployment.js';
import type { AuthStore } from '../folder/store.js';
import { reload, reloadCommandRemedy, reloadsAll } from './reload.js';

export interface RegistrarOptions {
  readonly store: AuthStore;
  /** Addresses of the NATS servers. Default: those of the deployment. */
  readonly servers: readonly string[] | undefined;
  readonly tlsFirst?: boolean;
  readonly signal: AbortSignal;
  readonly say: (sentence: string) => void;
}

/** Maximum number of queued enrolments. Further requests are rejected with `overloaded`. */
const waitingMax = 100;
/** Longest time until expired tokens are removed from the configuration of nats-server. */
const tidyEveryMs = 60_000;
/** Minimum time between two log messages about rejected enrolments, because a token's holder may send many requests. */
const refusalSaidEveryMs = 1_000;

/** Runs until `signal` is aborted. @throws QuorateError if NATS cannot be reached. */
export async function runRegistrar(options: RegistrarOptions): Promise<void> {
  const { store, servers, tlsFirst, signal, say } = options;
  const access = { ...accessTo(store, servers), tlsFirst };
  const { deployment } = access;
  const subjects = subjectsOf(deployment.cluster);
  const connection = await connectAs(access, registrar, true);
  const client = createApiClient({ connection, cluster: deployment.cluster, from: registrarName });
  const sayRefusal = atMostEvery(refusalSaidEveryMs, say);
  // Handle one enrolment at a time, because each writes the configuration of nats-server.
  const queue = new SerialQueue(waitingMax);
  const stopped = aborted(signal);

  async function handle(message: Msg): Promise<void> {
    const router = subjectToken(message.subject, 1);
    try {
      const { publicKey } = requestIn(message);
      const changed = await store.change(Date.now(), (held) => enrolled(held, router, publicKey, Date.now()));
      // Answer before the servers reload, because they then close the connection of the used token.
      answer(message, { v: protocolVersion, ok: true, byHand: !reloadsAll(store, changed) });
      await connection.flush();
      const { sentence } = await reload(store, changed);
      say(`router ${router} is enrolled; ${sentence}`);
      await markEnrolled(client, router).catch((error: unknown) => say(notEnabled(router, toQuorateError(error))));
    } catch (error) {
      const refusal = toQuorateError(error);
      sayRefusal(`router ${router} is not enrolled: ${refusal.message}`);
      answer(message, { v: protocolVersion, ok: false, error: refusal.toWire() });
    }
  }

  connection.subscribe(subjectPatternsOf(deployment.cluster).enrolment('*'), {
    callback: (error, message) => {
      if (error !== null) return;
      const router = subjectToken(message.subject, 1);
      if (!isOwnInbox(subjects, message.reply, ['enrolment'], router)) return;
      if (!queue.add(() => handle(message)))
        answer(message, { v: protocolVersion, ok: false, error: new QuorateError('overloaded').toWire() });
    },
  });
  const tidying = setInterval(() => void removeExpiredTokens(store, say), tidyEveryMs);
  await connection.flush();
  say(`accepting enrolments for the cluster ${deployment.cluster}`);
  if (!reloadsAll(store, deployment))
    say(
      `cannot reload every NATS server, so each enrolment waits until the accounts are copied. ${reloadCommandRemedy}`,
    );
  await stopped;
  clearInterval(tidying);
  await queue.drained();
  await connection.close();
}

/**
 * Limits `say` to one message per `everyMs`. Excess messages are dropped, and the next message includes their number.
 */
function atMostEvery(everyMs: number, say: (sentence: string) => void): (sentence: string) => void {
  let saidAtMs = Number.NEGATIVE_INFINITY;
  let leftOut = 0;
  return (sentence) => {
    if (performance.now() - saidAtMs < everyMs) {
      leftOut += 1;
      return;
    }
    say(leftOut === 0 ? sentence : `${sentence} (${leftOut} more not logged)`);
    [saidAtMs, leftOut] = [performance.now(), 0];
  };
}

function requestIn(message: Msg): { readonly publicKey: string } {
  const request = validate(enrolmentRequestSchema, parseJson(message), 'invalid-request', 'the enrolment');
  if (!isPublicUserKey(request.publicKey))
    throw new QuorateError('invalid-request', 'the key is not a public user NKey');
  return request;
}

function answer(message: Msg, reply: EnrolmentReply): void {
  message.respond(JSON.stringify(reply));
}

async function removeExpiredTokens(store: AuthStore, say: (sentence: string) => void): Promise<void> {
  try {
    const now = Date.now();
    if (store.read().enrolments.every(({ expiresAt }) => expiresAt > now)) return;
    const changed = await store.change(now, (held) => held);
    say(`tokens have expired; ${(await reload(store, changed)).sentence}`);
  } catch (error) {
    say(`expired tokens could not be deleted: ${toQuorateError(error).message}`);
  }
}
