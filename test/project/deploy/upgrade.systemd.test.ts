/**
 * Upgrades three hosts from the latest release with the commands of docs/guides/upgrades.md, through a real sshd,
 * npm and systemd. A client writes all the time, and routers of the old release stay connected.
 */
import path from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { softwareVersion } from '../../../messaging/version.js';
import type { NodeStatus } from '../../../messaging/wire/schemas/status.js';
import { checkoutRoot } from '../../support/checkout.js';
import { type RunningProcess, startProcess } from '../../support/process.js';
import { runsAll, sampledByName } from '../../support/sample.js';
import { scenario } from '../../support/shared-setup.js';
import { eventually } from '../../support/wait.js';
import { type Machine, Machines, machinesRefused } from '../hosts/machines.js';
import { blocksOf, Reader } from '../hosts/manual.js';
import { packRelease, releaseRefused, writeWithDependencies } from '../hosts/packages.js';
import { sshRefused } from '../hosts/sshd.js';
import { pack } from '../package/installed.js';
import { commits, latestRelease } from '../released/sources.js';

const release = commits[latestRelease];
const refused = machinesRefused('systemd') ?? sshRefused() ?? releaseRefused(release);
const step = scenario(refused === null ? test.serial : (title, run) => test.serial.skip(`${title} (${refused})`, run));
const packageFile = `quorate-${softwareVersion}.tgz`;
const upgrade = `quorate deploy upgrade ${packageFile} --ssh root --yes`;
const settings = '/etc/quorate/quorate.yaml';
const stepMaxMs = 600_000;
/** The rollback always runs, because the manual describes it. Each further host that it takes back costs a minute. */
const failingPlaces = runsAll ? [0, 1, 2] : [1];
const drill = sampledByName(['wrong settings', 'second upgrade'], 1, step);
const thinkMs = runsAll ? 50 : 250;
let machines: Machines;
let operator: Machine;
let writer: RunningProcess;

const hostOf = (id: string): Promise<Machine> => machines.at(id.replace('ctrl', '10.0.0.'));
const versionOn = async (id: string): Promise<string> => (await hostOf(id)).succeed('quorate --version');
const healthy = () => operator.sees('quorate status', /3 of 3 voters.*survives 1 failure/);

/** The ids of the hosts that are still to be upgraded, in their order. */
async function dueHosts(): Promise<readonly string[]> {
  const { controllers }: { controllers: NodeStatus[] } = JSON.parse(await operator.succeed('quorate status --json'));
  const due = controllers.filter(({ version }) => version !== softwareVersion);
  return due.toSorted((one, other) => Number(leads(one)) - Number(leads(other))).map(({ node }) => node);
}

const leads = ({ raft }: NodeStatus): boolean => raft?.role === 'leader';

function show(transcript: string): string {
  if (process.env['QUORATE_TEST_TRANSCRIPT'] !== undefined) console.log(transcript);
  return transcript;
}

async function refuses(t: ExecutionContext, line: string, expected: RegExp): Promise<string> {
  const { code, stderr } = await operator.run(line);
  t.regex(show(stderr), expected);
  t.is(code, 1);
  return stderr;
}

test.after.always(() => machines?.end());

step('the latest release deploys three hosts and two routers', async (t) => {
  t.timeout(stepMaxMs);
  const old = await packRelease(release);
  machines = await Machines.create(old);
  operator = await machines.at('10.0.0.100', 'none');
  await operator.succeed('quorate deploy plan --cluster production --hosts 10.0.0.1,10.0.0.2,10.0.0.3');
  for (const id of ['ctrl1', 'ctrl2', 'ctrl3'])
    await operator.succeed(
      `ssh ${(await hostOf(id)).address} quorate deploy install - <quorate-auth/bundles/${id}.bundle`,
    );
  await healthy();
  for (const number of [7, 8]) {
    const token = await operator.succeed(`quorate auth enrol router edge-${number}`);
    await (await machines.at(`10.0.0.${number}`)).succeed(`quorate deploy router --token ${token}`);
  }
  await operator.succeed('quorate auth add operator writer --access admin');
  await writeWithDependencies(await pack(), operator.pathOf(packageFile));
  await operator.succeed(`npm install --global --ignore-scripts ./${packageFile}`);
  const program = path.join(checkoutRoot, 'dist', 'test', 'project', 'hosts', 'writer.js');
  const words = [...operator.network, process.execPath, program, operator.pathOf('quorate-auth'), String(thinkMs)];
  writer = await startProcess('nsenter', words, { name: 'writer' });
  await writer.waitForLog('written-1\n', 60_000);
  t.is(await versionOn('ctrl1'), `quorate ${latestRelease}`);
});

drill('wrong settings')('a mistake in the settings of the last NATS server is found before any restart', async (t) => {
  t.timeout(stepMaxMs);
  const last = await hostOf((await dueHosts()).at(-1) ?? '');
  await last.succeed('echo "htp: 8222" >/etc/quorate/nats/local.conf');
  await refuses(
    t,
    `${upgrade} --dry-run`,
    /nats-server refuses[\s\S]*htp[\s\S]*Done: no host\. Not changed: ctrl1, ctrl2 and ctrl3/,
  );
  await last.succeed(': >/etc/quorate/nats/local.conf');
});

