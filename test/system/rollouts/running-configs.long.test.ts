/** `--message` and `quorate routers configs`, with a real controller and real routers. */
import path from 'node:path';
import ava from 'ava';
import { connectRouter, type RouterClient } from '../../../messaging/index.js';
import type { RunningConfig } from '../../../messaging/wire/schemas/running-configs.js';
import { callQuorate, callWorkflow, quorateOn } from '../../support/cli.js';
import { startCluster } from '../../support/cluster.js';
import { scenario } from '../../support/shared-setup.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';
import { fileOf } from './policy-fleet.js';

const step = scenario(ava.serial);
const cluster = await startCluster({ controllers: 1 });
const target = ['--nats', cluster.natsUrl, '--cluster', cluster.name];
const ids = ['a', 'b', 'c'];
const routers = new Map<string, RouterClient>();
/** `ROUTER TEXT` for each template with which that router's program fails its health check. */
const harmful = new Set<string>();
const running = new Map<string, unknown>();
const sent: string[] = [];
const snapshot = path.join(temporaryDirectory('snapshot'), 'early.snapshot');
ava.after.always(() => Promise.all([...routers.values()].map((each) => each.close())).then(() => cluster.end()));

const quorate = quorateOn(cluster, { timeoutMs: 120_000 });
const filesWith = (text: string) =>
  fileOf(
    '{kind: configType, name: web.v1, spec: {schema: {}}}',
    '{kind: configType, name: site.v1, spec: {schema: {}}}',
    `{kind: config, name: web, spec: {type: web.v1, data: {text: ${text}}}}`,
    ...ids.flatMap((id) => [
      `{kind: config, name: site-${id}, spec: {type: site.v1, data: {name: ${id}}}}`,
      `{kind: router, id: ${id}, name: shop-${id}, spec: {configs: [web, site-${id}]}}`,
    ]),
  );
const apply = (text: string, message: string, ...flags: string[]) =>
  quorate('apply', '--message', message, ...flags, '-f', filesWith(text));
const webFile = (text: string) => fileOf(`{kind: config, name: web, spec: {type: web.v1, data: {text: ${text}}}}`);
const diff = (file: string, ...flags: string[]) => quorate('diff', '--routers', '-f', file, ...flags);

async function connect(id: string): Promise<void> {
  const dataDirectory = temporaryDirectory(id);
  const router = await connectRouter({
    cluster: cluster.name,
    servers: [cluster.natsUrl],
    id,
    dataDirectory,
    scope: id === 'a' ? 'whole' : 'own',
  });
  routers.set(id, router);
  router.onConfig('web.v1', {
    apply(data) {
      if (harmful.has(`${id} ${data?.['text']}`)) throw new Error('refused');
      running.set(id, data?.['text']);
    },
    probationMs: 0,
  });
  if (id !== 'c') router.onConfig('site.v1', { apply() {} });
  await router.whenLive();
}

const lineOf = ({ state, change, routers, reportedMsAgo }: RunningConfig): string =>
  `${routers.join('')} ${state} ${typeof change === 'string' ? change : change.message}${reportedMsAgo ? ' offline' : ''}`;

async function shows(expected: string, type = 'web.v1'): Promise<string> {
  let found = '';
  const isShown = async () => {
    const { configs } = JSON.parse((await quorate('routers', 'configs', '--json')).stdout) as {
      configs: RunningConfig[];
    };
    found = configs
      .filter((row) => row.type === type)
      .map(lineOf)
      .join(', ');
    return found === expected;
  };
  await eventually(isShown, { what: expected, show: () => found });
  return found;
}

step('the message is in the history, cut to one line, and is sent to no router', async (t) => {
  const isRaised = async () =>
    (await cluster.api.request('status.get', {}, { node: 'leader' })).gates.includes('change-messages');
  await eventually(isRaised, { what: 'the gate' });
  const isForRouters = (subject: string): boolean => /entityChange|router/.test(subject) && !subject.includes('.api.');
  cluster.connection.subscribe('>', {
    callback: (_error, message) => void (isForRouters(message.subject) && sent.push(message.string())),
  });
  await connect('a');
  await connect('b');
  t.like(await apply('one', 'first', '--wait'), { code: 0 });
  await shows('ab current first, c unknown unknown');
  await connect('c');
  await shows('abc current first');
  const long = await quorate(
    'model',
    'create',
    'service',
    '--name',
    's',
    '--message',
    `\u001b[2J${'é'.repeat(200)}\nmore`,
  );
  t.regex(long.stderr, /the message is cut/);
  const history = await quorate('model', 'history');
  t.regex(history.stdout, /"\S+\[2Jé{98}" created service s\n.*"first" created/);
  t.false(history.stdout.includes('\u001b'));
  t.regex((await apply('one', 'again')).stdout, /9 unchanged/);
  t.true(sent.some((each) => each.includes('site-a')));
  t.false(sent.some((each) => each.includes('"first"')));
  t.like(await quorate('snapshot', 'save', snapshot), { code: 0 });
  t.regex((await callQuorate(['model', 'history', '--from', snapshot])).stdout, /"first"/);
});

