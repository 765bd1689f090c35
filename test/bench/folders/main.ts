/** `npm run bench folders`: what a change in a folder costs the routers, an agent and the controllers. */
import { readOptions } from '../../support/options.js';
import { measureChanges, measureIdle } from './agent.js';
import { measureHistory, measureLargest, measureOwnFolders, measureSharedFolder } from './fleet.js';
import { type Scene, startScene } from './scene.js';

const given = readOptions(
  {
    command: 'npm run bench folders',
    purpose:
      'What one changed line in a folder of 200 files and 200 KB costs the routers, an agent and the controllers.',
    examples: [
      ['--routers 50 --only shared', 'a quick look'],
      ['--scale 10', 'folders of ten times the size'],
    ],
  },
  {
    routers: { type: 'string', number: 'whole', default: '1000', describe: 'simulated routers' },
    scale: { type: 'string', number: 'whole', default: '1', describe: 'multiplies the number of files' },
    'idle-seconds': { type: 'string', number: 'whole', default: '120', describe: 'how long the agents are watched' },
    only: { type: 'string', describe: 'some of shared, own, disk, history, largest, rewrite and idle, with commas' },
  },
);
const scale = Number(given.scale);
const files = 200 * scale;

const measurements: Readonly<Record<string, (scene: Scene) => Promise<void>>> = {
  shared: (scene) => measureSharedFolder(scene, files, Number(given.routers)),
  own: (scene) => measureOwnFolders(scene, 50 * scale, 300),
  disk: (scene) => measureChanges(scene, files, [1]),
  history: (scene) => measureHistory(scene, files, 500),
  largest: measureLargest,
  rewrite: (scene) => measureChanges(scene, 1_000, [1, 1_000]),
  idle: (scene) => measureIdle(scene, files, Number(given['idle-seconds'])),
};

for (const [name, measure] of Object.entries(measurements)) {
  if (given.only?.split(',').includes(name) === false) continue;
  const scene = await startScene();
  await measure(scene);
  await scene.cluster.end();
}
