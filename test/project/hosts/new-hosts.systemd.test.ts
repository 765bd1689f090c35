/** The procedures "New addresses" in docs/reference/hosts.md, and "On deployed hosts" in docs/guides/migration.md. */
import { backupFile, cluster, drill, firstHosts } from './drill.js';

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

drill('standalone', {
  title: 'the printed commands turn a standalone host into three voters, and no write is lost',
  plan: '--hosts 10.0.0.1 --standalone',
  keeps: 'every write',
  commandsMax: 3,
  async run(scene, t) {
    const { operator } = scene;
    const restart = () => operator.succeed('ssh 10.0.0.1 systemctl restart quorate-controller');
    await scene.boot(['10.0.0.2', '10.0.0.3']);
    t.regex((await operator.run('quorate deploy renew --ssh root --yes')).stderr, /a standalone controller accepts no/);
    await operator.succeed('quorate deploy plan');
    await operator.succeed('ssh 10.0.0.1 quorate deploy install - <quorate-auth/bundles/ctrl1.bundle');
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
