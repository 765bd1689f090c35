/** `npm run faults routes`: loses routes between NATS servers in the simulator. */
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { compileRelease } from '../../../project/released/sources.js';
import { readOptions } from '../../../support/options.js';
import { seededRandom } from '../../../support/random.js';
import { simulateSite } from '../fleet/site.js';
import { loginsWithoutQuorum, loseRoutes } from './index.js';
import { Mesh } from './mesh.js';
import { drawOfFive, isolations, ofThree, rollouts, titleOf } from './situations.js';

const options = readOptions(
  {
    command: 'npm run faults routes',
    purpose: 'Loses every set of routes between three NATS servers, and random sets between five.',
    examples: [
      ['--released', 'all situations, also with routers of 0.8.0'],
      ['--logins 2500', 'the logins of a large fleet while the quorum is lost'],
    ],
  },
  {
    seed: { type: 'string', number: 'whole', describe: 'repeats an earlier run' },
    match: { type: 'string', default: '.', describe: 'a regular expression for the titles of the situations' },
    draws: { type: 'string', number: 'whole', default: '24', describe: 'number of situations with five servers' },
    released: { type: 'boolean', describe: 'adds routers of 0.8.0, which needs the git history' },
    logins: { type: 'string', number: 'whole', describe: 'only counts the logins of this many routers' },
    trace: { type: 'boolean', describe: 'prints the logs' },
  },
);

const say = (line: string): void => void process.stdout.write(`${line}\n`);
const seed = Number(options.seed ?? Date.now() % 1_000_000);
let failed = 0;

async function simulate(
  title: string,
  offset: number,
  size: number,
  play: (mesh: Mesh) => Promise<void>,
): Promise<void> {
  const { violation } = await simulateSite(seed + offset, options.trace ? say : undefined, (site) => {
    const mesh = new Mesh(site, size);
    return { play: () => play(mesh), close: () => mesh.close() };
  });
  if (violation === undefined) return;
  failed += 1;
  say(`✘ --seed ${seed} --match "${title}"\n  ${violation.check}: ${violation.text}`);
}

async function releasedClient(): Promise<Parameters<typeof loseRoutes>[2]> {
  const file = join(await compileRelease('0.8.0', 'messaging,node'), 'dist/messaging/clients/router/client.js');
  return (await import(pathToFileURL(file).href)).connectRouterWith;
}

if (options.logins === undefined) {
  const released = options.released ? await releasedClient() : undefined;
  const all = [...ofThree, ...rollouts, ...isolations, ...drawOfFive(seededRandom(seed), Number(options.draws))];
  const chosen = all.filter((each) => new RegExp(options.match).test(titleOf(each)));
  for (const each of chosen)
    await simulate(titleOf(each), all.indexOf(each), each.size, (mesh) => loseRoutes(mesh, each, released));
  say(`${chosen.length} situations, ${failed} failed`);
} else
  await simulate('logins', 0, 3, async (mesh) => {
    const counts = await loginsWithoutQuorum(mesh, Number(options.logins), 120);
    say(
      `${counts.reduce((sum, each) => sum + each)} logins in ${counts.length} s, at most ${Math.max(...counts)} in one second`,
    );
  });
process.exitCode = failed === 0 ? 0 : 1;
