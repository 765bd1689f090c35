/** Kills, starts and resets the processes of a demo for its console. */

import { endOf, seeLog } from '../../messaging/testing/process.js';
import { SerialQueue } from '../../messaging/util/serial-queue.js';
import { QuorateError } from '../../messaging/wire/errors.js';
import { program } from '../package-paths.js';
import type { ManagedProcess, ProcessControl, ProcessRequest } from '../tui/state/processes.js';
import { type Child, startChild } from './processes.js';
import { type DemoPlan, type RunningDemo, startRouter } from './start.js';

export function controlOf(plan: DemoPlan, demo: RunningDemo): ProcessControl {
  const listed = (kind: ManagedProcess['kind'], children: ReadonlyMap<string, Child>): ManagedProcess[] =>
    [...children].map(([id, child]) => ({
      id,
      kind,
      isRunning: child.isRunning(),
      logFile: plan.directory.logFile(id),
    }));
  // A reset stops and starts a controller, and another action must not come in between.
  const queue = new SerialQueue();
  return {
    watch(listener) {
      const report = (): void =>
        listener([...listed('controller', demo.controllers), ...listed('router', demo.routers)]);
      report();
      plan.processEvents.on('change', report);
      return () => plan.processEvents.off('change', report);
    },
    run: (request) => queue.run(() => perform(plan, demo, request)),
  };
}

async function perform(plan: DemoPlan, demo: RunningDemo, { action, id }: ProcessRequest): Promise<void> {
  const child = demo.controllers.get(id) ?? demo.routers.get(id);
  if (child === undefined) throw new QuorateError('not-found', `the demo has no process ${id}`);
  if (action !== 'start' && child.isRunning()) await child.kill();
  if (action === 'reset') await reset(plan, id);
  if (action === 'kill' || child.isRunning()) return;
  const router = demo.fleet.routers.find((each) => each.id === id);
  if (router !== undefined) return startRouter(plan, demo, router);
  // Without the flags of its first start, a controller continues from its directory, or waits to be joined.
  await demo.processes.startController(id, []);
  await demo.processes.untilHeard(id, ({ state }) => state !== 'starting', 'start');
}

async function reset({ directory }: DemoPlan, id: string): Promise<void> {
  const folder = directory.folder(id);
  const child = await startChild(directory, {
    id,
    name: `the reset of ${id}`,
    command: process.execPath,
    args: [program, 'reset', '--data-dir', folder, '--yes', '--i-understand', id],
    keep: false,
  });
  const { code } = await child.exited;
  if (code !== 0) throw new QuorateError('process-ended', await endOf(child), { remedy: seeLog(child) });
}
