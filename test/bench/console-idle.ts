/** Measures an idle console beside the leader of a real cluster of three controllers and five routers. */
import { setTimeout as sleep } from 'node:timers/promises';
import { startCluster } from '../support/cluster.js';
import { quorateMain } from '../support/process.js';
import { costOf } from './costs.js';
import { openPseudoTerminal, type Size } from './pseudo-terminal.js';

/** The first seconds are not measured, because both processes are still compiling their code. */
const warmUpMs = 10_000;

export interface IdleCost {
  readonly percentOfCore: number;
  readonly residentMebibytes: number;
}

async function costOver(pid: number, seconds: number): Promise<IdleCost> {
  const before = costOf(pid);
  await sleep(seconds * 1_000);
  const { cpuMs, rssMb } = costOf(pid);
  return { percentOfCore: Math.round((cpuMs - before.cpuMs) / seconds) / 10, residentMebibytes: rssMb };
}

export async function measureIdle(size: Size, seconds: number): Promise<Record<'console' | 'leader', IdleCost>> {
  const cluster = await startCluster({ timing: 'shipped', controllers: 3, routers: 5 });
  const terminal = await openPseudoTerminal(size);
  terminal.start([process.execPath, quorateMain, 'console', '--nats', cluster.natsUrl, '--cluster', cluster.name]);
  await terminal.whenShown((screen) => screen.includes('3 of 3 voters'));
  await sleep(warmUpMs);
  const leaderPid = cluster.node(await cluster.leader()).process?.pid ?? Number.NaN;
  const [ofConsole, leader] = await Promise.all([
    costOver(await terminal.pid(), seconds),
    costOver(leaderPid, seconds),
  ]);
  await terminal.end();
  await cluster.end();
  return { console: ofConsole, leader };
}
