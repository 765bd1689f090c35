/**
 * Runs the commands of the guides for hosts and keys verbatim, with the packed package, on machines where a
 * real systemd runs the shipped units. The tests run in order, and each builds on the previous ones.
 */

import { writeFileSync } from 'node:fs';
import path from 'node:path';
import test, { type ExecutionContext } from 'ava';
import type { Finding } from '../../../messaging/wire/schemas/operations.js';
import { checkoutRoot, findTool, toolPath } from '../../support/checkout.js';
import { type RunningProcess, startProcess } from '../../support/process.js';
import { scenario } from '../../support/shared-setup.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';
import { type Machine, Machines, machinesRefused } from '../hosts/machines.js';
import { type Block, blocksOf, Reader, textBlockOf } from '../hosts/manual.js';
import { sshRefused } from '../hosts/sshd.js';

const refused =
  machinesRefused('systemd') ?? sshRefused() ?? (findTool('prometheus') === undefined ? 'needs prometheus' : null);
const pages = ['deployment', 'changing-hosts', 'upgrades', 'certificates', 'monitoring', 'snapshots'];
/** upgrade.systemd.test.ts runs the blocks of "Upgrade". */
/** upgrade.systemd.test.ts and earlier-release.systemd.test.ts follow these sections. */
const ofUpgrades = ['Upgrade', 'Through 0.13.0', 'Directly'];
const unread = new Set(
  pages.flatMap((page) => blocksOf(`${page}.md`)).filter(({ heading }) => !ofUpgrades.includes(heading)),
);
const securityBlocks = blocksOf('security.md');
const replacesKeys = ({ heading }: Block): boolean => heading === 'Replacing all keys';
let machines: Machines;
let operator: Machine;
let reader: Reader;
let writer: RunningProcess;
let hasFailed = false;

const step = scenario();

function chapter(title: string, run: (t: ExecutionContext) => Promise<void>): void {
  if (refused !== null) test.serial.skip(`${title} (${refused})`, run);
  else
    step(title, async (t) => {
      t.timeout(600_000);
      t.false(hasFailed, 'an earlier chapter has failed');
      hasFailed = true;
      await run(t);
      hasFailed = false;
    });
}

async function follow(t: ExecutionContext, blocks: readonly Block[]): Promise<string> {
  t.not(blocks.length, 0);
  let transcript = '';
  for (const block of blocks) {
    unread.delete(block);
    transcript += await reader.follow(block);
  }
  if (process.env['QUORATE_TEST_TRANSCRIPT'] !== undefined) console.log(transcript);
  return transcript;
}

const section = (heading: string): readonly Block[] => [...unread].filter((block) => block.heading === heading);
const host = (number: number): Promise<Machine> => machines.at(`10.0.0.${number}`);
const shown = (machine: Machine, unit: string, property: string): Promise<string> =>
  machine.succeed(`systemctl show ${unit} --property ${property} --value`);
const starts = (machine: Machine): Promise<string> => shown(machine, 'quorate-nats quorate-controller', 'InvocationID');

const sees = (line: string, expected: RegExp): Promise<void> => operator.sees(line, expected);

async function refuses(t: ExecutionContext, machine: Machine, line: string, expected: RegExp): Promise<void> {
  const { code, stderr } = await machine.run(line);
  t.regex(stderr, expected);
  t.not(code, 0);
}

test.after.always(() => machines?.end());

chapter('three hosts become a healthy cluster with one command, and a snapshot is saved elsewhere', async (t) => {
  machines = await Machines.create();
  operator = await machines.at('10.0.0.100', 'none');
  reader = new Reader(machines, operator);
  await Promise.all([1, 2, 3].map(host));
  const transcript = await follow(t, section('Three hosts'));
  await operator.succeed('quorate snapshot inspect production.snapshot && rm production.snapshot');
  // Later chapters install this bundle again.
  await operator.succeed('scp quorate-auth/bundles/ctrl1.bundle 10.0.0.1:');
  t.regex(transcript, /ctrl1 runs, and waits for the other hosts: it sees 1 of 3/);
  t.regex(transcript, /ctrl3 runs, and is a member of the cluster production/);
  await sees('quorate status', /Healthy: 3 of 3/);
});

