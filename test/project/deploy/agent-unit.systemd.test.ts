/** The agent under its shipped unit, on a machine with a real systemd. */
import test from 'ava';
import { scenario } from '../../support/shared-setup.js';
import { eventually } from '../../support/wait.js';
import { type Machine, Machines, machinesRefused } from '../hosts/machines.js';

const refused = machinesRefused('systemd');
const step = scenario(refused === null ? test.serial : (title, run) => test.serial.skip(`${title} (${refused})`, run));
let machines: Machines | undefined;
let host: Machine;
test.after.always(() => machines?.end());

const until = (line: string) =>
  eventually(() => host.succeed(`${line} && echo yes`), { what: line, timeoutMs: 90_000, intervalMs: 500 });
const write = (name: string, value: unknown) => host.succeed(`cat >${name} <<'END'\n${JSON.stringify(value)}\nEND`);
const rule = {
  folder: '/etc/app.d',
  field: 'files',
  check: 'grep -q . /etc/app.d/zones/db',
  reload: 'true',
  health: 'test -s /etc/app.d/zones/db',
  probation: '1s',
};
const second = { files: { '/etc/other/text': { field: 'text' } } };

async function deploy(changes: object, flags = '') {
  await write('agent.yaml', { router: { apply: { 'app.v1': { ...rule, ...changes } } } });
  const { code, stdout, stderr } = await host.run(`quorate deploy router --agent agent.yaml ${flags}`);
  return { code, said: (stdout + stderr).replaceAll(/\s+/g, ' ') };
}

async function apply(text: string) {
  await write('fleet.json', [
    { kind: 'configType', name: 'app.v1', spec: { schema: {} } },
    { kind: 'config', name: 'app', spec: { type: 'app.v1', data: { text, files: { 'zones/db': text } } } },
    { kind: 'router', name: 'site', spec: { configs: ['app'] } },
  ]);
  return host.run('quorate apply -f fleet.json --wait');
}

step('a setgid folder gets a checked file in a new subfolder, with its group', async (t) => {
  t.timeout(600_000);
  machines = await Machines.create();
  host = await machines.at('10.0.0.7');
  await host.succeed(`set -e
    groupadd --system app; useradd --system --gid app app; install -d -g app -m 2775 /etc/app.d
    quorate deploy plan --cluster production --hosts 10.0.0.7
    quorate deploy install quorate-auth/bundles/ctrl1.bundle`);
  await eventually(async () => (await apply('one')).code === 0, { what: 'a cluster', timeoutMs: 60_000 });
  await host.succeed('quorate auth enrol router site >token');
  t.like(await deploy({}, '--token-from token'), { code: 0 });
  await until('quorate diff -f fleet.json --routers');
  t.is(await host.succeed("stat -c '%a %G' /etc/app.d/zones /etc/app.d/zones/db"), '2755 app\n644 app');
});

step('rules under which a healthy program fails are taken back, and harmless ones stay', async (t) => {
  t.timeout(600_000);
  const before = await host.succeed('cat /etc/quorate/router.yaml');
  for (const [changes, cause] of [
    [{ health: 'test -s /etc/app.d/typo' }, 'is unhealthy'],
    [{ ...second, check: 'false' }, 'refuses the files'],
  ] as const) {
    const { code, said } = await deploy(changes);
    t.is(code, 1, said);
    t.regex(said, new RegExp(`rule app.v1 ${cause}.*earlier rules are back, and the programs are healthy again`));
    t.is(await host.succeed('cat /etc/quorate/router.yaml'), before);
    await until('quorate diff -f fleet.json --routers');
  }
  t.like(await deploy(second), { code: 0 });
  t.is(await host.succeed('cat /etc/other/text'), 'one');
});

step('they are also taken back if only the unit can see the health, or if its log omits the level info', async (t) => {
  t.timeout(600_000);
  const dropIn = '/etc/systemd/system/quorate-router.service.d/variable.conf';
  const giveUnit = (variable: string) =>
    host.succeed(`mkdir -p "$(dirname ${dropIn})"; printf '[Service]\\nEnvironment=${variable}\\n' >${dropIn}
      systemctl daemon-reload; systemctl reset-failed; systemctl restart quorate-router`);
  const harm = async (flags: string): Promise<void> => {
    const before = await host.succeed('cat /etc/quorate/router.yaml');
    t.regex((await deploy({ ...second, health: 'false' }, flags)).said, /is unhealthy.*earlier rules are back/);
    t.is(await host.succeed('cat /etc/quorate/router.yaml'), before);
  };
  await giveUnit('APP_PORT=80');
  t.like(await deploy({ ...second, health: 'test -n "$APP_PORT"' }), { code: 0 });
  await harm('');
  t.like(await deploy(second), { code: 0 });
  await giveUnit('QUORATE_LOG_LEVEL=warn');
  await harm('--timeout 10s');
  await giveUnit('APP_PORT=80');
});

step('the unit lets the agent delete a file that its rule has dropped', async (t) => {
  t.timeout(600_000);
  t.like(await deploy({}), { code: 0 });
  await until('test -z "$(ls -A /etc/other)"');
});

step('a folder that was created again is opened by the command that the rejection names', async (t) => {
  t.timeout(600_000);
  await host.succeed('quorate deploy router; rm -r /etc/app.d; install -d -g app -m 2775 /etc/app.d');
  const { stdout, stderr } = await apply('two');
  t.regex((stdout + stderr).replaceAll(/\s+/g, ' '), /read-only.*run `quorate deploy router`/);
  await host.succeed('quorate deploy router');
  await until('grep -q two /etc/app.d/zones/db');
  t.regex(await host.succeed('quorate deploy router 2>&1'), /Nothing needs to change/);
});

step('an agent without root has its check, and the installation says if it cannot', async (t) => {
  t.timeout(600_000);
  const dropIn = '/etc/systemd/system/quorate-router.service.d/override.conf';
  await host.succeed(
    `chown -R app /etc/app.d; printf '[Service]\\nUser=app\\nGroup=app\\n' >${dropIn}; systemctl daemon-reload`,
  );
  t.notRegex((await deploy({})).said, /will reject/);
  t.like(await apply('three'), { code: 0 });
  await host.succeed('chmod o-x "$(command -v unshare)"');
  t.regex((await deploy({}, '--dry-run')).said, /rule app.v1 will reject new data.*checkPaths: copies/);
});
