/**
 * In NATS's operator mode, the leader signs the keys of routers. A router's first key is authorised by a token, and
 * each later key by the previous one. A key is recorded in the register before its JWT is sent, so that a token works only
 * once and a revocation finds every key. The signing key can create only routers, and cannot revoke keys.
 */

import { parseJson } from '../../../../messaging/clients/api/client.js';
import type { Msg } from '../../../../messaging/nats/connection.js';
import { readSigningSeed } from '../../../../messaging/nats/credentials/credential-files.js';
import { isPublicUserKey, isSignedBy, publicKeyOf } from '../../../../messaging/nats/credentials/nkeys.js';
import { ownScopeSigningSeed } from '../../../../messaging/nats/credentials/own-scope.js';
import { entryIdOf, isUnconfirmed, mergeEntries } from '../../../../messaging/rules/registers/key-register.js';
import { SerialQueue } from '../../../../messaging/util/serial-queue.js';
import { ignoringErrors } from '../../../../messaging/util/try-or.js';
import { QuorateError, toQuorateError, validate } from '../../../../messaging/wire/errors.js';
import { isIdentifier, newRequestId } from '../../../../messaging/wire/identifiers.js';
import { protocolVersion } from '../../../../messaging/wire/protocol.js';
import type { ApiParsedParams } from '../../../../messaging/wire/schemas/api.js';
import {
  type EnrolmentReply,
  enrolmentRequestSchema,
  provenText,
} from '../../../../messaging/wire/schemas/enrolment.js';
import { isOwnInbox, subjectPatternsOf, subjectToken } from '../../../../messaging/wire/subjects.js';
import type { RequestContext } from '../../../member/callers/requests.js';
import type { BaselineBarrier } from '../../cluster/leader/baseline-barrier.js';
import type { Context } from '../../context/index.js';
import { SenderLimits } from '../../limits/senders.js';
import { decideKey } from './decide.js';
import type { KeyRegister } from './register.js';

/** The API handlers that enrolment uses. `model.get` waits until all committed entries are applied. */
interface ModelAccess {
  'model.get'(params: ApiParsedParams<'model.get'>, context: RequestContext): unknown;
  'model.update'(params: ApiParsedParams<'model.update'>, context: RequestContext): unknown;
}

interface EnrolmentDeps {
  readonly keyRegister: KeyRegister;
  readonly barrier: BaselineBarrier;
}

/** Maximum number of queued requests. Further requests are refused as `overloaded`, and the routers retry. */
const waitingMax = 100;
const requestBytesMax = 4_096;
/**
 * The rate limit is low because each request reads two files and performs three signature operations, on the thread
 * that also sends heartbeats.
 */
const routerLimits = { perSecondMax: 2, sendersMax: 10_000 };

/** Answers enrolment requests until the connection is closed. Does nothing without a signing key. */
export function answerEnrolments(context: Context, model: ModelAccess, deps: EnrolmentDeps): void {
  const { config, connection, subjects, state, clock } = context;
  if (config.routerSigningKeyFile === undefined) return;
  const signingKeyFile = config.routerSigningKeyFile;
  const limits = new SenderLimits({ ...routerLimits, now: () => clock.monotonicMs() });
  const queue = new SerialQueue(waitingMax);

  async function handle(message: Msg, router: string): Promise<void> {
    // Yield to the event loop between requests.
    await new Promise<void>((resolve) => clock.after(0, resolve));
    try {
      const issued = await issue(context, model, deps, signingKeyFile, router, message);
      answer(message, { v: protocolVersion, ok: true, ...issued });
    } catch (error) {
      refuse(message, error);
    }
  }

  connection.subscribe(subjectPatternsOf(context.cluster).enrolment('*'), {
    callback: (error, message) => {
      if (error !== null || !state.isLeading) return;
      const router = subjectToken(message.subject, 1);
      if (!isIdentifier(router) || !isOwnInbox(subjects, message.reply, ['enrolment', 'router'], router)) return;
      // Drop a request that exceeds the rate limit. The router retries if it gets no answer.
      if (limits.take(router) > 0) return;
      if (message.data.length > requestBytesMax) return refuse(message, new QuorateError('too-large'));
      if (!queue.add(() => handle(message, router))) refuse(message, new QuorateError('overloaded'));
    },
  });
}

