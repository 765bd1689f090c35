/**
 * Follows docs/guides/whole-site.md on three shops, where a real systemd runs nginx, dnsmasq, an exporter and the agent. After
 * the first day, the test logs in only to look, and to cause harm. Only the bake time differs from the guide.
 */
import test, { type ExecutionContext } from 'ava';
import { findTool } from '../../support/checkout.js';
import { scenario } from '../../support/shared-setup.js';
import { eventually } from '../../support/wait.js';
import { type Machine, Machines, machinesRefused } from '../hosts/machines.js';
import { blocksOf } from '../hosts/manual.js';
import { installTool } from '../hosts/programs.js';

const exporter = 'prometheus-node-exporter';
const hasTools = (['nginx', 'jq', 'age', 'age-keygen', 'dnsmasq', exporter] as const).every(findTool);
const refused = machinesRefused('systemd') ?? (hasTools ? null : 'needs nginx, jq, age, dnsmasq and the exporter');
const step = scenario(refused === null ? test.serial : (title, run) => test.serial.skip(`${title} (${refused})`, run));
const timeoutMs = 900_000;
let machines: Machines | undefined;
let operator: Machine;
const shops: Machine[] = [];

const unit = (name: string, lines: string): string =>
  `printf '[Service]\\n${lines}\\n' >/etc/systemd/system/${name}.service; systemctl start ${name} || { journalctl -u ${name}; exit 1; }`;
const inFleet = (line: string): string => `set -e; cd sites; export QUORATE_AUTH_DIR=/root/quorate-auth; ${line}`;
const onShops = (line: string): Promise<string[]> =>
  Promise.all(shops.map(async (shop) => (await shop.run(line)).stdout.trim()));
const argumentsOfExporters = (): Promise<string[]> => onShops(`pgrep -af '^[^ ]*/${exporter}' | cut -s -d ' ' -f 3-`);

/** Returns the output of the pipeline. */
async function follow(t: ExecutionContext, heading: string, { isStaged = true } = {}): Promise<string> {
  t.timeout(timeoutMs);
  const lines = blocksOf('whole-site.md').find((each) => each.heading === heading)?.lines ?? [];
  const output = await operator.succeed(inFleet(`{ ${lines.map(({ command }) => command).join('\n')}; } 2>&1`));
  if (isStaged) t.regex(output, /stage 1 of \d: shop-\d/);
  return output;
}

test.after.always(() => machines?.end());

step('on the first day, all rules are installed, and a shop without dnsmasq is healthy', async (t) => {
  t.timeout(timeoutMs);
  machines = await Machines.create();
  operator = await machines.at('10.0.0.1');
  installTool(operator, 'age', '/usr/bin');
  await operator.succeed(`set -e
    cp -r /usr/local/lib/node_modules/quorate/deploy/sites .; mkdir sites/recipients
    quorate deploy plan --cluster production --hosts 10.0.0.1
    quorate deploy install quorate-auth/bundles/ctrl1.bundle
    cp quorate.yaml sites 2>/dev/null || true`);
  await eventually(() => operator.succeed(inFleet('./pipeline && ./enrol-sites')), {
    what: 'a cluster',
    timeoutMs: 60_000,
  });
  for (const number of [1, 2, 3]) {
    const shop = await machines.at(`10.0.0.1${number}`);
    shops.push(shop);
    for (const name of ['jq', 'age', 'age-keygen', exporter] as const) installTool(shop, name, '/usr/bin');
    for (const name of number === 3 ? (['nginx'] as const) : (['nginx', 'dnsmasq'] as const))
      installTool(shop, name, '/usr/sbin');
    const token = await operator.succeed(`cat sites/tokens/shop-${number}`);
    const recipient = await shop.succeed(`set -e; {
      rm -rf /etc/nginx; mkdir -p /etc/nginx /var/lib/nginx /var/log/nginx /etc/dnsmasq.d
      echo 'pid /run/nginx.pid; events {} http { server { listen 8080; } }' >/etc/nginx/nginx.conf
      echo 'ARGS=""' >/etc/default/${exporter}
      ${unit('nginx', 'Type=forking\\nPIDFile=/run/nginx.pid\\nExecStart=/usr/sbin/nginx\\nExecReload=/usr/sbin/nginx -s reload')}
      ${unit(exporter, `Restart=on-failure\\nEnvironmentFile=/etc/default/${exporter}\\nExecStart=/usr/bin/${exporter} $ARGS`)}
      ${number === 3 ? 'rmdir /etc/dnsmasq.d' : unit('dnsmasq', 'Type=forking\\nExecStart=/usr/sbin/dnsmasq --no-resolv -7 /etc/dnsmasq.d')}
      quorate deploy router --token '${token}' --agent /usr/local/lib/node_modules/quorate/deploy/sites/agent.yaml
      age-keygen -o /etc/quorate/age.key; } >&2; age-keygen -y /etc/quorate/age.key`);
    await operator.succeed(`echo ${recipient} >sites/recipients/shop-${number}`);
  }
  await operator.sees(inFleet('./is-everywhere'), /3 of 3 routers are current/);
  t.notRegex(await operator.succeed(inFleet('quorate routers')), /unhealthy/);
  await operator.succeed(inFleet('quorate rollout policy set --stages 1,100% --bake 2s --retry manual'));
});

step('a file is added and removed', async (t) => {
  const sale = (): Promise<string[]> => onShops('curl -s http://127.0.0.1:8080/sale');
  await follow(t, 'Add a file');
  t.deepEqual(await sale(), ['Sale', 'Sale', 'Sale']);
  await follow(t, 'Remove a file');
  t.false((await sale()).includes('Sale'));
  t.deepEqual(new Set(await onShops('ls /etc/nginx/shop.d')), new Set(['robots.conf']));
});

