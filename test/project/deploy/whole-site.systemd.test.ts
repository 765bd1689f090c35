/**
 * Follows docs/guides/whole-site.md on three shops, where a real systemd runs nginx, dnsmasq, an exporter, rsyslog and the agent. After
 * the first day, the test logs in only to look, and to cause harm. Only the bake time differs from the guide.
 */
import assert from 'node:assert';
import test, { type ExecutionContext } from 'ava';
import { findTool } from '../../support/checkout.js';
import { scenario } from '../../support/shared-setup.js';
import { hasKeygen } from '../../support/signers.js';
import { eventually } from '../../support/wait.js';
import { type Machine, Machines, machinesRefused } from '../hosts/machines.js';
import { blocksOf, textBlockOf } from '../hosts/manual.js';
import { installTool } from '../hosts/programs.js';

const exporter = 'prometheus-node-exporter';
const hasTools =
  (['nginx', 'jq', 'age', 'age-keygen', 'dnsmasq', 'rsyslogd', exporter] as const).every(findTool) && hasKeygen;
const refused =
  machinesRefused('systemd') ??
  (hasTools ? null : 'needs nginx, jq, age, ssh-keygen, dnsmasq, rsyslog and the exporter');
const step = scenario(refused === null ? test.serial : (title, run) => test.serial.skip(`${title} (${refused})`, run));
const shippedRules = '/usr/local/lib/node_modules/quorate/deploy/sites/agent.yaml';
const moved = '--web.listen-address=:9101';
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

function scriptOf(heading: string, page = 'whole-site.md'): string {
  const lines = blocksOf(page).find((each) => each.heading === heading)?.lines ?? [];
  return inFleet(`{ ${lines.map(({ command }) => command).join('\n')}; } 2>&1`);
}

/** Returns the output of the pipeline. */
async function follow(t: ExecutionContext, heading: string, { isStaged = true } = {}): Promise<string> {
  t.timeout(timeoutMs);
  const output = await operator.succeed(scriptOf(heading));
  if (isStaged) t.regex(output, /stage 1 of \d: shop-\d/);
  return output;
}

/** The third shop has no dnsmasq, and no signers. */
async function openShop(number: number): Promise<void> {
  const signers = await operator.succeed('cat sites/allowed_signers');
  const shop = await machines?.at(`10.0.0.1${number}`);
  assert(shop);
  shops.push(shop);
  for (const name of ['jq', 'age', 'age-keygen', exporter] as const) installTool(shop, name, '/usr/bin');
  for (const name of number === 3 ? (['nginx'] as const) : (['nginx', 'dnsmasq'] as const))
    installTool(shop, name, '/usr/sbin');
  installTool(shop, 'rsyslogd', '/usr/sbin');
  await shop.succeed(`set -e; mkdir -p /etc/rsyslog.d
      for modules in /opt/rsyslogd/usr/lib/*/rsyslog; do [ ! -d $modules ] || ln -sfT $modules \${modules#/opt/rsyslogd}; done
      printf '%s\\n' 'module(load="imuxsock" SysSock.Use="off")' 'input(type="imuxsock" Socket="/run/tills")' '$IncludeConfig /etc/rsyslog.d/*.conf' '*.emerg /dev/null' >/etc/rsyslog.conf
      ${unit('rsyslog', 'ExecStart=/usr/sbin/rsyslogd -n -iNONE')}`);
  const token = await operator.succeed(`cat sites/tokens/shop-${number}`);
  const recipient = await shop.succeed(`set -e; {
      rm -rf /etc/nginx; mkdir -p /etc/nginx /var/lib/nginx /var/log/nginx /etc/dnsmasq.d
      echo 'pid /run/nginx.pid; events {} http { server { listen 8080; } }' >/etc/nginx/nginx.conf
      echo 'ARGS=""' >/etc/default/${exporter}
      ${unit('nginx', 'Type=forking\\nPIDFile=/run/nginx.pid\\nExecStart=/usr/sbin/nginx\\nExecReload=/usr/sbin/nginx -s reload')}
      ${unit(exporter, `Restart=on-failure\\nEnvironmentFile=/etc/default/${exporter}\\nExecStart=/usr/bin/${exporter} ${number > 3 ? moved : ''} $ARGS`)}
      ${number === 3 ? 'rmdir /etc/dnsmasq.d' : unit('dnsmasq', 'Type=forking\\nExecStart=/usr/sbin/dnsmasq --no-resolv -7 /etc/dnsmasq.d')}
      echo '${signers}' >allowed_signers
      quorate deploy router --token '${token}' ${number === 3 ? `--agent ${shippedRules}` : '--rule-signers allowed_signers'}
      age-keygen -o /etc/quorate/age.key; } >&2; age-keygen -y /etc/quorate/age.key`);
  await operator.succeed(`echo ${recipient} >sites/recipients/shop-${number}`);
}

test.after.always(() => machines?.end());

