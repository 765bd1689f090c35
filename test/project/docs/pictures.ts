/**
 * `npm run docs -- --pictures`: takes the screenshots in docs/pictures. The console runs in a real terminal, against
 * real controllers and routers.
 */
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { createModel, demoDrafts } from '../../../console/demo/model-data.js';
import type { ApiClient } from '../../../messaging/index.js';
import { checkoutRoot } from '../../support/checkout.js';
import { startCluster, type TestCluster } from '../../support/cluster.js';
import { quorateMain, startQuorate } from '../../support/process.js';
import { startTerminal, type Terminal } from '../../support/tmux.js';
import { eventually } from '../../support/wait.js';
import { confirm } from '../../ui/console/operator.js';
import { renderSvg } from './svg.js';

const columns = 120;
const rows = 36;
/** Generous, because the pictures may be taken on a slow machine. */
const patienceMs = 120_000;
const folder = path.join(checkoutRoot, 'docs', 'pictures');
/** How long the load runs before the first picture. The console shows the rates of the last minute. */
const loadMs = 50_000;
/** A fixed path, because the data directories appear in the pictures and must not depend on the machine. */
const dataFolder = '/tmp/quorate-pictures';
const routers = ['edge-berlin-1', 'edge-lagos-1', 'edge-osaka-1', 'edge-quito-1', 'edge-tromso-1'];

function directoryOf(id: string): string {
  const directory = path.join(dataFolder, id);
  mkdirSync(directory, { recursive: true });
  return directory;
}

export async function takePictures(): Promise<void> {
  mkdirSync(folder, { recursive: true });
  rmSync(dataFolder, { recursive: true, force: true });
  const cluster = await startCluster({ timing: 'shipped', name: 'demo', joined: true, directoryOf });
  await Promise.all(routers.map((id) => cluster.startRouter(id)));
  const stop = new AbortController();
  await createModel(cluster.api, demoDrafts(routers), stop.signal);
  const pace = { pauseMs: 250 };
  const working = work(cluster.api, pace, stop.signal);
  const terminal = await openConsole(cluster.natsUrl);
  try {
    await terminal.waitForText('5 of 5 online', patienceMs);
    await sleep(loadMs);
    pace.pauseMs = 3_000;
    // On a busy machine, n2 may have been elected already.
    if ((await cluster.leader()) === 'n2') await cluster.transfer('n1');
    await cluster.transfer('n2');
    await cluster.restart('edge-osaka-1');
    await eventually(() => allInSync(cluster.api), { what: 'all routers to be in sync', timeoutMs: patienceMs });
    await terminal.waitForText('5 in sync', patienceMs);
    await sleep(loadMs / 10);
    await take(terminal, 'overview', 'The overview: health in one line, controllers, rates, routers and events');

    await takeScreens(terminal);

    await takeSite(cluster, terminal);

    await cluster.startBlank('n4');
    await command(terminal, 'join n4');
    await passedChecks(terminal);
    const planned = 'Joining a controller: each check with its answer, what will change, and a typed confirmation';
    await take(terminal, 'join', planned);
    await startJoin(terminal);
    await terminal.waitForText('Done in cluster', patienceMs);
    await sleep(loadMs / 20);
    await take(
      terminal,
      'joined',
      'The controller has joined: each step, and what was verified before success was said',
    );
    await terminal.sendKeys('Escape');

    await cluster.kill(await cluster.leader());
    await terminal.waitForText('DEGRADED', patienceMs);
    await sleep(loadMs / 20);
    const killed = 'The leader was killed: another one leads, and the first line says what is left and what to do';
    await take(terminal, 'leader-killed', killed);
    await terminal.sendKeys('7');
    await terminal.waitForText('worst first', patienceMs);
    await take(terminal, 'attention', 'What needs attention, with the keys that fix it');
    await terminal.type('0/incident');
    await terminal.waitForText('was elected; writes waited', patienceMs);
    await terminal.sendKeys('Enter');
    await sleep(1_500);
    await take(terminal, 'history', 'What happened: the incident, its cause, and the events that belong to it');
  } finally {
    stop.abort();
    await working;
    await terminal.kill();
    await cluster.end();
  }
}

