/**
 * Every shipped rule meets every harm, with its real program. Only paths, ports, users and `systemctl` differ from the
 * examples. A harmful change must fail its command, and leave the site as it was.
 */

import { execSync, spawnSync } from 'node:child_process';
import { chmodSync, cpSync, existsSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { byText } from '../../../messaging/util/words.js';
import { checkoutRoot, findTool, toolPath } from '../../support/checkout.js';
import { endWithUs } from '../../support/children.js';
import { startCluster } from '../../support/cluster.js';
import { hasRealPaths } from '../../support/namespaces.js';
import { reservePort } from '../../support/ports.js';
import { runProcess, startProcess, startQuorate } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';

const harms = [
  'a syntax error',
  'a reload without effect',
  'a missing value',
  'a hostile value',
  'a restart that fails',
  'a masked program',
] as const;

interface Example {
  readonly router: string;
  readonly program: 'nginx' | 'haproxy';
  readonly prepare?: string;
  readonly apply: string;
  /** Each harm is a command in the example's folder, and the reason that the operator gets. `$BUSY` is a port in use. */
  readonly harms: Readonly<Record<(typeof harms)[number] | 'none', readonly [edit: string, reason: RegExp]>>;
}

const applyFleet = 'quorate apply -f fleet/';
const listenOnBusy = `sed -i "s/listen [^;]*;/& listen 127.0.0.1:$BUSY;/" fleet/nginx.conf`;
const examples: Readonly<Record<string, Example>> = {
  sites: {
    router: 'shop-1',
    program: 'nginx',
    apply: './pipeline',
    harms: {
      'a syntax error': ['sed -i s/keepalive_timeout/keepalife/ fleet/nginx.conf', /unknown directive/],
      'a reload without effect': [listenOnBusy, /has not loaded revision/],
      'a missing value': [
        "sed -i 's/{{hours}}/{{ backend_ip }}/' fleet/nginx.conf",
        /backend_ip.*needs exactly one column/,
      ],
      'a hostile value': [
        `sed -i 's/{{hours}}/{{notice}}/' fleet/nginx.conf; sed -i '1s/$/,Notice/; 2,$s/$/,x; } location y {/' sites.csv`,
        /shop-1 has ';' in the column 'Notice'/,
      ],
      'a restart that fails': ['touch kills; sed -i s/18/19/ sites.csv', /reload failed/],
      'a masked program': ['sed -i s/9.to/7-to/ sites.csv', /reload failed/],
      none: ['sed -i s/18/20/ sites.csv', /1 applied/],
    },
  },
  'nginx-conf': {
    router: 'shop-1',
    program: 'nginx',
    apply: applyFleet,
    harms: {
      'a syntax error': ['sed -i s/keepalive_timeout/keepalife/ fleet/nginx.conf', /unknown directive/],
      'a reload without effect': [listenOnBusy, /no new workers/],
      'a missing value': ["sed -i 's/conf: !file/other: !file/' fleet/shops.yaml", /conf/],
      'a hostile value': [`echo '"; touch harmed; $(touch harmed)' >>fleet/nginx.conf`, /check failed/],
      'a restart that fails': ['touch kills; sed -i s/Open/Here/ fleet/nginx.conf', /reload failed/],
      'a masked program': ['sed -i s/Open/Shut/ fleet/nginx.conf', /reload failed/],
      none: ['sed -i s/from/since/ fleet/nginx.conf', /1 applied/],
    },
  },
  nginx: {
    router: 'edge-1',
    program: 'nginx',
    apply: applyFleet,
    harms: {
      'a syntax error': ["sed -i 's/upstream: .*/upstream: 127.0.0.1:99999/' fleet/web.yaml", /invalid port/],
      'a reload without effect': ["touch deaf; echo '    serverName: a' >>fleet/web.yaml", /has not loaded revision/],
      'a missing value': ['sed -i s/upstream:.*/serverName:\\ a/ fleet/web.yaml', /upstream/],
      'a hostile value': [`echo '    serverName: "a; root /"' >>fleet/web.yaml`, /serverName/],
      'a restart that fails': ["touch kills; echo '    serverName: d' >>fleet/web.yaml", /reload failed/],
      'a masked program': ["sed -i 's/serverName: c/serverName: b/' fleet/web.yaml", /reload failed/],
      none: ["echo '    serverName: c' >>fleet/web.yaml", /1 applied/],
    },
  },
  haproxy: {
    router: 'haproxy-1',
    program: 'haproxy',
    prepare: `age-keygen -o age.key; age-keygen -y age.key >recipients.txt
      openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=site -out a.crt -keyout a.key
      ./site-config berlin 127.0.0.1 a.crt a.key recipients.txt >fleet/berlin.yaml`,
    apply: applyFleet,
    harms: {
      'a syntax error': ["sed -i 's/backend: .*/backend: 127.0.0.1:99999/' fleet/proxy.yaml", /check failed/],
      'a reload without effect': ['sed -i "s/port: .*/port: $BUSY/" fleet/proxy.yaml', /has not loaded revision/],
      'a missing value': ["sed -i 's/, berlin//' fleet/routers.yaml", /no config of the type site\.v1|site\.crt/],
      'a hostile value': [`sed -i 's/backend: .*/backend: "a:1\\\\n  stats enable"/' fleet/proxy.yaml`, /backend/],
      'a restart that fails': [
        `touch kills; sed -i 's/^      "name": .*/      "name": "d",/' fleet/berlin.yaml`,
        /reload failed/,
      ],
      'a masked program': [`sed -i 's/^      "name": .*/"name": "b",/' fleet/berlin.yaml`, /reload failed/],
      none: [`sed -i 's/^      "name": .*/      "name": "c",/' fleet/berlin.yaml`, /1 applied/],
    },
  },
};

const timeoutMs = 120_000;
const hasTools =
  hasRealPaths &&
  (['nginx', 'haproxy', 'jq', 'age', 'age-keygen'] as const).every((name) => findTool(name) !== undefined) &&
  ['python3', 'curl'].every((name) => spawnSync(name, ['--version']).status === 0);

/** Copies the example into a folder that stands for both the operator's machine and the site. */
async function install(name: string, backend: number) {
  const cwd = temporaryDirectory(name);
  chmodSync(cwd, 0o755);
  cpSync(path.join(checkoutRoot, 'deploy', name), cwd, { recursive: true });
  const [web, secure] = [await reservePort(), await reservePort()];
  const temporary = ['client_body', 'proxy', 'fastcgi', 'scgi', 'uwsgi']
    .map((each) => `${each}_temp_path ${cwd}/t;`)
    .join('');
  const local = {
    '/etc/nginx': cwd,
    '/etc/haproxy': cwd,
    '/etc/quorate': cwd,
    '/run/nginx.pid': `${cwd}/pid`,
    'listen 8080': `listen 127.0.0.1:${web}`,
    ':8080': `:${web}`,
    ':8404': `:${web}`,
    ': 8443': `: ${secure}`,
    ':3000': `:${backend}`,
    'worker_processes auto': 'worker_processes 1',
    'access_log off;\n\n': `access_log off; ${temporary}\n`,
    'user haproxy\n  group haproxy': 'maxconn 100',
  };
  for (const file of readdirSync(cwd, { recursive: true, encoding: 'utf8' }).map((each) => path.join(cwd, each)))
    if (statSync(file).isFile())
      writeFileSync(
        file,
        Object.entries(local).reduce((text, [from, to]) => text.replaceAll(from, to), readFileSync(file, 'utf8')),
      );
  const write = (file: string, text: string) => writeFileSync(path.join(cwd, file), text, { mode: 0o755 });
  write('quorate', `#!/bin/sh\nexec ${process.execPath} ${checkoutRoot}/dist/packed/quorate.js "$@"`);
  write('nginx', `#!/bin/sh\nexec ${toolPath('nginx')} -e stderr -p ${cwd} "$@"`);
  const start =
    name === 'haproxy'
      ? `${toolPath('haproxy')} -W -f haproxy.cfg -p pid`
      : `./nginx -c ${cwd}/nginx.conf -g 'daemon off;'`;
  // The file `kills` stands for a restart at which the program cannot load the new files, however often it is tried.
  write(
    'systemctl',
    `#!/bin/sh
    cd ${cwd}; if [ "$1" = reset-failed ]; then rm -f start-limit; exit; fi
    [ ! -e masked ] && [ ! -e start-limit ] || exit 1; [ ! -e deaf ] || exit 0
    files=$(cat nginx.conf haproxy.cfg conf.d/* 2>/dev/null | cksum)
    if [ -e kills ]; then rm kills; echo "$files" >fatal; fi
    if [ "$files" = "$(cat fatal 2>/dev/null)" ]; then ./stop; touch start-limit; exit 1; fi
    [ -s pid ] && kill -${name === 'haproxy' ? 'USR2' : 'HUP'} "$(cat pid)" && exit
    [ "$1" = reload-or-restart ] || exit 1
    setsid ${start} >/dev/null 2>&1 &
    until [ -s pid ]; do sleep 0.05; done`,
  );
  write(
    'stop',
    `#!/bin/sh
    cd ${cwd}; [ -s pid ] || exit 0; pid=$(cat pid); kill "$pid"
    while [ -e "/proc/$pid/fd/1" ]; do sleep 0.05; done; rm -f pid`,
  );
  write('nginx.conf', `pid ${cwd}/pid; events {} http { access_log off; ${temporary} include ${cwd}/conf.d/*; }`);
  write('haproxy.cfg', `frontend by-hand\n  bind 127.0.0.1:${secure}\n`);
  return { cwd, web };
}

async function meetsHarms(t: ExecutionContext, name: string, example: Example): Promise<void> {
  t.timeout(5 * timeoutMs);
  const cluster = await startCluster({ controllers: 1 });
  t.teardown(() => cluster.end());
  const backend = createServer((_request, response) => response.end('backend'));
  await new Promise<void>((resolve) => backend.listen(0, '127.0.0.1', resolve));
  t.teardown(() => void backend.close().closeAllConnections());
  const { port } = backend.address() as AddressInfo;
  const { cwd, web } = await install(name, port);
  const tools = `${cwd}:${checkoutRoot}/.tools/bin:${process.env['PATH']}`;
  const env = {
    PATH: tools,
    BUSY: `${port}`,
    no_proxy: '127.0.0.1',
    QUORATE_NATS: cluster.natsUrl,
    QUORATE_CLUSTER: cluster.name,
  };
  const shell = (line: string) => execSync(line, { cwd, env, encoding: 'utf8', stdio: 'pipe' });
  const apply = (flag: string) => runProcess('sh', ['-c', `${example.apply} ${flag} 2>&1`], { cwd, env, timeoutMs });
  const served = async () =>
    (await runProcess('sh', ['-c', `curl -si http://127.0.0.1:${web}/ | grep -iv ^date:`], { env, timeoutMs })).stdout;
  const words = {
    nginx: ['-c', `${cwd}/nginx.conf`, '-g', 'daemon off;'],
    haproxy: ['-W', '-f', 'haproxy.cfg', '-p', 'pid'],
  };
  const file = example.program === 'nginx' ? path.join(cwd, 'nginx') : toolPath('haproxy');
  const program = await startProcess(file, words[example.program], { name: example.program, cwd, detached: true });
  endWithUs(-program.pid);
  const stop = async () => void (await runProcess('./stop', [], { cwd, env, timeoutMs }));
  t.teardown(stop);
  await eventually(() => existsSync(path.join(cwd, 'pid')), { what: 'the program', show: program.logs });
  shell(example.prepare ?? 'true');
  const agent = await startQuorate(['router', '--id', example.router, '--config', 'agent.yaml', '--data-dir', 'data'], {
    cwd,
    env,
  });
  t.teardown(async () => void (await agent.stop()));
  await agent.waitForLog('the model has', timeoutMs);
  t.like(await apply('--wait'), { code: 0 }, agent.logs());
  const keep = () => shell('rm -rf good; mkdir good; cp -r fleet good; [ ! -e sites.csv ] || cp sites.csv good');
  keep();

  for (const harm of [...harms.slice(0, -1), 'none', 'a masked program'] as const) {
    const [edit, reason] = example.harms[harm];
    const before = await served();
    if (harm === 'a masked program') shell('touch masked; ./stop');
    shell(edit);
    const { code, stdout } = await apply(harm === 'a masked program' ? '--wait' : '--undo-on-reject');
    t.is(code === 0, harm === 'none', `${harm}: ${stdout}`);
    t.regex(stdout, reason, harm);
    if (harm === 'none') t.not(await served(), before);
    else if (harm !== 'a masked program')
      await eventually(async () => (await served()) === before, { what: `the site after ${harm}` });
    if (harm === 'none') keep();
    for (const file of ['deaf', 'fatal']) rmSync(path.join(cwd, file), { force: true });
    shell('cp -r good/. .');
  }
  t.false(existsSync(path.join(cwd, 'harmed')));
}

for (const [name, example] of Object.entries(examples))
  (hasTools ? test : test.skip)(`the rule of deploy/${name} stops each harm, and lets a good change through`, (t) =>
    meetsHarms(t, name, example),
  );

test('the table has every shipped rule', (t) => {
  const folder = path.join(checkoutRoot, 'deploy');
  const shipped = readdirSync(folder).filter((name) => existsSync(path.join(folder, name, 'agent.yaml')));
  t.deepEqual(shipped.sort(byText), Object.keys(examples).sort(byText));
});