step('all shops get the config of a second program, and one region another one', async (t) => {
  await follow(t, 'Configure a second program');
  t.deepEqual(new Set(await argumentsOfExporters()), new Set(['--collector.processes']));
  await follow(t, 'Give one region another config');
  t.deepEqual(await argumentsOfExporters(), ['--collector.processes', '--collector.processes', '']);
});

step('with an exporter down on one shop, a region gets dnsmasq, and all get and renew certificates', async (t) => {
  await shops[1]?.succeed(`systemctl stop ${exporter}`);
  await operator.sees(inFleet('quorate routers'), /shop-2.*exporter\.v1/);
  await follow(t, 'Configure a program in one region');
  t.deepEqual(await onShops('ls /etc/dnsmasq.d'), ['tills.conf', 'tills.conf', '']);
  t.regex(await follow(t, 'Make or renew the certificates'), /\+ certificate CN=shop-1, valid from \d{4}/);
  await follow(t, 'Use the certificates');
  t.regex(await follow(t, 'Make or renew the certificates'), /- certificate CN=shop-3/);
  const served = await onShops('openssl s_client -connect 127.0.0.1:8443 </dev/null | openssl x509');
  t.is(served.join('\n'), await operator.succeed('cat sites/certificates/*.crt'));
  t.is(await operator.succeed(inFleet('./make-certificates')), '');
  t.is(await operator.succeed('cat sites/certificates/.gitignore'), '/*.key');
  t.regex((await operator.run(inFleet('./is-everywhere'))).stdout, /shop-2 +exporter: .*unhealthy.*\n2 of 3/);
  await shops[1]?.succeed(`systemctl start ${exporter}`);
  await operator.sees(inFleet('./is-everywhere'), /3 of 3/);
});

const certificateOf = (edit: string): string =>
  `python3 -c "import json; f='fleet/certificates/shop-1.json'; c=json.load(open(f)); d=c['spec']['data']; ${edit}; json.dump(c, open(f, 'w'))"`;
const renew = `openssl req -x509 -key certificates/shop-1.key -subj /CN=other -out certificates/shop-1.crt; ./make-certificates`;
const dns = (line: string): string => `echo '${line}' >fleet/dnsmasq.d/more.conf`;
const args = (list: string): string => `sed -i 's/args: .*]/args: [${list}]/' fleet/exporter.yaml`;

/** An edit in git, the reason that the operator gets, and what is done on the shops before and after. */
const harms: Record<string, readonly [edit: string, reason: RegExp, before?: string, after?: string]> = {
  'dnsmasq, a syntax error': [dns('adress=x'), /check failed.*bad option/s],
  'dnsmasq, a restart that fails': [dns('user=nobody-here'), /reload failed/],
  'dnsmasq, a missing value': ["sed -i 's/files:/other:/' fleet/dns.yaml", /files/],
  'dnsmasq, a hostile name': ["sed -i 's|!folder dnsmasq.d|{../passwd: x}|' fleet/dns.yaml", /not a plain path/],
  'the exporter, a restart that fails': [args('--no-such-flag'), /health check failed/],
  'the exporter, a restart without effect': [args('--web.listen-address=:8080'), /health check failed/],
  'the exporter, a missing value': ["sed -i 's/args:/other:/' fleet/exporter.yaml", /args/],
  'the exporter, a hostile value': [args('"--a $(touch harmed)"'), /args/],
  'a certificate, a syntax error': [certificateOf("d['certificate']='none'"), /check failed/],
  'a certificate, a missing value': [certificateOf("del d['key']"), /key/],
  'a certificate, the one of another key': [
    certificateOf("d['certificate']=open('certificates/shop-2.crt').read()"),
    /does not belong/,
  ],
  'a certificate, a reload without effect': [
    renew,
    /has not loaded the certificate/,
    'kill -STOP $(cat /run/nginx.pid)',
    'kill -CONT $(cat /run/nginx.pid)',
  ],
};

for (const [harm, [edit, reason, before = 'true', after = 'true']] of Object.entries(harms))
  step(`a rule stops harm: ${harm}`, async (t) => {
    t.timeout(timeoutMs);
    const files = `cat /etc/dnsmasq.d/* /etc/default/${exporter} /etc/nginx/tls/*`;
    const good = await onShops(files);
    await operator.succeed('rm -rf good; cp -a sites good');
    await onShops(before);
    const { code, stdout } = await operator.run(inFleet(`${edit}; ./pipeline 2>&1`));
    await onShops(after);
    t.is(code, 1, stdout);
    t.regex(stdout, reason);
    await operator.succeed('rm -r sites; mv good sites');
    await operator.sees(inFleet('./is-everywhere'), /3 of 3/);
    t.deepEqual(await onShops(files), good);
  });

step('the policy lets a config be taken from one shop, but not from more', async (t) => {
  const all = await operator.run(inFleet("sed -i 's/region!=south/shop=shop-9/' fleet/exporter.yaml; ./pipeline"));
  t.regex(all.stderr, /matches no router of these files, so shop-1, shop-2 would lose it/);
  const two = await operator.run(inFleet("sed -i 's/routers: shop=shop-9, //' fleet/exporter.yaml; ./pipeline"));
  t.regex(two.stderr, /policy-violation/);
  await operator.succeed(inFleet("sed -i 's/spec:/routers: region!=south, spec:/' fleet/exporter.yaml"));
  await eventually(() => follow(t, 'Take a config away', { isStaged: false }), {
    what: 'the allowance',
    timeoutMs: 60_000,
  });
  await shops[0]?.sees('ls /etc/dnsmasq.d | wc -l', /^0/);
});
