/**
 * Queries the controllers before `quorate auth` revokes a controller's key, and switches a controller to its new key.
 */

import { existsSync } from 'node:fs';
import type { ApiClient } from '../../../messaging/clients/api/client.js';
import { shellOperands } from '../../../messaging/util/shell-word.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import type { ApiParams, ApiResult } from '../../../messaging/wire/schemas/api.js';
import type { NodeStatus } from '../../../messaging/wire/schemas/status.js';
import { statusesNearLeader } from '../../client/leader-search/search.js';
import { type Access, keyPathOf, registrar, withControllers } from '../access.js';
import { wasRevoked } from '../folder/deployment.js';
import { FolderError } from '../folder/folder-flags.js';

export interface ControllerFacts {
  readonly statuses: readonly NodeStatus[];
  /** Why the controllers could not be asked; null if they were. */
  readonly unreachable: string | null;
  /** See `KeyLoss`. */
  readonly revoked: readonly string[];
  readonly serverVersion: string;
  /** The controller's answer to `key.get`. */
  readonly key: ApiResult<'key.get'> | 'unknown';
}

/** How long to collect statuses on the first attempt. Controllers usually answer within one round trip. */
const collectMs = 700;
/** How long to collect statuses on the second attempt. A voter that still does not answer counts as absent. */
const collectAgainMs = 2_000;
/**
 * Timeout of a key switch, in which the controller transfers leadership and replaces its three connections one by one.
 */
const switchMaxMs = 30_000;

export async function askControllers(access: Access, id: string): Promise<ControllerFacts> {
  const facts = await askAs(access, id, registrar);
  // Until the next `auth push`, NATS servers may have stored accounts that do not allow the registrar to request
  // statuses, so fall back to an operator's key.
  const operator = access.deployment.identities.find(
    (each) => each.role === 'operator' && existsSync(keyPathOf(access, each)),
  );
  const again = facts.statuses.length === 0 && operator !== undefined ? await askAs(access, id, operator) : facts;
  return again.statuses.length === 0 ? facts : again;
}

async function askAs(access: Access, id: string, who: typeof registrar): Promise<ControllerFacts> {
  const facts = await withControllers(
    access,
    async (client, connection): Promise<ControllerFacts> => {
      const statuses = await collectStatuses(client);
      const isHeard = statuses.some(({ node }) => node === id);
      const asking = isHeard ? client.request('key.get', {}, { node: id }) : Promise.resolve(undefined);
      const key = (await asking.catch(() => undefined)) ?? 'unknown';
      const revoked = statuses
        .map(({ node }) => node)
        .filter((name) => wasRevoked(access.deployment, { role: 'controller', name }));
      return { statuses, unreachable: null, revoked, serverVersion: connection.info?.version ?? '', key };
    },
    { who },
  );
  return facts instanceof QuorateError
    ? { statuses: [], unreachable: facts.message, revoked: [], serverVersion: '', key: 'unknown' }
    : facts;
}

/**
 * Collects the statuses. It asks a second time if a voter is missing, so that a late answer does not look like a lost
 * quorum.
 */
async function collectStatuses(client: ApiClient): Promise<readonly NodeStatus[]> {
  const first = await statusesNearLeader(client, () => client.collectStatus(collectMs));
  const voters = first.flatMap(({ raft }) => raft?.configuration.voters ?? []);
  const isComplete = first.length > 0 && voters.every((voter) => first.some(({ node }) => node === voter));
  return isComplete ? first : client.collectStatus(collectAgainMs);
}

/** Asks the controller to create its next key pair, and returns the public key. */
export async function createKeyOn(access: Access, id: string): Promise<string> {
  const made = await withControllers(access, (client) => client.request('key.create', {}, { node: id }));
  if (made instanceof QuorateError) throw notSwitched(id, made);
  return made.publicKey;
}

/** Asks the controller to switch to this key, and returns when all its connections use the key. */
export async function switchKeyOn(access: Access, id: string, key: ApiParams<'key.switch'>): Promise<void> {
  const failure = await withControllers(access, (client) =>
    client.request('key.switch', key, { node: id, timeoutMs: switchMaxMs }),
  );
  if (!(failure instanceof QuorateError)) return;
  throw notSwitched(id, failure);
}

function notSwitched(id: string, failure: QuorateError): FolderError {
  return new FolderError(
    'operation-failed',
    `${id} did not switch to its new key: ${failure.message}`,
    ({ dirAndNats }) =>
      `Its old key still works. Read its log, and try again: \`quorate auth rotate controller ${shellOperands(id, dirAndNats)}\`.`,
    failure,
  );
}
