/** Routers and commands know NATS only through a real HAProxy, and one server behind it loses its routes. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { connectRouter, type RouterClient } from '../../../messaging/index.js';
import { startNatsCluster } from '../../faults/chaos/nats-cluster.js';
import { findTool, toolPath } from '../../support/checkout.js';
import { callQuorate, quorateOn } from '../../support/cli.js';
import { steadyLeader } from '../../support/cluster.js';
import { reservePort } from '../../support/ports.js';
import { startProcess, startQuorate } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';

const withHaproxy = findTool('haproxy') === undefined ? test.serial.skip : test.serial;
const timeoutMs = 120_000;

async function startSite(t: ExecutionContext, balance: string) {
  t.timeout(4 * timeoutMs);
  const nats = await startNatsCluster(3);
  t.teardown(() => nats.stop());
  const front = `127.0.0.1:${await reservePort()}`;
  const config = path.join(temporaryDirectory('haproxy'), 'haproxy.cfg');
  const backends = nats.servers.map(({ port }) => `server s${port} 127.0.0.1:${port}`);
  writeFileSync(
    config,
    ['global', 'maxconn 200', 'listen nats', `bind ${front}`, `balance ${balance}`, ...backends, ''].join('\n'),
  );
  const processes = [await startProcess(toolPath('haproxy'), ['-db', '-f', config], { name: 'haproxy' })];
  t.teardown(async () => void (await Promise.all(processes.map((each) => each.stop()))));
  const nodeLine = (id: string, url: string, flags: string) => [
    ...`node --cluster lb --id ${id} --nats ${url} --advertise nats://${front} ${flags}`.split(' '),
    '--data-dir',
    temporaryDirectory('node'),
    ...steadyLeader,
  ];
  const startNode = async (id: string, url: string, flags = '--bootstrap-expect 3') => {
    processes.push(await startQuorate(nodeLine(id, url, flags)));
  };
  const quorate = (line: string, at = front) => quorateOn({ natsUrl: at, name: 'lb' }, { timeoutMs })(line);
  const statusSays = (pattern: RegExp, at?: string) =>
    eventually(async () => pattern.test((await quorate('status', at)).stdout), { what: `${pattern}`, timeoutMs });
  return { nats, front, nodeLine, startNode, quorate, statusSays };
}

for (const balance of ['roundrobin', 'leastconn'])
  withHaproxy(
    `behind a balancer with ${balance}, all clients find the leader, and a recovery is refused`,
    async (t) => {
      const { nats, front, startNode, quorate, statusSays } = await startSite(t, balance);
      for (const [at, url] of nats.urls.entries()) await startNode(`n${at}`, url);
      await statusSays(/3 of 3 voters/);
      const routers: RouterClient[] = [];
      t.teardown(async () => void (await Promise.all(routers.map((each) => each.close()))));
      for (let number = 0; number < 9; number += 1)
        routers.push(
          await connectRouter({
            cluster: 'lb',
            id: `r${number}`,
            servers: [front],
            dataDirectory: temporaryDirectory('router'),
          }),
        );
      await Promise.all(routers.map((each) => each.whenLive()));

      for (const { name, proxy } of nats.routes) if (name.endsWith('2')) proxy.cut();
      await statusSays(/NO QUORUM.*route/s, nats.urls[2]);
      await statusSays(/2 of 3 voters, leader/, nats.urls[0]);
      t.regex((await quorate('recover --dry-run', nats.urls[2])).stdout, /^▲ n0 and n1 may be running/);
      for (const name of ['a', 'b', 'c']) {
        t.like(await quorate(`model create service --id ${name} --name ${name} --timeout 30s`), { code: 0 });
        t.regex((await quorate('recover --dry-run')).stderr, /quorum-present/);
      }
      await eventually(() => routers.every(({ model }) => model.get('service', 'c')), {
        what: 'all routers to have the writes',
        timeoutMs,
      });
    },
  );

withHaproxy('no way of beginning a cluster overlooks a leader behind a lost route', async (t) => {
  const { nats, front, nodeLine, startNode, quorate, statusSays } = await startSite(t, 'roundrobin');
  const [first = '', , cutOff = ''] = nats.urls;
  await startNode('n0', first, '--bootstrap');
  await statusSays(/1 of 1 voter/);
  const file = path.join(temporaryDirectory('backup'), 'a.snapshot');
  await quorate('model create service --name web');
  t.like(await quorate(`snapshot save ${file}`), { code: 0 });
  t.regex((await quorate('check nats --verbose')).stdout, /3 servers answer.*messages pass/s);
  for (const { name, proxy } of nats.routes) if (name.endsWith('2')) proxy.cut();
  await eventually(async () => /do not arrive/.test((await quorate('check nats')).stdout), {
    what: 'the lost routes',
    timeoutMs,
  });

  const both = `${cutOff},${front}`;
  for (const flags of ['--bootstrap', '--standalone', `--restore-from ${file}`])
    t.regex((await callQuorate(nodeLine('x', both, flags), { timeoutMs })).stderr, /cluster-exists/);
  const restore = `restore --from ${file} --id x --data-dir ${temporaryDirectory('node')} --dry-run`;
  for (const _ of nats.urls) t.regex((await quorate(restore)).stderr, /cluster-exists/);
  t.regex((await quorate(restore, cutOff)).stderr, /Members may be running/);
  await startNode('x', both, '--bootstrap-expect 1');
  await statusSays(/n0 belonged\s+to\s+it/, cutOff);
});

withHaproxy('a controller leaves its connections where a balancer has put them, and the status says so', async (t) => {
  const { nats, front, startNode, statusSays } = await startSite(t, 'roundrobin');
  await startNode('n0', front, '--bootstrap');
  await statusSays(/connections of n0 are scattered/);
  for (const { monitorUrl } of nats.servers)
    t.notRegex(await (await fetch(`${monitorUrl}/connz?state=closed`)).text(), /n0 (control|bulk|service)"/);
});

withHaproxy('a rollout waits for a canary whose server has no controller, and whose routes drop bytes', async (t) => {
  const { nats, startNode, quorate, statusSays } = await startSite(t, 'roundrobin');
  const [first = '', , empty = ''] = nats.urls;
  await startNode('n0', first, '--bootstrap');
  await statusSays(/1 of 1 voter/);
  const file = path.join(temporaryDirectory('model'), 'fleet.json');
  const apply = (version: number, flags: string) => {
    const entities = [
      { kind: 'configType', name: 't.v1', spec: { schema: { type: 'object' } } },
      { kind: 'config', name: 'web', spec: { type: 't.v1', data: { version } } },
      ...['r0', 'r1'].map((id) => ({ kind: 'router', id, name: id, spec: { configs: ['web'] } })),
    ];
    writeFileSync(file, JSON.stringify(entities));
    return quorate(`apply -f ${file} ${flags}`, first);
  };
  t.like(await apply(0, '--yes'), { code: 0 });
  for (const [at, server] of [empty, first].entries()) {
    const router = await connectRouter({
      cluster: 'lb',
      id: `r${at}`,
      servers: [server],
      dataDirectory: temporaryDirectory('router'),
    });
    t.teardown(() => router.close());
    router.onConfig('t.v1', { apply() {}, health: () => true });
    await router.whenLive();
  }
  const rollout = apply(1, '--yes --stages 1,100% --bake 15s');
  await eventually(async () => /bak/.test((await quorate('rollout status', first)).stdout), {
    what: 'the canary to bake',
    timeoutMs,
  });
  for (const { name, proxy } of nats.routes) if (name.endsWith('2')) proxy.stall('both');
  const { code, stdout, stderr } = await rollout;
  t.is(code, 0, stdout + stderr);
});
