/** A site that reaches its cluster only through tinyproxy, on port 443, with a real systemd on both machines. */
import { copyFileSync } from 'node:fs';
import test from 'ava';
import { findTool, toolPath } from '../../support/checkout.js';
import { scenario } from '../../support/shared-setup.js';
import { eventually } from '../../support/wait.js';
import { type Machine, Machines, machinesRefused } from '../hosts/machines.js';
import { textBlockOf } from '../hosts/manual.js';

const refused = machinesRefused('systemd') ?? (findTool('tinyproxy') === undefined ? 'needs tinyproxy' : null);
const step = scenario(refused === null ? test.serial : (title, run) => test.serial.skip(`${title} (${refused})`, run));
let machines: Machines | undefined;
let host: Machine;
let site: Machine;
test.after.always(() => machines?.end());

const proxy = 'HTTPS_PROXY=http://shop:hunter2@10.0.0.2:3128';
const stored = '/var/lib/quorate-router/proxy.env';
const write = (machine: Machine, name: string, text: string) => machine.succeed(`cat >>${name} <<'END'\n${text}\nEND`);
const tunnels = async () => Number(await host.succeed("grep -c '): CONNECT 10.0.0.1:443' /run/tinyproxy.log"));

/** Runs a line on the site. No output may have the password. */
async function onSite(line: string) {
  const { code, stdout, stderr } = await site.run(line);
  const said = (stderr + stdout).replaceAll(/\s+/g, ' ');
  if (said.includes('hunter2')) throw new Error(`\`${line}\` shows the password: ${said}`);
  return { code, said };
}

async function succeeds(line: string): Promise<string> {
  const { code, said } = await onSite(line);
  if (code !== 0) throw new Error(`\`${line}\` ended with ${code}: ${said}`);
  return said;
}

function apply(text: string, flag = '--wait') {
  const fleet = [
    { kind: 'configType', name: 'app.v1', spec: { schema: {} } },
    { kind: 'config', name: 'app', spec: { type: 'app.v1', data: { text } } },
    { kind: 'router', name: 'site', spec: { configs: ['app'] } },
  ];
  return host.run(`echo '${JSON.stringify(fleet)}' >fleet.json; quorate apply -f fleet.json ${flag}`);
}

step("the manual's WebSocket on port 443 works under the shipped unit", async (t) => {
  t.timeout(600_000);
  machines = await Machines.create();
  host = await machines.at('10.0.0.1');
  await host.succeed(`set -e
    quorate deploy plan --cluster production --hosts 10.0.0.1
    quorate deploy install quorate-auth/bundles/ctrl1.bundle`);
  await write(host, '/etc/quorate/nats/local.conf', textBlockOf('proxy.md', 'websocket {'));
  await host.succeed('systemctl restart quorate-nats');
  await host.sees('quorate model list service --nats wss://10.0.0.1 --timeout 3s && echo works', /works$/m);
  t.is(await host.succeed('systemctl show --value --property NRestarts quorate-nats'), '0');
});

step('a site without a route enrols through the proxy, and stores it in a private file', async (t) => {
  t.timeout(600_000);
  copyFileSync(toolPath('tinyproxy'), host.pathOf('tinyproxy'));
  await write(host, 'proxy.conf', 'Port 3128\nLogFile "/run/tinyproxy.log"\nBasicAuth shop hunter2\nConnectPort 443');
  await host.succeed('ip address add 10.0.0.2/24 dev eth0 && systemd-run /root/tinyproxy -d -c /root/proxy.conf');
  await host.sees('cat /run/tinyproxy.log', /Accepting connections/);
  site = (await machines?.at('10.0.0.7')) as Machine;
  await site.succeed('ip route add unreachable 10.0.0.1/32');
  await eventually(async () => (await apply('one')).code === 0, { what: 'a cluster', timeoutMs: 60_000 });
  await write(site, 'token', await host.succeed('quorate auth enrol router site --router-nats wss://10.0.0.1'));

  const deploy = 'quorate deploy router --token-from token';
  const { code, said } = await onSite(`${proxy.replace('shop', 'other')} ${deploy}`);
  t.is(code, 1);
  t.regex(said, /the proxy http:\/\/10\.0\.0\.2:3128 answered "40[17] /);
  t.regex(await succeeds(`${proxy} ${deploy} --dry-run --json; test ! -e ${stored}`), /write \S+proxy\.env \(0600/);
  t.regex(await succeeds(`${proxy} ${deploy}`), /uses HTTPS_PROXY: http:\/\/10\.0\.0\.2:3128.*has received the model/);
  t.is(await site.succeed(`stat -c '%a %U' ${stored}`), '600 quorate');
  t.is(await site.succeed('grep -rl hunter2 /etc/quorate /etc/systemd/system /var/lib/quorate-router'), stored);
});

step('later commands use the stored proxy, and a rerun without the variables keeps it', async (t) => {
  t.timeout(600_000);
  t.regex(await succeeds('quorate deploy router'), /It is stored.*Nothing needs to change/);
  t.regex(await succeeds('quorate check nats --verbose'), /through the proxy http:\/\/10\.0\.0\.2:3128/);
  t.regex(await succeeds('quorate router rotate --config /etc/quorate/router.yaml'), /has a new key/);
});

step("an agent proves a change through the proxy, and its rule's commands never see the variables", async (t) => {
  t.timeout(600_000);
  const record = 'env >>/etc/app/seen';
  const rule = { files: { '/etc/app/text': { field: 'text' } }, reload: record, health: record, probation: '1s' };
  const rulesWith = (changes: object) => JSON.stringify({ router: { apply: { 'app.v1': { ...rule, ...changes } } } });
  await write(site, 'first.yaml', rulesWith({}));
  await write(site, 'second.yaml', rulesWith({ probation: '2s' }));
  await succeeds(`${proxy} quorate deploy router --agent first.yaml`);
  await host.sees('quorate diff -f fleet.json --routers && echo same', /same$/m);
  // If the agent is stopped, the command itself runs `health`.
  await site.succeed('systemctl stop quorate-router');
  await succeeds(`${proxy} quorate deploy router --agent second.yaml`);
  await host.sees('quorate diff -f fleet.json --routers && echo same', /same$/m);
  const before = await tunnels();
  t.like(await apply('two'), { code: 0 });
  t.is(await site.succeed('cat /etc/app/text'), 'two');
  t.true((await tunnels()) > before, 'the trial connection has a tunnel of its own');
  t.notRegex(await site.succeed('cat /etc/app/seen'), /_proxy/i);

  await site.succeed('systemctl stop quorate-router');
  await apply('three', '--no-wait');
  t.regex(await succeeds('quorate router --config /etc/quorate/router.yaml --dry-run'), /\+ ?three/);
  await succeeds('journalctl --unit quorate-router; systemctl show quorate-router');
});

step('an empty variable removes the proxy, and restarts the router', async (t) => {
  t.timeout(600_000);
  await succeeds('quorate deploy router && ip route del unreachable 10.0.0.1/32');
  t.regex(
    await succeeds('HTTPS_PROXY= quorate deploy router'),
    /no longer uses HTTPS_PROXY.*restart.*received the model/,
  );
  t.regex(await site.succeed('ss -Htn state established'), /10\.0\.0\.1:443/);
  await succeeds(`cat ${stored}`);
});
