/**
 * Cuts the power of a host after each step of an installation, an upgrade, a renewal and a rollback, and after each rename
 * within a step. The steps are those of deploy/ssh/host.sh, with a small package and a stand-in for systemctl.
 */
import { copyFileSync, existsSync, mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { stepWords } from '../../../console/deploy/remote/host-steps.js';
import { remoteWord } from '../../../console/deploy/remote/ssh.js';
import { checkoutRoot } from '../../support/checkout.js';
import { sampledByName } from '../../support/sample.js';
import { once } from '../../support/shared-setup.js';
import { eventually } from '../../support/wait.js';
import { type Machine, Machines, machinesRefused } from '../hosts/machines.js';

const hasDisks = existsSync('/dev/loop-control') && existsSync('/usr/sbin/mkfs.ext4');
const refused = machinesRefused('systemd') ?? (hasDisks ? null : 'needs loop devices and mkfs.ext4');
const withDisks = (title: string, run: (t: ExecutionContext) => Promise<void>): void =>
  refused === null ? test(title, run) : test.skip(`${title} (${refused})`, run);
const drill = sampledByName(['idle', 'busy', 'unusable copy'], 1, withDisks);
let started: Machines | undefined;
const machines = once(async () => (started = await Machines.create()));
test.after.always(() => started?.end());

const modules = '/opt/lib/node_modules';
const unit = '/etc/systemd/system/quorate-controller.service';
const [bundleFile, saved] = ['/etc/quorate/nats/server.pem', '/var/lib/quorate-deploy'];

/** Its installation writes a bundle and the units durably, as the real one does. */
const program = `const { version } = require('../../package.json'), words = process.argv.slice(2);
const write = (file, text) => require('node:child_process').execSync(\`cat >\${file}.new; sync \${file}.new; mv \${file}.new \${file}; sync $(dirname \${file})\`, { input: text });
if (words[0] === 'version') console.log(JSON.stringify({ version, protocol: { min: 1, max: 1 } }));
else if (words.includes('trial')) setInterval(() => console.log('blank: waiting'), 50);
else if (words[0] === 'deploy' && !words.includes('--dry-run') && !words.includes('--help')) {
  write('${bundleFile}', require('node:fs').readFileSync(0));
  write('/etc/quorate/quorate.yaml', 'settings of ' + version);
  write('${unit}', 'ExecStart=' + version);
}`;

/** Gives the small package a Node of its own, which stands in for that of an archive. */
const asArchive = `mkdir $version/package/bin $version/package/runtime
  printf '#!/bin/sh\\n# %s\\nexec /usr/local/lib/hidden-node "$@"' $version >$version/package/runtime/node
  echo '#!/bin/sh' >$version/package/bin/quorate
  chmod +x $version/package/runtime/node $version/package/bin/quorate`;
const withoutNode = 'mv node ../lib/hidden-node; rm -f npm /usr/bin/node /usr/bin/npm';

const setUp = (isArchive: boolean): string => `set -e
for version in 1 2; do
  mkdir -p $version/package/dist/packed $version/package/node_modules/better-sqlite3
  cp program.js $version/package/dist/packed/quorate.js
  echo '{"name":"quorate","version":"'$version'.0.0","bundleDependencies":["better-sqlite3"],"dependencies":{"better-sqlite3":"1"}}' >$version/package/package.json
  echo '{"name":"better-sqlite3","version":"1.0.0"}' >$version/package/node_modules/better-sqlite3/package.json
  echo 'module.exports = class {}' >$version/package/node_modules/better-sqlite3/index.js
  ${isArchive ? asArchive : ''}
  tar -czf $version.tgz -C $version package
done
echo cache=/tmp/cache-of-the-host >>/usr/local/etc/npmrc
mkdir -p ${modules} /etc/quorate/nats ${unit}.d /tmp/lib
mount --bind /tmp/lib /var/lib
cp -r 1/package ${modules}/quorate
echo 'ExecStart=${isArchive ? `${modules}/quorate/runtime` : '/usr/local/bin'}/node ${modules}/quorate/dist/packed/quorate.js' >${unit}.d/10-program.conf
for file in ${unit} /etc/systemd/system/quorate-nats.service; do printf ExecStart=1.0.0 >$file; done
echo '{"cluster":"c","account":"A","id":"a","madeAt":0}' >/etc/quorate/installed.json
for file in /etc/quorate/ca.pem ${bundleFile}; do echo earlier >$file; done
printf 'settings of 1.0.0' >/etc/quorate/quorate.yaml
cd /usr/local/bin
${isArchive ? withoutNode : ''}
printf '#!/bin/sh\\necho "$@" >>/tmp/systemctl; case "$*" in *InvocationID*) echo InvocationID=1 ;; *User*) echo nobody ;; esac' >systemctl
printf '#!/bin/sh\\n[ "$1" = 3 ] || exec /usr/bin/sleep "$@"' >sleep
printf '#!/bin/sh\\n/usr/bin/mv "$@" && { [ -z "$CUTS" ] || disks cut "rename-$$"; }' >mv
chmod +x systemctl sleep mv
disks attach ${modules} /etc/quorate /etc/systemd/system /var/lib`;

async function machineAt(address: string, init: 'systemd' | 'none'): Promise<Machine> {
  const machine = await (await machines()).at(address, init);
  mkdirSync(machine.pathOf('/usr/local/bin'), { recursive: true });
  copyFileSync(path.join(checkoutRoot, 'test', 'project', 'hosts', 'disks.sh'), machine.pathOf('/usr/local/bin/disks'));
  return machine;
}

async function smallHost(address: string, isArchive = false) {
  const host = await machineAt(address, 'none');
  writeFileSync(host.pathOf('program.js'), program);
  await host.succeed(setUp(isArchive));
  const sha256 = await host.succeed('sha256sum 2.tgz | cut -c -64');
  const step = (name: string, ...args: string[]): string =>
    stepWords(name, { timeoutMs: 120_000 }, args).map(remoteWord).join(' ');
  const upgrade = {
    stage: `${step('stage', sha256)} <2.tgz`,
    check: `echo later | ${step('check', sha256, '')}`,
    switch: `echo later | ${step('switch', '1', sha256)}`,
  };
  return { host, step, upgrade };
}

/** Runs the steps with their cuts, and then calls `recover` after each of the cuts. */
async function cutEverywhere(
  t: ExecutionContext,
  host: Machine,
  steps: Readonly<Record<string, string>>,
  recover: (cut: string) => Promise<void>,
): Promise<void> {
  const reported = new Map<string, string>();
  await host.succeed(': >/tmp/disks/cuts');
  for (const [name, line] of Object.entries(steps)) {
    await host.succeed(`export CUTS=1; ${line} && disks cut ${name}`);
    reported.set(name, await host.succeed('disks list'));
  }
  const cuts = (await host.succeed('cat /tmp/disks/cuts')).split('\n');
  t.true(cuts.length > reported.size);
  for (const [place, cut] of cuts.entries()) {
    const found = await host.succeed(`disks boot ${cut}; disks list`);
    if (reported.has(cut)) t.is(found, reported.get(cut) ?? '', `the step ${cut} is on disk`);
    await recover(`cut ${place + 1} of ${cuts.length}`);
  }
}

for (const [address, journal, isArchive] of [
  ['10.0.0.1', 'idle', false],
  ['10.0.0.2', 'busy', false],
  ['10.0.0.5', 'busy', true],
] as const)
  (isArchive ? withDisks : drill(journal))(
    `with an ${journal === 'idle' ? 'idle' : 'often committed'} journal, a host${isArchive ? ' with an archive' : ''} goes back from any cut`,
    async (t) => {
      t.timeout(600_000);
      const { host, step, upgrade } = await smallHost(address, isArchive);
      const before = await host.succeed(`touch /tmp/disks/${journal}; disks list`);
      // The small archive lists no files, so its whole folder is kept.
      const leftovers =
        /^.*(quorate-deploy|quorate\.kept-|\.quorate-previous\.|\.new|\.partial|\.sha256sums|quorate\.yaml).*\n?/gm;
      const lasting = (list: string): string => list.replace(leftovers, '').trim();
      const isAsBefore = async (cut: string): Promise<void> => {
        t.is(lasting(await host.succeed('disks list')), lasting(before), cut);
        // After a cut within the installation, its settings cannot be told from an edit of the operator, and stay.
        t.regex(await host.succeed('cat /etc/quorate/quorate.yaml'), /^settings of [12]\.0\.0$/, cut);
      };
      await cutEverywhere(t, host, { ...upgrade, roll_back: step('roll_back') }, async (cut) => {
        const facts = await host.succeed(`${step('hold', 'test')} </dev/null`);
        if (facts.includes('"isPending":true')) await host.succeed(step('roll_back'));
        await isAsBefore(cut);
      });
      t.is(existsSync(host.pathOf('/tmp/cache-of-the-host')), !isArchive, "npm has read the host's configuration");
      await cutEverywhere(t, host, { renew: `echo later | ${step('switch', '1', '')}` }, async (cut) => {
        await host.succeed(`if [ -f ${saved}/go-back ]; then sh ${saved}/go-back; fi`);
        await isAsBefore(cut);
      });
      await host.succeed(Object.values(upgrade).join(' && '));
      const final = Object.fromEntries(
        ['finish', 'release_gates', 'discard_previous'].map((name) => [name, step(name)]),
      );
      await cutEverywhere(t, host, final, async (cut) => {
        t.regex(await host.succeed(step('inspect')), /"version":"(1.*"isKept":true|2.*"isKept":false)/, cut);
      });
    },
  );

drill('unusable copy')('an unusable copy is found before anything is stopped, and the advice leads back', async (t) => {
  t.timeout(600_000);
  const { host, step, upgrade } = await smallHost('10.0.0.3');
  const previous = `${modules}/.quorate-previous`;
  const reinstall = `rm -rf ${previous}; npm install --global --prefix /opt --offline --no-audit ./1.tgz`;
  const damaged = (file: string): string => `${file} is damaged\nDelete that`;
  for (const [damage, message, remedy] of [
    [`: >${saved}/files.tar`, damaged(`${saved}/files.tar`), `rm ${saved}/files.tar`],
    [`truncate -s -9 ${previous}.tar`, damaged(`${previous}.tar`), `rm ${previous}.tar`],
    [`echo >>${previous}/dist/packed/quorate.js`, damaged(previous), reinstall],
    [`rm ${previous}/.sha256sums; : >${previous}/dist/packed/quorate.js`, damaged(previous), reinstall],
    [`chmod -R go= ${previous}`, `cannot read the package in ${previous}\nRun \`chmod`, `chmod -R a+rX ${previous}`],
    [
      `rm -r ${previous}`,
      `${previous} is missing\nThe host still has the new version. To go back, install the earlier`,
      reinstall,
    ],
  ] as const) {
    const before = await host.succeed(
      `(${Object.values(upgrade).join(' && ')}) >/dev/null; ${damage}; : >/tmp/systemctl; disks list`,
    );
    for (const line of [step('inspect'), step('roll_back'), `sh ${saved}/go-back`]) {
      const { code, stderr } = await host.run(line);
      t.is(code, 3);
      t.true(stderr.includes(message), stderr);
    }
    t.is(await host.succeed('! grep stop /tmp/systemctl && disks list'), before);
    await host.succeed(`${remedy} && ${step('roll_back')} && grep 1.0.0 ${modules}/quorate/package.json`);
  }
});

withDisks('a key folder, an installation and a revocation are on disk when their commands have ended', async (t) => {
  t.timeout(600_000);
  const host = await machineAt('10.0.0.4', 'systemd');
  await host.succeed('disks attach /safe /etc/quorate /etc/systemd/system /var/lib/quorate-nats');
  await host.succeed('quorate deploy plan --cluster c --hosts 10.0.0.4 --dir /safe/keys && disks cut plan');
  const planned = await host.succeed('disks list');
  await host.succeed('quorate deploy install /safe/keys/bundles/ctrl1.bundle && disks cut install');
  const installed = await host.succeed('disks list');
  t.regex(installed, /multi-user.target.wants\/quorate-controller.service/);
  // npm has replaced the program, so the same bundle restarts the controller.
  const again = 'touch /usr/local/bin/quorate; quorate deploy install /safe/keys/bundles/ctrl1.bundle --dry-run';
  t.regex(await host.succeed(again), /^\s*would restart quorate-controller/);
  await eventually(async () => (await host.run('quorate model list service')).code === 0, {
    what: 'a leader',
    timeoutMs: 120_000,
  });
  await host.succeed('quorate auth add operator bob --dir /safe/keys');
  await host.succeed('quorate auth revoke operator bob --dir /safe/keys && disks cut revoke');
  const revoked = await host.succeed('disks list | grep resolver');
  t.is(await host.succeed('disks boot revoke; disks list | grep resolver'), revoked);
  t.is(await host.succeed('disks boot install; disks list'), installed);
  t.is(await host.succeed('disks boot plan; disks list'), planned);
});