async function issue(
  { cluster, storage, clock, log }: Context,
  model: ModelAccess,
  { keyRegister: register, barrier }: EnrolmentDeps,
  signingKeyFile: string,
  router: string,
  message: Msg,
): Promise<{ readonly jwt: string; readonly needsConfirmation?: true }> {
  const {
    publicKey,
    proof,
    confirms = false,
    jwt: earlierJwt = '',
  } = validate(enrolmentRequestSchema, parseJson(message), 'invalid-request', 'the enrolment');
  if (proof === undefined || !isPublicUserKey(publicKey))
    throw new QuorateError('invalid-request', 'the enrolment needs a public user NKey and a proof');
  const { entryOfJwt, signScopedUser } = await import('../../../../messaging/rules/registers/user-jwt.js');
  const seed = readSigningSeed(signingKeyFile);
  const seeds = { router: seed, 'own-router': ownScopeSigningSeed(seed) };
  const asked: RequestContext = { requestId: newRequestId(), from: 'registrar', origin: null };
  // Call the handler only for its read barrier. The function that it returns, which would do the read, is not used.
  await model['model.get']({ kind: 'router', id: router, stale: false }, asked);
  const closed = barrier.refusal();
  // Use the code `behind`, because a router retries after it.
  if (closed !== undefined) throw new QuorateError('behind', closed.message, { remedy: closed.remedy });
  const entity = storage.model.get('router', router) ?? null;
  const stored = register.heldBy({ role: 'router', name: router });
  const shown = entryOfJwt(
    earlierJwt,
    Object.entries(seeds).map(([role, each]) => ({ key: publicKeyOf(each) ?? '', role })),
  );
  const isLost = shown?.name === router && !stored.some((each) => each.publicKey === shown.publicKey);
  const lost = isLost ? [shown] : [];
  const held = mergeEntries(stored, lost);
  const { key, used, patch } = decideKey({ router, publicKey, by: proof.by, confirms }, held, entity, clock.now());
  // Require a signature by the new key too. Public keys are readable in the model, so a router could otherwise claim
  // the key of another identity, which would then be revoked along with the router.
  const text = provenText(cluster, router, publicKey);
  if (!isSignedBy(proof.by, text, proof.signature) || !isSignedBy(publicKey, text, proof.possession))
    throw new QuorateError('enrolment-refused', 'the signatures of the enrolment are not valid');
  const speaker = key.scope === 'own' ? 'own-router' : 'router';
  const signer = { account: register.account(), seed: seeds[speaker] };
  const jwt = await signScopedUser({ name: router, publicKey, speaker, order: key }, signer);
  if (used !== null) await register.record([...lost, used, key], entryIdOf(used));
  if (patch !== null)
    await model['model.update']({ kind: 'router', id: router, version: entity?.version, patch }, asked);
  if (used !== null) log.info('signed the key of a router', { router, publicKey });
  if (!isUnconfirmed(key)) return { jwt };
  if (shown?.publicKey !== publicKey) return { jwt, needsConfirmation: true };
  await register.record([{ ...key, confirmedAt: clock.now() }]);
  return { jwt };
}

function refuse(message: Msg, error: unknown): void {
  answer(message, { v: protocolVersion, ok: false, error: toQuorateError(error).toWire() });
}

function answer(message: Msg, reply: EnrolmentReply): void {
  // If the connection was closed meanwhile, the router asks the next leader.
  ignoringErrors(() => message.respond(JSON.stringify(reply)));
}
