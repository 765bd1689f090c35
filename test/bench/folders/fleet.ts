/** What folders cost a fleet and its controllers. */
import { randomBytes } from 'node:crypto';
import { statSync } from 'node:fs';
import path from 'node:path';
import { formatPosition } from '../../../messaging/wire/position.js';
import { outputOf, quorateOn } from '../../support/cli.js';
import { fleetRouterId } from '../../support/fleet.js';
import { configLine, routerLine, type Scene, textOf, timeoutMs, typeLine } from './scene.js';

const stages = '--stages 1,25%,100% --bake 1s';
/** Simulated routers share processes, and miss their heartbeats if too many of them unpack a whole folder at once. */
const smallStages = '--stages 1,10%,20%,30%,40%,50%,60%,70%,80%,90%,100% --bake 1s';
const idsOf = (routers: number): readonly string[] => Array.from({ length: routers }, (_, at) => fleetRouterId(at));

/** One changed line in a shared folder, beside the same change in a config of one line. */
export async function measureSharedFolder(scene: Scene, files: number, routers: number): Promise<void> {
  const { write, quorate, timed } = scene;
  const describe = (value: string): void =>
    write(
      'fleet/all.yaml',
      [typeLine, configLine('web', value), ...idsOf(routers).map((id) => routerLine(id, 'web'))].join('\n'),
    );
  const apply = (flags = stages) => quorate(`apply -f fleet ${flags}`);
  // The search for the longest turn keeps the leader busy, so it has runs of its own.
  const measure = async (what: string): Promise<void> => {
    const [before, atMs] = [await scene.routerBytes(), performance.now()];
    await apply();
    const [seconds, after] = [((performance.now() - atMs) / 1_000).toFixed(1), await scene.routerBytes()];
    const each = (key: keyof typeof before) => `${((after[key] - before[key]) / routers / 1_000).toFixed(1)} KB ${key}`;
    console.log(`${what}, ${routers} routers: ${each('received')} and ${each('sent')} by each; ${seconds} s`);
  };
  describe('allow');
  await quorate('apply -f fleet');
  const fleet = await scene.startRouters(routers);
  describe('deny');
  await measure('a config of one line');
  for (let file = 0; file < files; file += 1) write(`fleet/conf.d/${file}.conf`, textOf(file));
  describe('!folder conf.d');
  console.log(`a new folder of ${files} files: ${await timed(() => apply(smallStages))}`);
  write('fleet/conf.d/7.conf', textOf(7).replace('allow', 'deny'));
  await measure(`one line among ${files} files`);
  await fleet.end();
}

/** Each site has a folder of its own, and one line changes in each. */
export async function measureOwnFolders(scene: Scene, files: number, sites: number): Promise<void> {
  const { write, quorate, timed } = scene;
  const ids = idsOf(sites);
  for (const id of ids)
    for (let file = 0; file < files; file += 1) write(`sites/${id}/${file}.conf`, textOf(`${id}.${file}`));
  write(
    'sites/all.yaml',
    [typeLine, ...ids.flatMap((id) => [configLine(id, `!folder ${id}`), routerLine(id, id)])].join('\n'),
  );
  console.log(`${sites} sites with ${files} KB each, first set-up: ${await timed(() => quorate('apply -f sites'))}`);
  const fleet = await scene.startRouters(sites);
  for (const id of ids) write(`sites/${id}/0.conf`, textOf(`${id}.0`).replace('allow', 'deny'));
  console.log(`one line for each, in one rollout: ${await timed(() => quorate(`apply -f sites ${stages}`))}`);
  await fleet.end();
}

export async function measureHistory({ cluster, cwd, write, quorate }: Scene, files: number, changes: number) {
  const quickly = quorateOn(cluster, { cwd, timeoutMs });
  for (let file = 0; file < files; file += 1) write(`history/conf.d/${file}.conf`, textOf(file));
  write('history/all.yaml', [typeLine, configLine('web', '!folder conf.d'), configLine('other', 'one')].join('\n'));
  await quorate('apply -f history');
  const { position } = await cluster.api.request('model.update', {
    kind: 'config',
    id: 'other',
    patch: { spec: { data: {} } },
  });
  write('history/all.yaml', configLine('web', '!folder conf.d'));
  for (let change = 0; change < changes; change += 1) {
    write(`history/conf.d/${change % files}.conf`, textOf(change % files).replace('allow', `deny ${change}`));
    await outputOf(quickly('apply -f history'));
  }
  await quorate('snapshot save history.snapshot');
  const megabytes = (statSync(path.join(cwd, 'history.snapshot')).size / 1e6).toFixed(1);
  const { code } = await quickly(`model undo ${formatPosition(position)} --yes`);
  console.log(
    `a snapshot after ${changes} changes of ${files} files: ${megabytes} MB; an earlier undo ${code === 0 ? 'works' : 'is gone'}`,
  );
}

/** A folder at the limits, which cannot be compressed. */
export async function measureLargest({ cwd, write, quorate, timed, startAgent }: Scene): Promise<void> {
  for (let file = 0; file < 5_000; file += 1)
    write(`largest/conf.d/${file}`, randomBytes(file < 3 ? 16 * 2 ** 20 : 3_000));
  write('largest/all.yaml', [typeLine, configLine('web', '!folder conf.d'), routerLine('site', 'web')].join('\n'));
  console.log(`5,000 files with 62 MiB, upload: ${await timed(() => quorate('apply -f largest'))}`);
  const fetch = async () => (await startAgent('site', { folder: path.join(cwd, 'site.d') })).stop();
  console.log(`their delivery to an agent: ${await timed(fetch)}`);
}
