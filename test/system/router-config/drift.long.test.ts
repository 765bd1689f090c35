/** Follows reports of drift and of a lost config through a real controller to the commands that show them. */
import test, { type ExecutionContext } from 'ava';
import { routerTrouble } from '../../../console/tui/state/lists/trouble.js';
import { connectRouter } from '../../../messaging/clients/router/client.js';
import type { RenderingHandler } from '../../../messaging/clients/router/config/config-handler.js';
import { startCluster } from '../../../messaging/testing/index.js';
import { checkoutRoot } from '../../support/checkout.js';
import { quorateOn } from '../../support/cli.js';
import { findTool, startTerminal } from '../../support/tmux.js';
import { eventually } from '../../support/wait.js';

const cluster = await startCluster({
  controllers: 1,
  model: [{ kind: 'configType', name: 'site.v1', spec: { schema: { type: 'object' } } }],
});
const { api } = cluster;
test.after.always(() => cluster.close());

const { servers, cluster: name } = cluster.routerOptions('a');
const quorate = quorateOn({ natsUrl: servers[0] ?? '', name });
const troubleOf = async (id: string) =>
  (await api.request('routers.list', {})).routers.filter((each) => each.id === id).map(routerTrouble)[0];

async function reasonOf(code: string) {
  const reasons: { code: string }[] = JSON.parse((await quorate('status --json')).stdout).health.reasons;
  return reasons.find((each) => each.code === code);
}

/** Starts a router without a health check, and returns the state of its file. */
async function start(t: ExecutionContext, id: string) {
  await api.request('model.create', { kind: 'config', id, name: id, spec: { type: 'site.v1', data: {} } });
  await api.request('model.create', { kind: 'router', id, name: id, spec: { configs: [id] } });
  const file = { isEdited: false, hasOtherWriter: false };
  const handler: RenderingHandler = {
    apply() {
      file.isEdited = file.hasOtherWriter;
    },
    rendering: {
      fingerprint: async () => (file.isEdited ? 'rendered' : undefined),
      editsFolder: '/data/edits',
      drift: async () => (file.isEdited ? ['/etc/site'] : []),
    },
    healthIntervalMs: 50,
    probationMs: 50,
  };
  const router = await connectRouter(cluster.routerOptions(id));
  t.teardown(() => router.close());
  router.onConfig('site.v1', handler);
  await cluster.settled({ except: ['a', 'b', 'c'].filter((other) => other !== id) });
  return file;
}

test.serial('drift is shown, and a retry succeeds only when it is gone', async (t) => {
  const file = await start(t, 'a');
  Object.assign(file, { isEdited: true, hasOtherWriter: true });
  t.like(await eventually(() => reasonOf('routers-drifted'), { what: 'drift' }), {
    level: 'warn',
    sentence: '1 router has files that were changed or deleted outside the agent (a: /etc/site).',
  });
  t.regex((await quorate('routers --offline')).stdout, /1 drifted.*drift: \/etc\/site/s);
  t.is(await troubleOf('a'), 'warn');
  t.regex((await quorate('routers configs a')).stdout, /changed by hand\)\tunknown/);
  t.regex((await quorate('routers retry a --wait-timeout 500ms')).stderr, /still reported drift .*a: \/etc\/site/s);

  file.hasOtherWriter = false;
  t.regex((await quorate('routers retry')).stdout, /applied by a; the drift is gone/);
  t.false(file.isEdited);
  t.regex((await quorate('routers configs a')).stdout, /\tcurrent/);
});

test.serial('a router without its config is not serving, until it gets one or is disabled', async (t) => {
  await start(t, 'b');
  for (const remedy of ['configs=[b]', 'disabled=true']) {
    await quorate('model update router b --set configs=[]');
    t.like(await eventually(() => reasonOf('routers-not-serving'), { what: 'the lost config' }), {
      level: 'bad',
      sentence: '1 router is not serving (b: no config of type site.v1).',
    });
    t.regex((await quorate('routers --offline')).stdout, /1 not serving.*not serving: site.v1/s);
    t.is(await troubleOf('b'), 'bad');
    t.is((await quorate(`model update router b --set ${remedy}`)).code, 0);
    await eventually(async () => !(await reasonOf('routers-not-serving')), { what: 'the remedy' });
  }
});

const inTerminal = findTool('tmux') === undefined ? test.serial.skip : test.serial;

inTerminal('a retry says where an edit is kept, and does not stop a script in a terminal', async (t) => {
  const file = await start(t, 'c');
  file.isEdited = true;
  await eventually(() => reasonOf('routers-drifted'), { what: 'drift' });
  const words = `routers retry --nats ${servers[0]} --cluster ${name}`.split(' ');
  // When the command ends, tmux scrolls the first line away.
  const belowFirstLine = ['sh', '-c', 'echo; exec "$@"', 'sh'];
  const terminal = await startTerminal([
    ...belowFirstLine,
    process.execPath,
    `${checkoutRoot}/dist/packed/quorate.js`,
    ...words,
  ]);
  await terminal.waitForText(/c will replace.*\/data\/edits/s);
  t.is(await terminal.waitForExit(), 0);
  t.false(file.isEdited);
  file.isEdited = true;
  await eventually(async () => (await quorate('routers --json')).stdout.includes('"drift"'), { what: 'new drift' });
  t.deepEqual(JSON.parse((await quorate('routers retry --json')).stdout), {
    applied: ['c'],
    edits: [{ router: 'c', files: ['/etc/site'], count: 1, keptIn: ['/data/edits'] }],
    warnings: ['c will replace the changes made by hand to /etc/site; it keeps edited contents in /data/edits'],
  });
});
