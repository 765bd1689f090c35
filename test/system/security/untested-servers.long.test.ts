/**
 * A revocation is not reported as done for a server that only confirms it, without a test of the revoked key. No
 * controller runs here that could make that test.
 */

import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import path from 'node:path';
import ava from 'ava';
import { accessTo } from '../../../console/auth/access.js';
import type { AppliedJson } from '../../../console/auth/effect.js';
import { withResolvers } from '../../../console/auth/operator/resolvers.js';
import { authIn } from '../../support/cli.js';
import { hasLoopbackHosts, startFromFolder, startOperatorServers } from '../../support/operator-mode.js';
import { reservePort } from '../../support/ports.js';
import { eventually } from '../../support/wait.js';

const test = hasLoopbackHosts ? ava : ava.skip;

async function start(count: number) {
  const servers = await startOperatorServers('demo', count);
  const auth = authIn(servers.store);
  /** Returns the folder of the leaf node site1. */
  const addLeaf = async (): Promise<string> => {
    const folder = path.join(servers.store.directory, 'leaves', 'site1');
    const address = ['--host', '127.0.0.9', '--port', `${await reservePort()}`];
    await auth('leaf', 'site1', ...address, '--nats-folder', folder, '--state-folder', folder, '--routers', 'edge-1');
    return folder;
  };
  return { ...servers, auth, addLeaf };
}

const statesIn = (json: string) => (JSON.parse(json) as AppliedJson).servers.map(({ state }) => state).join(' ');

test('a revocation reports no success for a server that it cannot test directly, unless --accept-untested is given', async (t) => {
  t.timeout(120_000);
  const { auth, urls } = await start(2);
  await auth('add', 'operator', 'bob');
  const revoke = (...flags: readonly string[]) => auth('revoke', 'operator', 'bob', '--nats', urls[0] ?? '', ...flags);
  await eventually(async () => statesIn((await revoke('--json')).stdout) === 'applied untested', {
    what: 'the route between the servers',
    timeoutMs: 60_000,
  });
  const { code, stdout } = await revoke();
  t.is(code, 1);
  t.regex(
    stdout,
    /^▲.*\n.*1 of 2 servers; confirmed by 127.0.0.2, but not tested there\n.*\n.* --nats \S+ --accept-untested\n$/,
  );
  const accepted = await revoke('--accept-untested');
  t.is(accepted.code, 0);
  t.regex(accepted.stdout, /^✔.*\n.*not tested there\n$/);
});

test('a revocation does not count the server of a former host in place of a server that is down', async (t) => {
  t.timeout(120_000);
  const { auth, urls, store, running } = await start(3);
  await auth('add', 'operator', 'bob');
  store.save({ ...store.read(), hosts: ['127.0.0.1', '127.0.0.2'] });
  await running.get('127.0.0.2')?.stop();
  const { code, stdout } = await auth('revoke', 'operator', 'bob', '--nats', `${urls[0]},${urls[2]}`);
  t.is(code, 1);
  t.regex(stdout, /^▲.*\n.*2 of 3 servers; no answer from 127.0.0.2\n/);
});

/** Passes each connection to the server that `choose` returns. */
async function startBalancer(choose: () => string) {
  const balancer = createServer((client) => {
    const { hostname, port } = new URL(choose());
    const server = connect(Number(port), hostname);
    client.pipe(server).pipe(client);
    client.on('error', () => server.destroy());
    server.on('error', () => client.destroy());
  });
  await once(balancer.listen(0, '127.0.0.1').unref(), 'listening');
  return `tls://127.0.0.1:${(balancer.address() as AddressInfo).port}`;
}

test('behind a load balancer, a revocation counts as tested only on the server that refused the key', async (t) => {
  t.timeout(120_000);
  const { auth, urls } = await start(2);
  await auth('add', 'operator', 'bob');
  const [first = '', second = ''] = urls;
  let order: string[] = [];
  const balancer = await startBalancer(() => order.shift() ?? second);
  const revoke = (...through: readonly string[]) => {
    // The first connection looks for the register.
    order = [second, ...through];
    return auth('revoke', 'operator', 'bob', '--nats', balancer);
  };
  await eventually(async () => (await revoke()).stdout.includes('confirmed by'), {
    what: 'the route between the servers',
    timeoutMs: 60_000,
  });
  // The command connects for the push, then with the revoked key, then with a valid key until it reaches the same
  // server.
  t.regex((await revoke(first)).stdout, /^▲.*\n.*1 of 2 servers; confirmed by 127.0.0.1, but not tested there\n/);
  t.regex(
    (await revoke(second, first, second, first)).stdout,
    /^▲.*\n.*confirmed by 127.0.0.2, but not tested there\n/,
  );
});

