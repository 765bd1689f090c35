/**
 * Finds out whether NATS permits an operator to change the cluster, so that a read-only operator is not asked for a
 * confirmation in vain.
 */

import type { NatsConnection } from '../../messaging/nats/connection.js';
import { natsFailureOf } from '../../messaging/nats/failure.js';
import { QuorateError } from '../../messaging/wire/errors.js';
import { newRequestId } from '../../messaging/wire/identifiers.js';
import type { ApiVerb } from '../../messaging/wire/schemas/api.js';
import { subjectsOf } from '../../messaging/wire/subjects.js';

export interface Operator {
  readonly cluster: string;
  /** Name of the operator. */
  readonly as: string;
}

/**
 * How long to wait for a permission error, which the NATS server sends within a round trip. If none arrives, the
 * operator is not treated as read-only.
 */
const refusalMaxMs = 1_000;

/**
 * Whether the operator has read-only access. NATS does not report its permissions to a client, so this sends requests
 * that only administrators may send, in forms that change nothing. `log.level` without a level only reads the level.
 * Hand-written permissions may omit just that verb, so a denial is confirmed with an `operation.start` without
 * parameters, which a controller would reject.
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
  // If even reading is denied, the credentials do not belong to this name and are not read-only. The command's first
  // request reports that error.
  return (await isDenied('log.level')) && (await isDenied('operation.start')) && !(await isDenied('status.get'));
}

/** The settings of a command. `dryRunWrites`: even its dry run sends a file to the cluster, which needs write access. */
type Command = Operator & { readonly dryRun?: boolean; readonly dryRunWrites?: boolean };

/** @throws QuorateError `nats-refused`, unless this is a dry run for which reading is enough */
export async function refuseReadOnly(connection: NatsConnection, command: Command): Promise<void> {
  const hasDryRun = command.dryRun !== undefined && command.dryRunWrites !== true;
  if ((hasDryRun && command.dryRun) || !(await isReadOnly(connection, command))) return;
  throw new QuorateError('nats-refused', `${command.as} has read-only access; nothing was changed`, {
    remedy: `Use the credentials of an administrator.${hasDryRun ? ' With --dry-run, read-only access is enough.' : ''}`,
  });
}
