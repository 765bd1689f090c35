/** Measures the idle CPU time of Quorate with its own timing and with etcd's, and that of etcd, all at the same time. */
import { setTimeout as sleep } from 'node:timers/promises';
import { findTool } from '../support/checkout.js';
import { startCluster } from '../support/cluster.js';
import { startEtcd } from './etcd.js';
import { idleCpu } from './fleet/common.js';
import { membersComparedMs, serversOf } from './fleet/quorate-side.js';

const etcdTiming = ['--heartbeat-interval', '100ms', '--election-timeout', '1s'];

export async function compareTimings(seconds: number): Promise<void> {
  const byDefault = await startCluster({ timing: 'shipped' });
  const slower = await startCluster({ timing: 'shipped', nodeArguments: etcdTiming });
  const binary = findTool('etcd');
  if (binary === undefined) console.error('etcd is not here: measuring Quorate alone.');
  const etcd = binary === undefined ? undefined : await startEtcd(binary);
  const systems = [
    { name: 'Quorate', pids: serversOf(byDefault) },
    { name: `Quorate with ${etcdTiming.join(' ')}`, pids: serversOf(slower) },
    ...(etcd === undefined ? [] : [{ name: `etcd ${etcd.version}`, pids: etcd.pids }]),
  ];
  await sleep(membersComparedMs);
  const rows = await Promise.all(
    systems.map(async ({ name, pids }) => `| ${name} | ${(await idleCpu(pids, seconds)).toFixed(1)} |`),
  );
  console.log(['| system | CPU time of all servers per idle minute, s |', '| --- | ---: |', ...rows].join('\n'));
  await Promise.all([byDefault.end(), slower.end(), etcd?.stop()]);
}
