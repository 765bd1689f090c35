/**
 * The frame of the drills on machines with systemd. A drill starts from a deployed cluster with an enrolled router, a
 * writer, a backup, and a key that was revoked after that backup. After the failure, it runs only commands that the
 * status or the previous command has printed. All drills end with the same checks.
 *
 * A run takes one drill, by its seed. `QUORATE_TEST_DRILLS` names others, separated by commas, or `all`.
 */

import path from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { checkoutRoot } from '../../support/checkout.js';
import { commandsIn } from '../../support/printed-commands.js';
import { isRefusedByCheck, type RunningProcess, startProcess } from '../../support/process.js';
import { sampleOf } from '../../support/sample.js';
import { eventually } from '../../support/wait.js';
import { type Machine, Machines, machinesRefused } from './machines.js';
import { sshRefused } from './sshd.js';

const drillNames = [
  'two-lost',
  'same-addresses',
  'empty-cluster',
  'new-addresses',
  'standalone',
  'moved',
  'swapped',
  'cloned',
  'only-routers',
  'returned-host',
] as const;
type DrillName = (typeof drillNames)[number];

export const cluster = 'production';
export const backupFile = 'night.snapshot';
export const firstHosts = ['10.0.0.1', '10.0.0.2', '10.0.0.3'] as const;

export interface Drill {
  readonly title: string;
  /** The options of the first `quorate deploy plan`. Default: three hosts. */
  readonly plan?: string;
  /** Whether the drill goes back to the backup, or loses nothing. By default, only the very last writes may be lost. */
  readonly keeps?: 'the backup' | 'every write';
  /** The limit for the commands that `obey` runs. */
  readonly commandsMax: number;
  run(scene: Scene, t: ExecutionContext): Promise<void>;
}

interface Typing {
  /** Values for the placeholders of the printed command, such as `{ ADDRESS: '10.0.0.4' }`. */
  readonly fill?: Readonly<Record<string, string>>;
  /** The flags that stand in for the confirmation in a terminal. */
  readonly confirm?: string;
  /** Default: the operator's machine. */
  readonly on?: Machine;
}

const attemptsMax = 5;

export class Scene {
  readonly machines: Machines;
  readonly operator: Machine;
  readonly router: Machine;
  /** The commands that were obeyed. */
  readonly commands: string[] = [];
  /** The output of the last of them. */
  previous = '';
  /** Creds files on the operator's machine that must be refused in the end. */
  readonly #stolen = ['bob.creds'];
  #writer: RunningProcess | undefined;
  readonly #writes = { inBackup: 0, beforeFailure: 0 };

  constructor(machines: Machines, operator: Machine, router: Machine) {
    this.machines = machines;
    this.operator = operator;
    this.router = router;
  }

  /** Boots the machines that do not run yet. They have the package, and nothing else. */
  boot(addresses: readonly string[]): Promise<readonly Machine[]> {
    return Promise.all(addresses.map((address) => this.machines.at(address)));
  }

  /** Cuts the power of these hosts for good. Their keys must be refused in the end, unless the new hosts reuse them. */
  async lose(addresses: readonly string[], { reusesKeys = false } = {}): Promise<void> {
    for (const address of reusesKeys ? [] : addresses) {
      await this.operator.succeed(`ssh ${address} cat /etc/quorate/keys/controller.creds >${address}.creds`);
      await this.operator.succeed(`ssh ${address} cat /etc/quorate/client.creds >root-${address}.creds`);
      this.#stolen.push(`${address}.creds`, `root-${address}.creds`);
    }
    await Promise.all(addresses.map((address) => this.machines.lose(address)));
    await this.#writer?.kill();
  }

  /** Stops the hosts, and starts them with their disks at other addresses. The writer knows only the old ones. */
  async move(addresses: Readonly<Record<string, string>>): Promise<void> {
    const hosts = await this.boot(Object.keys(addresses));
    const all = (verb: string) =>
      Promise.all(hosts.map((host) => host.succeed(`systemctl ${verb} quorate-controller quorate-nats`)));
    await all('stop');
    await this.#writer?.kill();
    await this.machines.move(addresses);
    await all('start');
    this.#writes.beforeFailure = this.#written().length;
  }

  async status(): Promise<string> {
    const { stdout, stderr } = await this.operator.run('quorate status');
    return stdout + stderr;
  }

  /** Runs the first matching command that the previous command has printed, or else waits for one in the status. */
  async obey(wanted: RegExp, typing: Typing = {}): Promise<string> {
    const find = (output: string) => commandsIn(output).find((command) => wanted.test(command));
    let status = '';
    const inStatus = async () => {
      status = await this.status();
      return find(status);
    };
    const show = () => `${this.previous}\n$ quorate status\n${status}`;
    const waiting = { what: `the advice ${wanted}`, timeoutMs: 90_000, intervalMs: 1_000, show };
    return this.#type(find(this.previous) ?? (await eventually(inStatus, waiting)), typing);
  }

