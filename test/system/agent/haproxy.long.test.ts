/** Runs a real HAProxy under each of two agents, with the files of deploy/haproxy, and sends requests throughout. */

import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import path from 'node:path';
import test from 'ava';
import { findTool } from '../../support/checkout.js';
import { quorateOn } from '../../support/cli.js';
import { startCluster, type TestCluster } from '../../support/cluster.js';
import { hasRealPaths } from '../../support/namespaces.js';
import { reservePort } from '../../support/ports.js';
import { scenario } from '../../support/shared-setup.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';
import { exampleFile, Site, waitMs } from './support/haproxy-site.js';

const hasTools =
  hasRealPaths &&
  process.platform === 'linux' &&
  (['haproxy', 'jq', 'age', 'age-keygen'] as const).every((name) => findTool(name) !== undefined) &&
  spawnSync('sh', ['-c', 'curl --version && openssl version']).status === 0;
const step = scenario(hasTools ? test.serial : test.serial.skip);
const stages = ['--stages', '1,100%', '--bake', '1s'];
const sites: Site[] = [];
let cluster: TestCluster;
let berlin: Site;
let paris: Site;

async function startBackend(name: string): Promise<number> {
  const port = await reservePort();
  const server = createServer((request, response) => response.end(`${name} ${request.headers['x-site']}`));
  await once(server.listen(port, '127.0.0.1').unref(), 'listening');
  return port;
}

async function quorate(...words: readonly string[]) {
  const { code, stdout, stderr } = await quorateOn(cluster, { timeoutMs: waitMs })(...words);
  return { code, said: (stdout + stderr).replaceAll(/\s+/g, ' ') };
}

function apply(documents: readonly string[], ...flags: readonly string[]) {
  const file = path.join(temporaryDirectory('fleet'), 'fleet.yaml');
  writeFileSync(file, documents.join('\n---\n'));
  return quorate('apply', '-f', file, '--yes', ...flags);
}

const update = (config: string, assignment: string, ...flags: readonly string[]) =>
  quorate('model', 'update', 'config', config, '--set', assignment, ...flags);

const routersWith = (proxy: string): readonly string[] =>
  sites.map(({ name }) => exampleFile('fleet/routers.yaml', { berlin: name, 'haproxy-1': name, 'haproxy-v1': proxy }));

async function reports(pattern: RegExp): Promise<void> {
  let said = '';
  const matches = async (): Promise<boolean> => {
    ({ said } = await quorate('routers', '--json'));
    return pattern.test(said);
  };
  await eventually(matches, { what: `a report of ${pattern}`, timeoutMs: waitMs, intervalMs: 250, show: () => said });
}

async function settles(): Promise<void> {
  const counts = async () =>
    (await cluster.api.request('routers.rollout', { allRejections: true, prompt: true })).counts;
  await eventually(async () => (await counts()).applied === sites.length, {
    what: 'all routers to have applied the model',
    timeoutMs: waitMs,
    intervalMs: 250,
  });
}

test.after.always(async () => {
  for (const site of sites) await site.end();
  await cluster?.end();
});

step('each site runs the shared config with its own values', async (t) => {
  t.timeout(3 * waitMs);
  cluster = await startCluster({ controllers: 1 });
  const port = await reservePort();
  berlin = new Site({ name: 'berlin', host: '127.0.0.1', port, healthPort: await reservePort(), cluster });
  paris = new Site({ name: 'paris', host: '127.0.0.2', port, healthPort: await reservePort(), cluster });
  sites.push(berlin, paris);
  await Promise.all(sites.map((site) => site.start()));
  const proxy = exampleFile('fleet/proxy.yaml', {
    ' 8443': ` ${port}`,
    ':3000\n': `:${await startBackend('blue')}\n`,
    ':3001,': `:${await startBackend('green')},`,
    ':3002]': `:${await startBackend('green')}]`,
  });
  const own = sites.map((site) => site.config('first'));
  const { code, said } = await apply(
    [exampleFile('fleet/types.yaml'), proxy, ...own, ...routersWith('haproxy-v1')],
    '--wait',
  );
  t.is(code, 0, said);
  for (const site of sites) void site.sendRequests();
  t.deepEqual(await berlin.answersUntil('first blue berlin'), []);
  t.deepEqual(await paris.answersUntil('first blue paris'), []);
});