step('a tag does not count as a change of the data, and one router lists its own configs', async (t) => {
  t.like(await quorate('model', 'update', 'config', 'web', '--tag', 'x=y', '--message', 'tag', '--wait'), { code: 0 });
  await shows('abc current first');
  t.regex(
    (await quorate('routers', 'configs')).stdout,
    /^site\.v1 \(sites\)\tr\d+@1\t.*\tfirst\tcurrent\t3: a, b, c$/m,
  );
  t.regex((await quorate('routers', 'configs', 'shop-b')).stdout, /^site-b\t.*first\tcurrent\nweb\t/m);
  t.like(await quorate('routers', 'configs', 'shop'), { code: 1 });
});

step('`diff --routers` succeeds only if the files concern a router, and all are current', async (t) => {
  await apply('one', 'untagged', '--wait');
  t.like(await diff(webFile('one')), { code: 0, stdout: '3 of 3 routers are current and not unhealthy.\n' });
  const whole = await diff(filesWith('one'), '--json');
  t.is(whole.code, 0);
  t.like(JSON.parse(whole.stdout).running, { count: 3, current: 3, differing: [], unknown: [] });
  const unwritten = await diff(webFile('next'));
  t.is(unwritten.code, 1);
  t.regex(unwritten.stdout, /^ {2}a {2}web: the model differs from the files$/m);
  t.like(await diff(fileOf('{kind: service, name: s}')), { code: 1 });
  t.like(await diff('missing.yaml'), { code: 2 });
});

step('a rollout shows who has the staged data, and an abort returns them to the earlier change', async (t) => {
  t.like(await apply('two', 'second', '--stages', '@a,100%', '--bake', '10ms', '--until-stage', '1'), { code: 0 });
  await shows('bc current first, a staged second');
  t.regex((await quorate('rollout', 'status')).stdout, /Message: "second"/);
  await quorate('rollout', 'abort');
  await shows('abc current first');
});

step('a router that does not follow an undo shows the withdrawn change', async (t) => {
  await apply('two', 'second-try', '--stages', '@a,100%', '--bake', '10ms', '--until-stage', '1');
  harmful.add('a one');
  await quorate('rollout', 'abort');
  await eventually(async () => (await quorate('routers')).stdout.includes('rejected'), { what: 'the rejection' });
  t.is(running.get('a'), 'two');
  await shows('bc current first, a gone-back second-try');
  harmful.clear();
});

step('an offline router shows its last report, and one that rejects shows what it kept', async (t) => {
  t.like(await apply('three', 'third', '--wait'), { code: 0 });
  await routers.get('c')?.close();
  await shows('ab current third, c current third offline');
  harmful.add('b four');
  const offline = await diff(webFile('three'));
  t.is(offline.code, 0);
  t.regex(offline.stdout, /^ {2}c \(offline, reported .* ago\)$/m);
  await apply('four', 'fourth');
  await shows('a current fourth, c not-received third offline, b gone-back third');
  t.regex((await quorate('routers', 'configs')).stdout, /third\tnot yet received\t1 \(\S+ ?\S* offline\): c\tr\d+@1$/m);
  const lacking = await diff(webFile('four'));
  t.is(lacking.code, 1);
  t.regex(
    lacking.stdout,
    /^ {2}b {2}web: lacks \S+ "fourth" \(gone back: .*refused.*\n {2}c \(offline.*not yet received/m,
  );
});

step('a router that has not followed a move to another config is listed under the one that it runs', async (t) => {
  await quorate('apply', '-f', fileOf('{kind: config, name: other, spec: {type: web.v1, data: {text: other}}}'));
  await quorate('model', 'update', 'router', 'c', '--set', 'configs=[other]');
  t.regex((await quorate('routers', 'configs', 'c')).stdout, /^web\t.*third\tnot yet received/m);
  await quorate('model', 'update', 'router', 'c', '--set', 'configs=[web,site-c]');
});

step('the undo after a rejection does not pass for the change', async (t) => {
  harmful.add('a bad');
  t.like(await apply('bad', 'risky 👩‍💻 ⚠️', '--undo-on-reject'), { code: 1 });
  t.regex(
    (await quorate('model', 'history')).stdout,
    /\[undo of r\d+@1\] "Undo: risky 👩\u200d?💻 ⚠\ufe0f?".*\n.*"risky/,
  );
});

step('after a restore, the history proves no change, and the old report of an offline router no state', async (t) => {
  t.timeout(120_000);
  const restored = await callWorkflow(['restore', snapshot, '--yes', '--i-understand', cluster.name, ...target]);
  t.is(restored.code, 0, restored.stderr);
  await shows('ab current unknown, c unknown unknown offline');
  t.like(JSON.parse((await diff(webFile('one'), '--json')).stdout).running, { current: 2, unknown: [{ id: 'c' }] });
  await apply('five', 'fifth');
  await shows('ab current fifth, c unknown unknown offline');
});
