/** Runs the worst-day procedures of docs/guides/operations.md with the commands of that page. */
import test from 'ava';
import { isRefusedByCheck } from '../../support/process.js';
import { scenario } from '../../support/shared-setup.js';
import { eventually } from '../../support/wait.js';
import { firstHosts, Scene } from './drill.js';
import { type Machine, Machines, machinesRefused } from './machines.js';
import { commandsOfProcedure } from './manual.js';
import { sshRefused } from './sshd.js';

const refused = machinesRefused('systemd') ?? sshRefused();
const step = scenario(refused === null ? test.serial : (title, run) => test.serial.skip(`${title} (${refused})`, run));
const quorum = (part: string) => commandsOfProcedure('The quorum is lost', part);
const offline = (part: string) =>
  commandsOfProcedure('Routers are offline', part).map((each) => each.replace('NAME', 'edge-1'));
let scene: Scene;

/** On a busy machine, a check of latency may refuse a command. */
async function type(on: Machine, line: string, attempts = 5): Promise<string> {
  const { code, stdout, stderr } = await on.run(line);
  if (code !== 0 && attempts > 1 && isRefusedByCheck(stderr)) return type(on, line, attempts - 1);
  if (code !== 0) throw new Error(`\`${line}\` ended with ${code}:\n${stdout}${stderr}`);
  return stdout.trim();
}

test.after.always(() => scene?.end());

step('"Routers are offline" replaces a lost machine with one that configures its program', async (t) => {
  t.timeout(900_000);
  const machines = await Machines.create();
  scene = new Scene(machines, await machines.at('10.0.0.100', 'none'), await machines.at('10.0.0.50'));
  await scene.setUp(`--hosts ${firstHosts.join(',')}`);
  const { operator, router } = scene;
  await operator.succeed(`echo '[{ kind: configType, name: text.v1, spec: { schema: { type: object } } },
    { kind: config, name: motd, spec: { type: text.v1, data: { text: open } } }]' | quorate apply -f - &&
    quorate model update router edge-1 --set 'configs=[motd]'`);
  for (const command of [...offline('2. '), ...offline('3. ')])
    await eventually(() => router.succeed(command), { what: command });
  await router.succeed('systemctl stop quorate-router');
  await operator.sees(offline('1. ').join(), /edge-1/);
  await type(router, offline('The service is stopped').join());
  await operator.sees('quorate routers', /edge-1\s+online/);

  await machines.lose('10.0.0.50');
  const site = await machines.at('10.0.0.51');
  await site.succeed(`mkdir -p /srv/app
    echo 'router: { apply: { text.v1: { file: /srv/app/motd, field: text, reload: "true" } } }' >agent.yaml`);
  const [revoke, enrol = '', install = ''] = offline('its key is lost');
  await type(operator, `${revoke} --yes`);
  await type(site, install.replace('TOKEN', await type(operator, enrol)));
  await operator.sees(offline('**Verify').join(), /edge-1\s+online\s+in sync.*applied/);
  t.is(await site.succeed('cat /srv/app/motd'), 'open');
});

step('"The quorum is lost" starts stopped voters', async (t) => {
  t.timeout(900_000);
  const stopped = await scene.boot(firstHosts.slice(1));
  for (const host of stopped) await host.succeed('systemctl stop quorate-controller quorate-nats');
  await scene.operator.sees('quorate status', /NO QUORUM: 1 of 3 voters reachable, 2 needed; no writes/);
  for (const host of stopped) await type(host, quorum('Start the voters')[0] ?? '');
  await t.notThrowsAsync(scene.operator.sees(quorum('**Verify').join(), /Healthy: 3 of 3 voters/));
});

step('"The quorum is lost" starts the member that a voter on a copied directory waits for', async (t) => {
  t.timeout(900_000);
  const [copied, absent] = await scene.boot(firstHosts.slice(1));
  if (copied === undefined || absent === undefined) return t.fail();
  await absent.succeed('systemctl stop quorate-controller');
  await copied.succeed(`systemctl stop quorate-controller && cd /var/lib/quorate &&
    for file in *.db; do cp -a $file copy && mv copy $file; done && systemctl start quorate-controller`);
  await scene.operator.sees(quorum('1. ').join(), /NO QUORUM: 1 of 3 voters may vote/);
  await type(absent, quorum('Start the voters')[0] ?? '');
  await t.notThrowsAsync(scene.operator.sees(quorum('**Verify').join(), /Healthy: 3 of 3 voters/));
});

step('"The quorum is lost" finds a closed port between the NATS servers', async (t) => {
  t.timeout(900_000);
  const { operator } = scene;
  const hosts = await scene.boot(firstHosts);
  const rule = 'ipproto tcp dport 6222 prohibit';
  const check = quorum('Open port 6222').join();
  for (const host of hosts) await host.succeed(`ip rule add ${rule} && systemctl restart quorate-nats`);
  await operator.sees(quorum('1. ').join(), /NO QUORUM: .*NATS routes between them are lost/);
  t.not((await operator.run(check)).code, 0);
  for (const host of hosts) await host.succeed(`ip rule delete ${rule}`);
  await eventually(() => operator.succeed(check), { what: check, timeoutMs: 90_000 });
  await operator.sees(quorum('**Verify').join(), /Healthy: 3 of 3 voters/);
});

step('"The quorum is lost" leads from one survivor back to three voters', async (t) => {
  t.timeout(900_000);
  const { operator } = scene;
  await scene.lose(firstHosts.slice(1));
  await scene.boot(['10.0.0.4', '10.0.0.5']);
  await operator.sees(quorum('1. ').join(), /NO QUORUM/);
  await eventually(() => operator.succeed(quorum('2. ').join()), { what: 'the dry run', timeoutMs: 90_000 });
  await type(operator, `${quorum('3. ')} --yes --i-understand ctrl1`);
  for (const command of quorum('Beside the folder').slice(1)) await type(operator, `${command} --yes`);
  await operator.sees(quorum('**Verify').join(), /Healthy: 3 of 3 voters/);
  t.regex((await operator.run('quorate members --creds-file 10.0.0.2.creds')).stderr, /nats-refused/);
  t.regex(await operator.succeed('quorate model list config'), /motd/);
});
