/** Routers and commands know NATS only through a real HAProxy, and one server behind it loses its routes. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { connectRouter, type RouterClient } from '../../../messaging/index.js';
import { startNatsCluster } from '../../faults/chaos/nats-cluster.js';
import { findTool, toolPath } from '../../support/checkout.js';
import { callQuorate } from '../../support/cli.js';
import { steadyLeader } from '../../support/cluster.js';
import { reservePort } from '../../support/ports.js';
import { startProcess, startQuorate } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';

const withHaproxy = findTool('haproxy') === undefined ? test.serial.skip : test.serial;
const timeoutMs = 120_000;

for (const balance of ['roundrobin', 'leastconn'])
  withHaproxy(
    `behind a balancer with ${balance}, all clients find the leader, and a recovery is refused`,
    async (t) => {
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
      for (const [at, url] of nats.urls.entries()) {
        const flags = `--cluster lb --id n${at} --nats ${url} --advertise nats://${front} --bootstrap-expect 3`;
        processes.push(
          await startQuorate(['node', ...flags.split(' '), '--data-dir', temporaryDirectory('node'), ...steadyLeader]),
        );
      }
      const quorate = (line: string, at = front) =>
        callQuorate([...line.split(' '), '--nats', at, '--cluster', 'lb'], { timeoutMs });
      const statusSays = (pattern: RegExp, at?: string) =>
        eventually(async () => pattern.test((await quorate('status', at)).stdout), { what: `${pattern}`, timeoutMs });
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
