/** Runs the jobs that need connected routers, on one fleet. */
import path from 'node:path';
import { seededRandom } from '../../support/random.js';
import { profilingEnv } from '../costs.js';
import { startScene } from '../folders/scene.js';
import {
  browseConsole,
  driveAgent,
  editByCommands,
  readByCommands,
  requestByClient,
  setUp,
  writeByCommands,
} from './jobs.js';
import { Meter, type Run } from './meter.js';
import { operateByCommands, operateByConsole, recoverByCommands, recoverByConsole } from './workflows.js';

export async function measureFleet({ sites, seed, ...options }: Run): Promise<void> {
  const scene = await startScene(profilingEnv(options.profiles));
  const { cluster, cwd } = scene;
  const flags = ['--nats', cluster.natsUrl, '--cluster', cluster.name];
  const leaderPid = async () => cluster.node(await cluster.leader()).process?.pid;
  const meter = new Meter({ ...options, cwd, flags, leaderPid });
  const empty = { ...scene, meter, random: seededRandom(seed), sites };
  await setUp(empty);
  const fleet = await scene.startRouters(sites, ['site.v1', 'shared.v1']);
  const agent = await scene.startAgent('agent', {
    folder: path.join(cwd, 'site.d'),
    check: 'echo "valid at $(date +%N)"',
  });
  await scene.quorate('apply -f fleet --applyset fleet --wait --wait-timeout 10m');
  const bench = { ...empty, meter: await meter.withoutRoutine() };
  await writeByCommands(bench);
  await driveAgent(bench, agent);
  await requestByClient(bench);
  await readByCommands(bench);
  await browseConsole(bench);
  await editByCommands(bench);
  await operateByCommands(bench);
  await operateByConsole(bench);
  await recoverByCommands(bench);
  await recoverByConsole(bench);
  await Promise.all([agent.stop(), fleet.end()]);
  await cluster.end();
}
