/** `npm run bench routes`: how soon writes succeed and reach all routers after routes between NATS servers are lost. */
import { startKeyedMesh } from '../faults/chaos/keyed-mesh.js';
import { loseRoutes, routeLosses, shareServices } from '../faults/chaos/route-losses.js';
import { toolPath } from '../support/checkout.js';
import { readOptions } from '../support/options.js';
import { eventually } from '../support/wait.js';

const given = readOptions(
  {
    command: 'npm run bench routes',
    purpose: 'The time until commands have written, and all routers have their writes, after routes are lost.',
    examples: [['--commands 12', 'more commands, each of which begins at a random server']],
  },
  {
    commands: {
      type: 'string',
      number: 'whole',
      default: '6',
      describe: 'commands that start at the moment of the loss',
    },
  },
);

const mesh = await startKeyedMesh(toolPath('nats-server-newest'));
await mesh.reset();
await mesh.admin(shareServices);
for (const [row, [title, lost, fault]] of routeLosses.filter(([, { length }]) => length < 3).entries()) {
  const routers = await loseRoutes(mesh, lost, fault);
  const lostAtMs = performance.now();
  const elapsed = (): string => `${((performance.now() - lostAtMs) / 1_000).toFixed(1)} s`;
  const ids = Array.from({ length: Number(given.commands) }, (_, at) => `s${row}-${at}`);
  const results = await Promise.all(
    ids.map((id) => mesh.admin(`model create service --id ${id} --name ${id} --timeout 60s`)),
  );
  const failed = results.find(({ code }) => code !== 0);
  if (failed !== undefined) throw new Error(`${title}: ${failed.stderr}`);
  const written = elapsed();
  const haveAll = () => routers.every(({ model }) => ids.every((id) => model.get('service', id) !== undefined));
  await eventually(haveAll, { what: 'the routers to have the writes', timeoutMs: 150_000 });
  process.stdout.write(`${title}: written after ${written}, on all routers after ${elapsed()}\n`);
  await Promise.all(routers.map((router) => router.close()));
}
await mesh.stop();