for (const place of failingPlaces)
  step(`the upgrade stops at host ${place + 1}, and the printed command takes all hosts back`, async (t) => {
    t.timeout(stepMaxMs);
    const override = '/etc/systemd/system/quorate-controller.service.d/only-old.conf';
    const onlyOld = `ExecStartPre=grep -q version.:..${latestRelease} /usr/local/lib/node_modules/quorate/package.json`;
    const ids = await dueHosts();
    const failing = await hostOf(ids[place] ?? '');
    await failing.succeed(`printf '[Service]\\n${onlyOld}\\n' >${override}`);
    const said = await refuses(t, upgrade, new RegExp(`stopped at ${ids[place]}`));
    t.regex(said, /3\. ctrl\d on .*, the leader\n/);
    const rollback = `${/To go back on all hosts: `(.*)`/.exec(said)?.[1] ?? 'false'} --yes`;
    await failing.succeed(`sed -i '/^node:/a\\  laterSetting: true' ${settings}`);
    await refuses(t, rollback, /would not start with version [\d.]+: .*node\.laterSetting.*nothing was changed/);
    await failing.succeed(`sed -i '/laterSetting/d; s/keep: 28/keep: 99/' ${settings}`);
    // Nothing listens on that port, so the rollback has to ask the hosts.
    show(await operator.succeed(`${rollback} --nats tls://10.0.0.1:4223 2>&1`));
    t.regex(await failing.succeed(`cat ${settings}`), /keep: 99/, 'an edit of the operator stays');
    await healthy();
    t.deepEqual(await Promise.all(ids.map(versionOn)), Array(3).fill(`quorate ${latestRelease}`));
    await failing.succeed(`rm ${override}; systemctl daemon-reload`);
  });

drill('second upgrade')(
  'a second upgrade is refused while the first one runs, and is not refused after that one is killed',
  async (t) => {
    t.timeout(stepMaxMs);
    // Each controller waits before its start, so that the command cannot get past the second host.
    const [barrier, override] = ['/etc/quorate/wait', '/etc/systemd/system/quorate-controller.service.d/wait.conf'];
    const waits = `ExecStartPre=sh -c "while test -e ${barrier}; do sleep 0.2; done"`;
    const hosts = await Promise.all(['ctrl1', 'ctrl2', 'ctrl3'].map(hostOf));
    for (const host of hosts) await host.succeed(`touch ${barrier}; printf '[Service]\\n${waits}\\n' >${override}`);
    const first = await operator.start(`cp -a quorate-auth copy; echo $$ >pid; exec ${upgrade}`);
    await first.waitForLog('in this order', 120_000);
    await refuses(t, `${upgrade} --dir copy`, /another upgrade or renewal is running, started by root@/);
    await first.waitForLog(/Restarting ctrl\d/, 400_000);
    const upgraded = /Restarting (ctrl\d)/.exec(first.logs())?.[1] ?? '';
    await (await hostOf(upgraded)).succeed(`rm ${barrier}`);
    await first.waitForLog(/is back with[\s\S]*Restarting/, 400_000);
    await eventually(() => operator.succeed('quorate operations | grep running'), {
      what: 'its operation',
      timeoutMs: 60_000,
    });
    await operator.succeed('kill -9 $(cat pid)');
    show(first.logs());
    for (const host of hosts) await host.succeed(`rm -f ${barrier}`);
    await healthy();
    const due = await dueHosts();
    t.true(due.length > 0 && !due.includes(upgraded), `due: ${due}`);
  },
);

step('the commands of the manual finish the upgrade, and no write fails or is lost', async (t) => {
  t.timeout(stepMaxMs);
  const [block = { heading: '', lines: [] }] = blocksOf('upgrades.md').filter(({ heading }) => heading === 'Upgrade');
  const transcript = show(await new Reader(machines, operator).follow(block));
  t.true(transcript.includes(`Version ${softwareVersion} runs on ctrl1, ctrl2 and ctrl3`));
  t.true(writer.isRunning(), writer.stderr());
  await writer.kill();
  const written = writer.stdout().trim().split('\n');
  const held = new Set((await operator.succeed('quorate model list service -o name')).split('\n'));
  t.deepEqual(
    written.filter((name) => !held.has(name)),
    [],
  );
  await operator.sees('quorate routers', /edge-7\s+online\s+in sync[\s\S]*edge-8\s+online\s+in sync/);
  t.log(`${written.length} writes; ${show(writer.stderr()).trim().split('\n').at(-1)}`);
  await (await hostOf('ctrl1')).sees('quorate status', /3 of 3 voters/);
});

step('a final upgrade cannot be rolled back', async (t) => {
  t.timeout(stepMaxMs);
  await refuses(t, 'quorate deploy rollback --ssh root --yes', /it is final/);
  t.deepEqual(await dueHosts(), []);
});

step('of two hosts that are uninstalled at the same moment, one is refused', async (t) => {
  t.timeout(stepMaxMs);
  const results = await Promise.all(
    ['ctrl1', 'ctrl2'].map(async (id) => (await hostOf(id)).run('quorate deploy uninstall --yes')),
  );
  t.deepEqual(results.map(({ code }) => code).sort(), [0, 1]);
  t.regex(show(results.map(({ stderr }) => stderr).join('')), /would cost the cluster its quorum/);
  t.regex(await operator.succeed('quorate operations --json'), /deploy-host-/);
  await operator.succeed('quorate model create service --name after-uninstall');
});
