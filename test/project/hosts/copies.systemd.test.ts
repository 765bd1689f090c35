/** Writes that only a router or the disk of a returned host still holds come back, without a backup file. */
import { copyFileSync, readFileSync } from 'node:fs';
import type { ExecutionContext } from 'ava';
import { cluster, drill, firstHosts, type Scene } from './drill.js';

const confirm = `--yes --i-understand ${cluster}`;

async function servicesOf({ operator }: Scene): Promise<readonly string[]> {
  return (await operator.succeed('quorate model list service -o name')).split('\n');
}

async function hasAll(t: ExecutionContext, scene: Scene, names: readonly string[]): Promise<void> {
  const held = await servicesOf(scene);
  t.true(names.includes('after-the-backup'));
  t.deepEqual(
    names.filter((name) => !held.includes(name)),
    [],
  );
}

drill('only-routers', {
  title: 'if only a router is left, the printed commands bring back every write that it holds',
  commandsMax: 5,
  async run(scene, t) {
    const { operator, router } = scene;
    await operator.succeed('quorate model create service --name after-the-backup');
    await router.sees('grep -rl after-the-backup /var/lib/quorate-router', /\/model\.json$/m);
    await scene.lose(firstHosts);
    await scene.boot(firstHosts);
    const fill = { 'HOST,...': firstHosts.join(','), CLUSTER: cluster };
    await scene.obey(/deploy plan --hosts/, { fill, confirm: '--yes --ssh root' });
    t.regex(await scene.status(), /NO CLUSTER.*--data-dir.*--recover-from.*quorate import/s);

    const saved = router.pathOf(await router.succeed('find /var/lib/quorate-router -name model.json'));
    copyFileSync(saved, operator.pathOf('model.json'));
    await scene.obey(/^quorate bootstrap$/, { confirm });
    await scene.obey(/^quorate import model\.json$/, { confirm: '--yes' });
    const updating = await router.start('quorate deploy router --nats tls://10.0.0.1:4222');
    await updating.waitForLog(/until it is adopted.*routers adopt/s, 50_000);
    await scene.obey(/routers adopt/, { confirm });
    t.like(await updating.waitForExit(90_000), { code: 0 });
    await scene.obey(/auth push/);
    await hasAll(
      t,
      scene,
      readFileSync(operator.pathOf('model.json'), 'utf8').match(/written-\d+|after-the-backup/g) ?? [],
    );
  },
});

drill('returned-host', {
  title: 'a host that returns after a recovery gives back the writes that only it holds, and joins again',
  commandsMax: 7,
  async run(scene, t) {
    const { operator, router, machines } = scene;
    const survivor = await machines.at('10.0.0.1');
    const returning = await machines.at('10.0.0.2');
    await router.succeed('systemctl stop quorate-router');
    await survivor.succeed('systemctl stop quorate-controller');
    await operator.succeed('quorate model create service --name after-the-backup --timeout 60s');
    const acknowledged = await servicesOf(scene);
    await scene.lose(['10.0.0.3']);
    await returning.succeed('systemctl stop quorate-controller quorate-nats');
    await survivor.succeed('systemctl start quorate-controller');
    await router.succeed('systemctl start quorate-router');
    await scene.obey(/^quorate recover$/, { confirm: '--yes --i-understand ctrl1' });
    await scene.obey(/deploy remove ctrl2 ctrl3/, { confirm: '--yes' });
    t.false((await servicesOf(scene)).includes('after-the-backup'));

    await returning.succeed('systemctl start --no-block quorate-nats quorate-controller');
    const refused = await operator.run('quorate deploy add 10.0.0.2 --ssh root --yes');
    scene.previous = refused.stdout + refused.stderr;
    t.notRegex(scene.previous, /--delete-data/);
    await scene.obey(/deploy uninstall/, { on: returning, confirm: '--yes' });
    const fill = { FILE: 'disk.snapshot' };
    await scene.obey(/snapshot save FILE --data-dir/, { on: returning, fill });
    copyFileSync(returning.pathOf(fill.FILE), operator.pathOf(fill.FILE));
    await scene.obey(/^quorate import FILE$/, { fill, confirm: '--yes' });
    await hasAll(t, scene, acknowledged);

    await scene.boot(['10.0.0.4']);
    for (const ADDRESS of ['10.0.0.2', '10.0.0.4'])
      await scene.obey(/deploy add/, { fill: { ADDRESS, USER: 'root' }, confirm: '--yes' });
  },
});