step(
  'on the first day, two shops get their signers, one has local rules, and a shop without dnsmasq is healthy',
  async (t) => {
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
    await operator.succeed(`sed -i '1s/$/,Signers/; 2,3s/$/,yes/; 4s/$/,/' sites/sites.csv
    mkdir -p ~/.ssh; rm -f ~/.ssh/id_ed25519; ssh-keygen -q -t ed25519 -N '' -f ~/.ssh/id_ed25519`);
    await operator.succeed(scriptOf('Sign the rules', 'many-sites.md'));
    for (const number of [1, 2, 3]) await openShop(number);
    await operator.sees(inFleet('./is-everywhere'), /3 of 3 routers are current/);
    t.notRegex(await operator.succeed(inFleet('quorate routers')), /unhealthy/);
    await operator.succeed(inFleet('quorate rollout policy set --stages 1,100% --bake 2s --retry manual'));
  },
);

step('the last shop gets its signers, and its equal rules reload nothing', async (t) => {
  t.timeout(timeoutMs);
  t.regex(
    await operator.succeed(inFleet('quorate routers')),
    /The rule shop differs: delivered (\w+) on shop-1, shop-2; local \1 on shop-3/,
  );
  const workers = await onShops('pgrep nginx');
  const bare = await shops[2]?.run("cut -d' ' -f2- allowed_signers >bare; quorate deploy router --rule-signers bare");
  t.regex(bare?.stderr ?? '', /bare:1 is not a line of allowed signers/);
  await shops[2]?.succeed('quorate deploy router --rule-signers allowed_signers');
  await operator.succeed(inFleet("sed -i 's/,Signers$//; s/,yes$//; s/,$//' sites.csv; ./pipeline"));
  t.notRegex(await operator.succeed(inFleet('quorate routers')), /differs|local/);
  t.deepEqual(await onShops('pgrep nginx'), workers);
  t.regex((await shops[2]?.succeed('quorate deploy router 2>&1')) ?? '', /Nothing needs to change/);

  const inUnit = (line: string) =>
    onShops(`nsenter -m -t $(systemctl show --value -p MainPID quorate-router) sh -c '${line}' && echo done`);
  t.deepEqual(await inUnit('mkdir /etc/new && rmdir /etc/new'), ['done', 'done', 'done']);
  for (const own of [
    'quorate/router.yaml',
    'quorate/rule-signers',
    'quorate/new',
    'systemd/system/quorate-router.service.d/new',
  ])
    t.deepEqual(await inUnit(`touch /etc/${own}`), ['', '', ''], own);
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

step('one commit adds rsyslog to all shops, with its rule', async (t) => {
  const agents = await onShops('systemctl show --value -p MainPID quorate-router');
  await operator.succeed(`cat >>sites/agent.yaml <<'END'\n${textBlockOf('whole-site.md', '    rsyslog.v1')}END`);
  await follow(t, 'Add a program');
  await onShops('logger -u /run/tills -p local0.info sold');
  for (const shop of shops) await shop.sees('cat /var/log/tills.log', /sold/);
  t.deepEqual(await onShops('systemctl show --value -p MainPID quorate-router'), agents);
});

step('a wrong health is corrected, and another one stops at the canary', async (t) => {
  t.timeout(timeoutMs);
  await onShops(`sed -i 's/$ARGS/${moved} &/' /etc/systemd/system/${exporter}.service
    systemctl daemon-reload; systemctl restart ${exporter}`);
  await operator.sees(inFleet('quorate routers'), /3 unhealthy/);
  const exporters = await onShops(`pgrep -f '^[^ ]*/${exporter}'`);
  await follow(t, 'Correct a rule');
  t.notRegex(await operator.succeed(inFleet('quorate routers')), /unhealthy/);

  await operator.succeed('rm -rf good; cp -a sites good');
  const { code, stdout } = await operator.run(scriptOf('A wrong rule stops at the canary'));
  t.is(code, 1);
  t.regex(stdout.replaceAll(/\s+/g, ' '), /port 9110.*undone; 2 routers never had the change/);
  await operator.succeed('rm -r sites; mv good sites');
  await operator.sees(inFleet('./is-everywhere'), /3 of 3/);
  t.deepEqual(await onShops(`pgrep -f '^[^ ]*/${exporter}'`), exporters);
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

step('a new shop whose template needs a certificate is not healthy, until the certificate arrives', async (t) => {
  t.timeout(timeoutMs);
  await operator.succeed(inFleet("echo 'shop-4,west,9 to 18' >>sites.csv; ./pipeline; ./enrol-sites shop-4"));
  await openShop(4);
  await operator.sees(inFleet('quorate routers'), /shop-4.*runs no config: template\.v2/);
  await follow(t, 'Make or renew the certificates');
  await shops[3]?.sees('curl -sk https://127.0.0.1:8443/', /shop-4 is open/);
  await operator.sees(inFleet('./is-everywhere'), /4 of 4/);
});
