/** Runs the commands of docs/guides/agent.md verbatim, on a machine where a real systemd runs nginx and the agent. */
import { existsSync } from 'node:fs';
import test from 'ava';
import { findTool } from '../../support/checkout.js';
import { scenario } from '../../support/shared-setup.js';
import { eventually } from '../../support/wait.js';
import { type Machine, Machines, machinesRefused } from '../hosts/machines.js';
import { blocksOf, Reader } from '../hosts/manual.js';
import { installTool } from '../hosts/programs.js';

const hasTools = findTool('nginx') !== undefined && findTool('jq') !== undefined && existsSync('/usr/bin/curl');
const refused = machinesRefused('systemd') ?? (hasTools ? null : 'needs nginx, jq and curl');
const step = scenario(refused === null ? test.serial : (title, run) => test.serial.skip(`${title} (${refused})`, run));
const site = '/etc/nginx/conf.d/site.conf';
let machines: Machines | undefined;
let host: Machine;
let reader: Reader;

const serves = (expected: string) =>
  eventually(async () => (await host.run('curl -s http://127.0.0.1:8080/')).stdout === expected, {
    what: `nginx to answer "${expected}"`,
    timeoutMs: 60_000,
    intervalMs: 500,
  });

async function follow(block: number): Promise<string> {
  const found = blocksOf('agent.md').filter(({ heading }) => heading.endsWith('Allow only some values'))[block];
  if (found === undefined) throw new Error(`the guide has no block ${block}`);
  return reader.follow(found);
}

test.after.always(() => machines?.end());

step('the guide installs an agent that configures nginx', async (t) => {
  t.timeout(600_000);
  machines = await Machines.create();
  // One machine is the operator's, the cluster and the router.
  host = await machines.at('10.0.0.7');
  reader = new Reader(machines, host);
  installTool(host, 'nginx', '/usr/sbin');
  installTool(host, 'jq', '/usr/bin');
  const backend = (port: number, name: string): string => `server { listen ${port}; return 200 ${name}; }`;
  const http = `access_log off; ${backend(3000, 'blue')} ${backend(3001, 'green')} include /etc/nginx/conf.d/*.conf;`;
  await host.succeed(`set -e
    rm -rf /etc/nginx; mkdir -p /etc/nginx /var/lib/nginx /var/log/nginx
    echo 'daemon off; events {} http { ${http} }' >/etc/nginx/nginx.conf
    printf '[Service]\\nExecStart=/usr/sbin/nginx\\nExecReload=/usr/sbin/nginx -s reload\\n' >/etc/systemd/system/nginx.service
    systemctl start nginx
    cp -r /usr/local/lib/node_modules/quorate/deploy/nginx/. .
    quorate deploy plan --cluster production --hosts 10.0.0.7
    quorate deploy install quorate-auth/bundles/ctrl1.bundle`);
  await eventually(() => host.succeed('quorate apply -f fleet/type.yaml'), { what: 'a cluster', timeoutMs: 60_000 });
  t.regex(await follow(0), /router edge-1 runs, and has received the model/);
  await serves('blue');
  t.is(await host.succeed(`stat -c '%a %U' ${site}`), '644 root');
});

step('a change is applied, and one with a wrong backend is taken back', async (t) => {
  t.timeout(600_000);
  await host.succeed('sed -i s/3000/3001/ fleet/web.yaml');
  await follow(1);
  await serves('green');
  const { code, stdout, stderr } = await host.run(
    'sed -i s/3001/3002/ fleet/web.yaml; quorate apply -f fleet/ --undo-on-reject',
  );
  t.is(code, 1);
  t.regex(stdout + stderr, /502/);
  await serves('green');
});

step('a later installation follows the rules in the config file, and takes root away without them', async (t) => {
  t.timeout(600_000);
  await reader.follow({ heading: '', lines: [{ command: 'echo TOKEN >token', host: null, kind: 'ends' }] });
  const deploy = 'quorate deploy router';
  const user = () => host.succeed('stat -c %U /proc/$(systemctl show quorate-router --property MainPID --value)');
  const hidden = await host.run(`sed s,/etc/nginx,/home/web, agent.yaml >home.yaml; ${deploy} --agent home.yaml`);
  t.regex(hidden.stderr, /a service cannot write \/home\/web\/conf\.d\/site\.conf/);
  await host.succeed(`${deploy} --token "$(cat token)"`);
  t.is(await user(), 'root');
  await host.succeed(`sed -i '/^  apply:/,$d' /etc/quorate/router.yaml; ${deploy}`);
  t.is(await user(), 'quorate');
  await serves('green');
});
