/**
 * Test machines on a private network, with the packed package installed. Each has its own namespaces, a disposable copy
 * of the host's files, an sshd, and optionally a real systemd. Tests can therefore install services as root, and leave nothing
 * behind.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync, realpathSync, rmdirSync } from 'node:fs';
import path from 'node:path';
import { checkoutRoot, hasSharedNode, toolPath } from '../../support/checkout.js';
import { type FinishedProcess, type RunningProcess, runProcess, startProcess, tailOf } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';
import { pack, succeed, unpack } from '../package/installed.js';
import { installSshd, sshRefused, startSshd } from './sshd.js';

export type Init = 'systemd' | 'none';

/** A file that exists only after a machine has switched to its own root. */
const marker = '/run/quorate-test-machine';
const namespaces = ['--mount', '--pid', '--fork', '--kill-child', '--uts', '--ipc', '--net', '--cgroup'];
const commandMaxMs = 400_000;

function cgroupsRoot(): string | undefined {
  const mount = /^\S+ (\S+) cgroup2 rw/m.exec(readFileSync('/proc/mounts', 'utf8'))?.[1];
  const own = /^0::(.*)$/m.exec(readFileSync('/proc/self/cgroup', 'utf8'))?.[1];
  return mount === undefined || own === undefined ? undefined : path.join(mount, own);
}

/** Returns the reason why test machines cannot be created here, or null if they can. */
export function machinesRefused(init: Init): string | null {
  if (process.platform !== 'linux' || process.getuid?.() !== 0) return 'needs Linux and root';
  if (hasSharedNode) return 'needs a Node without shared libraries';
  if (init === 'systemd' && !existsSync('/lib/systemd/systemd')) return 'needs systemd';
  if (init === 'systemd' && cgroupsRoot() === undefined) return 'needs control groups of version 2';
  const trial =
    'command -v ip nsenter setpriv && mount -t tmpfs tmpfs "$0" && cd "$0" && mkdir upper work root && ' +
    'mount -t overlay overlay -o lowerdir=/,upperdir=upper,workdir=work root && ip link add trial type veth';
  const { status } = spawnSync('unshare', [...namespaces, 'sh', '-c', trial, temporaryDirectory('trial')]);
  return status === 0 ? null : 'needs namespaces, overlayfs, iproute2 and util-linux';
}

export class Machine {
  readonly address: string;
  /** Process id of its first process, as seen from outside. */
  readonly pid: number;
  readonly #holder: RunningProcess;

  constructor(address: string, pid: number, holder: RunningProcess) {
    this.address = address;
    this.pid = pid;
    this.#holder = holder;
  }

  /** Returns the host's path to a file of the machine. A relative `file` is resolved against root's home. */
  pathOf(file: string): string {
    return path.join(`/proc/${this.pid}/root`, path.resolve('/root', file));
  }

