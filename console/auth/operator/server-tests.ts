/** Tests whether the servers and leaf nodes enforce a push. A server counts as `applied` only after it has refused a revoked key. */

import { setTimeout as sleep } from 'node:timers/promises';
import { addressOf } from '../../../messaging/nats/address.js';
import { type TrialKeys, tryRevocation } from '../../../messaging/nats/probes/revocation-trial.js';
import { ServerInspector } from '../../../messaging/nats/probes/server-inspector.js';
import { pollLast } from '../../../messaging/util/poll.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { leafServerName } from '../../../messaging/wire/schemas/hosts.js';
import { type Access, commonOptions, withControllers } from '../access.js';
import { awayAttemptsMin, leafLabel, type ServerEffect } from '../effect.js';
import { serversOf } from '../folder/deployment.js';
import { plainHost } from '../folder/host.js';
import { forwardsToTest, isPortForward, kubernetesPlanOf } from '../kubernetes-access.js';
import { leafOf } from './leaf.js';
import type { Resolvers } from './resolvers.js';

interface Pushed {
  readonly access: Access;
  readonly keys: TrialKeys;
  readonly resolvers: Resolvers;
  /** Names of the servers from which the push was read back. */
  readonly stored: readonly string[];
  /** Names of the leaf nodes to test. */
  readonly leaves: readonly string[];
}

const effectMaxMs = 3_000;
/** A silent server is probed twice, which must not outlast the test. */
const inspectionMaxMs = effectMaxMs / 2;
const effectPollMs = 50;
const effectPoll = { timeoutMs: effectMaxMs, everyMs: effectPollMs };
/** Timeout of a test that a controller runs. The controller waits for two connections to each server. */
const controllerTrialMaxMs = 6_000;
const controllerTrialApartMs = 250;

export async function testServers(pushed: Pushed): Promise<readonly ServerEffect[]> {
  const ofLeaves = Promise.all(pushed.leaves.map((leaf) => testLeaf(pushed, leaf)));
  const { access, resolvers } = pushed;
  // A refused login resets its connection, which can end a port-forward. A controller tests that server instead.
  const forwards = access.servers.filter((server) => isPortForward(access, server));
  const direct = access.servers.filter((server) => !forwards.includes(server));
  const effects = await testCluster(pushed, direct);
  const named = forwards.map((address) => ({ address, name: resolvers.serverAt(address) }));
  const needed = forwardsToTest(effects, named, access.acceptsUntested === true);
  const forwarded = await Promise.all(needed.map((address) => testServer(pushed, address)));
  // If a port-forward has ended, its server stays untested.
  const latest = (before: ServerEffect): ServerEffect =>
    forwarded.find(({ name, effect }) => name === before.server && effect.state !== 'away')?.effect ?? before;
  return [...effects.map(latest), ...(await ofLeaves)];
}

/** Tests the servers at the addresses in `direct` from this machine, and asks a controller to test the others. */
async function testCluster(pushed: Pushed, direct: readonly string[]): Promise<readonly ServerEffect[]> {
  const { access } = pushed;
  const all = await Promise.all(direct.map((server) => testServer(pushed, server)));
  // In Kubernetes, every address leads to one of the pods, so a silent one is no further server.
  const tested = kubernetesPlanOf(access) === null ? all : all.filter(({ effect }) => effect.state !== 'away');
  // Several addresses may lead to the same server. Count it only once, so that it does not hide an untested server.
  const names = tested.map(({ name }) => name);
  const distinct = tested.filter(({ name }, at) => names.indexOf(name) === at).map(({ effect }) => effect);
  const addresses = distinct.map(({ server }) => server);
  return [...distinct, ...(await testOthers(pushed, { addresses, names }))];
}

/** Tests the server at one address, and returns its name. Behind a load balancer, each test may reach another server. */
async function testServer(
  { access, keys, resolvers }: Pushed,
  server: string,
): Promise<{ readonly effect: ServerEffect; readonly name: string }> {
  if (!resolvers.connections.has(server)) return { effect: { server, state: 'away' }, name: server };
  const deadline = performance.now() + effectMaxMs;
  for (let attempt = 1; ; attempt += 1) {
    const { state, name } = await tryRevocation(server, keys, commonOptions(access));
    // The server has just accepted a connection, so a single slow attempt does not show that it is away.
    const hasTriedEnough = state !== 'away' || attempt >= awayAttemptsMin;
    if (state === 'applied' || (performance.now() > deadline && hasTriedEnough))
      return { effect: { server, state }, name: name ?? resolvers.serverAt(server) ?? server };
    await sleep(effectPollMs);
  }
}

