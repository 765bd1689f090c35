/** Tests whether the servers and leaf nodes enforce a push. A server counts as `applied` only after it has refused a revoked key. */

import { setTimeout as sleep } from 'node:timers/promises';
import { QuorateError } from '../../../../messaging/errors.js';
import type { NatsConnection } from '../../../../messaging/nats/connection.js';
import { type TrialKeys, tryRevocation } from '../../../../messaging/nats/revocation-trial.js';
import { addressOf } from '../../../../messaging/nats/server-order.js';
import { pollLast, pollUntil } from '../../../../messaging/util/poll.js';
import { type Access, commonOptions, withControllers } from '../access.js';
import { type Leaf, type OperatorDeployment, serversOf } from '../deployment.js';
import { awayAttemptsMin, leafLabel, type ServerEffect } from '../effect.js';
import { plainHost } from '../host.js';
import { jwtsInUse, leafServerName, send } from './system.js';

export interface Pushed {
  readonly access: Access;
  /** The deployment's record, including the JWT that was pushed. */
  readonly deployment: OperatorDeployment;
  readonly keys: TrialKeys;
}

const effectMaxMs = 3_000;
const effectPollMs = 50;
const effectPoll = { timeoutMs: effectMaxMs, everyMs: effectPollMs };
/** Timeout of a test that a controller runs. The controller waits for two connections to each server. */
const controllerTrialMaxMs = 6_000;
const controllerTrialApartMs = 250;

/**
 * Tests the server at one address. `connection` is a connection to that address in the system account, or null if
 * connecting failed. Behind a load balancer, the test may reach a different server than `connection` did, so the result
 * includes the name of the server that was tested.
 */
export async function testServer(
  { access, deployment, keys }: Pushed,
  server: string,
  connection: NatsConnection | null,
): Promise<{ readonly effect: ServerEffect; readonly name: string }> {
  if (connection === null) return { effect: { server, state: 'away' }, name: server };
  const deadline = performance.now() + effectMaxMs;
  for (let attempt = 1; ; attempt += 1) {
    const { state, name } = await tryRevocation(server, keys, commonOptions(access));
    // The server has just accepted a connection, so a single slow attempt does not show that it is away.
    const hasTriedEnough = state !== 'away' || attempt >= awayAttemptsMin;
    if (state === 'applied' || (performance.now() > deadline && hasTriedEnough))
      return { effect: { server, state }, name: name ?? connection.info?.server_name ?? server };
    if (attempt === 2) await send(connection, deployment.trust.accountJwt, []);
    await sleep(effectPollMs);
  }
}

/**
 * Tests a leaf node. Its port is often unreachable from this machine, so the result also depends on `confirming`, which
 * lists the servers that have confirmed the push.
 */
export async function testLeaf(
  { access, keys }: Pushed,
  leaf: Leaf,
  confirming: Promise<readonly string[]>,
): Promise<ServerEffect> {
  const server = leafLabel(leaf.name);
  const [address = ''] = serversOf({ hosts: [leaf.host], port: leaf.port });
  // A generated leaf node always sends its greeting before the TLS handshake, regardless of the cluster's servers.
  const options = commonOptions({ ...access, tlsFirst: false });
  const isConfirmed = (await confirming).includes(leafServerName(leaf.name));
  const test = async (): Promise<ServerEffect['state']> => {
    const { state, name } = await tryRevocation(address, keys, options);
    // From this machine, the address may lead to a different server, for example if two sites use the same private
    // network.
    const isThisLeaf = name === leafServerName(leaf.name);
    if (state === 'applied' && isThisLeaf) return state;
    if (!isConfirmed) return 'away';
    return isThisLeaf ? 'outdated' : 'untested';
  };
  return { server, state: await pollLast(test, (state) => state === 'applied' || state === 'away', effectPoll) };
}

/**
 * Tests the servers that this machine did not reach directly, as happens through a tunnel or a load balancer. These
 * servers are asked which JWT they use, and a controller then tests them.
 */
export async function testOthers(
  pushed: Pushed,
  connection: NatsConnection,
  tested: { readonly addresses: readonly string[]; readonly names: readonly string[] },
): Promise<readonly ServerEffect[]> {
  const { hosts, port } = pushed.deployment;
  const addresses = tested.addresses.map(addressOf);
  const isAddressed = (host: string): boolean =>
    addresses.includes(addressOf(serversOf({ hosts: [host], port }).join()));
  const missing = withoutServers(
    hosts.filter((host) => !isAddressed(host)),
    tested.names,
  );
  if (missing.length === 0) return [];
  const asked = await askOthers(connection, pushed.deployment, tested.names, missing);
  const untested = [...asked].filter(([, state]) => state === 'untested').map(([name]) => name);
  const refuses = untested.length === 0 ? new Map<string, boolean>() : await haveTested(pushed, untested);
  const answered = [...asked].map(([server, state]): ServerEffect => {
    if (!refuses.has(server)) return { server, state };
    return { server, state: refuses.get(server) === true ? 'applied' : 'outdated' };
  });
  const silent = withoutServers(missing, [...asked.keys()]);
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

async function askOthers(
  connection: NatsConnection,
  { trust }: OperatorDeployment,
  testedNames: readonly string[],
  hosts: readonly string[],
): Promise<ReadonlyMap<string, 'untested' | 'outdated'>> {
  const states = new Map<string, 'untested' | 'outdated'>();
  const isComplete = async (): Promise<boolean> => {
    const inUse = [...(await jwtsInUse(connection, trust))].filter(([name]) => !testedNames.includes(name));
    // A server without clients will use the JWT that it has stored.
    const idle = inUse.filter(([, jwt]) => jwt === null).map(([name]) => name);
    const stored = idle.length === 0 ? [] : await send(connection, trust.accountJwt, idle);
    for (const [name, jwt] of inUse)
      states.set(name, jwt === trust.accountJwt || stored.includes(name) ? 'untested' : 'outdated');
    return withoutServers(hosts, [...states.keys()]).length === 0 && ![...states.values()].includes('outdated');
  };
  await pollUntil(isComplete, effectPoll);
  return states;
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
