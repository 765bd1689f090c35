/** Finds out whether NATS lets an operator change the cluster, so that nobody types a confirmation in vain. */
import { QuorateError } from '../messaging/errors.js';
import { newRequestId } from '../messaging/identifiers.js';
import type { NatsConnection } from '../messaging/nats/connection.js';
import { natsFailureOf } from '../messaging/nats/failure.js';
import type { ApiVerb } from '../messaging/schemas/api.js';
import { subjectsOf } from '../messaging/subjects.js';

export interface Operator {
  readonly cluster: string;
  /** Name of the operator. */
  readonly as: string;
}

/** The NATS server refuses within a round trip. Without its answer, the operator is not taken for read-only. */
const refusalMaxMs = 1_000;

/**
 * NATS does not tell a client its permissions, so this sends requests that only administrators may send, in forms that change
 * nothing. `log.level` without a level only reads it. Hand-written permissions may leave out just that verb, so a refusal is
 * confirmed with an `operation.start` without parameters, which a controller would reject.
 */
export async function isReadOnly(connection: NatsConnection, { cluster, as }: Operator): Promise<boolean> {
  const isDenied = async (verb: ApiVerb): Promise<boolean> => {
    const body = JSON.stringify({ v: 2, requestId: newRequestId(), params: {} });
    try {
      await connection.request(subjectsOf(cluster).api('leader', as, verb), body, { timeout: refusalMaxMs });
      return false;
    } catch (error) {
      return natsFailureOf(error) === 'not-permitted';
    }
  };
  // Credentials that do not belong to this name may not even read. The first request of the command reports that.
  return (await isDenied('log.level')) && (await isDenied('operation.start')) && !(await isDenied('status.get'));
}

/** @throws QuorateError `nats-refused` */
export async function refuseReadOnly(connection: NatsConnection, operator: Operator): Promise<void> {
  if (!(await isReadOnly(connection, operator))) return;
  throw new QuorateError('nats-refused', `${operator.as} has read-only access; nothing was changed`, {
    remedy: 'Use the credentials of an administrator. Where a command has --dry-run, that works with read-only access.',
  });
}
