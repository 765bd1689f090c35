/** Connections of `quorate auth` to the NATS servers of a deployment, and through them to its controllers. */
import { type ApiClient, type ApiClientOptions, createApiClient } from '../../messaging/api-client.js';
import { type QuorateError, toQuorateError } from '../../messaging/errors.js';
import { type ConnectionOptions, type NatsConnection, openConnection } from '../../messaging/nats/connection.js';
import { addressOf } from '../../messaging/nats/server-order.js';
import { subjectsOf } from '../../messaging/subjects.js';
import { type Deployment, type Identity, isOperatorMode, registrarName, serversOf } from './deployment.js';
import { type FolderFlags, folderFlags } from './folder-flags.js';
import type { AuthStore } from './store.js';

export interface Access {
  readonly store: AuthStore;
  /** As it was when the command began. */
  readonly deployment: Deployment;
  readonly servers: readonly string[];
  /** The servers expect the TLS handshake before their greeting. */
  readonly tlsFirst?: boolean;
  /** Whether the confirmation of a server counts if that server cannot be reached for a test. */
  readonly acceptsUntested?: boolean;
  /** Called under the lock of the folder, just before a revocation is saved. It prevents the revocation by throwing. */
  readonly beforeRevoking?: () => Promise<void>;
}

export type KeyFile = Pick<ConnectionOptions, 'nkeySeedFile' | 'credsFile'>;

/** A server that takes longer to accept a connection counts as away. */
const connectMaxMs = 3_000;
/** Long enough for an election. */
const requestMaxMs = 5_000;

/** `servers`: default, the hosts of the deployment. @throws QuorateError `invalid-config` */
export function accessTo(store: AuthStore, servers: readonly string[] | undefined): Access {
  const deployment = store.read();
  return { store, deployment, servers: servers ?? serversOf(deployment) };
}

/** The flags with which another command uses the same folder and servers. */
export function flagsOf({ store, deployment, servers, tlsFirst }: Access): FolderFlags {
  const isOwn = servers.join() === serversOf(deployment).join();
  return folderFlags({ directory: store.directory, servers: isOwn ? undefined : servers, tlsFirst });
}

/**
 * For commands that take their servers from a context: whether these are other addresses than the deployment's, such as a
 * tunnel's. A list that is merely incomplete or outdated must not replace the deployment's, because every server is to be tested.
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
  return isOperatorMode(deployment) ? store.credsFile(who) : store.seedFile(who);
}

export function keyFileOf(access: Omit<Access, 'servers'>, who: Pick<Identity, 'role' | 'name'>): KeyFile {
  const path = keyPathOf(access, who);
  return isOperatorMode(access.deployment) ? { credsFile: path } : { nkeySeedFile: path };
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

export function connectWith(access: Access, options: KeyFile & Partial<ConnectionOptions>): Promise<NatsConnection> {
  return openConnection({ ...commonOptions(access), servers: access.servers, ...options });
}

type Asker = Pick<Identity, 'role' | 'name'>;
export const registrar: Asker = { role: 'registrar', name: registrarName };

export function connectAs(access: Access, who: Asker, waitForServer = false): Promise<NatsConnection> {
  const inbox = subjectsOf(access.deployment.cluster).inbox(who.role, who.name);
  return connectWith(access, { ...keyFileOf(access, who), inbox, waitForServer });
}

interface ClientOptions extends Pick<ApiClientOptions, 'origin' | 'timeoutMs'> {
  readonly who?: Asker;
}

/** Runs `work` with a client of the controllers. Returns the error instead of throwing it, because most callers go on without. */
export async function withControllers<T>(
  access: Access,
  work: (client: ApiClient, connection: NatsConnection) => Promise<T>,
  { who = registrar, origin, timeoutMs = requestMaxMs }: ClientOptions = {},
): Promise<T | QuorateError> {
  const { cluster } = access.deployment;
  try {
    const connection = await connectAs(access, who);
    try {
      return await work(createApiClient({ connection, cluster, from: who.name, origin, timeoutMs }), connection);
    } finally {
      await connection.close();
    }
  } catch (error) {
    return toQuorateError(error);
  }
}
