/**
 * Follows docs/guides/many-sites.md with 300 enrolled routers, beside the router `first` of the deployment guide. Three run
 * the guide's agent with a real nginx, and the others are clients in this process. Only paths and the bake time differ.
 */

import { spawnSync } from 'node:child_process';
import { appendFileSync, cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import * as fc from 'fast-check';
import { parse } from 'yaml';
import { connectRouter } from '../../../messaging/index.js';
import { windowsOf } from '../../../messaging/wire/kinds/window.js';
import type { Entity } from '../../../messaging/wire/schemas/model.js';
import { blocksOf } from '../../project/hosts/manual.js';
import { checkoutRoot } from '../../support/checkout.js';
import { runProcess } from '../../support/process.js';
import { hasKeygen } from '../../support/signers.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { drawn } from '../../support/texts.js';
import { enrol } from '../security/operator-world.js';
import { auth, startRegisterWorld } from '../security/register-world.js';
import { hasNginx, localConf, startShop as startNginxShop } from './support/nginx-shop.js';

const hasTools =
  hasNginx && hasKeygen && ['python3', 'jq'].every((name) => spawnSync(name, ['--version']).status === 0);
const timeoutMs = 300_000;
const ids = Array.from({ length: 300 }, (_, at) => `shop-${at + 1}`);

(hasTools ? test : test.skip)('300 shops are enrolled, changed by a pipeline, replaced and closed', async (t) => {
  t.timeout(3 * timeoutMs);
  const { store, urls, admin } = await startRegisterWorld(1);
  const cwd = temporaryDirectory('sites');
  const at = (name: string): string => path.join(cwd, name);
  const read = (name: string): string => readFileSync(at(name), 'utf8');
  cpSync(path.join(checkoutRoot, 'deploy/sites'), cwd, { recursive: true });
  appendFileSync(
    at('sites.csv'),
    ids
      .slice(3)
      .map((id) => `${id},east,9 to 18\n`)
      .join(''),
  );
  writeFileSync(at('fleet/nginx.conf'), localConf('sites'));
  writeFileSync(at('quorate'), `#!/bin/sh\nexec ${process.execPath} ${checkoutRoot}/dist/packed/quorate.js "$@"`, {
    mode: 0o755,
  });

  let pipelineKey = 'admin';
  const run = (line: string) => {
    const env = {
      PATH: `${cwd}:${process.env['PATH']}`,
      HOME: cwd,
      QUORATE_AUTH_DIR: store.directory,
      QUORATE_CLUSTER: 'demo',
      QUORATE_NATS: urls.join(),
      QUORATE_TLS_CA: store.authorityFile,
      QUORATE_CREDS_FILE: store.credsFile({
        role: 'operator',
        name: line === './pipeline --dry-run' ? 'review' : line.startsWith('./pipeline') ? pipelineKey : 'admin',
      }),
    };
    return runProcess('sh', ['-c', line.replace('--bake 1m', '--bake 1s')], { cwd, env, timeoutMs });
  };
  const blocks = [...blocksOf('many-sites.md')];
  const followNext = async (): Promise<string> => {
    let output = '';
    for (const { command } of blocks.shift()?.lines ?? []) {
      const { code, stdout, stderr } = await run(command);
      t.is(code, 0, `${command}\n${stderr}`);
      output += stdout;
    }
    return output;
  };
  const hours = new Map<string, unknown>();
  const startShop = async (id: string) => {
    const { creds, directory } = await enrol(read(`tokens/${id}`).trim());
    const credentials = { credsFile: creds, tls: { caFile: store.authorityFile } };
    const router = await connectRouter({ cluster: 'demo', id, servers: urls, credentials, dataDirectory: directory });
    t.teardown(() => router.close());
    for (const type of ['template.v2', 'nginx-files.v1']) router.onConfig(type, { apply() {} });
    router.onConfig('shop.v2', { apply: (data) => void hours.set(id, data?.['hours']) });
    await router.whenLive(timeoutMs);
    t.is(router.model.list('config').length, 3);
  };

  await enrol((await auth(store, 'enrol router first --scope own')).stdout.trim());
  await followNext();
  t.regex(read('.gitignore'), /^tokens\/$/m);
  await run('mkdir .ssh; ssh-keygen -q -t ed25519 -N "" -f .ssh/id_ed25519');
  t.regex(await followNext(), /\+ config rules/);
  // These shops need other paths than the rules have. whole-site.systemd.test.ts delivers them.
  t.like(await run('rm agent.yaml.sig; ./pipeline --stages none'), { code: 0 });
  // Most tokens are issued in this process, which spares as many starts of Node.
  mkdirSync(at('tokens'));
  for (const id of ids.slice(3))
    writeFileSync(at(`tokens/${id}`), (await auth(store, `enrol router ${id} --scope own`)).stdout);
  await followNext();
  const nginxIds = ['shop-1', 'shop-4', 'shop-5'];
  const shops: Awaited<ReturnType<typeof startNginxShop>>[] = [];
  for (const id of ids.filter((each) => !nginxIds.includes(each))) await startShop(id);
  for (const id of nginxIds) {
    const { config } = await enrol(read(`tokens/${id}`).trim());
    shops.push(await startNginxShop(t, 'sites', readFileSync(config, 'utf8')));
    await shops.at(-1)?.serves(`${id} is open from 9 to 18`);
  }
  t.like(await run('./enrol-sites first shop-1'), { code: 0, stderr: '' });
  const hidden = await run(
    'cp -r tokens copy && cd copy && git init -q && touch README && git status --porcelain; rm -rf ../copy',
  );
  t.is(hidden.stdout, '?? .gitignore\n?? README\n');

  await followNext();
  pipelineKey = 'ci';
  const longer = `7 to 22${'.'.repeat(2_000)}`;
  writeFileSync(at('sites.csv'), read('sites.csv').replaceAll('9 to 18', longer));
  t.regex(await followNext(), /rollout of config shop-1 and 297 other changes is complete/);
  t.is([...hours.values()].filter((each) => each === longer).length, 295);
  for (const shop of shops) await shop.serves(longer);

  await followNext();
  await shops[0]?.serves('Outlet shop-1');
  await shops[1]?.serves('shop-4 is open');
  t.like(await run('./is-everywhere'), { code: 0 });

  for (const id of ['shop-new', 'shop-2']) {
    await followNext();
    await startShop(id);
  }
  await run("sed -i '/^shop-3,/d' sites.csv");
  t.regex((await run('./pipeline')).stderr, /routers retire shop-3/);
  await followNext();
  t.like(await admin('model get config shop-3'), { code: 1 });
  t.regex(await followNext(), /\bci\b.*set the rollout policy/s);
  t.deepEqual(blocks, []);
});

(hasTools ? test : test.skip)('make-sites reads a table as spreadsheets save it, or names the cause', (t) => {
  const file = path.join(temporaryDirectory('table'), 'sites.csv');
  const make = (text: string, encoding: BufferEncoding = 'utf8') => {
    writeFileSync(file, text, encoding);
    return spawnSync(path.join(checkoutRoot, 'deploy/sites/make-sites'), [file], { encoding: 'utf8' });
  };
  const clean = 'Name,Region,Opening hours\na,süd,9\n';
  const { stdout } = make(clean);
  t.regex(stdout, /"hours": "9"/);
  t.is(make('\ufeffname; REGION ;Opening Hours\r\na;süd;9\r\n').stdout, stdout);
  t.is(make(`\ufeff${clean}`, 'utf16le').stdout, stdout);
  t.is(make('sep=;\nName;Region;Opening hours;a,b,c,d,e\na;süd ;9;\n ; ; ; \n').stdout, stdout);
  t.is(make('Our shops, 2027\n\nName, Region, Opening hours\na, süd, "9"\n').stdout, stdout);
  t.regex(make(`${clean}b,"x,9\n`).stderr, /^The file is not valid CSV/);
  t.regex(make(`${clean}a,x,9\n`).stderr, /^This row needs a name of its own.*'a'/);
  t.regex(make(`${clean}b,#N/A,9\n`).stderr, /^b has #N\/A in the column 'Region', which is the error of a formula/);
  t.regex(make(`${clean}b,x,Err:502\n`).stderr, /^b has Err:502 in the column 'Opening hours'/);
  t.is(make('Name,Region,Opening hours,Notes\na,süd,9,#N/A\n').stdout, stdout);
  const windows = ['Sat,Sun 01:00-02:00 UTC; 22:00-23:00 Europe/Berlin', undefined];
  const shops: Entity[] = JSON.parse(
    make(`Name,Region,Opening hours,window\na,x,9," ${windows[0]}"\nb,x,9, \n`).stdout,
  );
  t.deepEqual(shops.filter(({ kind }) => kind === 'router').map(windowsOf), windows);
  t.is(make('Name,Region,Opening hours,Signers\na,süd,9, No\n').stdout, stdout);
  t.regex(make('Name,Region,Opening hours,Signers\na,süd,9,x\n').stderr, /^a has 'x' in the column 'Signers'/);
  t.regex(make('Name,Region,Opening hours,Signers\na,süd,9,YES\n').stderr, /^The signed rules cannot be read/);
  t.regex(make('Name,Region,Opening hours\n').stderr, /^The file lists no site/);
  t.regex(make(clean, 'latin1').stderr, /^The file is not in UTF-8/);
  t.regex(make('Shop,Region\n').stderr, /^The first line needs one column 'Name'/);
});

(hasTools ? test : test.skip)(
  'each place is filled with its own column, or make-sites and the rule both refuse it',
  async (t) => {
    const cwd = temporaryDirectory('places');
    cpSync(path.join(checkoutRoot, 'deploy/sites'), cwd, { recursive: true });
    const { files } = parse(readFileSync(path.join(cwd, 'agent.yaml'), 'utf8')).router.apply.shop;
    const { render } = files['/etc/nginx/nginx.conf'];
    const env = { ...process.env, QUORATE_REVISION: 'r' };
    const fill = (text: string, shop: unknown) =>
      spawnSync('sh', ['-c', render], {
        env,
        encoding: 'utf8',
        input: JSON.stringify({ 'template.v2': { text }, 'shop.v2': shop }),
      });
    writeFileSync(path.join(cwd, 'sites.csv'), 'Name,Region,Backend IP,Port 2,Empty\na,süd,10.0.0.1,80,\n');
    const values: Record<string, string> = { name: 'a', region: 'süd', backend_ip: '10.0.0.1', port_2: '80' };
    const keys = fc.constantFrom(
      ...Object.keys(values),
      ...Object.keys(values),
      'empty',
      'other',
      'Backend IP',
      'backend-ip',
      '',
    );
    const places = fc.array(fc.tuple(keys, fc.constantFrom('', ' ')), { minLength: 1, maxLength: 3 });
    const property = fc.property(places, (chosen) => {
      const text = `{{revision}} ${chosen.map(([key, gap]) => `{{${gap}${key}${gap}}}`).join('é')}`;
      writeFileSync(path.join(cwd, 'fleet/nginx.conf'), text);
      const { status, stdout, stderr } = spawnSync('./make-sites', ['sites.csv'], { cwd, encoding: 'utf8' });
      const isKnown = chosen.every(([key]) => key in values);
      t.is(status === 0, isKnown, stderr);
      t.notRegex(stderr, /Traceback/);
      if (!isKnown) t.not(fill(text, values).status, 0);
      else
        t.is(fill(text, JSON.parse(stdout)[1].spec.data).stdout, `r ${chosen.map(([key]) => values[key]).join('é')}`);
    });
    await fc.assert(property, drawn(30));
  },
);

(hasTools ? test : test.skip)('an apostrophe is refused exactly in a place within single quotes', (t) => {
  const cwd = temporaryDirectory('quotes');
  cpSync(path.join(checkoutRoot, 'deploy/sites'), cwd, { recursive: true });
  writeFileSync(path.join(cwd, 'sites.csv'), "Name,Region,Owner\na,north,O'Neil\n");
  const accepts = (line: string): boolean => {
    writeFileSync(path.join(cwd, 'fleet/nginx.conf'), `{{revision}}\n${line}\n`);
    return spawnSync('./make-sites', ['sites.csv'], { cwd }).status === 0;
  };
  const safe = ['a "{{owner}}";', `a "it's {{owner}}'";`, "# it's\na {{owner}}; b 'c';", "a '{{name}}' {{owner}};"];
  const harmful = ["a '{{owner}}';", "a{b 'x\n{{ owner }}';}", `a '"{{owner}}"';`, "a 'it\\'s {{owner}}';"];
  t.deepEqual([...safe, ...harmful].filter(accepts), safe);
});
