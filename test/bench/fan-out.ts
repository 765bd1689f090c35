/**
 * `npm run bench fan-out`: measures how long a change takes to reach the sockets of many routers, compared with NATS
 * alone. Unlike those of `npm run bench routers`, these routers parse nothing and send no heartbeats, so the figures
 * are a lower bound for this machine.
 */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { subjectsOf } from '../../messaging/wire/subjects.js';
import { startCluster } from '../support/cluster.js';
import { machineMs } from '../support/fleet.js';
import { startNatsServer } from '../support/nats.js';
import { readOptions } from '../support/options.js';
import { median } from './measure.js';

const given = readOptions(
  {
    command: 'npm run bench fan-out',
    purpose: 'How long a change takes to reach the sockets of many routers, beside NATS alone.',
    examples: [['--routers 30000', 'on three NATS servers, beside that of the controllers']],
  },
  {
    routers: { type: 'string', number: 'whole', default: '10000', describe: 'sockets that listen' },
    rounds: { type: 'string', number: 'whole', default: '20', describe: 'of which the median counts' },
  },
);
const routers = Number(given.routers);
/** Chosen so that each NATS server stays within the usual limit on open files. */
const routersPerServer = 10_000;
/** As large as the event of a small entity. */
const payload = Buffer.alloc(640, 'x');

const home = await startNatsServer({ cluster: { name: 'bench', routes: [] } });
const cluster = await startCluster({
  timing: 'shipped',
  natsUrl: home.url,
  nodeArguments: ['--election-timeout', '2s'],
});
const subject = subjectsOf(cluster.name).event('entityChange.services');
const listeners = await Promise.all(
  Array.from({ length: Math.ceil(routers / routersPerServer) }, async (_, place) => {
    const { url } = await startNatsServer({ cluster: { name: 'bench', routes: [home.clusterUrl ?? ''] } });
    const first = place * routersPerServer;
    const count = Math.min(routersPerServer, routers - first);
    const child = fork(new URL('./listeners.js', import.meta.url), [url, subject, String(first), String(count)]);
    await once(child, 'message');
    return child;
  }),
);

const ways: Readonly<Record<string, (name: string) => unknown>> = {
  'a write, and its event': (name) => cluster.api.request('model.create', { kind: 'service', name }),
  'NATS alone: one message for all': () => cluster.connection.publish(subject, payload),
  'NATS alone: one message each': () => {
    for (let number = 0; number < routers; number += 1) cluster.connection.publish(`to.${number}`, payload);
  },
};
const rows = Object.entries(ways).map(([what, send]) => ({ what, send, p99s: [] as number[] }));
for (let round = 0; round < Number(given.rounds); round += 1) {
  for (const { send, p99s } of rows) {
    const heard = Promise.all(listeners.map((child) => once(child, 'message')));
    const sentAt = machineMs();
    await send(`round-${round}`);
    const arrivals: number[] = (await heard).flatMap(([times]) => times).sort((a, b) => a - b);
    p99s.push((arrivals[Math.floor(routers * 0.99)] ?? Number.NaN) - sentAt);
  }
}
console.log(`Milliseconds until 99 % of ${routers} sockets have it, in ${given.rounds} rounds: least, median, most`);
for (const { what, p99s } of rows)
  console.log(`${what}: ${[Math.min(...p99s), median(p99s), Math.max(...p99s)].map(Math.round).join(', ')}`);
await cluster.end();
process.exit(0);