/** Tests a leaf node. Its port is often unreachable from this machine, so its own confirmation counts too. */
async function testLeaf({ access, keys, resolvers }: Pushed, leafName: string): Promise<ServerEffect> {
  const server = leafLabel(leafName);
  const isConfirmed = await resolvers.untilConfirmedBy([leafServerName(leafName)]);
  const leaf = leafOf(access.deployment, leafName);
  // Only the copy of the folder that created a leaf node has its address.
  if (leaf === undefined) return { server, state: isConfirmed ? 'untested' : 'away' };
  const [address = ''] = serversOf({ hosts: [leaf.host], port: leaf.port });
  // A generated leaf node always sends its greeting before the TLS handshake, regardless of the cluster's servers.
  const options = commonOptions({ ...access, tlsFirst: false });
  const test = async (): Promise<ServerEffect['state']> => {
    const { state, name } = await tryRevocation(address, keys, options);
    // From this machine, the address may lead to a different server, for example if two sites use the same private
    // network.
    const isThisLeaf = name === leafServerName(leaf.name);
    if (state === 'applied' && isThisLeaf) return state;
    if (!isConfirmed) return 'away';
    return isThisLeaf ? 'outdated' : 'untested';
  };
  const inspecting = new ServerInspector(options.tls, inspectionMaxMs).inspect(address);
  const state = await pollLast(test, (each) => each === 'applied' || each === 'away', effectPoll);
  const { name, certificateExpiresAt = Number.POSITIVE_INFINITY } = (await inspecting).status;
  const isExpired = name === leafServerName(leaf.name) && certificateExpiresAt < Date.now();
  return isExpired ? { server, state, certificateExpired: true } : { server, state };
}

/**
 * Tests the servers that this machine did not reach directly, as happens through a tunnel or a load balancer. A
 * controller tests those from which the push was read back.
 */
async function testOthers(
  pushed: Pushed,
  tested: { readonly addresses: readonly string[]; readonly names: readonly string[] },
): Promise<readonly ServerEffect[]> {
  const { hosts, port } = pushed.access.deployment;
  const addresses = tested.addresses.map(addressOf);
  const isAddressed = (host: string): boolean =>
    addresses.includes(addressOf(serversOf({ hosts: [host], port }).join()));
  const missing = withoutServers(
    hosts.filter((host) => !isAddressed(host)),
    tested.names,
  );
  if (missing.length === 0) return [];
  const untested = pushed.stored.filter((name) => !tested.names.includes(name));
  const refuses = await haveTested(pushed, untested);
  const answered = untested.map((server): ServerEffect => {
    if (!refuses.has(server)) return { server, state: 'untested' };
    return { server, state: refuses.get(server) === true ? 'applied' : 'outdated' };
  });
  const silent = withoutServers(missing, untested);
  return [...answered, ...silent.map((server): ServerEffect => ({ server, state: 'away' }))];
}

/**
 * Returns the hosts that have no server among `names`. Counting the servers is not enough, because the server of a
 * former host may still be running. A server is named after its host, or in Kubernetes after its pod, which is the
 * first label of the host name.
 */
function withoutServers(hosts: readonly string[], names: readonly string[]): readonly string[] {
  return hosts.filter((host) => !names.some((name) => name === plainHost(host) || host.startsWith(`${name}.`)));
}

/**
 * Asks a controller to test the servers. Returns, for each server that was reached, whether it rejects the revoked key.
 * Each attempt may be handled by a different controller.
 */
async function haveTested({ access, keys }: Pushed, names: readonly string[]): Promise<ReadonlyMap<string, boolean>> {
  const refuses = new Map<string, boolean>();
  const options = { attemptMs: controllerTrialMaxMs, timeoutMs: controllerTrialMaxMs, retry: false };
  for (let attempt = 1; attempt <= awayAttemptsMin && !names.every((name) => refuses.get(name)); attempt += 1) {
    if (attempt > 1) await sleep(controllerTrialApartMs);
    const answer = await withControllers(access, (client) => client.request('key.try', keys, options));
    for (const server of answer instanceof QuorateError ? [] : answer.servers) refuses.set(server.name, server.refuses);
  }
  return refuses;
}