step('a site value changes only its site', async (t) => {
  t.like(await update('paris', 'data.name=orly', '--wait'), { code: 0 });
  t.deepEqual(await paris.answersUntil('first blue orly'), ['first blue paris']);
  t.deepEqual(await berlin.answersUntil('first blue berlin'), []);
  t.deepEqual([berlin.reloads(), paris.reloads()], [1, 2]);
});

step('a certificate fails the check without its key, and takes one reload with it', async (t) => {
  const { said } = await apply([berlin.config('second', 'first')], '--wait');
  t.regex(said, /check failed.*private key/);
  await reports(/"step": ?"check"/);
  t.like(await apply([berlin.config('second')], '--wait'), { code: 0 });
  t.deepEqual(await berlin.answersUntil('second blue berlin'), ['first blue berlin']);
  t.is(berlin.reloads(), 2);
});

step('the routers move from haproxy.v1 to haproxy.v2 in stages', async (t) => {
  const { code, said } = await apply(routersWith('haproxy-v2'), ...stages);
  t.is(code, 0, said);
  t.regex(said, /stage 2/i);
  t.deepEqual(await berlin.answersUntil('second green berlin'), ['second blue berlin']);
  t.deepEqual(await paris.answersUntil('first green orly'), ['first blue orly']);
  t.deepEqual([berlin.reloads(), paris.reloads()], [3, 3]);
});

step('a port that is in use is found by the revision, and stops the rollout at the first router', async (t) => {
  const { said } = await update('haproxy-v2', `data.port=${await startBackend('other')}`, ...stages);
  t.regex(said, /has not loaded revision.*rollout-failed/);
  await settles();
  // HAProxy pauses its listeners while it tries to bind the port, so the first router may refuse connections.
  await berlin.answersUntil('second green berlin');
  t.deepEqual(await paris.answersUntil('first green orly'), []);
  t.is(paris.reloads(), 3);
});

step('a bad template is taken back, and a retry renders the corrected one', async (t) => {
  berlin.writeTemplate({ '\nbackend app': '\nbackend app\n  http-request deny' });
  await berlin.restartAgent();
  await reports(/rendered again on the router: health check failed.*403/);
  t.deepEqual(await berlin.answersUntil('second green berlin'), ['403']);
  berlin.writeTemplate({ 'X-Site ': 'X-Site new-' });
  const { code, said } = await quorate('routers', 'retry', 'berlin');
  t.is(code, 0, said);
  t.deepEqual(await berlin.answersUntil('second green new-berlin'), ['second green berlin']);
});

step('a dead TLS listener is unhealthy, and a retry reloads the correct file', async (t) => {
  await paris.runEdited('frontend web', 'frontend web\n  disabled');
  await reports(/connect to 127.0.0.2/);
  t.regex((await quorate('routers', 'retry', 'paris')).said, /applied by paris/);
  await paris.answersUntil('first green orly');
});

step("site-config refuses HAProxy's usual file, which has the key below the certificate", (t) => {
  t.throws(() => berlin.config('combined', 'first'), { message: /combined\.crt also holds a key/ });
});

step('an expired certificate is taken back', async (t) => {
  t.regex((await apply([berlin.config('expired', 'second')], '--wait')).said, /certificate has expired/);
  t.like(await apply([berlin.config('second')], '--wait'), { code: 0 });
  await berlin.answersUntil('second green new-berlin');
});

step('a dead HAProxy starts with the change that it could not reload', async (t) => {
  await paris.stopHaproxy();
  await reports(/"healthy": ?false/);
  const { code, said } = await quorate('routers', 'retry', 'paris', '--wait-timeout', '1h');
  t.deepEqual([code, said.includes('still unhealthy: paris')], [1, true], said);
  t.regex((await update('paris', 'data.name=fixed', '--wait')).said, /the program is down/);
  // Without the agent, only the files on disk can bring the change.
  await paris.stopAgent();
  await paris.startHaproxy();
  await paris.answersUntil('first green fixed');
  await paris.restartAgent();
  await settles();
});

step('a router that loses its configs keeps serving', async (t) => {
  const reloads = berlin.reloads();
  t.like(await apply(['{ kind: router, name: berlin, spec: { configs: [] } }'], '--wait'), { code: 0 });
  t.deepEqual(await berlin.answersUntil('second green new-berlin'), []);
  t.is(berlin.reloads(), reloads);
});
