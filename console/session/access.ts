/** Finds out what NATS permits an operator, so that nobody is asked for a confirmation in vain. */
import type { NatsConnection } from '../../messaging/nats/connection.js';
import { mayBeDeployKey, unlistedVerb } from '../../messaging/nats/credentials/deploy-key.js';
import { natsFailureOf } from '../../messaging/nats/failure.js';
import { deployPrefix } from '../../messaging/wire/deploy-verbs.js';
import { QuorateError } from '../../messaging/wire/errors.js';
import { newRequestId } from '../../messaging/wire/identifiers.js';
import { subjectsOf } from '../../messaging/wire/subjects.js';
import { accessText, type FoundAccess } from '../presentation/access.js';

export interface Operator {
  readonly cluster: string;
  /** Name of the operator. */
  readonly as: string;
}

/**
 * How long to wait for a permission error, which the NATS server sends within a round trip. If none arrives, the
 * operator is treated as an administrator.
 */
const refusalMaxMs = 1_000;

/**
 * The operator's access. NATS does not report its permissions to a client, so this sends requests
 * that only administrators may send, in forms that change nothing. `log.level` without a level only reads the level.
 * Hand-written permissions may omit just that verb, so a denial is confirmed with an `operation.start` without
 * parameters, which a controller would reject.
 */
export async function accessOf(connection: NatsConnection, { cluster, as }: Operator): Promise<FoundAccess> {
  const isDenied = async (verb: string): Promise<boolean> => {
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
  const isLimited =
    (await isDenied('log.level')) && (await isDenied('operation.start')) && !(await isDenied('status.get'));
  if (!isLimited) return 'admin';
  if (await isDenied(`${deployPrefix}model.update`)) return 'read-only';
  if ((await mayBeDeployKey(connection, isDenied)) || !(await isDenied('model.update'))) return 'deploy';
  // A list of denials that merely omits the prefix was meant to deny the writes.
  return (await isDenied(unlistedVerb)) ? 'needs-key' : 'read-only';
}

/** The settings of a command. `dryRunWrites`: even its dry run sends a file to the cluster, which needs write access. */
type Command = Operator & { readonly dryRun?: boolean; readonly dryRunWrites?: boolean };

/** @throws QuorateError `nats-refused`, unless this is a dry run for which reading is enough */
export async function requireAccess(
  needed: 'admin' | 'deploy',
  connection: NatsConnection,
  command: Command,
): Promise<void> {
  const hasDryRun = command.dryRun !== undefined && command.dryRunWrites !== true;
  if (hasDryRun && command.dryRun) return;
  const access = await accessOf(connection, command);
  if (access === 'admin' || access === needed) return;
  const levels = needed === 'admin' ? 'admin' : 'deploy or admin';
  const holders = needed === 'admin' ? 'an administrator' : 'a pipeline or an administrator';
  const remedy =
    access === 'needs-key' && needed === 'deploy'
      ? `In the NATS configuration, give this user an \`nkey\` instead of its password or token, and pass the seed with --nkey-seed-file. Or allow it the same verbs without \`${deployPrefix}\`.`
      : `This needs ${levels} access. Use the credentials of ${holders}.`;
  throw new QuorateError('nats-refused', `${accessText(command.as, access)}; nothing was changed`, {
    remedy: `${remedy}${hasDryRun ? ' With --dry-run, read-only access is enough.' : ''}`,
  });
}
