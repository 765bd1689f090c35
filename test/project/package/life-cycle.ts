/** Takes the installed command through the main workflows, and checks after each that a router gets the next write. */
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { parseFile, readExport } from '../../../console/model-files/export-file.js';
import { byText } from '../../../messaging/util/words.js';
import { steadyLeader } from '../../support/cluster.js';
import { isRefusedByCheck, type RunningProcess, tailOf } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { startTerminal } from '../../support/tmux.js';
import { eventually } from '../../support/wait.js';
import type { Installed } from './installed.js';

const waitMs = 90_000;

/** First start, a router, joins, a restart, a removal, a restore and the console. @throws if any step fails. */
export async function runCluster(installed: Installed, natsUrl: string): Promise<void> {
  const site = new Site(installed, natsUrl, 'journey');
  const voters = ['ctrl1', 'ctrl2', 'ctrl3'];
  await site.startController('ctrl1', '--bootstrap');
  await site.write('first');
  await Promise.all([site.startRouter(), site.startController('ctrl2'), site.startController('ctrl3')]);
  for (const id of ['ctrl2', 'ctrl3']) await site.run('members', 'join', id, '--yes');
  await site.routerHolds('first');

  await site.stop(voters);
  await Promise.all(voters.map((id) => site.startController(id)));
  await site.write('restarted');
  await site.run('snapshot', 'save', 'journey.snapshot');
  await site.run('members', 'remove', 'ctrl3', '--yes', '--i-understand', 'ctrl3');
  await site.write('lost');
  await site.routerHolds('first', 'lost', 'restarted');

  await site.run('restore', 'journey.snapshot', '--yes', '--i-understand', 'journey');
  await site.write('restored');
  await site.routerHolds('first', 'restarted', 'restored');
  await site.run('verify');
  await site.consoleShows('2 of 2 voters');
  await site.stop(['edge', ...voters]);
}

/** Migrates a standalone controller under its router. @throws if any step fails. */
export async function runMigration(installed: Installed, natsUrl: string): Promise<void> {
  const site = new Site(installed, natsUrl, 'alone');
  await site.startController('ctrl1', '--standalone');
  await site.write('before');
  await site.startRouter();
  await site.routerHolds('before');
  await site.run('migrate', '--yes', '--i-understand', 'ctrl1');
  await site.write('migrated');
  await site.routerHolds('before', 'migrated');
  await site.consoleShows('1 of 1 voter');
  await site.stop(['edge', 'ctrl1']);
}

/** The processes of one cluster, and its operator's shell. */
class Site {
  readonly #folder = temporaryDirectory('site');
  readonly #processes = new Map<string, RunningProcess>();
  readonly #target: readonly string[];
  private readonly installed: Installed;

  constructor(installed: Installed, natsUrl: string, cluster: string) {
    this.installed = installed;
    this.#target = ['--nats', natsUrl, '--cluster', cluster];
  }

  async #start(command: string, id: string, options: readonly string[]): Promise<void> {
    const args = [command, '--id', id, '--data-dir', path.join(this.#folder, id), ...options, ...this.#target];
    this.#processes.set(id, await this.installed.start(args, { name: id }));
  }

  startController(id: string, ...options: readonly string[]): Promise<void> {
    return this.#start('node', id, ['--http', 'off', ...steadyLeader, ...options]);
  }

  startRouter(): Promise<void> {
    return this.#start('router', 'edge', []);
  }

  async stop(ids: readonly string[]): Promise<void> {
    for (const id of ids) {
      const ended = await this.#processes.get(id)?.stop(waitMs);
      if (ended?.code !== 0) throw new Error(`${id} ended with ${ended?.code}\n${this.#logs()}`);
    }
  }

  /** Runs a command, and repeats it while a check refuses it, because a controller may still be starting. */
  async run(...args: readonly string[]): Promise<void> {
    const what = `quorate ${args.join(' ')}`;
    let output = '';
    const attempt = async () => {
      const finished = await this.installed.run([...args, ...this.#target, '--timeout', '45s']);
      output = finished.stdout + finished.stderr;
      return !isRefusedByCheck(output) && finished;
    };
    const { code } = await eventually(attempt, { what, timeoutMs: waitMs, intervalMs: 500, show: () => output });
    if (code !== 0) throw new Error(`${what} ended with ${code}:\n${output}\n${this.#logs()}`);
  }

  /** Creates a service as soon as the cluster answers reads. */
  async write(id: string): Promise<void> {
    const answers = async () => (await this.installed.run(['model', 'list', 'service', ...this.#target])).code === 0;
    await eventually(answers, { what: 'a leader', timeoutMs: waitMs, intervalMs: 500, show: () => this.#logs() });
    await this.run('model', 'create', 'service', '--id', id, '--name', id);
  }

  /** Waits until the router has saved exactly these services, given in alphabetical order. */
  async routerHolds(...ids: readonly string[]): Promise<void> {
    const file = path.join(this.#folder, 'edge', 'model.json');
    const saved = () =>
      readExport(parseFile(readFileSync(file, 'utf8'), file), file)
        .entities.flatMap(({ kind, id }) => (kind === 'service' ? [id] : []))
        .sort(byText);
    await eventually(() => existsSync(file) && isDeepStrictEqual(saved(), ids), {
      what: `the router to hold ${ids.join(', ')}`,
      timeoutMs: waitMs,
      show: () => this.#logs(),
    });
  }

  async consoleShows(text: string): Promise<void> {
    const terminal = await startTerminal(this.installed.command(['console', ...this.#target]));
    await terminal.waitForText(text, waitMs);
    await terminal.sendKeys('q');
    const code = await terminal.waitForExit(waitMs);
    await terminal.kill();
    if (code !== 0) throw new Error(`the console ended with ${code}`);
  }

  #logs(): string {
    return Array.from(this.#processes, ([id, running]) => `${id}:\n${tailOf(running.logs())}`).join('\n');
  }
}