/** An agent with two programs: one is down, and the folder of the other has an edit and a foreign file. */
async function takeSite({ api, natsUrl, name }: TestCluster, terminal: Terminal): Promise<void> {
  const cwd = directoryOf('shop');
  const at = (file: string): string => path.join(cwd, file);
  const health = 'test -e till.pid || { echo "the till is not running"; exit 1; }';
  const apply = {
    till: { file: at('till.conf'), field: 'text', reload: 'touch till.pid', health, probation: '0s' },
    signs: { folder: at('signs'), field: 'files', reload: 'true', health: 'true', probation: '0s' },
  };
  writeFileSync(at('agent.json'), JSON.stringify({ router: { id: 'shop', dataDir: 'data', apply } }));
  const data = { till: { text: 'currency EUR\n' }, signs: { files: { 'door.txt': 'Open from 9 to 18\n' } } };
  for (const [id, value] of Object.entries(data)) {
    await api.request('model.create', { kind: 'configType', id, name: id, spec: { schema: {} } });
    await api.request('model.create', { kind: 'config', id, name: id, spec: { type: id, data: value } });
  }
  const router = { kind: 'router', id: 'shop' };
  await api.request('model.create', { ...router, name: 'shop', spec: { configs: Object.keys(data) } });
  const agent = await startQuorate(['router', '--config', 'agent.json', '--nats', natsUrl, '--cluster', name], { cwd });
  await terminal.type(':inspect shop');
  await terminal.waitForText('Inspect shop', patienceMs);
  await terminal.sendKeys('Enter');
  await terminal.waitForText(/(applied +● healthy.*){4}/su, patienceMs);
  rmSync(at('till.pid'));
  writeFileSync(at('signs/door.txt'), 'Open from 9 to 20\n');
  writeFileSync(at('signs/sale.txt'), 'Half price\n');
  await terminal.waitForText(/failing since.*Edited/su, patienceMs);
  await take(terminal, 'site', "An agent's answer: a program that is down, an edit by hand, and a foreign file");
  await terminal.sendKeys('Escape');
  await agent.stop();
  await api.request('model.delete', router);
}

/** Reruns the checks of the join until they pass. On a busy machine, a latency check may fail briefly. */
async function passedChecks(terminal: Terminal): Promise<void> {
  for (;;) {
    const screen = await terminal.waitForText(/Type "join n4"|A check failed/u, patienceMs);
    if (screen.includes('Type "join n4"')) return;
    await terminal.sendKeys('r');
    await sleep(2_000);
  }
}

async function startJoin(terminal: Terminal): Promise<void> {
  for (;;) {
    await passedChecks(terminal);
    await confirm(terminal, 'join n4');
    const screen = await terminal.waitForText(/was refused|Steps/u, patienceMs);
    if (screen.includes('Steps')) return;
    await terminal.sendKeys('r');
    await sleep(2_000);
  }
}

interface ScreenPicture {
  readonly name: string;
  readonly keys: readonly string[];
  /** Text that appears once the screen is complete. */
  readonly shown: string | RegExp;
  readonly description: string;
}

/** The screens, each with the keys that lead to it from the overview. */
const screens: readonly ScreenPicture[] = [
  {
    name: 'controllers',
    keys: ['2'],
    shown: 'according to n2',
    description: 'The controllers, with what the leader knows of each',
  },
  {
    name: 'controller',
    keys: ['2', 'j', 'Enter'],
    shown: 'Followers',
    description: 'One controller: its Raft state, its followers, rates, storage and backups',
  },
  { name: 'routers', keys: ['3'], shown: 'in sync', description: 'The routers, and how far each is with the model' },
  {
    name: 'router',
    keys: ['3', 'j', 'Enter'],
    shown: 'List of controllers',
    description: 'One router: where its copy of the model stands, its list of controllers, what it counted',
  },
  { name: 'model', keys: ['4', 'Tab'], shown: 'billing', description: 'The model by kind' },
  { name: 'entity', keys: ['4', 'Enter'], shown: 'spec:', description: 'One entity as YAML; e opens it in an editor' },
  { name: 'events', keys: ['5'], shown: 'kept, newest first', description: 'What happens, as it happens' },
  { name: 'operations', keys: ['6'], shown: 'transfer leadership to n2', description: 'Operations that ran' },
  {
    name: 'operation',
    keys: ['6', 'Enter'],
    shown: 'Verified',
    description: 'One operation: its steps, what verified it, its checks',
  },
  { name: 'metrics', keys: ['8', 't', 't'], shown: 'the last minute', description: 'What was measured, over a minute' },
  {
    name: 'backups',
    keys: ['9'],
    shown: '.snapshot',
    description: 'When each controller writes backups, and the snapshots that are there',
  },
  {
    name: 'hosts',
    keys: ['H'],
    shown: 'Host of n1',
    description: 'The hosts: NATS server, free disk, certificates and backups',
  },
  { name: 'log', keys: ['2', 'L'], shown: 'following', description: 'The newest lines of the log of a controller' },
  {
    name: 'palette',
    keys: [':', 't', 'r'],
    shown: 'Transfer leadership',
    description: 'Run a command: type a few of its letters',
  },
  { name: 'help', keys: ['?'], shown: 'Keys on this screen', description: 'The keys that work here' },
];

