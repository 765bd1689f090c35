/** The directory of a demo, with a record of its processes. The record is used to find and stop a kept demo later. */
import { existsSync, mkdirSync, readdirSync, readFileSync, rmdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import * as z from 'zod';
import { endpointFileName } from '../../messaging/clients/router/disk/endpoint-file.js';
import { keepAside } from '../../messaging/files/keep-aside.js';
import { makeTemporaryFolder } from '../../messaging/files/work-folder.js';
import { isAlive } from '../../messaging/testing/children.js';
import { shellWord } from '../../messaging/util/shell-word.js';
import { ignoringErrors, tryOr } from '../../messaging/util/try-or.js';
import { QuorateError } from '../../messaging/wire/errors.js';
import { toYaml } from '../formats/yaml/serialize.js';
import { commandLineOf } from '../local/command-line.js';
import { makeUserFolder, userFolder } from '../local/user-folders.js';

const recordSchema = z.object({
  /** Process id of the demo itself. */
  owner: z.int(),
  pids: z.array(z.int()),
  natsUrl: z.string().nullable(),
  /** True if the demo created the directory, and removes it at the end. */
  temporary: z.boolean(),
});
type RecordData = z.infer<typeof recordSchema>;

const recordName = 'demo.json';
const temporaryPrefix = 'quorate-demo-';

export class DemoDirectory {
  readonly path: string;
  #data: RecordData;
  #isKept = false;

  private constructor(path: string, data: RecordData) {
    this.path = path;
    this.#data = data;
  }

  /** @throws QuorateError `data-dir-locked` if another demo is running in the directory. */
  static open(given: string | undefined, keep: boolean, env: NodeJS.ProcessEnv): DemoDirectory {
    sweep();
    const fixed = given === undefined ? (keep ? keptDirectory(env) : undefined) : resolve(given);
    if (given === undefined && keep) makeUserFolder(userFolder('state', env));
    const path = fixed ?? makeTemporaryFolder(temporaryPrefix);
    for (const name of ['logs', 'pids']) mkdirSync(join(path, name), { recursive: true });
    const before = readRecord(path);
    if (before !== undefined && runningIn(path, before).length > 0) {
      throw new QuorateError('data-dir-locked', `a demo is already running in ${path}`, {
        remedy: `Attach to it: quorate console --config ${shellWord(join(path, 'quorate.yaml'))}; or stop it: quorate demo --stop${given === undefined ? '' : ` --data-dir ${shellWord(given)}`}.`,
      });
    }
    const directory = new DemoDirectory(path, {
      owner: process.pid,
      pids: [],
      natsUrl: before?.natsUrl ?? null,
      temporary: given === undefined,
    });
    if (before === undefined) for (const name of replacedIn(path)) keepAside(join(path, name));
    directory.#write();
    return directory;
  }

  /** Finds the kept demo of this directory. @throws QuorateError `not-found` */
  static find(given: string | undefined, env: NodeJS.ProcessEnv): DemoDirectory {
    const path = given === undefined ? keptDirectory(env) : resolve(given);
    const data = readRecord(path);
    if (data === undefined || runningIn(path, data).length === 0) {
      throw new QuorateError('not-found', `no demo is running in ${path}`, {
        remedy: 'Name its directory with --data-dir, if it was started with one.',
      });
    }
    return new DemoDirectory(path, data);
  }

  /** Whether the processes continue after the demo has ended. */
  get isKept(): boolean {
    return this.#isKept;
  }

  setKept(): void {
    this.#isKept = true;
  }

  get natsUrl(): string | null {
    return this.#data.natsUrl;
  }

  get configFile(): string {
    return join(this.path, 'quorate.yaml');
  }

  logFile(name: string): string {
    return join(this.path, 'logs', `${name}.log`);
  }

  pidFile(id: string): string {
    return join(this.path, 'pids', id);
  }

  hasFolder(name: string): boolean {
    return existsSync(join(this.path, name));
  }

  /** The folder for one of the processes. */
  folder(name: string): string {
    const path = join(this.path, name);
    mkdirSync(path, { recursive: true });
    return path;
  }

  /** Records a started process. The pid is also written to `pids/ID`, so that scripts can kill a specific process. */
  addPid(id: string, pid: number): void {
    this.#setPids([...this.#data.pids, pid]);
    writeFileSync(this.pidFile(id), `${pid}\n`);
  }

  /** Writes a config file through which the demo's processes, and other commands, reach the cluster. */
  setNats(natsUrl: string, cluster: string): void {
    this.#data = { ...this.#data, natsUrl };
    this.#write();
    writeFileSync(this.configFile, toYaml({ nats: natsUrl, cluster }));
  }

  /** Process id of nats-server, which is started first. */
  get natsPid(): number | undefined {
    return this.#data.pids[0];
  }

  /** Ids of the started processes that are still running. */
  running(): readonly number[] {
    return runningIn(this.path, this.#data);
  }

  isOurs(pid: number): boolean {
    return commandLineOf(pid).includes(this.path);
  }

  /** Removes a temporary directory. A directory named by the user stays, and the demo can be started there again. */
  cleanUp(): void {
    if (this.#data.temporary) rmSync(this.path, { recursive: true, force: true, maxRetries: 5 });
    else {
      for (const id of tryOr(() => readdirSync(this.pidFile('')), []))
        if (this.#data.pids.includes(tryOr(() => Number(readFileSync(this.pidFile(id), 'utf8')), 0)))
          rmSync(this.pidFile(id));
      ignoringErrors(() => rmdirSync(this.pidFile('')));
      this.#setPids([]);
    }
  }

  #setPids(pids: readonly number[]): void {
    this.#data = { ...this.#data, pids: [...pids] };
    this.#write();
  }

  #write(): void {
    writeFileSync(join(this.path, recordName), `${JSON.stringify(this.#data, null, 2)}\n`);
  }
}

/** The files that a first demo in this directory would write without reading them as its own. */
function replacedIn(path: string): readonly string[] {
  const routers = readdirSync(path).filter((name) => /^router\d+$/.test(name));
  const names = [
    'quorate.yaml',
    recordName,
    'nats-server/nats-server.conf',
    ...routers.map((id) => join(id, endpointFileName)),
  ];
  return names.filter((name) => existsSync(join(path, name)));
}

function keptDirectory(env: NodeJS.ProcessEnv): string {
  return join(userFolder('state', env), 'demo');
}

function readRecord(path: string): RecordData | undefined {
  const file = join(path, recordName);
  return tryOr(() => recordSchema.parse(JSON.parse(readFileSync(file, 'utf8'))), undefined);
}

function runningIn(path: string, { pids }: RecordData): readonly number[] {
  return pids.filter((pid) => isAlive(pid) && commandLineOf(pid).includes(path));
}

/** Removes the directories of demos that were killed. */
function sweep(): void {
  for (const name of readdirSync(tmpdir()).filter((each) => each.startsWith(temporaryPrefix))) {
    const path = join(tmpdir(), name);
    const data = readRecord(path);
    if (data === undefined || isAlive(data.owner) || runningIn(path, data).length > 0) continue;
    rmSync(path, { recursive: true, force: true });
  }
}
