/** The procedures of "On deployed hosts" in docs/guides/backup-and-restore.md. */
import { backupFile, cluster, drill, firstHosts } from './drill.js';

drill('two-lost', {
  title: 'after two of three hosts are lost, the printed commands lead back to three voters',
  commandsMax: 4,
  async run(scene) {
    await scene.lose(['10.0.0.2', '10.0.0.3']);
    await scene.boot(['10.0.0.4', '10.0.0.5']);
    await scene.obey(/^quorate recover$/, { confirm: '--yes --i-understand ctrl1' });
    await scene.operator.sees('quorate status', /or a recovery.*`quorate auth push`/s);
    await scene.obey(/deploy remove ctrl2 ctrl3/, { confirm: '--yes' });
    for (const ADDRESS of ['10.0.0.4', '10.0.0.5'])
      await scene.obey(/deploy add/, { fill: { ADDRESS, USER: 'root' }, confirm: '--yes' });
  },
});

const sameAddresses = { 'HOST,...': firstHosts.join(','), CLUSTER: cluster };
const confirm = `--yes --i-understand ${cluster}`;

drill('same-addresses', {
  title: 'after all hosts are lost, the printed commands rebuild them at the same addresses, with new keys',
  keeps: 'the backup',
  commandsMax: 5,
  async run(scene, t) {
    await scene.lose(firstHosts);
    await scene.boot(firstHosts);
    await scene.obey(/deploy plan --hosts/, { fill: sameAddresses, confirm: '--yes --ssh root' });
    const repeated = await scene.operator.succeed(`${scene.commands.at(-1)} 2>&1`);
    t.is(repeated.match(/ctrl[456] runs on \S+ already/g)?.length, 3);
    await scene.obey(/--recover-from/, { fill: { FILE: backupFile }, confirm });
    await scene.operator.sees('quorate status', /3 of 3 voters.*`quorate auth push`/s);
    await scene.obey(/auth push/);
    // The router holds the writes that were made after the backup.
    await scene.obey(/routers adopt/, { confirm });
  },
});

drill('empty-cluster', {
  title: 'after hosts with the old bundles have founded an empty cluster, the status leads to the backup',
  keeps: 'the backup',
  commandsMax: 3,
  async run(scene, t) {
    await scene.router.succeed('systemctl stop quorate-router');
    await scene.lose(firstHosts, { reusesKeys: true });
    await scene.boot(firstHosts);
    const install = (address: string, at: number): Promise<string> =>
      scene.operator.succeed(`ssh ${address} quorate deploy install - <quorate-auth/bundles/ctrl${at + 1}.bundle`);
    await Promise.all(firstHosts.map(install));
    await scene.operator.sees('quorate status', /3 of 3 voters/);
    t.regex((await scene.operator.run('quorate members --creds-file bob.creds')).stderr, /nats-refused/);
    await scene.router.succeed('systemctl start quorate-router');
    await scene.obey(/^quorate restore FILE$/, { fill: { FILE: backupFile }, confirm });
    await scene.obey(/auth push/);
    // The router holds the writes that were made after the backup.
    await scene.obey(/routers adopt/, { confirm });
  },
});