async function takeScreens(terminal: Terminal): Promise<void> {
  await terminal.type(':snapshot n2');
  await terminal.waitForText('Take a snapshot on n2', patienceMs);
  await terminal.sendKeys('Enter');
  for (const { name, keys, shown, description } of screens) {
    await terminal.sendKeys('Escape', '1');
    await terminal.waitForText('› Overview', patienceMs);
    for (const key of keys) {
      await terminal.sendKeys(key);
      await sleep(300);
    }
    await terminal.waitForText(shown, patienceMs);
    await sleep(1_500);
    await take(terminal, name, description);
    await terminal.sendKeys('Escape');
  }
  await terminal.sendKeys('Escape', '1');
}

/**
 * Runs a palette command. Enter is sent separately, because the console would otherwise treat it as part of the text.
 */
async function command(terminal: Terminal, words: string): Promise<void> {
  await terminal.type(`:${words}`);
  await terminal.waitForText('...', patienceMs);
  await terminal.sendKeys('Enter');
}

async function openConsole(natsUrl: string): Promise<Terminal> {
  return startTerminal(
    [
      process.execPath,
      quorateMain,
      'console',
      '--nats',
      natsUrl,
      '--cluster',
      'demo',
      '--as',
      'alice',
      '--theme',
      'dark',
    ],
    { columns, rows, env: { COLORTERM: 'truecolor', FORCE_COLOR: '3', USER: 'alice' } },
  );
}

async function take(terminal: Terminal, name: string, description: string): Promise<void> {
  const captured = await terminal.captureWithEscapes();
  const title = 'quorate console';
  writeFileSync(path.join(folder, `${name}.svg`), renderSvg(captured, { columns, rows, title, description }));
}

/**
 * Generates activity for the pictures: writes at a rate that rises and falls, some of which cause interesting events.
 */
async function work(api: ApiClient, pace: { readonly pauseMs: number }, signal: AbortSignal): Promise<void> {
  for (let turn = 0; !signal.aborted; turn += 1) {
    await change(api, turn).catch(() => undefined);
    const pauseMs = pace.pauseMs * (1 + 0.8 * Math.sin(performance.now() / 3_500));
    await sleep(pauseMs, undefined, { signal }).catch(() => undefined);
  }
}

async function allInSync(api: ApiClient): Promise<boolean> {
  const answer = await api.request('routers.list', {});
  return answer.routers.length === routers.length && answer.routers.every(({ online, inSync }) => online && inSync);
}

async function change(api: ApiClient, turn: number): Promise<void> {
  const tags = { turn: String(turn) };
  const visitor = `visitor-${100 + Math.floor(turn / 5)}`;
  switch (turn % 5) {
    case 0:
      await api.request('model.create', { kind: 'identity', id: visitor, name: visitor, tags });
      return;
    case 1:
      await api.request('model.update', { kind: 'service', id: turn % 2 === 0 ? 'billing' : 'video', patch: { tags } });
      return;
    case 2:
      await api.request('model.update', { kind: 'policy', id: 'staff-dial', patch: { tags } });
      return;
    case 3:
      await api.request('model.update', { kind: 'router', id: routers[turn % routers.length] ?? '', patch: { tags } });
      return;
    default:
      await api.request('model.delete', { kind: 'identity', id: visitor });
  }
}