test('a server whose connection is lost counts as read only if it answers through another', async (t) => {
  t.timeout(120_000);
  const { urls, store, running } = await start(2);
  await withResolvers(accessTo(store, urls), async (resolvers) => {
    await resolvers.connections.get(urls[1] ?? '')?.close();
    const readBoth = async () => {
      const found = await resolvers.lookUp();
      return found !== 'unknown' && found.servers.length === 2 && found;
    };
    t.like(await eventually(readBoth, { what: 'the route between the servers', timeoutMs: 60_000 }), {
      isComplete: true,
    });
    await running.get('127.0.0.2')?.stop();
    t.like(await resolvers.lookUp(), { isComplete: false });
  });
});

test('a leaf node reconnects to another server when its server hangs', async (t) => {
  t.timeout(240_000);
  const { addLeaf, auth, running } = await start(2);
  const folder = await addLeaf();
  const leaf = await startFromFolder(folder);
  const hubs = () =>
    [...leaf.logs().matchAll(/(127\.0\.0\.\d):.*Leafnode connection created.*quorate-demo/g)].map(([, hub]) => hub);
  // Wait until the link is established, because a link that is still being set up has a different timeout.
  await eventually(async () => JSON.parse((await auth('push', '--json')).stdout).seen, {
    what: 'the link',
    timeoutMs: 60_000,
    show: leaf.logs,
  });
  const first = hubs().at(-1) ?? '';
  const pid = running.get(first)?.pid ?? Number.NaN;
  process.kill(pid, 'SIGSTOP');
  t.teardown(() => void process.kill(pid, 'SIGCONT'));
  await t.notThrowsAsync(
    eventually(() => hubs().at(-1) !== first, {
      what: 'a link to the other',
      timeoutMs: 150_000,
      show: leaf.logs,
    }),
  );
});

test("a revocation is tested at a leaf node's own address, and no other server counts in its place", async (t) => {
  t.timeout(120_000);
  const { addLeaf, auth, store } = await start(1);
  const folder = await addLeaf();
  const push = async (...flags: readonly string[]): Promise<AppliedJson> =>
    JSON.parse((await auth('push', '--json', ...flags)).stdout);
  const leafIn = ({ seen, servers }: AppliedJson) => [seen, servers.at(-1)?.state];
  t.deepEqual(leafIn(await push('--accept-untested')), [null, 'away'], 'the flag does not excuse a leaf that is away');
  await auth('add', 'operator', 'bob');
  const revoked = await auth('revoke', 'operator', 'bob');
  t.is(revoked.code, 1, 'any key of the account works at a leaf');
  t.regex(
    revoked.stdout,
    /^▲.*\n.*no answer from leaf site1\n.*quorate auth revoke leaf site1.*\n +Then: quorate auth revoke op/,
  );
  t.regex((await auth('leaf', 'site1', '--drop-old')).stdout, /^✔.*\n.*tested on 1 server\n/, 'but no link does');

  const leaf = await startFromFolder(folder);
  await eventually(async () => (await push()).seen, { what: 'the link', timeoutMs: 60_000, show: leaf.logs });
  t.regex(leaf.logs(), /authentication error/, 'it has refused a key');
  t.regex((await auth('revoke', 'operator', 'bob')).stdout, /^✔.*\n.*tested on 2 servers\n/);

  const held = store.read();
  store.save({ ...held, leaves: held.leaves?.map((each) => ({ ...each, host: '127.0.0.1', port: held.port })) });
  t.deepEqual(leafIn(await push()), [null, 'untested']);
  t.deepEqual(leafIn(await push('--accept-untested')), [true, 'untested']);
});