  /** Runs every matching command that the previous command has printed, in order. */
  async obeyAll(wanted: RegExp, typing: Typing = {}): Promise<void> {
    const printed = this.previous;
    const commands = commandsIn(printed).filter((command) => wanted.test(command));
    if (commands.length === 0) throw new Error(`no command like ${wanted} was printed:\n${printed}`);
    const outputs = [printed];
    for (const command of commands) outputs.push(await this.#type(command, typing));
    this.previous = outputs.join('\n');
  }

  async #type(printed: string, { fill = {}, confirm = '', on = this.operator }: Typing): Promise<string> {
    const filled = printed.replaceAll(/\b[A-Z]{2,}(?:,\.\.\.|\b)/g, (word) => fill[word] ?? word);
    const line = `${filled} ${confirm}`.trim();
    this.commands.push(line);
    const beganAt = performance.now();
    for (let attempt = 1; ; attempt += 1) {
      const { code, stdout, stderr } = await on.run(line);
      this.previous = stderr + stdout;
      if (process.env['QUORATE_TEST_TRANSCRIPT'] !== undefined)
        console.log(`$ ${line}    # ${secondsSince(beganAt)}\n${this.previous}`);
      if (code === 0) return this.previous;
      // On a busy machine, a check of latency may refuse a command.
      if (attempt === attemptsMax || !isRefusedByCheck(stderr))
        throw new Error(`\`${line}\` ended with ${code}:\n${this.previous}`);
    }
  }

  async setUp(options: string): Promise<void> {
    const { operator, router } = this;
    await this.boot(options.match(/10\.0\.0\.\d+/g) ?? []);
    await operator.succeed(`quorate deploy plan --cluster ${cluster} ${options} --ssh root`);
    await operator.sees('quorate status', /Healthy|Standalone/);
    // The router is a copy of the whole model.
    const token = await operator.succeed('quorate auth enrol router edge-1 --scope whole');
    await router.succeed(`quorate deploy router --token ${token}`);
    for (const name of ['writer', 'bob']) await operator.succeed(`quorate auth add operator ${name} --access admin`);
    const program = path.join(checkoutRoot, 'dist', 'test', 'project', 'hosts', 'writer.js');
    const words = [...operator.network, process.execPath, program, operator.pathOf('quorate-auth')];
    this.#writer = await startProcess('nsenter', words, { name: 'writer' });
    await this.#writer.waitForLog('written-3\n', 60_000);
    this.#writes.inBackup = this.#written().length;
    await operator.succeed(`quorate snapshot save ${backupFile}`);
    this.#writes.beforeFailure = this.#written().length;
    await operator.succeed('cp quorate-auth/creds/operator-bob.creds bob.creds && quorate auth revoke operator bob');
  }

  #written(): readonly string[] {
    return this.#writer?.stdout().match(/^written-\d+$/gm) ?? [];
  }

  async verify(t: ExecutionContext, keeps: Drill['keeps']): Promise<void> {
    const { operator } = this;
    // The first line is followed by the table of members, so no note is left but those about a busy machine.
    await operator.sees('quorate status', /^\S+ Healthy: 3 of 3 voters.*\n(?:.*\n.*--election-timeout.*\n)*\n/);
    if (keeps === 'every write') t.true(this.#writer?.isRunning(), this.#writer?.stderr());
    await this.#writer?.kill();
    await operator.succeed('quorate model create service --name after-the-drill');
    await operator.sees('quorate routers', /edge-1\s+online\s+in sync/);

    const held = new Set((await operator.succeed('quorate model list service -o name')).split('\n'));
    const written = this.#written();
    const kept = written.filter((name) => held.has(name));
    const due = { 'the backup': this.#writes.inBackup, 'every write': written.length };
    t.deepEqual(kept, written.slice(0, kept.length), 'only the latest writes are lost');
    t.true(kept.length >= (keeps === undefined ? this.#writes.beforeFailure : due[keeps]));
    t.log(`${kept.length} of ${written.length} acknowledged writes are kept`);

    for (const file of this.#stolen) {
      const { stderr } = await operator.run(`quorate members --creds-file ${file}`);
      t.regex(stderr, /nats-refused/, file);
      // A valid key of another role is refused too, but only after its login.
      t.notRegex(stderr, /permission|subject/i, file);
    }
    t.regex(await operator.succeed('quorate deploy renew --ssh root --yes'), /New bundles are installed/);
  }

  async end(): Promise<void> {
    await this.#writer?.kill();
    await this.machines.end();
  }
}

const secondsSince = (atMs: number): string => `${Math.round((performance.now() - atMs) / 1_000)} s`;

function whyNot(name: DrillName): string | null {
  const chosen = process.env['QUORATE_TEST_DRILLS'] ?? sampleOf(drillNames, 1).join();
  if (chosen !== 'all' && !chosen.split(',').includes(name)) return `needs QUORATE_TEST_DRILLS=${name}`;
  return machinesRefused('systemd') ?? sshRefused();
}

export function drill(name: DrillName, { title, plan, keeps, commandsMax, run }: Drill): void {
  const refused = whyNot(name);
  const declare = refused === null ? test.serial : test.serial.skip;
  declare(refused === null ? title : `${title} (${refused})`, async (t) => {
    t.timeout(900_000);
    const machines = await Machines.create();
    const scene = new Scene(machines, await machines.at('10.0.0.100', 'none'), await machines.at('10.0.0.50'));
    t.teardown(() => scene.end());
    await scene.setUp(plan ?? `--hosts ${firstHosts.join(',')}`);
    const beganAt = performance.now();
    await run(scene, t);
    t.log(`${scene.commands.length} commands in ${secondsSince(beganAt)}:\n${scene.commands.join('\n')}`);
    t.true(scene.commands.length <= commandsMax);
    await scene.verify(t, keeps);
  });
}
