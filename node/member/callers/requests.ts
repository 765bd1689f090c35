/** Promise-based wrappers for a replica's proposals and reads. */
import { isErrorCode, QuorateError } from '../../../messaging/wire/errors.js';
import { type Command, encodeCommand, type ModelMeta, type ModelStore } from '../../model/index.js';
import type { AppliedEntry, Replica } from '../replica.js';

/** The id and the sender of a request. */
export interface RequestContext {
  readonly requestId: string;
  /** If this is a later request of a command that makes several changes: the id of the first request. */
  readonly partOf?: string | undefined;
  /** The name of the cluster, if the sender overrides the rollout policy. */
  readonly overridePolicy?: string | undefined;
  /** Present if the sender waives the default rollout policy. */
  readonly stages?: 'none' | undefined;
  readonly message?: string | undefined;
  /** True if routers apply the change at once, without waiting for their windows. */
  readonly now?: boolean | undefined;
  /** Name of the sender, which the NATS permissions bind to the subject. */
  readonly from: string;
  /** Whether the subject is one for keys with the access `deploy`. */
  readonly isDeployKey?: boolean | undefined;
  /** The client's own description of where it runs. */
  readonly origin: string | null;
  /** The client's highest protocol version, if the request states it. */
  readonly protocolMax?: number | undefined;
}

export function propose(replica: Pick<Replica, 'propose'>, command: Command): Promise<AppliedEntry> {
  return new Promise((resolve, reject) => {
    replica.propose(encodeCommand(command), (result) => (result.ok ? resolve(result.entry) : reject(result.error)));
  });
}

export function readBarrier(replica: Replica): Promise<void> {
  return new Promise((resolve, reject) => {
    replica.read((refusal) => (refusal === null ? resolve() : reject(refusal)));
  });
}

/** The error that explains why a committed command changed nothing. */
export function refusalOf(outcome: AppliedEntry['outcome']): QuorateError {
  if (outcome.type !== 'refused')
    return new QuorateError('internal', `the command had the unexpected outcome ${outcome.type}`);
  const code = isErrorCode(outcome.code) ? outcome.code : 'internal';
  return new QuorateError(code, outcome.message);
}

/** @throws QuorateError `not-a-member` if the model is blank. */
export function requireMeta(model: Pick<ModelStore, 'meta'>): ModelMeta {
  const meta = model.meta();
  if (meta === undefined) throw new QuorateError('not-a-member');
  return meta;
}
