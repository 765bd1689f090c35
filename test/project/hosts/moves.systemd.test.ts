/** Moves that go wrong: one is interrupted, and one has an old machine that still runs. */
import { drill } from './drill.js';

drill('swapped', {
  title: 'the status names an interrupted move with swapped addresses, and its command completes it',
  commandsMax: 1,
  async run(scene, t) {
    const addresses = '10.0.0.2,10.0.0.1,10.0.0.3';
    await scene.move({ '10.0.0.1': '10.0.0.2', '10.0.0.2': '10.0.0.1' });
    await scene.operator.succeed(`quorate deploy plan --move --hosts ${addresses}`);
    await scene.operator.sees('quorate status', /has the certificate of another address/);
    t.notRegex(await scene.status(), /Healthy/);
    await scene.obey(/deploy plan --move/, { fill: { 'HOST,...': addresses, USER: 'root' } });
  },
});

drill('cloned', {
  title: 'a copy of a host is not started beside the original, and an original that returns raises an alarm',
  commandsMax: 0,
  async run(scene, t) {
    const { operator, machines } = scene;
    const [original, copy] = [await machines.at('10.0.0.3'), await machines.at('10.0.0.13')];
    const both = 'quorate-nats quorate-controller';
    const disk = 'etc/quorate etc/passwd etc/group etc/systemd/system var/lib/quorate var/lib/quorate-nats';
    await original.succeed(`systemctl stop quorate-controller
      tar -C / -c --numeric-owner ${disk} | ssh 10.0.0.13 'tar -C / -xp --numeric-owner && systemctl daemon-reload'
      systemctl start quorate-controller`);

    const move = 'quorate deploy plan --move --hosts 10.0.0.1,10.0.0.2,10.0.0.13';
    await operator.succeed('ip route add prohibit 10.0.0.3');
    t.regex((await operator.run(`${move} --ssh root`)).stderr, /ctrl3 still answers at 10\.0\.0\.3/);
    t.regex(await operator.succeed(`${move} 2>&1`), /could not check whether ctrl3 at 10\.0\.0\.3 still runs/);
    const byHand = 'ssh 10.0.0.13 quorate deploy install - --accept-downtime <quorate-auth/bundles/ctrl3.bundle';
    for (const line of [byHand, `${move} --ssh root`, 'quorate deploy plan --ssh root'])
      t.regex((await operator.run(line)).stderr, /ctrl3 still answers/, line);
    t.is((await copy.run('systemctl is-active quorate-controller')).stdout.trim(), 'inactive');

    await original.succeed('systemctl stop quorate-nats');
    await operator.sees(`${move} --ssh root --dry-run`, /ctrl3 still answers/);
    await original.succeed(`systemctl stop ${both}`);
    t.notRegex(await operator.succeed(`${move} --ssh root 2>&1`), /could not check/);
    await copy.succeed('systemctl stop quorate-controller');
    await original.succeed(`systemctl start ${both}`);
    await operator.sees('quorate status', /ctrl3 runs with the address 10\.0\.0\.3, but has moved to 10\.0\.0\.13/);
    await original.succeed(`systemctl disable --now ${both}`);
    await copy.succeed('systemctl restart quorate-controller; mv /usr/bin/tar /usr/bin/tar.away');
    await operator.sees('quorate status', /Healthy/);
    t.regex(
      (await operator.run('quorate deploy renew --ssh root --dry-run')).stderr,
      /the program tar is not installed/,
    );
    await copy.succeed('mv /usr/bin/tar.away /usr/bin/tar');
  },
});
