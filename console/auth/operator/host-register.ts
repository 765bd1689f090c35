/** Merges the folder's hosts and leaf nodes with those that the cluster knows, in both directions. */
import { isDeepStrictEqual } from 'node:util';
import type { ApiClient } from '../../../messaging/clients/api/client.js';
import { hostsOfMembers } from '../../../messaging/rules/health/judge/places.js';
import { changedHosts, pushedEntry } from '../../../messaging/rules/registers/host-register.js';
import { ignoring, QuorateError } from '../../../messaging/wire/errors.js';
import type { HostEntry, HostRegister } from '../../../messaging/wire/schemas/hosts.js';
import type { NodeStatus } from '../../../messaging/wire/schemas/status.js';
import { type Access, withControllers } from '../access.js';
import { leafEntries } from '../certificates/leaf-certificates.js';
import { type Deployment, identityOf, serversOf, trustOf, wasRevoked } from '../folder/deployment.js';
import { plainHost } from '../folder/host.js';
import { serverEntry, withHostEntries } from '../folder/host-entries.js';
import { entriesOf, withEntries } from '../folder/key-entries.js';
import {
  entriesOfPlan,
  type HostsPlan,
  hasHostOperator,
  readHostsPlan,
  readPlan,
  stayingHosts,
  withKnownHosts,
  writePlan,
} from '../folder/plan-file.js';
import type { AuthStore } from '../folder/store.js';
import { readAccount } from './account.js';
import { isIssuedTwice, warnOfUnusedKeys, withdrawDisplacedHosts } from './host-conflicts.js';
import { refusedIn } from './revocations.js';
import { witnessKey } from './signing-keys.js';

interface ClusterHosts {
  readonly leader: NodeStatus;
  /** Undefined if NATS does not permit reading the register until the next `auth push`. */
  readonly register: HostRegister | undefined;
  /** Those of the NATS servers, which also show removals that are newer than a restored register. */
  readonly revocations?: Access['serverRevocations'];
}

/** A revocation may just have cost the quorum, and the next command delivers the same. */
const once = { retry: false } as const;

async function readHosts(client: ApiClient): Promise<ClusterHosts> {
  const leader = await client.request('status.get', {}, { ...once, node: 'leader' });
  const register = await client.request('host.list', {}, once).catch(ignoring('nats-refused'));
  return { leader, register };
}

function planWith(plan: HostsPlan, held: Deployment, { leader, register, revocations = {} }: ClusterHosts): HostsPlan {
  const keys = withEntries(held, refusedIn(revocations, entriesOf(held), 0));
  return withKnownHosts(plan, {
    entries: register?.entries ?? [],
    members: hostsOfMembers(leader),
    isIssuedTwice: (id) => isIssuedTwice(held, id),
    isRevoked: (name) =>
      wasRevoked(keys, { role: 'controller', name }) &&
      identityOf(keys, 'controller', name) === undefined &&
      !hasHostOperator(keys, name),
  });
}

const notMerged = ({ message }: QuorateError): string =>
  `the hosts in this folder were not merged with those of the cluster: ${message}`;

/** The plan that `exchangeHosts` would store. */
export async function previewPlan(access: Access): Promise<HostsPlan> {
  const plan = readHostsPlan(access.store);
  if (access.registerError !== undefined) return plan;
  const found = await withControllers(access, readHosts);
  if (!(found instanceof QuorateError))
    return planWith(plan, access.deployment, { ...found, revocations: access.serverRevocations });
  access.warn?.(notMerged(found));
  return plan;
}

/** Call it after the keys were merged. The result leads to the current servers, unless others were given. */
export async function exchangeHosts(access: Access, now: number): Promise<Access> {
  if (access.registerError !== undefined) return access;
  const { store } = access;
  const level = await withControllers(access, async (client) => {
    const found = await readHosts(client);
    await learn(store, { ...found, revocations: access.serverRevocations }, now);
    await record(client, store, found, 'merged');
    return found.register?.revocationLevel;
  });
  if (level instanceof QuorateError) access.warn?.(notMerged(level));
  const deployment = store.read();
  const isOwn = access.servers.join() === serversOf(access.deployment).join();
  const servers = isOwn ? serversOf(deployment) : access.servers;
  warnOfUnusedKeys({ ...access, deployment, servers });
  return { ...access, deployment, servers, recordedLevel: level instanceof QuorateError ? undefined : level };
}

/** Delivers a change of the folder, and makes the leader test the servers again. */
export async function deliverHosts(access: Access, after: 'changed' | 'pushed' = 'changed'): Promise<void> {
  if (access.registerError !== undefined) return;
  await withControllers(access, async (client) => record(client, access.store, await readHosts(client), after));
}

/** Takes the lock only if there is a change. */
async function learn(store: AuthStore, found: ClusterHosts, now: number): Promise<void> {
  const learned = (held: Deployment): { deployment: Deployment; plan?: HostsPlan } => {
    // The plan itself is the folder's copy of the planned hosts.
    const recorded = (found.register?.entries ?? []).filter(({ kind }) => kind !== 'host');
    const deployment = withHostEntries(held, recorded);
    const stored = readPlan(store);
    if (stored?.platform !== 'systemd') return { deployment };
    const plan = planWith(stored, held, found);
    if (isDeepStrictEqual(plan, stored) || plan.hosts.length === 0) return { deployment };
    const hosts = [...new Set(stayingHosts(plan).map(({ address }) => plainHost(address)))];
    return { deployment: { ...deployment, hosts }, plan };
  };
  const held = store.read();
  if (isDeepStrictEqual(learned(held), { deployment: { hostRegister: [], ...held } })) return;
  await store.change(now, (latest) => {
    const { deployment, plan } = learned(latest);
    if (plan === undefined) return deployment;
    // The plan is written last, so that the next command repeats an interrupted merge.
    const saved = withdrawDisplacedHosts(store, deployment, plan, now);
    writePlan(store, plan);
    return saved;
  });
}

async function record(
  client: ApiClient,
  store: AuthStore,
  { leader, register }: ClusterHosts,
  after: 'merged' | 'changed' | 'pushed',
): Promise<void> {
  if (register === undefined) return;
  const held = store.read();
  const own = [...(held.hostRegister ?? []), ...serverEntries(store, held, leader), ...leafEntries(store, held)];
  const disaster = leader.leftovers?.disaster;
  if (after === 'pushed' && disaster !== undefined) own.push(pushedEntry(disaster));
  const entries = changedHosts(register.entries, own);
  const revocationLevel = readAccount(trustOf(held).accountJwt).revocations[witnessKey(store)] ?? 0;
  if (after !== 'merged' || entries.length > 0 || revocationLevel > register.revocationLevel)
    await client.request('host.record', { entries, revocationLevel }, once);
}

function serverEntries(
  store: AuthStore,
  { hosts }: Deployment,
  { natsServers = [] }: NodeStatus,
): readonly HostEntry[] {
  const plan = readPlan(store);
  if (plan !== null) return plan.platform === 'systemd' ? entriesOfPlan(plan) : [];
  // An old folder may list a server that was removed before anything was recorded, so only a running one counts.
  return hosts
    .map((host) => serverEntry(host))
    .filter((entry) => natsServers.some(({ name, state }) => name === entry.name && state === 'up'));
}