  #words(line: string): readonly string[] {
    const environment = ['env', '-i', 'HOME=/root', 'USER=root', 'PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin'];
    const script = `test -e ${marker} && cd || exit 125\n${line}`;
    return [
      '--target',
      String(this.pid),
      '--mount',
      '--pid',
      '--uts',
      '--ipc',
      '--net',
      ...environment,
      'sh',
      '-c',
      script,
    ];
  }

  /** Runs a line in root's shell. */
  run(line: string): Promise<FinishedProcess> {
    return runProcess('nsenter', this.#words(line), { name: this.address, timeoutMs: commandMaxMs });
  }

  start(line: string): Promise<RunningProcess> {
    return startProcess('nsenter', this.#words(line), { name: this.address });
  }

  /** Returns the standard output. @throws Error unless the exit code is 0. */
  async succeed(line: string): Promise<string> {
    const { code, stdout, stderr } = await this.run(line);
    if (code !== 0) throw new Error(`on ${this.address}, \`${line}\` ended with ${code}:\n${stdout}${stderr}`);
    return stdout.trim();
  }

  /** Repeats a command until its output matches. */
  async sees(line: string, expected: RegExp): Promise<void> {
    let last = '';
    await eventually(
      async () => {
        const { stdout, stderr } = await this.run(line);
        last = stdout + stderr;
        return expected.test(last);
      },
      { what: `${expected} from ${line}`, timeoutMs: 90_000, intervalMs: 1_000, show: () => last },
    );
  }

  /** The `nsenter` arguments that run a program of the checkout in the machine's network. */
  get network(): readonly string[] {
    return ['--target', String(this.pid), '--net'];
  }

  /** Simulates a power failure. The link goes down first, so that peers see no connection close. */
  async powerOff(): Promise<void> {
    if (!this.#holder.isRunning()) return;
    execFileSync('nsenter', [...this.network, 'ip', 'link', 'set', 'eth0', 'down']);
    await this.#holder.kill();
  }
}

export class Machines {
  readonly #software: string;
  readonly #all = new Map<string, Machine>();
  readonly #cgroups: string[] = [];
  readonly #switch: RunningProcess;
  #cables = 0;

  private constructor(software: string, holder: RunningProcess) {
    this.#software = software;
    this.#switch = holder;
  }

  /** `archive` is the package of a release to install. By default, the checkout is packed. */
  static async create(archive?: string): Promise<Machines> {
    const bridge = 'ip link add switch type bridge && ip link set switch up && echo ready && exec sleep infinity';
    const holder = await startProcess('unshare', ['--net', 'sh', '-c', bridge], { name: 'switch' });
    await holder.waitForLog('ready');
    return new Machines(await installSoftware(archive ?? (await pack())), holder);
  }

  /** The machine with this address in 10.0.0.0/24, which is started if there is none. */
  async at(address: string, init: Init = 'systemd'): Promise<Machine> {
    const machine = this.#all.get(address) ?? (await this.#boot(address, init));
    this.#all.set(address, machine);
    return machine;
  }

  /** Destroys the machine, so that the next call of `at` with this address boots a new one. */
  async lose(address: string): Promise<void> {
    await this.#all.get(address)?.powerOff();
    this.#all.delete(address);
  }

  /** Gives machines other addresses. They keep their disks, and their processes keep running. */
  async move(addresses: Readonly<Record<string, string>>): Promise<void> {
    const moves = await Promise.all(
      Object.entries(addresses).map(async ([from, to]) => ({ from, to, machine: await this.at(from) })),
    );
    for (const { from } of moves) this.#all.delete(from);
    for (const { from, to, machine } of moves) {
      await machine.succeed(`ip address del ${from}/24 dev eth0 && ip address add ${to}/24 dev eth0`);
      this.#all.set(to, machine);
    }
    for (const machine of this.#all.values()) await machine.succeed('ip neighbour flush all');
  }

  async end(): Promise<void> {
    for (const address of [...this.#all.keys()]) await this.lose(address);
    await this.#switch.kill();
    for (const cgroup of this.#cgroups) await eventually(() => removeCgroup(cgroup), { what: `the end of ${cgroup}` });
  }

  async #boot(address: string, init: Init): Promise<Machine> {
    const script = path.join(checkoutRoot, 'test', 'project', 'hosts', 'machine.sh');
    const words = ['unshare', ...namespaces, 'sh', script, temporaryDirectory('machine'), this.#software, init];
    const join = init === 'systemd' ? `echo $$ >'${this.#newCgroup()}/cgroup.procs' && ` : '';
    const holder = await startProcess('sh', ['-c', `${join}exec "$@"`, 'sh', ...words], { name: address });
    const pid = await eventually(
      () => {
        const first = Number.parseInt(readFileSync(`/proc/${holder.pid}/task/${holder.pid}/children`, 'utf8'), 10);
        return existsSync(`/proc/${first}/root${marker}`) && first;
      },
      { what: `${address} to boot`, show: () => tailOf(holder.logs()) },
    );
    const machine = new Machine(address, pid, holder);
    this.#cables += 1;
    const port = `port${this.#cables}`;
    const plug = `ip link add ${port} type veth peer name eth0 netns ${pid} && ip link set ${port} master switch up`;
    await succeed('nsenter', ['--target', String(this.#switch.pid), '--net', 'sh', '-c', plug]);
    // A machine that replaces another gets the same hardware address, so that no neighbour has a stale one.
    const hardware = `02:00:00:00:00:${Number(address.split('.').at(-1)).toString(16).padStart(2, '0')}`;
    await machine.succeed(`ip address add ${address}/24 dev eth0 && ip link set eth0 address ${hardware} up`);
    if (init === 'systemd')
      await eventually(() => machine.succeed('systemctl is-active machine.target'), {
        what: `systemd on ${address}`,
        timeoutMs: 60_000,
      });
    if (sshRefused() === null) await machine.succeed(startSshd);
    return machine;
  }

  #newCgroup(): string {
    const cgroup = path.join(cgroupsRoot() ?? '', `quorate-test-${process.pid}-${this.#cgroups.length}`);
    mkdirSync(cgroup);
    this.#cgroups.push(cgroup);
    return cgroup;
  }
}

/** A folder for /usr/local, with Node, npm, nats-server, sshd and the package, and without links into the checkout. */
async function installSoftware(archive: string): Promise<string> {
  const prefix = temporaryDirectory('prefix');
  await unpack(archive, prefix);
  const script = `set -e; mkdir bin; cp -rL "$1/lib" lib; cp "$2" bin/node; cp "$3" bin/nats-server
    mkdir etc; printf 'offline=true\\naudit=false\\nupdate-notifier=false\\n' >etc/npmrc
    cp -r "$(dirname "$(readlink -f "$(command -v npm)")")/.." lib/npm; ln -s ../lib/npm/bin/npm-cli.js bin/npm
    ln -s ../lib/node_modules/quorate/dist/packed/quorate.js bin/quorate; chmod -R a+rX .`;
  const folder = temporaryDirectory('software');
  const programs = [process.execPath, realpathSync(toolPath('nats-server'))];
  await succeed('sh', ['-c', script, 'sh', prefix, ...programs], commandMaxMs, folder);
  if (sshRefused() === null) await installSshd(folder);
  return folder;
}

/** Control groups are directories that only `rmdir` removes, the innermost first. */
function removeCgroup(directory: string): true {
  for (const entry of readdirSync(directory, { withFileTypes: true }))
    if (entry.isDirectory()) removeCgroup(path.join(directory, entry.name));
  rmdirSync(directory);
  return true;
}
