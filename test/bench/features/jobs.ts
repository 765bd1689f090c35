/** The jobs of each interface. They run in this order, on one fleet. */
import { appendFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { allRouters } from '../../../console/client/read-routers.js';
import { formatPosition } from '../../../messaging/wire/position.js';
import { fleetRouterId } from '../../support/fleet.js';
import { quorateMain, type RunningProcess } from '../../support/process.js';
import type { Random } from '../../support/random.js';
import { eventually } from '../../support/wait.js';
import { type Scene, timeoutMs } from '../folders/scene.js';
import { openPseudoTerminal } from '../pseudo-terminal.js';
import type { Meter } from './meter.js';
import { drawnFleet, drawnText } from './site-files.js';

export interface Bench extends Scene {
  readonly meter: Meter;
  readonly random: Random;
  readonly sites: number;
}

const staged = '--stages 1,25%,100% --bake 1s --wait --yes';
const site = fleetRouterId(1);

export async function setUp({ meter, random, sites, write }: Bench): Promise<void> {
  for (const [name, text] of Object.entries(drawnFleet(random, sites))) write(`fleet/${name}`, text);
  await meter.command('apply -f fleet --applyset fleet --yes', { job: 'apply, the whole fleet' });
}

async function newestChange({ cluster }: Bench): Promise<string> {
  const { changes, position } = await cluster.api.request('model.history', { limit: 1 });
  return formatPosition(changes[0]?.position ?? position);
}

export async function writeByCommands(bench: Bench): Promise<void> {
  const { meter, random, sites, write } = bench;
  const apply = `apply -f fleet --applyset fleet --prune ${staged}`;
  await meter.repeated([apply], { job: 'apply, no change' });
  write('fleet/shared.conf', drawnText(random, 40));
  await meter.repeated(['diff -f fleet'], { job: 'diff, a shared config', code: 1 });
  await meter.command(apply, { job: 'apply, a shared config' });
  await meter.repeated(['diff -f fleet --routers']);
  write('fleet/sites.yaml', drawnFleet(random, sites)['sites.yaml'] ?? '');
  await meter.repeated([`${apply} --dry-run`], { job: 'apply --dry-run, every site' });
  await meter.command(apply, { job: 'apply, every site' });
  await meter.command(`model undo ${await newestChange(bench)} ${staged}`, { job: 'model undo, every site' });
  write('fleet/shared.conf', drawnText(random, 40));
  await meter.command(`apply -f fleet/shared.yaml ${staged} --until-stage 1`, { job: 'apply --until-stage 1' });
  await meter.command('rollout resume --until-stage 2', { job: 'rollout resume' });
  await meter.command('rollout abort --yes', { job: 'rollout abort' });
}

/** The repetitions add to the history, so these jobs come after those that read it. */
export async function editByCommands({ meter }: Bench): Promise<void> {
  const updates = ['deny', 'allow'].map((text) => `model update config ${site} --set data.text=${text} --wait`);
  await meter.repeated(updates, { job: 'model update, one site, twice' });
  await meter.repeated(['model create service --name one', 'model delete service one --yes'], {
    job: 'model create and model delete',
  });
}

export async function readByCommands({ meter }: Bench): Promise<void> {
  for (const line of [
    'status',
    'members',
    'routers',
    'routers -l region=north',
    'routers configs',
    'routers inspect agent',
    'routers retry',
    'rollout status',
    'incidents',
    'events --since 1h --no-follow',
    'model list config',
    'model get config web',
    'model history',
    `model history router ${site}`,
    `model diff config ${site}`,
    'export --file all.json',
    'export --file all.yaml',
    'verify',
  ])
    await meter.repeated([line]);
  await meter.command('support-bundle');
}

export async function browseConsole(bench: Bench): Promise<void> {
  const { meter, cluster } = bench;
  const terminal = await openPseudoTerminal({ columns: 120, rows: 40 });
  const shows = (text: RegExp) => terminal.whenShown((screen) => text.test(screen), timeoutMs);
  terminal.start([process.execPath, quorateMain, 'console', '--nats', cluster.natsUrl, '--cluster', cluster.name]);
  const pid = await terminal.pid();
  await meter.running('console', 'start', pid, () => shows(/agent +● online/));
  const screens: readonly (readonly [job: string, command: string, shown: RegExp])[] = [
    ['routers', 'routers', /› Routers.*● online/s],
    ['a site', 'inspect agent', /The site answered/],
    ['configs', 'configs', /› Model.*site\.v1/s],
    ['changes', 'changes', /› Changes.*updated/s],
    ['rollout', 'rollout', /› Rollout.*Details/s],
    ['history', 'history', /› History.*(info|ok) /s],
    ['the plan of an undo', `undo ${await newestChange(bench)}`, /Type "undo|Stages/],
  ];
  for (const [job, command, shown] of screens) {
    terminal.press(`:${command}`);
    await shows(/▸ .* /);
    await meter.running('console', job, pid, () => {
      terminal.press('Enter');
      return shows(shown);
    });
  }
  await terminal.end();
}

export async function requestByClient({ meter, cluster: { api }, sites, random }: Bench): Promise<void> {
  const ids = Array.from({ length: sites }, (_, at) => fleetRouterId(at));
  const forEachSite = async (work: (id: string) => Promise<unknown>): Promise<void> => {
    const left = ids.values();
    const worker = async (): Promise<void> => {
      for (const id of left) await work(id);
    };
    await Promise.all(Array.from({ length: 64 }, worker));
  };
  const read = (job: string, work: () => Promise<unknown>) => meter.runningRepeatedly('client', job, process.pid, work);
  await read('model.get, every site', () => forEachSite((id) => api.request('model.get', { kind: 'config', id })));
  await read('routers.list, every site', () => allRouters(api));
  // The routers' reports are part of the leader's work, and would otherwise count towards the next job.
  const isApplied = async () => (await api.request('routers.rollout', {})).counts.pending === 0;
  await meter.running('client', 'model.update, every site, until they run it', process.pid, async () => {
    await forEachSite((id) =>
      api.request('model.update', { kind: 'config', id, patch: { spec: { data: { text: drawnText(random, 40) } } } }),
    );
    await eventually(isApplied, { what: 'the routers to apply the updates', timeoutMs, intervalMs: 1_000 });
  });
}

export async function driveAgent(
  { meter, cluster: { api }, cwd, quorate }: Bench,
  agent: RunningProcess,
): Promise<void> {
  const reloads = (): number => agent.logs().split('and reloaded').length;
  const measure = (job: string, cause: () => Promise<unknown>) =>
    meter.running('agent', job, agent.pid, async () => {
      const before = reloads();
      await cause();
      await eventually(() => reloads() > before, { what: 'the reload', timeoutMs });
    });
  appendFileSync(path.join(cwd, 'fleet/conf.d/1/1.conf'), 'deny all;\n');
  await measure('one line of its folder', () => quorate('apply -f fleet/agent.yaml --applyset fleet'));
  writeFileSync(path.join(cwd, 'site.d/2/2.conf'), 'by hand\n');
  await eventually(() => agent.logs().includes('router.drift.began'), { what: 'the drift', timeoutMs });
  await meter.running('agent', 'an inspection', agent.pid, () => api.request('routers.inspect', { router: 'agent' }));
  await measure('a retry', () => api.request('routers.retry', { routers: ['agent'] }));
}
