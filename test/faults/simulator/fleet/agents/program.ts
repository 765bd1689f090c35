/** A model of a proxy that an agent configures, with the commands of the agent's rule. It outlives the agent's process. */
import { existsSync, readFileSync } from 'node:fs';
import type { ShellOptions, ShellResult } from '../../../../../console/agent/commands/shell.js';
import type { Site } from '../site.js';

export const types = ['proxy.v1', 'site.v1'] as const;
export const exporterType = 'exporter.v1';

/**
 * `invalid` fails the check, and with `ignored` the program silently keeps its previous file. It dies of `fatal`, cannot
 * serve with `broken`, and serves for only a few seconds with `leaking`. `wedging` is like `broken`, and leaves the machine sick.
 * With `disturbing`, the program itself serves, but those that depend on it do not.
 */
export const flaws = ['invalid', 'ignored', 'fatal', 'broken', 'leaking', 'wedging', 'disturbing'] as const;
export type Flaw = (typeof flaws)[number];

/** The data of one config. Only the shared config names a backend. */
export interface Part {
  readonly version: string;
  readonly backend?: string;
  readonly flaw?: Flaw | undefined;
}

export interface ProgramFile {
  readonly revision?: string | undefined;
  readonly parts: readonly Part[];
}

export const versionsOf = (parts: readonly Part[] = []): string => parts.map(({ version }) => version).join('+');

const leaksForMs = 2_000;
const restartAfterMs = 2_000;
const commandMaxMs = 100;

export class Program {
  readonly path: string;
  /** A fault of this machine, which only an operator can correct. */
  isSick = false;
  /** Set while an operator corrects such faults at once. */
  isAttended = false;
  /** The programs on other machines that this one depends on. */
  peers: readonly Program[] = [];
  /** Called whenever the program has read its file, even if it died of it. */
  onLoad: (file: ProgramFile, wasServing: boolean) => void = () => undefined;
  /** Undefined while the program is down. */
  running: ProgramFile | undefined;
  /** The version of every part that the program has ever run. */
  readonly hasRun = new Set<string>();
  readonly #site: Site;
  readonly #deadBackends: ReadonlySet<string>;
  /** If so, `reload` does not see the outcome, and only a supervisor starts the program. */
  readonly #reloadsBySignal: boolean;
  #loadedAtMs = 0;

  constructor(site: Site, path: string, deadBackends: ReadonlySet<string>) {
    this.path = path;
    this.#site = site;
    this.#deadBackends = deadBackends;
    this.#reloadsBySignal = site.random.chance(0.5);
    this.#load();
  }

  get isDisturbed(): boolean {
    return this.peers.some(({ running }) => running !== undefined && has(running, 'disturbing'));
  }

  get isServing(): boolean {
    if (this.isDisturbed) return false;
    if (this.running === undefined || this.isSick || has(this.running, 'broken') || has(this.running, 'wedging'))
      return false;
    if (has(this.running, 'leaking') && this.#site.time.now - this.#loadedAtMs > leaksForMs) return false;
    return this.running.parts.some(({ backend }) => backend !== undefined && !this.#deadBackends.has(backend));
  }

  /** Takes the place of the shell. The agent can be killed before or after a command has its effect. */
  async run(line: string, options: ShellOptions): Promise<ShellResult> {
    const { time, random } = this.#site;
    await time.sleep(random.between(1, commandMaxMs));
    if (options.signal?.aborted) return { isOk: false, ending: { type: 'interrupted' }, said: '' };
    const result = this.#perform(line, options);
    await time.sleep(random.between(1, commandMaxMs));
    return result;
  }

  #perform(line: string, { env, input = '{}' }: ShellOptions): ShellResult {
    const revision = env['QUORATE_REVISION'];
    switch (line) {
      case 'render': {
        const data: Readonly<Record<string, Part>> = JSON.parse(input);
        return success(JSON.stringify({ revision, parts: types.flatMap((type) => data[type] ?? []) }));
      }
      case 'check':
        return has(read(env['QUORATE_FILE'] ?? ''), 'invalid') ? failure('syntax error') : success();
      case 'reload':
        if (this.#reloadsBySignal && this.running === undefined) return failure('no such process');
        this.#load();
        return this.#reloadsBySignal || this.running !== undefined ? success() : failure('the program has exited');
      case 'health':
        if (!this.isServing) return failure(this.running === undefined ? 'connection refused' : 'bad gateway');
        return !revision || revision === this.running?.revision ? success() : failure('another revision runs');
      default:
        throw new Error(`the rule has no command ${line}`);
    }
  }

  #load(): void {
    const { time } = this.#site;
    const [file, wasServing] = [read(this.path), this.isServing];
    if (!has(file, 'invalid') && !has(file, 'ignored')) {
      this.running = has(file, 'fatal') ? undefined : file;
      for (const { version } of this.running?.parts ?? []) this.hasRun.add(version);
      this.#loadedAtMs = time.now;
      this.isSick ||= !this.isAttended && has(file, 'wedging');
      this.onLoad(file, wasServing);
    }
    if (this.running === undefined && this.#reloadsBySignal)
      time.within(undefined, () => time.after(restartAfterMs, () => this.#load()));
  }
}

const has = ({ parts }: ProgramFile, flaw: Flaw): boolean => parts.some((part) => part.flaw === flaw);
const read = (path: string): ProgramFile => (existsSync(path) ? JSON.parse(readFileSync(path, 'utf8')) : { parts: [] });
export const success = (output = ''): ShellResult => ({ isOk: true, output: Buffer.from(output) });
export const failure = (said: string): ShellResult => ({ isOk: false, ending: { type: 'exit', code: 1 }, said });
