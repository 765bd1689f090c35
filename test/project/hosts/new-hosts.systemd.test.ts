/**
 * The procedures "New addresses" in docs/reference/hosts.md, "Move hosts" in docs/guides/deployment.md, and "On deployed
 * hosts" in docs/guides/migration.md.
 */
import { pack } from '../package/installed.js';
import { backupFile, cluster, drill, firstHosts } from './drill.js';
import { writeWithDependencies } from './packages.js';

drill('new-addresses', {
  title: 'after all hosts are lost, the printed commands restore the cluster at new addresses',
  keeps: 'the backup',
  commandsMax: 8,
  async run(scene, t) {
    const addresses = ['10.0.0.4', '10.0.0.5', '10.0.0.6'];
    const confirm = `--yes --i-understand ${cluster}`;
    const early = await scene.operator.run(`quorate deploy plan --hosts ${addresses.join(',')} ${confirm}`);
    t.regex(early.stderr, /One of its NATS servers answers/);

    await scene.lose(firstHosts);
    await scene.boot(addresses);
    const fill = { 'HOST,...': addresses.join(','), CLUSTER: cluster };
    const planned = await scene.obey(/deploy plan --hosts/, { fill, confirm: '--yes' });
    await scene.obeyAll(/^ssh .* deploy install/);
    t.regex(await scene.status(), /NO CLUSTER.*only 3 blank controllers/);
    const obeyPlan = (wanted: RegExp, typing = {}) => {
      scene.previous = planned;
      return scene.obey(wanted, typing);
    };
    await obeyPlan(/bootstrap --recover-from/, { fill: { FILE: backupFile }, confirm });
    await obeyPlan(/auth push/);
    await obeyPlan(/deploy router --nats/, { on: scene.router });
    // The router has the writes that followed the backup, and keeps them in a file.
    await scene.obey(/routers adopt/, { confirm });
  },
});

drill('moved', {
  title: 'the printed commands bring back hosts that have moved with their disks, and no write is lost',
  commandsMax: 2,
  async run(scene, t) {
    const { operator } = scene;
    const plan = async (flags: string) => (await operator.run(`quorate deploy plan ${flags}`)).stderr;
    const addresses = '10.0.0.11,10.0.0.12,10.0.0.13';
    const move = `--move --hosts ${addresses} --ssh root`;
    t.regex(await plan(move), /ctrl1 still answers at 10\.0\.0\.1.*must stay off/s);

    await scene.move({ '10.0.0.1': '10.0.0.11', '10.0.0.2': '10.0.0.12', '10.0.0.3': '10.0.0.13' });
    await operator.sees(`quorate deploy plan --hosts ${addresses} --dry-run`, /answers at 10\.0\.0\.11.*--move/);
    await operator.succeed(
      'cp .ssh/known_hosts known; echo "10.0.0.* $(ssh-keygen -yf .ssh/id_ed25519)" >.ssh/known_hosts',
    );
    t.regex(await plan(move), /host key of 10\.0\.0\.11 has changed.*SHA256:.*-R 10\.0\.0\.11`/s);
    await operator.succeed('cp known .ssh/known_hosts');
    await scene.obey(/deploy plan/, { fill: { 'HOST,...': addresses }, confirm: '--ssh root' });
    await scene.obey(/deploy router --nats/, { on: scene.router });
    t.is((await plan('--ssh root')).match(/runs on \S+ already/g)?.length, 3);

    // One host moves again, by another copy of the folder. The final renewal needs its address in the first copy.
    await scene.move({ '10.0.0.13': '10.0.0.23' });
    await operator.succeed('cp -a quorate-auth copy');
    await operator.succeed('quorate deploy plan --move --hosts 10.0.0.11,10.0.0.12,10.0.0.23 --ssh root --dir copy');
  },
});

drill('standalone', {
  title: 'the printed commands turn a standalone host into three voters, and no write is lost',
  plan: '--hosts 10.0.0.1 --standalone',
  keeps: 'every write',
  commandsMax: 3,
  async run(scene, t) {
    const { operator } = scene;
    const restart = () => operator.succeed('ssh 10.0.0.1 systemctl restart quorate-controller');
    await scene.boot(['10.0.0.2', '10.0.0.3']);
    t.regex(await operator.succeed('quorate deploy renew --ssh root --yes 2>&1'), /it pauses.*New bundles are/s);
    await writeWithDependencies(await pack(), operator.pathOf('next.tgz'));
    const host = await scene.machines.at('10.0.0.1');
    await host.succeed(
      `sed -i 's/"version": *"[^"]*"/"version": "0.13.0"/' /usr/local/lib/node_modules/quorate/package.json`,
    );
    const upgrade = 'quorate deploy upgrade next.tgz --ssh root --yes --probation 2s 2>&1';
    await operator.succeed(`${upgrade} --no-finalize`);
    await operator.succeed('quorate deploy rollback --ssh root --yes');
    t.regex(await operator.succeed(upgrade), /it pauses.*the upgrade is final/s);
    await restart();
    await operator.sees('quorate routers', /edge-1\s+online\s+in sync/);

    await scene.obey(/^quorate migrate$/, { confirm: '--yes --i-understand ctrl1' });
    await restart();
    await operator.sees('quorate status', /1 of 1 voter, leader ctrl1/);
    for (const ADDRESS of ['10.0.0.2', '10.0.0.3'])
      await scene.obey(/deploy add/, { fill: { ADDRESS, USER: 'root' }, confirm: '--yes' });
    t.notRegex(await operator.succeed('ssh 10.0.0.1 cat /etc/quorate/quorate.yaml'), /standalone/);
  },
});
