/** Connections of `quorate auth` to the NATS servers of a deployment, and through them to its controllers. */

import { type ApiClient, type ApiClientOptions, createApiClient } from '../../messaging/clients/api/client.js';
import { addressOf } from '../../messaging/nats/address.js';
import type { ConnectionOptions, NatsConnection } from '../../messaging/nats/connection.js';
import { isToLeafNode, openPastLeafNodes } from '../../messaging/nats/search/past-leaf-nodes.js';
import { QuorateError, toQuorateError } from '../../messaging/wire/errors.js';
import { subjectsOf } from '../../messaging/wire/subjects.js';
import { sessionClientOf } from '../client/leader-search/session-client.js';
import { type Deployment, type Identity, registrarName, serversOf } from './folder/deployment.js';
import { type FolderFlags, folderFlags } from './folder/folder-flags.js';
import { modeOf } from './folder/mode.js';
import type { AuthStore } from './folder/store.js';
import type { Revocations } from './operator/revocations.js';

export interface Access {
  readonly store: AuthStore;
  /** The deployment's record, as it was read when the command started. */
  readonly deployment: Deployment;
  readonly servers: readonly string[];
  /** Whether the servers expect the TLS handshake before they send their INFO greeting. */
  readonly tlsFirst?: boolean;
  /** Whether to trust a server's own confirmation of a change if the server cannot be reached for a test. */
  readonly acceptsUntested?: boolean;
  /** Called while the folder is locked, just before a revocation is saved. If it throws, nothing is revoked. */
  readonly beforeRevoking?: () => Promise<void>;
  /** Why the register could not be reached when the command began. */
  readonly registerError?: QuorateError;
  /** The revocations that the NATS servers had when the command began, if it read them. */
  readonly serverRevocations?: Revocations;
  /** The revocation level that the cluster had recorded when the folder was merged with its register. */
  readonly recordedLevel?: number | undefined;
  readonly warn?: (sentence: string) => void;
}

export type KeyFile = Pick<ConnectionOptions, 'nkeySeedFile' | 'credsFile'>;

/** A server that takes longer than this to accept a connection counts as unreachable (`away`). */
const connectMaxMs = 3_000;
/** Timeout of a request to the controllers. It is long enough to outlast an election. */
const requestMaxMs = 5_000;

/**
 * Reads the deployment from the folder. `servers` defaults to the hosts of the deployment.
 * @throws QuorateError `invalid-config`
 */
export function accessTo(store: AuthStore, servers: readonly string[] | undefined): Access {
  const deployment = store.read();
  return { store, deployment, servers: servers ?? serversOf(deployment) };
}

/** The flags that make another command use the same folder and servers. */
export function flagsOf({ store, deployment, servers, tlsFirst }: Access): FolderFlags {
  const isOwn = servers.join() === serversOf(deployment).join();
  return folderFlags({ directory: store.directory, servers: isOwn ? undefined : servers, tlsFirst });
}

/**
 * Whether `servers` has no address in common with the deployment, as is the case with a tunnel. Commands that get their
 * servers from a context use those only if this is true. A list that is merely incomplete or outdated must not replace
 * the deployment's list, because every server has to be tested.
 */
export function isDetour(servers: readonly string[], deployment: Pick<Deployment, 'hosts' | 'port'>): boolean {
  const own = serversOf(deployment).map(addressOf);
  return !servers.some((server) => own.includes(addressOf(server)));
}

/** The file in the folder that holds the seed of an identity. */
export function keyPathOf(
  { store, deployment }: Omit<Access, 'servers'>,
  who: Pick<Identity, 'role' | 'name'>,
): string {
  return store[modeOf({ deployment }).keyFile](who);
}

export function keyFileOf(access: Omit<Access, 'servers'>, who: Pick<Identity, 'role' | 'name'>): KeyFile {
  return { [modeOf(access).keyOption]: keyPathOf(access, who) };
}

/** The options of every connection, apart from its servers and its key. */
export function commonOptions({
  store,
  deployment,
  tlsFirst,
}: Access): Pick<ConnectionOptions, 'name' | 'tls' | 'connectTimeoutMs'> {
  return {
    name: `quorate ${deployment.cluster} ${registrarName}`,
    tls: { caFile: store.authorityFile, handshakeFirst: tlsFirst },
    connectTimeoutMs: connectMaxMs,
  };
}

export async function connectWith(
  access: Access,
  options: KeyFile & Partial<ConnectionOptions>,
): Promise<NatsConnection> {
  const connection = await openPastLeafNodes({ ...commonOptions(access), servers: access.servers, ...options });
  if (!modeOf(access).signsKeys || !isToLeafNode(connection)) return connection;
  const address = connection.getServer();
  await connection.close();
  throw new QuorateError('nats-unreachable', `${address} is a leaf node, not one of the cluster's NATS servers`, {
    remedy: 'Give the address of a current host with --nats.',
  });
}

type Asker = Pick<Identity, 'role' | 'name'>;
export const registrar: Asker = { role: 'registrar', name: registrarName };

export function connectAs(access: Access, who: Asker, waitForServer = false): Promise<NatsConnection> {
  return connectWith(access, { ...loginOf(access, who), waitForServer });
}

function loginOf(access: Access, who: Asker): KeyFile & { readonly inbox: string } {
  return { ...keyFileOf(access, who), inbox: subjectsOf(access.deployment.cluster).inbox(who.role, who.name) };
}

interface ClientOptions extends Pick<ApiClientOptions, 'origin' | 'timeoutMs'> {
  readonly who?: Asker;
}

/**
 * Runs `work` with an API client that is connected to the controllers. An error is returned instead of thrown, because
 * most callers can continue without the controllers.
 */
export async function withControllers<T>(
  access: Access,
  work: (client: ApiClient, connection: NatsConnection) => Promise<T>,
  { who = registrar, origin, timeoutMs = requestMaxMs }: ClientOptions = {},
): Promise<T | QuorateError> {
  const { cluster } = access.deployment;
  try {
    const connection = await connectAs(access, who);
    try {
      const dialled = { ...commonOptions(access), ...loginOf(access, who), servers: access.servers };
      const options = { cluster, from: who.name, origin, timeoutMs };
      // Keys are also managed while no controller runs, so a single address is not searched for one.
      const client =
        access.servers.length > 1
          ? sessionClientOf(connection, dialled, options)
          : createApiClient({ ...options, connection });
      return await work(client, connection);
    } finally {
      await connection.close();
    }
  } catch (error) {
    return toQuorateError(error);
  }
}
