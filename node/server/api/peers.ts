/** Requests between controllers besides Raft: snapshots, and the facts for a join or a removal. */
import { decode, encode } from '@msgpack/msgpack';
import type * as z from 'zod';
import { QuorateError, validate } from '../../../messaging/errors.js';
import type { PeerVerb } from '../../cluster/transport/index.js';
import {
  type Invitation,
  type MembershipAnswer,
  type Probe,
  prepareSchema,
  type RestoreAnswer,
  type RestoreAsk,
  restoreAskSchema,
  restoreDiscardSchema,
} from '../../cluster/transport/peer-messages.js';
import { type ClusterPlan, clusterPlanSchema, promiseAskSchema } from '../start/founding.js';

export interface PeerSources {
  readonly probe: (from: string) => Promise<Probe>;
  readonly membership: () => MembershipAnswer;
  /** @throws QuorateError when this controller is not blank. */
  readonly prepare: (invitation: Invitation, from: string) => void;
  readonly release: (clusterId: string) => void;
  /** @throws QuorateError when this controller is not blank. */
  readonly comeBack: (invitation: Invitation, from: string) => void;
  readonly promiseBootstrap: (from: string, ask: z.infer<typeof promiseAskSchema>) => void;
  readonly beginBootstrap: (from: string, plan: ClusterPlan) => Promise<void>;
  /** @throws QuorateError if this survivor does not promise to let another one recover. */
  readonly promiseRecovery: (from: string) => void;
  readonly describeSnapshot: (body: Uint8Array) => Promise<Uint8Array>;
  readonly snapshotChunk: (from: string, body: Uint8Array) => Uint8Array;
  readonly askRestore: (ask: RestoreAsk) => RestoreAnswer;
  readonly discardRestore: (sha256: string) => void;
  readonly history: (body: Uint8Array) => Uint8Array;
}

/** Answers one request of another controller. */
export async function answerPeer(
  sources: PeerSources,
  from: string,
  verb: string,
  body: Uint8Array,
): Promise<Uint8Array> {
  // The verbs are checked by the switch; an unknown one comes from a newer version.
  switch (verb as PeerVerb) {
    case 'snapshot.describe':
      return sources.describeSnapshot(body);
    case 'snapshot.chunk':
      return sources.snapshotChunk(from, body);
    case 'candidate.probe':
      return encode(await sources.probe(from));
    case 'candidate.prepare':
      sources.prepare(validate(prepareSchema, decode(body), 'invalid-request', verb), from);
      return encode(await sources.probe(from));
    case 'candidate.release':
      sources.release(validate(prepareSchema, decode(body), 'invalid-request', verb).clusterId);
      return encode(sources.membership());
    case 'member.return':
      sources.comeBack(validate(prepareSchema, decode(body), 'invalid-request', verb), from);
      return encode(sources.membership());
    case 'bootstrap.promise':
      sources.promiseBootstrap(from, validate(promiseAskSchema, decode(body), 'invalid-request', verb));
      return encode(sources.membership());
    case 'bootstrap.begin':
      await sources.beginBootstrap(from, validate(clusterPlanSchema, decode(body), 'invalid-request', verb));
      return encode(sources.membership());
    case 'recovery.claim':
      sources.promiseRecovery(from);
      return new Uint8Array();
    case 'restore.ask':
      return encode(sources.askRestore(validate(restoreAskSchema, decode(body), 'invalid-request', verb)));
    case 'restore.discard':
      sources.discardRestore(validate(restoreDiscardSchema, decode(body), 'invalid-request', verb).sha256);
      return encode(sources.membership());
    case 'history.read':
      return sources.history(body);
    case 'membership.ask':
      return encode(sources.membership());
    default:
      throw new QuorateError('unknown-verb', `this controller does not answer ${verb}`);
  }
}