chapter('each service has its own user, and can read only its own keys', async (t) => {
  const first = await host(1);
  const userOf = async (unit: string) => first.succeed(`stat -c %U /proc/${await shown(first, unit, 'MainPID')}`);
  t.deepEqual([await userOf('quorate-nats'), await userOf('quorate-controller')], ['quorate-nats', 'quorate']);
  const readableBy = (user: string) =>
    first.succeed(`for file in $(grep -rlE 'PRIVATE KEY|^S[UA][A-Z2-7]{56}$' /etc/quorate | sort); do
      setpriv --reuid ${user} --regid $(id -g ${user}) --clear-groups test -r $file && basename $file; done; true`);
  t.is(await readableBy('quorate'), 'controller.creds\nrouter-signing.seed');
  t.is(await readableBy('quorate-nats'), 'server.key');
  t.is(await readableBy('nobody'), '');
  t.is(await first.succeed('systemctl is-enabled quorate-nats quorate-controller'), 'enabled\nenabled');
  const { role, name, findings } = JSON.parse((await first.run('quorate check nats --timeout 30s --json')).stdout);
  t.deepEqual([role, name], ['controller', 'ctrl1']);
  // Round trips depend on the load of the machine.
  const failed = findings.filter((each: Finding) => each.outcome === 'fail' && each.check !== 'nats-round-trip');
  t.deepEqual(failed, []);
});

chapter('root on a host looks at the cluster without options, and cannot change it', async (t) => {
  const first = await host(1);
  t.regex(await follow(t, section('On a host')), /3 of 3 voters[\s\S]*ctrl1 reports the state member/);
  await first.sees('cd /etc/quorate; quorate status', /3 of 3 voters/);
  await refuses(t, first, 'quorate members transfer --yes', /root-ctrl1 has read-only access/);
  await refuses(t, first, 'quorate doctor --data-dir /var/lib/quorate', /data-dir-locked/);
  const keys = 'until grep -qs "3 of 3" screen && grep -qi read-only screen; do sleep 0.2; done; printf q';
  await first.succeed(`(${keys}) | TERM=xterm script -qefc 'stty cols 120 rows 40; quorate console' screen`);
});

chapter('a second installation changes nothing, and a wrong one is refused before it changes anything', async (t) => {
  const [first, spare] = [await host(1), await host(5)];
  const before = await starts(first);
  const again = JSON.parse(await first.succeed('quorate deploy install - --json <ctrl1.bundle'));
  t.deepEqual(again.changes, []);
  const copies = ['10.0.0.1', '10.0.0.5'].map((to) => `scp quorate-auth/bundles/ctrl2.bundle ${to}:`);
  await reader.follow({ heading: '', lines: copies.map((command) => ({ command, host: null, kind: 'ends' })) });
  await refuses(t, first, 'quorate deploy install ctrl2.bundle', /for 10\.0\.0\.2, and this host has 10\.0\.0\.1/);
  await refuses(t, first, 'quorate deploy install ctrl2.bundle --behind-nat', /this host has ctrl1 of the cluster/);
  t.is(await starts(first), before);

  const install = 'quorate deploy install ctrl2.bundle --behind-nat';
  await refuses(t, operator, 'quorate deploy install quorate-auth/bundles/ctrl1.bundle', /does not run systemd/);
  await refuses(t, spare, `chmod a+r ctrl2.bundle; setpriv --reuid nobody ${install}`, /only root can/);
  await refuses(t, spare, `NATS_SERVER=/missing ${install}`, /nats-server is not installed.*\n.*apt-get install/);
  t.regex(
    await spare.succeed(`${install} --dry-run`),
    /would create the user quorate\n[\s\S]*would start quorate-nats/,
  );
  await spare.succeed('systemd-run --unit nats-server --service-type exec nats-server --addr 127.0.0.1');
  await eventually(() => spare.succeed('journalctl --unit nats-server | grep "Server is ready"'), { what: 'a rival' });
  await refuses(t, spare, install, /listens on port 4222.*\n.*systemctl disable --now nats-server/);
  await spare.succeed(
    'systemctl stop nats-server; ! test -e /etc/quorate && ! test -e /etc/systemd/system/quorate-nats.service',
  );
});

