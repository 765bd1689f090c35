/** The workflows that change the cluster, through the command line and through the console. */
import { readFileSync } from 'node:fs';
import { typeRow } from '../../project/docs/console-tour.js';
import { quorateMain } from '../../support/process.js';
import { startTerminal } from '../../support/tmux.js';
import { timeoutMs } from '../folders/scene.js';
import type { Bench } from './jobs.js';
import type { Meter } from './meter.js';

export async function operateByCommands({ meter, cluster }: Bench): Promise<void> {
  await meter.command('snapshot save all.snapshot');
  await meter.with({ flags: [] }).command('snapshot verify all.snapshot');
  await meter.command('import all.json --yes', { job: 'import, no change' });
  await Promise.all([cluster.startBlank('n4'), cluster.startBlank('n5')]);
  const [follower] = await cluster.followers();
  for (const words of [
    'join n4',
    'demote n4',
    'promote n4',
    'replace n4 n5 --i-understand n4',
    'remove n5 --i-understand n5',
    `transfer ${follower}`,
  ])
    await meter.command(`members ${words} --yes`, { job: `members ${words.split(' ')[0]}` });
  await Promise.all([cluster.stop('n4'), cluster.stop('n5')]);
  await meter.command(`restore all.snapshot --yes --i-understand ${cluster.name}`, { job: 'restore' });
}

/** Each dialog is measured from its command to its verified end. */
async function runDialogs(
  { cluster, cwd }: Bench,
  meter: Meter,
  dialogs: readonly (readonly [command: string, confirmation: string])[],
): Promise<void> {
  const target = ['--nats', cluster.natsUrl, '--cluster', cluster.name];
  const terminal = await startTerminal([process.execPath, quorateMain, 'console', ...target], { cwd });
  await terminal.waitForText(/\bn\d\b/, timeoutMs);
  const shell = await terminal.display('#{pane_pid}');
  const pid = Number(readFileSync(`/proc/${shell}/task/${shell}/children`, 'utf8'));
  for (const [command, confirmation] of dialogs)
    await meter.running('console', command.split(' ')[0] ?? '', pid, () =>
      typeRow(terminal, [`:${command}`, confirmation, 'Esc'], ''),
    );
  await terminal.kill();
}

export async function operateByConsole(bench: Bench): Promise<void> {
  const { meter, cluster } = bench;
  await Promise.all([cluster.startBlank('n6'), cluster.startBlank('n7')]);
  const [follower] = await cluster.followers();
  await runDialogs(bench, meter, [
    ['join n6', 'join n6'],
    ['demote n6', 'demote n6'],
    ['promote n6', 'promote n6'],
    ['replace n6 n7', 'replace n6'],
    ['remove n7', 'remove n7'],
    [`transfer ${follower}`, `transfer ${follower}`],
    ['restore ./all.snapshot', `restore ${cluster.name}`],
  ]);
  await Promise.all([cluster.stop('n6'), cluster.stop('n7')]);
}

/** Kills the followers. Returns the former leader, and a meter that keeps measuring it. */
async function loseQuorum({ meter, cluster }: Bench) {
  await cluster.settles();
  const survivor = await cluster.leader();
  const pid = cluster.node(survivor).process?.pid;
  await Promise.all((await cluster.followers()).map((id) => cluster.kill(id)));
  await cluster.waitUntil((all) => all.get(survivor)?.raft?.role !== 'leader', 'the loss of the quorum');
  return { survivor, meter: meter.with({ leaderPid: () => pid }), confirmed: `--yes --i-understand ${survivor}` };
}

/** Leaves one voter. */
export async function recoverByCommands(bench: Bench): Promise<void> {
  const { survivor, meter, confirmed } = await loseQuorum(bench);
  await meter.command(`recover ${survivor} ${confirmed}`, { job: 'recover' });
  await meter.command(`migrate --rollback ${confirmed}`, { job: 'migrate --rollback' });
  await meter.command(`migrate ${confirmed}`, { job: 'migrate' });
}

/** Begins with one voter, and leaves it stopped. */
export async function recoverByConsole(bench: Bench): Promise<void> {
  const { cluster, quorate } = bench;
  await cluster.startBlank('n8');
  await quorate('members join n8 --yes');
  const { survivor, meter, confirmed } = await loseQuorum(bench);
  await runDialogs(bench, meter, [['recover', `recover ${survivor}`]]);
  await quorate(`migrate --rollback ${confirmed}`);
  await runDialogs(bench, meter, [['migrate', `migrate ${survivor}`]]);
  await cluster.stop(survivor);
  await meter
    .with({ flags: [] })
    .command(`doctor --data-dir ${cluster.node(survivor).dataDirectory}`, { job: 'doctor' });
}
