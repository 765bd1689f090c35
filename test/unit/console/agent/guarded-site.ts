/** The real guard and the real agent on a real disk. Only the time, the program and the controllers' answers are made up. */
import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { dirname, join, relative } from 'node:path';
import type { ShellResult } from '../../../../console/agent/commands/shell.js';
import { handlerFor } from '../../../../console/agent/handler.js';
import { ManagedFiles } from '../../../../console/agent/managed-files.js';
import type { ApplyRule } from '../../../../console/agent/rules/rule.js';
import type { RouterClock } from '../../../../messaging/clients/router/clock.js';
import { ConfigGuard } from '../../../../messaging/clients/router/config/config-guard.js';
import { HandlerCalls } from '../../../../messaging/clients/router/config/config-handler.js';
import { type ConfigRecord, contentOf } from '../../../../messaging/clients/router/config/config-store.js';
import type { Outcome } from '../../../../messaging/clients/router/config/config-versions.js';
import { ignoringErrors } from '../../../../messaging/util/try-or.js';
import type { JsonMap } from '../../../../messaging/wire/kinds/document.js';
import { temporaryDirectory } from '../../../support/temporary-directory.js';

/** For each file, its mode and its text, as in `600 secret`. A folder has only its mode. */
export type Listing = Readonly<Record<string, string>>;

export const probationMs = 600_000;
const healthInterval = 1_000;
const position = { timeline: { id: 't', epoch: 1 }, indexType: 'raft', index: 1 } as const;

export function listingOf(folder: string, { withHidden = false } = {}): Listing {
  const entries = fs.existsSync(folder) ? fs.readdirSync(folder, { recursive: true, withFileTypes: true }) : [];
  const listed = entries.map((each) => {
    const path = join(each.parentPath, each.name);
    const found = fs.statSync(path);
    const mode = (found.mode & 0o777).toString(8);
    return [relative(folder, path), found.isFile() ? `${mode} ${fs.readFileSync(path, 'utf8')}` : mode] as const;
  });
  return Object.fromEntries(listed.filter(([name]) => withHidden || !name.includes('~')));
}

export class GuardedSite {
  readonly directory = temporaryDirectory('site');
  /** What the program has read at its last reload. */
  loaded: Listing = {};
  /** The commands, without `health`. */
  readonly calls: string[] = [];
  /** A file without which the program is unhealthy. */
  needed: string | undefined;
  /** What somebody else does on the site while a command runs, once. */
  meanwhile: Partial<Record<string, () => void>> = {};
  isOutsideWindow = false;
  rule: ApplyRule;
  ruleFiles: readonly string[] = [];
  #nowMs = 0;
  #saved: ConfigRecord = { type: 't', good: null, latest: null, wanted: null, failures: [], suspect: null, deaths: [] };
  #wanted: { readonly data: JsonMap | null; readonly isStaged?: boolean; readonly isUndo?: boolean } = { data: null };
  readonly #outcomes = new Map<string, Outcome>();
  #guard: ConfigGuard | undefined;
  #kill = Promise.withResolvers<'killed'>();

  /** @param isSmall whether the site has a disk of its own, which {@link fill} can fill */
  constructor(rule: (at: (name: string) => string) => Partial<ApplyRule>, isSmall = false) {
    if (isSmall) execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=1m,nr_inodes=400', 'tmpfs', this.directory]);
    const commands = { check: 'check', reload: 'reload', health: 'health' };
    const times = { timeout: 60_000, healthDelay: 0, healthInterval, probation: probationMs };
    this.rule = { types: 'web.v1', files: [], ...commands, ...times, ...rule(this.at) };
  }

  readonly at = (name: string): string => join(this.directory, name);

  put(name: string, text: string, mode?: number): void {
    fs.mkdirSync(dirname(this.at(name)), { recursive: true });
    fs.writeFileSync(this.at(name), text);
    if (mode !== undefined) fs.chmodSync(this.at(name), mode);
  }