chapter('a router is enrolled and running after two commands', async (t) => {
  t.regex(await follow(t, section('Routers')), /router first runs, and has received the model/);
  await sees('quorate routers', /first\s+online\s+in sync/);
  await operator.succeed('quorate auth add operator writer --access admin');
  const program = path.join(checkoutRoot, 'dist', 'test', 'project', 'hosts', 'writer.js');
  const words = [...operator.network, process.execPath, program, operator.pathOf('quorate-auth')];
  writer = await startProcess('nsenter', words, { name: 'writer' });
  await writer.waitForLog('written-1\n', 60_000);
});

chapter('a lost host is replaced, and its key is revoked', async (t) => {
  await machines.lose('10.0.0.3');
  const first = await host(1);
  const before = await starts(first);
  await sees('quorate status', /2 of 3.*on 10\.0\.0\.3: `systemctl start.*--replaces ctrl3.*NATS server 10\.0\.0\.3/s);
  await operator.succeed('cp -a quorate-auth stale-auth');
  const costsQuorum = /stopping ctrl1 would cost the cluster its quorum, because ctrl3 is not healthy/;
  await refuses(t, first, 'touch /etc/quorate/quorate.yaml; quorate deploy install ctrl1.bundle', costsQuorum);
  await refuses(t, first, 'quorate deploy uninstall --yes', costsQuorum);
  t.regex(await first.succeed('quorate deploy install ctrl1.bundle --accept-downtime --dry-run'), /would restart/);
  await refuses(t, operator, 'quorate deploy renew --ssh root --yes --host-timeout 15s', /ctrl3 on 10\.0\.0\.3: ssh /);
  t.regex(await follow(t, section('Replace a host')), /The key of ctrl3 is revoked \(tested on 3 servers\)/);
  await sees('quorate status', /Healthy: 3 of 3/);
  t.regex(await operator.succeed('quorate context list'), /10\.0\.0\.2:4222,tls:\/\/10\.0\.0\.4:4222/);
  t.is(await starts(await host(1)), before);
});

chapter('an outdated folder learns of the replacement from the cluster', async (t) => {
  const last = await host(4);
  await last.succeed('touch /etc/quorate/upgrade-pending');
  const preview = await operator.succeed('quorate deploy rollback --ssh root --dir stale-auth --dry-run 2>&1');
  await last.succeed('rm /etc/quorate/upgrade-pending');
  t.regex(preview, /ctrl4 returns to/);
  t.notRegex(preview, /ctrl3/);
  const { hosts } = JSON.parse(
    await operator.succeed('quorate deploy renew --ssh root --dir stale-auth --dry-run --json'),
  );
  t.deepEqual(hosts.map(({ address }: { address: string }) => address).sort(), ['10.0.0.1', '10.0.0.2', '10.0.0.4']);
});

chapter('a busy cluster is refused before a key is issued or a host is changed', async (t) => {
  const id = await operator.succeed('quorate upgrade ctrl4 --yes --detach');
  for (const flags of ['--dry-run', '--ssh root --yes'])
    await refuses(t, operator, `quorate deploy add 10.0.0.5 ${flags}`, new RegExp(`${id}.*nothing was changed`));
  const alias = 'echo 10.0.0.2 second >>/etc/hosts; quorate deploy add second --dry-run';
  await refuses(t, operator, alias, /second is another name of 10\.0\.0\.2, the host of ctrl2/);
  await operator.succeed(`! grep -r ctrl5 quorate-auth && quorate operations cancel ${id} --yes`);
});

chapter('a fourth host is added and removed', async (t) => {
  const added = await host(5);
  await added.succeed('mkdir /var/lib/quorate && touch /var/lib/quorate/model.db');
  await refuses(t, operator, 'quorate deploy add 10.0.0.5 --ssh root --dry-run', /that no bundle has installed/);
  await added.succeed('rm -r /var/lib/quorate');
  await follow(t, section('Add a host'));
  await sees('quorate status', /4 of 4 voters/);
  t.regex(await follow(t, section('Remove a host')), /The key of ctrl5 is revoked/);
  await sees('quorate status', /Healthy: 3 of 3/);
  const removed = await host(5);
  await refuses(t, removed, 'quorate status', /nats-refused/);
  await refuses(t, removed, 'quorate deploy uninstall --delete-data --yes', /--yes alone does not/);
  await removed.succeed('test -s /var/lib/quorate/model.db && ! systemctl is-active quorate-nats quorate-controller');
  const linked = await removed.succeed(`mv /var/lib/quorate /srv/data && ln -s /srv/data /var/lib/quorate &&
    quorate deploy uninstall --delete-data --dry-run 2>&1 && rm /var/lib/quorate && mv /srv/data /var/lib/quorate`);
  t.regex(linked, /but\s+not\s+the\s+data\s+in\s+\/srv\/data/);
  await removed.succeed('cp /etc/quorate/installed.json record');
  const aside = await removed.succeed('quorate deploy uninstall --set-aside --yes');
  await removed.succeed(/`(quorate snapshot save .*)`/.exec(aside)?.[1] ?? 'false');
  // With its record, the host can be uninstalled once more, which also deletes the data that was set aside.
  await removed.succeed('cp record /etc/quorate/installed.json');
  await follow(t, section('Uninstall'));
  t.is(await removed.succeed('find /etc /var/lib -maxdepth 4 -name "quorate*"'), '');
});

chapter('the commands of docs/guides/security.md work', async (t) => {
  await follow(
    t,
    securityBlocks.filter((block) => !replacesKeys(block)),
  );
  await sees('quorate status', /Healthy: 3 of 3/);
});

chapter('an installation keeps a key that the controller has rotated, and the settings of the operator', async (t) => {
  const second = await host(2);
  const keys = 'sha256sum /etc/quorate/keys/controller.creds';
  const before = await second.succeed(keys);
  // This bundle was written for the leaf node, before the rotation.
  await operator.succeed('ssh 10.0.0.2 quorate deploy install - <quorate-auth/bundles/ctrl2.bundle');
  t.is(await second.succeed(keys), before);

  const first = await host(1);
  await first.succeed("sed -i 's/keep: 28/keep: 7 # ours/' /etc/quorate/quorate.yaml");
  await first.succeed('echo \'http: "127.0.0.1:8222"\' >>/etc/quorate/nats/local.conf; cp ctrl1.bundle old.bundle');
  await first.succeed(`cat >>/etc/quorate/nats/local.conf <<'END'\n${textBlockOf('proxy.md', 'websocket {')}END`);
  const certificate = () => second.succeed('cat /etc/quorate/nats/server.pem');
  const old = await certificate();
  t.regex(await follow(t, section('Renew the certificates')), /New bundles are installed on ctrl1, ctrl2 and ctrl4/);
  t.not(await certificate(), old);
  t.is(await second.succeed(keys), before);
  t.regex(await operator.succeed('quorate operations --json'), /ctrl2 has restarted/);
  t.regex(await follow(t, section('Without ssh or without a quorum')), /write \/etc\/quorate\/nats\/server\.pem/);
  t.regex(await first.succeed('cat /etc/quorate/quorate.yaml'), /10\.0\.0\.4[\s\S]*keep: 7 # ours/);
  await first.succeed('journalctl --unit quorate-nats | grep "http monitor on 127.0.0.1:8222"');
  await refuses(t, first, 'quorate deploy install old.bundle', /a later bundle of ctrl1 is installed/);
  await sees('quorate status', /Healthy: 3 of 3/);
  await sees('quorate status --nats wss://10.0.0.1', /Healthy: 3 of 3/);
});

chapter('services follow a new package, and links to a new Node and nats-server', async (t) => {
  const [first, router] = [await host(1), await host(7)];
  const link = (version: number) =>
    first.succeed(
      `set -e; mkdir -m 755 /opt/v${version}; cd /usr/local/bin; cp -pL node nats-server /opt/v${version}; ln -sf /opt/v${version}/* .`,
    );
  await link(1);
  await first.succeed('quorate deploy install ctrl1.bundle');
  await link(2);
  await sees('quorate status', /Healthy: 3 of 3/);
  t.regex(await router.succeed('quorate deploy router 2>&1'), /Nothing needs to change/);
  await router.succeed('touch -d 1985-10-26 /usr/local/bin/quorate');
  t.regex(await follow(t, section('Upgrade routers, Node and nats-server')), /restart quorate-router/);
  const pids = (await shown(first, 'quorate-nats quorate-controller', 'MainPID')).split(/\s+/);
  t.is(
    await first.succeed(`readlink ${pids.map((pid) => `/proc/${pid}/exe`).join(' ')}`),
    '/opt/v2/nats-server\n/opt/v2/node',
  );
  await first.succeed('rm -r /opt/v1');
  await operator.succeed('scp quorate-auth/bundles/ctrl1.bundle root@10.0.0.1:');
});

chapter('the unit stops cleanly, starts again after SIGKILL, and does not retry invalid settings', async (t) => {
  const [first, unit] = [await host(1), 'quorate-controller'];
  await first.succeed(`systemctl reload quorate-nats && systemctl stop ${unit} quorate-nats`);
  t.deepEqual((await shown(first, `${unit} quorate-nats`, 'Result')).split(/\s+/), ['success', 'success']);
  await first.succeed("echo 'logLevel: loud' >>/etc/quorate/quorate.yaml");
  await refuses(
    t,
    first,
    'quorate deploy install ctrl1.bundle',
    /would refuse its settings.*logLevel.*nothing was changed/,
  );
  await first.succeed(`systemctl start ${unit}`);
  await first.sees(`systemctl is-failed ${unit}`, /^failed/);
  t.deepEqual([await shown(first, unit, 'ExecMainStatus'), await shown(first, unit, 'ActiveState')], ['2', 'failed']);
  await first.succeed("sed -i '/logLevel/d' /etc/quorate/quorate.yaml && quorate deploy install ctrl1.bundle");
  await first.succeed(`kill -9 ${await shown(first, unit, 'MainPID')}`);
  await eventually(async () => (await shown(first, unit, 'NRestarts')) === '1', { what: 'the restart' });
  await sees('quorate status', /Healthy: 3 of 3/);
});

chapter('a host that was uninstalled returns as the same member', async (t) => {
  const first = await host(1);
  const unit = '/etc/systemd/system/quorate-controller.service';
  await first.succeed(`echo '# mine' >>${unit} && quorate deploy uninstall --yes`);
  t.is(await first.succeed(`tail -qn 1 /etc/systemd/system/quorate*.kept-* && rm ${unit}.kept-1`), '# mine');
  await sees('quorate status', /^(?!.*systemctl start).*ctrl1 \(voter\) was uninstalled/s);
  t.regex(
    (await first.run('quorate doctor')).stdout,
    /It would start as a member.*is not installed.*deploy install.*this host: 1 thing is wrong/s,
  );
  // An installation that was interrupted at its start has left its record, but has written no key and no settings.
  const interrupted = await first.succeed(`cp -a /etc/quorate before && rm /etc/quorate/quorate.yaml &&
    echo mine >/etc/quorate/keys/controller.creds && quorate deploy install ctrl1.bundle --dry-run && cp -a before/. /etc/quorate`);
  t.regex(interrupted.replaceAll(/\s+/g, ' '), /controller\.creds \([^)]*\), and keep the present file/);
  t.regex(await first.succeed('quorate deploy install ctrl1.bundle'), /ctrl1 runs, and is a member/);
  await sees('quorate status', /Healthy: 3 of 3/);
  t.notRegex(await operator.succeed('quorate status --json'), /uninstalled/);
});

chapter('a Prometheus on another machine scrapes a controller', async (t) => {
  await follow(t, section('Metrics for Prometheus'));
  const cwd = temporaryDirectory('prometheus');
  writeFileSync(path.join(cwd, 'prometheus.yml'), textBlockOf('monitoring.md', 'scrape_configs:').replace('15s', '2s'));
  const words = ['--config.file=prometheus.yml', '--storage.tsdb.path=data', '--web.listen-address=127.0.0.1:9090'];
  const prometheus = await startProcess('nsenter', [...operator.network, toolPath('prometheus'), ...words], { cwd });
  await sees('curl -s http://127.0.0.1:9090/api/v1/label/node/values', /"ctrl1"/);
  await prometheus.kill();
});

chapter('a timer on another machine saves snapshots, and deletes only its own old ones', async (t) => {
  const [keeper, folder] = [await host(50), '/var/lib/quorate-snapshots'];
  await keeper.succeed(`mkdir ${folder}; cd ${folder}; touch -d '15 days ago' scheduled-old.snapshot mine.snapshot`);
  await keeper.succeed('ln -s /usr/local/lib/node_modules/quorate /opt/quorate');
  await follow(t, section('Keep snapshots on another machine'));
  await keeper.sees(
    `ls ${folder}; journalctl --unit quorate-snapshot`,
    /^mine\.snapshot\nscheduled-\d{8}T\d{6}Z\.snapshot\n(?!sch)[\s\S]*saved and verified/,
  );
});

chapter('no write failed or was lost during the preceding procedures', async (t) => {
  t.true(writer.isRunning(), writer.stderr());
  await writer.kill();
  const held = new Set((await operator.succeed('quorate model list service -o name')).split('\n'));
  const written = writer.stdout().trim().split('\n');
  t.true(written.length > 10);
  t.deepEqual(
    written.filter((name) => !held.has(name)),
    [],
  );
});

chapter("a snapshot is saved to the operator's machine, and restored", async (t) => {
  const [save, restore] = section('Save and restore a snapshot').map((block) => [block]);
  await follow(t, save ?? []);
  await operator.succeed('quorate model create service --name after-the-snapshot');
  await follow(t, restore ?? []);
  const names = await operator.succeed('quorate model list service -o name');
  t.true(names.includes('written-1\n') && !names.includes('after-the-snapshot'));
  await sees('quorate routers', /first\s+online\s+in sync/);
  t.deepEqual([...unread], [], 'every block of the page was run');
});

chapter('all keys are replaced, and the hosts keep their data', async (t) => {
  const [onFirstHost, onRouter] = securityBlocks.filter(replacesKeys).map((block) => [block]);
  await follow(t, onFirstHost ?? []);
  for (const number of [2, 4]) {
    const command = `scp quorate-auth/bundles/ctrl${number}.bundle 10.0.0.${number}:`;
    await reader.follow({ heading: '', lines: [{ command, host: null, kind: 'ends' }] });
    const install = `quorate deploy install ctrl${number}.bundle`;
    await refuses(t, await host(number), install, /another deployment.*\n.*--new-keys/);
    await (await host(number)).succeed(`${install} --new-keys`);
  }
  await sees('quorate status', /Healthy: 3 of 3/);
  await follow(t, onRouter ?? []);
  await sees('quorate routers', /first\s+online\s+in sync/);
  t.true((await operator.succeed('quorate model list service -o name')).includes('written-1\n'));
  const oldKey = '--creds-file old-auth/creds/operator-admin.creds';
  await refuses(t, operator, `quorate members ${oldKey}`, /nats-refused/);
});
