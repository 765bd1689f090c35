/** A revocation is not reported as done for a server that only says that it has it. No controller runs here that could test one. */
import path from 'node:path';
import ava from 'ava';
import type { Applied } from '../../../console/auth/effect.js';
import { callQuorate } from '../../support/cli.js';
import { hasLoopbackHosts, startFromFolder, startOperatorServers } from '../../support/operator-mode.js';
import { reservePort } from '../../support/ports.js';
import { eventually } from '../../support/wait.js';

const test = hasLoopbackHosts ? ava : ava.skip;

async function start(count: number) {
  const servers = await startOperatorServers('demo', count);
  const auth = (...args: readonly string[]) => callQuorate(['auth', ...args, '--dir', servers.store.directory]);
  return { ...servers, auth };
}

const statesIn = (json: string) => (JSON.parse(json) as Applied).servers.map(({ state }) => state).join(' ');

test('a server behind a tunnel needs a test, or the word of the operator', async (t) => {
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

test('the server of a former host does not stand in for one that is away', async (t) => {
  t.timeout(120_000);
  const { auth, urls, store, running } = await start(3);
  await auth('add', 'operator', 'bob');
  store.save({ ...store.read(), hosts: ['127.0.0.1', '127.0.0.2'] });
  await running.get('127.0.0.2')?.stop();
  const { code, stdout } = await auth('revoke', 'operator', 'bob', '--nats', `${urls[0]},${urls[2]}`);
  t.is(code, 1);
  t.regex(stdout, /^▲.*\n.*2 of 3 servers; away: 127.0.0.2\n/);
});

test('a leaf node is tested at its own address, and no other server stands in for it', async (t) => {
  t.timeout(120_000);
  const { auth, store } = await start(1);
  const folder = path.join(store.directory, 'leaves', 'site1');
  const where = [
    '--host',
    '127.0.0.9',
    '--port',
    `${await reservePort()}`,
    '--nats-folder',
    folder,
    '--state-folder',
    folder,
  ];
  await auth('leaf', 'site1', ...where, '--routers', 'edge-1');
  const push = async (...flags: readonly string[]): Promise<Applied> =>
    JSON.parse((await auth('push', '--json', ...flags)).stdout);
  const leafIn = ({ seen, servers }: Applied) => [seen, servers.at(-1)?.state];
  t.deepEqual(leafIn(await push('--accept-untested')), [null, 'away'], 'the flag does not excuse a leaf that is away');

  const leaf = await startFromFolder(folder);
  await eventually(async () => (await push()).seen, { what: 'the link', timeoutMs: 60_000, show: leaf.logs });
  t.regex(leaf.logs(), /authentication error/, 'it has refused a key');

  const held = store.read();
  store.save({ ...held, leaves: held.leaves?.map((each) => ({ ...each, host: '127.0.0.1', port: held.port })) });
  t.deepEqual(leafIn(await push()), [null, 'untested']);
  t.deepEqual(leafIn(await push('--accept-untested')), [true, 'untested']);
});
