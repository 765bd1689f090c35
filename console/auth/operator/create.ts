/** Creates the folder of a deployment in operator mode, and changes its list of hosts. */
import { join } from 'node:path';
import { encodeOperator, encodeUser } from '@nats-io/jwt';
import { formatCreds } from '../../../messaging/nats/credentials/creds.js';
import { createKeyPair } from '../../../messaging/nats/credentials/nkeys.js';
import { QuorateError, validate } from '../../../messaging/wire/errors.js';
import {
  type Deployment,
  deploymentSchema,
  inOperatorMode,
  type OperatorDeployment,
  registrarName,
  systemUser,
  type Trust,
} from '../folder/deployment.js';
import { plainHost } from '../folder/host.js';
import { withServers } from '../folder/host-entries.js';
import { readPlan } from '../folder/plan-file.js';
import type { AuthStore } from '../folder/store.js';
import { accountName, beforeAnyPush, clientConnections, scopeOf, signAccount } from './account.js';
import { withDerivedRoles } from './derived-roles.js';
import { addIdentity } from './identities.js';
import { createSigningKey, signingSeed, speakers } from './signing-keys.js';

export interface NewOperatorDeployment {
  readonly cluster: string;
  readonly hosts: readonly string[];
  readonly port?: number | undefined;
  /** Port for connections between the NATS servers. */
  readonly clusterPort?: number | undefined;
  /** If it is given, the port is open even before the first leaf node is created. */
  readonly leafPort?: number | undefined;
  /** See `Trust`. */
  readonly natsFolder?: string | null;
  readonly now: number;
}

/** @throws QuorateError `already-exists`, `invalid-config` */
export async function createOperatorDeployment(
  store: AuthStore,
  given: NewOperatorDeployment,
): Promise<OperatorDeployment> {
  const { cluster, port = 4222, clusterPort = 6222, leafPort = 7422, now } = given;
  const hosts = checkedHosts(given.hosts);
  if (new Set([port, clusterPort, leafPort]).size < 3)
    throw new QuorateError('invalid-config', 'clients, routes and leaf nodes need three different ports', {
      remedy: `Change one of the ports that are equal: clients ${port}, routes ${clusterPort}, leaf nodes ${leafPort}.`,
    });
  store.createAuthority(cluster, now);
  const trust = {
    ...(await createTrust(store, cluster)),
    clusterPort,
    leafPort,
    leafPortOnDemand: given.leafPort === undefined,
    natsFolder: given.natsFolder,
  };
  const empty: OperatorDeployment = {
    version: 2,
    cluster,
    hosts,
    port,
    reloadCommand: null,
    identities: [],
    revoked: [],
    enrolments: [],
    trust,
    leaves: [],
  };
  await createSystemUser(store, trust);
  store.save(empty);
  await addIdentity(store, { role: 'registrar', name: registrarName }, now);
  return { ...store.read(), trust };
}

async function createTrust(
  store: AuthStore,
  cluster: string,
): Promise<Omit<Trust, 'clusterPort' | 'leafPort' | 'leafPortOnDemand'>> {
  // No command reads these three identities again, so the folder `offline/` can be moved to a safer place.
  const identity = (name: string, kind: 'operator' | 'account') => {
    const pair = createKeyPair(kind);
    store.write(join(store.directory, 'offline', `${name}.seed`), `${pair.seed}\n`);
    return pair;
  };
  const operator = identity('operator', 'operator');
  const system = identity('system-account', 'account').publicKey;
  const account = identity('account', 'account').publicKey;
  const claims = { signing_keys: [createSigningKey(store, 'operator')], system_account: system };
  const operatorSeed = signingSeed(store, 'operator');
  const scopes = withDerivedRoles(
    store,
    cluster,
    speakers.map((speaker) => scopeOf(cluster, speaker, createSigningKey(store, speaker))),
  );
  return {
    operatorJwt: await encodeOperator(accountName(cluster), operator.seed, claims),
    systemAccount: system,
    systemAccountJwt: signAccount(
      { name: 'SYS', publicKey: system },
      { signingKeys: [createSigningKey(store, 'system')], revocations: {}, issuedAt: beforeAnyPush },
      operatorSeed,
    ),
    account,
    accountJwt: signAccount(
      { name: accountName(cluster), publicKey: account },
      { signingKeys: [...scopes, createSigningKey(store, 'leaf')], revocations: {}, issuedAt: beforeAnyPush },
      operatorSeed,
    ),
  };
}

async function createSystemUser(store: AuthStore, { systemAccount }: Pick<Trust, 'systemAccount'>): Promise<void> {
  const { publicKey, seed } = createKeyPair();
  const user = { allowed_connection_types: [...clientConnections] };
  const signer = signingSeed(store, 'system');
  const jwt = await encodeUser(systemUser.name, publicKey, systemAccount, user, { signer });
  store.write(store.credsFile(systemUser), formatCreds({ jwt, seed }));
}

/**
 * Sets the list of hosts. Only the record changes, because a new server connects to the existing servers automatically.
 * @throws QuorateError `invalid-config`
 */
export function setHosts(store: AuthStore, hosts: readonly string[], now: number): Promise<Deployment> {
  return store.change(now, (held) => {
    const deployment = inOperatorMode(held, 'changing the list of hosts');
    const wanted = checkedHosts(hosts);
    return readPlan(store) === null ? withServers(deployment, wanted, now) : { ...deployment, hosts: wanted };
  });
}

function checkedHosts(hosts: readonly string[]): string[] {
  const distinct = [...new Set(hosts.map(plainHost))];
  return validate(deploymentSchema.shape.hosts, distinct, 'invalid-config', 'the hosts of the NATS servers');
}