  /** Takes all blocks and all inodes. */
  fill(): void {
    ignoringErrors(() => fs.mkdirSync(this.at('logs')));
    ignoringErrors(() => fs.appendFileSync(this.at('logs/all'), Buffer.alloc(1024 * 1024)));
    ignoringErrors(() => {
      for (let count = 0; ; count += 1) fs.appendFileSync(this.at(`logs/${count}`), '');
    });
  }

  free(): void {
    fs.rmSync(this.at('logs'), { recursive: true, force: true });
  }

  /** Returns null if the data is applied. */
  async give(data: JsonMap | null, how: { isStaged?: boolean; isUndo?: boolean } = {}): Promise<Outcome | undefined> {
    this.#wanted = { data, ...how };
    this.#outcomes.clear();
    await this.pass(0);
    return this.#outcomes.get(contentOf(data).key);
  }

  /** Does all work that is due now, and after this time. */
  async pass(ms: number): Promise<void> {
    this.#nowMs += ms;
    this.#guard ??= this.#start();
    const guard = this.#guard;
    guard.want(contentOf(this.#wanted.data), position, 'enabled', this.#wanted.isStaged);
    for (let work = guard.next(); work !== undefined && work.atMs <= this.#nowMs; work = guard.next())
      if ((await Promise.race([work.run(), this.#kill.promise])) === 'killed') return this.stop();
  }

  /** The next work begins a new process, on what was saved. */
  stop(): void {
    this.#guard = undefined;
    this.#kill = Promise.withResolvers();
  }

  get drift(): readonly string[] {
    return this.#guard?.drift ?? [];
  }

  /** The texts of the files say how the program behaves. */
  readonly #shell = async (line: string, { env }: { readonly env: NodeJS.ProcessEnv }): Promise<ShellResult> => {
    if (line !== 'health') this.calls.push(line);
    this.meanwhile[line]?.();
    delete this.meanwhile[line];
    if (line === 'reload') this.loaded = listingOf(this.at('etc'));
    const seen = line === 'check' ? listingOf(env['QUORATE_DIR'] ?? '') : this.loaded;
    const says = (words: string): boolean => Object.values(seen).some((text) => text.includes(words));
    if (line === 'reload' && says('kills the agent')) return new Promise(() => this.#kill.resolve('killed'));
    if (line === 'reload' && says('fills the disk')) this.fill();
    return says(`fails ${line}`) || (line === 'health' && this.needed !== undefined && !(this.needed in seen))
      ? { isOk: false, ending: { type: 'exit', code: 1 }, said: '' }
      : { isOk: true, output: Buffer.alloc(0) };
  };

  #start(): ConfigGuard {
    const clock: RouterClock = {
      now: () => this.#nowMs,
      wallMs: () => this.#nowMs,
      random: () => 0.5,
      // Pauses take no real time, and time limits never end.
      after: (delayMs, work) => {
        if (delayMs <= healthInterval) this.#nowMs += delayMs;
        const timer = delayMs <= healthInterval ? setImmediate(work) : undefined;
        return () => clearImmediate(timer);
      },
    };
    const context = { name: 'web', folder: this.at('data'), ruleFiles: this.ruleFiles, routerId: 'shop', env: {} };
    const managed = new ManagedFiles(this.rule, { ...context, shell: this.#shell, log: () => undefined });
    const record = { ...structuredClone(this.#saved), suspect: null };
    const save = async (): Promise<void> => {
      this.#saved = structuredClone(record);
    };
    return new ConfigGuard({
      record,
      store: { disabled: false, save },
      window: { opensAt: () => (this.isOutsideWindow ? Infinity : undefined) },
      calls: new HandlerCalls(handlerFor(managed), clock),
      clock,
      needsModel: false,
      probe: async () => true,
      askAboutUndo: async () => ({ automatic: false, isUndo: this.#wanted.isUndo === true }),
      settle: (key, outcome) => this.#outcomes.set(key, outcome),
      onChange: () => undefined,
    });
  }
}
