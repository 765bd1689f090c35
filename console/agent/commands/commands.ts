/** Runs the commands of one rule. Each method throws an error whose message is the reason for a rejection. */

import { mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { basename, dirname, join, relative, sep } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { StepError } from '../../../messaging/clients/router/config/config-handler.js';
import type { RouterLog } from '../../../messaging/clients/router/index.js';
import { expandData } from '../../../messaging/contents/expand.js';
import { type Blocks, noBlocks } from '../../../messaging/contents/read.js';
import { makeDirectory } from '../../../messaging/files/make-directory.js';
import { proxyPasswordsIn } from '../../../messaging/nats/proxy/variables.js';
import { isKeyInDer } from '../../../messaging/util/key-forms.js';
import { withoutSecrets } from '../../../messaging/util/log-line.js';
import { keysIn } from '../../../messaging/util/masks.js';
import { tryOr } from '../../../messaging/util/try-or.js';
import type { CommandName } from '../../../messaging/wire/schemas/inspection.js';
import type { ApplyStep } from '../../../messaging/wire/schemas/rollout.js';
import { contentsOf, type DeliveredFile, type Delivery, deliveryOf, modeOf, withExecute } from '../files/delivery.js';
import { FileNotes } from '../files/file-notes.js';
import { type Access, type FileSet, type FileVersion, linkVersion, sha256Of } from '../files/file-version.js';
import type { Arriving } from '../files/folder.js';
import { filesBelow, isBelow, type Layout, type Leaving, refuseObstacles } from '../files/folder.js';
import { checkFileRule, type Owner, ownerOf } from '../machine-check.js';
import type { SavedSet } from '../record/record.js';
import { fileOfField } from '../rules/field.js';
import { type ApplyRule, checkPathsOf, defaultTimeoutMs, type FileRule } from '../rules/rule.js';
import { CommandLog } from './command-log.js';
import { knownTexts, type Sources } from './known-texts.js';
import { withoutPrivateText } from './private-text.js';
import { findNamespace, withRealPaths } from './real-paths.js';
import {
  type Ending,
  endingText,
  endsWithin,
  runShell,
  type Shell,
  type ShellOptions,
  type ShellResult,
} from './shell.js';

export interface FilesContext {
  readonly name: string;
  /** A private folder for the record, and for the files that `check` sees. */
  readonly folder: string;
  /** The files and the folders that are named by any rule of the agent. */
  readonly ruleFiles?: readonly string[];
  readonly ruleFolders?: readonly string[];
  readonly log: RouterLog;
  /** Runs the commands. Default: `/bin/sh`. */
  readonly shell?: Shell;
  /** The router's stored contents. */
  readonly blocks?: Blocks;
}

export interface RuleContext extends FilesContext {
  readonly routerId: string;
  readonly env: NodeJS.ProcessEnv;
  /** Whether newer rules wait to replace this one. */
  readonly isOutdated?: (rule: ApplyRule) => boolean;
  /** The folder of the record. Default: `folder`. */
  readonly recordFolder?: string;
}

interface Call extends Omit<ShellOptions, 'env' | 'timeoutMs'> {
  readonly revision: string;
  /** Default: the first file of the rule, and the folder that contains all its files. */
  readonly file?: string;
  readonly directory?: string;
  readonly checkPaths?: ApplyRule['checkPaths'];
}

/** The minimum time limit for `render` while the program runs with harmful files. */
const revertRenderMinMs = 3_000;
const outdatedPollMs = 1_000;
const slowReloadText = "; if the program needs longer, raise the rule's `timeout`";
const holdsKey = (bytes: Buffer): boolean => isKeyInDer(bytes) || keysIn(bytes.toString('latin1')).size > 0;
/** Limit for the quoted output of a command. A reason has at most 256 characters, and needs room for its own words. */
const saidCharactersMax = 170;

export class CommandError extends StepError {
  readonly ending: Ending;

  constructor(message: string, ending: Ending, step?: ApplyStep) {
    super(message, step, step === 'reload' && ending.type === 'timeout' ? ending.afterMs : undefined);
    this.ending = ending;
  }
}

export class RuleCommands {
  /** The files that the rule names. */
  readonly paths: readonly string[];
  readonly log = new CommandLog((said) => withoutSecrets(withoutPrivateText(said, this.#knownTexts(said))));
  hasReloaded = false;
  readonly #folderOwner: Owner;
  readonly #rule: ApplyRule;
  readonly #context: RuleContext;
  readonly #files: readonly (FileRule & Owner)[];
  readonly #directory: string;
  /** The data and the revision of the last `render` of this process, if it was complete. */
  #lastInput: unknown;
  #lastRenderMs = 0;
  /** The input and the output of the last `render`, even if it did not finish. */
  #newest: Pick<Sources, 'data' | 'rendered'> = { data: undefined, rendered: {} };

  /** @throws QuorateError `invalid-config` */
  constructor(rule: ApplyRule, context: RuleContext) {
    this.#rule = rule;
    this.#context = context;
    this.#files = rule.files.map((file) => ({ ...file, ...checkFileRule(context.name, file) }));
    this.paths = rule.files.map(({ path }) => path);
    this.#folderOwner = ownerOf(context.name, rule.folder?.owner);
    this.#directory = [...this.paths.map(dirname), rule.folder?.path ?? []].flat().reduce(commonFolder);
  }

  get #blocks(): Blocks {
    return this.#context.blocks ?? noBlocks;
  }

  /** @throws StepError */
  deliveryOf(data: unknown): Delivery {
    return deliveryOf(this.#rule, data, this.#blocks);
  }

  /** The mode and the owner of the subfolders that the agent creates. */
  get folderAccess(): Access {
    const { uid = -1, gid = -1 } = this.#folderOwner;
    return { mode: withExecute(this.#rule.folder?.mode ?? 0o644) | 0o700, uid, gid };
  }

  /** @throws StepError */
  refuseObstacles({ files, emptyFolders }: Delivery, leaving: Leaving): void {
    const { folder } = this.#rule;
    if (folder === undefined) return;
    const arrivals: Arriving[] = [
      ...Array.from(files, ([path, { type }]) => ({ path, type: type === 'link' ? type : ('file' as const) })),
      ...emptyFolders.map((name) => ({ path: join(folder.path, name), type: 'folder' as const })),
    ];
    refuseObstacles(folder.path, arrivals, leaving, [...this.paths, ...(this.#context.ruleFiles ?? [])]);
  }

  /**
   * Produces the rule's files from the data. Unless the rule sets a mode and an owner, a file takes them from the first `earlier`
   * set that has the file, or else from the note that was made when the file was deleted.
   * @param earlier the present files, the loaded ones, and those of any further sets
   */
  async render(data: unknown, earlier: readonly (FileSet | undefined)[], call: Call): Promise<FileSet> {
    const rendered: Record<string, FileVersion> = {};
    this.#lastInput = undefined;
    this.#newest = { data, rendered };
    const beganAt = performance.now();
    const deleted = new FileNotes(this.#context.recordFolder ?? this.#context.folder, 'deleted');
    const add = (
      path: string,
      contents: ReturnType<typeof contentsOf>,
      type: DeliveredFile['type'] = 'plain',
    ): void => {
      const kept = earlier.map((each) => each?.[path]).find((each) => each && each.link === undefined);
      const held = kept ?? deleted.versionOf(path);
      const isModeFree = this.#ownAccess(path).mode === undefined;
      const isNewKey = !kept && isModeFree && held?.sha256 !== contents.sha256 && holdsKey(contents.bytes);
      const access = this.accessOf(path, { ...held, ...(isNewKey && { mode: 0o600 }) });
      rendered[path] = { ...contents, ...access, ...(isModeFree && modeOf(access.mode, type, earlier[1]?.[path])) };
    };
    for (const [path, file] of this.deliveryOf(data).files)
      if (file.type === 'link') rendered[path] = linkVersion(file.target, this.accessOf(path, {}));
      else add(path, contentsOf(path, file, earlier, this.#blocks), file.type);
    for (const file of this.#files) {
      const bytes = await this.#renderOne(file, data, call);
      add(file.path, { sha256: sha256Of(bytes), bytes });
    }
    this.#lastInput = [data, call.revision];
    this.#lastRenderMs = performance.now() - beganAt;
    return rendered;
  }

  /** The mode and the owner of a file that replaces `held`. Contents from the model never inherit a setuid or setgid bit. */
  accessOf(path: string, held: Partial<Access>): Access {
    const { mode, uid, gid } = this.#ownAccess(path);
    return { mode: mode ?? (held.mode ?? 0o644) & 0o777, uid: uid ?? held.uid ?? -1, gid: gid ?? held.gid ?? -1 };
  }

  /** The mode and the owner that the rule sets for a file, if any. */
  #ownAccess(path: string): Owner & Pick<FileRule, 'mode'> {
    return this.#files.find((each) => each.path === path) ?? { mode: this.#rule.folder?.mode, ...this.#folderOwner };
  }

  /** A time limit for `render` during a revert, because the change that is being reverted may make `render` hang. */
  revertRenderLimit(): AbortSignal {
    return abortAfter(Math.max(revertRenderMinMs, 3 * this.#lastRenderMs));
  }

  hasRenderedLast(data: unknown, revision: string): boolean {
    return isDeepStrictEqual(this.#lastInput, [data, revision]);
  }

  /** Renders a saved set again, to restore any further files that `render` writes itself. Returns false if that fails. */
  async repeatRender(set: SavedSet | undefined, signal?: AbortSignal): Promise<boolean> {
    return set?.data === undefined || succeeds(this.render(set.data, [set.files], { signal, revision: set.revision }));
  }

  /** Whether `data` is refused, or renders to something other than `files`. A timeout counts as no difference. */
  async rendersDifferently(data: unknown, files: FileSet, call: Call): Promise<boolean> {
    if (tryOr(() => this.#deliversDifferently(data, files), true)) return true;
    for (const { path, render, field } of this.#files) {
      if (
        field !== undefined &&
        tryOr(() => sha256Of(fileOfField(data, field, this.#blocks)), null) === files[path]?.sha256
      )
        continue;
      if (render === undefined) return true;
      if (call.signal?.aborted) return false;
      this.#lastInput = undefined;
      const input = tryOr(() => this.#inputOf(data), undefined);
      if (input === undefined) return true;
      const result = await this.#shell(undefined, render, { ...call, file: path, input });
      if (!result.isOk) return result.ending.type === 'exit';
      if (sha256Of(result.output) !== files[path]?.sha256) return true;
    }
    return false;
  }

  #deliversDifferently(data: unknown, files: FileSet): boolean {
    const delivered = [...this.deliveryOf(data).files];
    const isOther = ([path, file]: readonly [string, DeliveredFile]): boolean =>
      file.type === 'link'
        ? file.target !== files[path]?.link
        : contentsOf(path, file, [files], this.#blocks).sha256 !== files[path]?.sha256 ||
          modeOf(files[path].mode, file.type, files[path]).mode !== files[path].mode;
    return delivered.length !== Object.keys(files).length - this.paths.length || delivered.some(isOther);
  }

  #inputOf(data: unknown, indent?: number): string {
    return `${JSON.stringify(expandData(data, this.#blocks), null, indent)}\n`;
  }

  /** Runs `check` on the new files. They stay out of the program's folder, where a restart would load them unchecked. */
  async check(files: FileSet, call: Call, layout: Layout): Promise<void> {
    const { check } = this.#rule;
    if (check === undefined) return;
    const unshare = this.#namespace();
    const work = join(this.#context.folder, 'new');
    const remove = () => rmSync(work, { recursive: true, force: true });
    remove();
    try {
      makeDirectory(work, 0o700);
      if (unshare === undefined) await this.#checkCopies(check, files, layout, { ...call, directory: work });
      else
        await this.#run('check', withRealPaths(check, files, { work, layout, unshare }), {
          ...call,
          checkPaths: 'real',
        });
    } finally {
      remove();
    }
  }

  /** The `unshare` command that lets `check` see the real paths; undefined if `check` gets copies. @throws StepError */
  #namespace(): string | undefined {
    const { env, shell } = this.#context;
    const wanted = checkPathsOf(this.#rule);
    // A replaced shell, as in a simulation, means that no real program may be started.
    if (wanted === 'copies' || shell !== undefined) return undefined;
    const { unshare, problem } = findNamespace(env);
    if (problem !== undefined && wanted === 'real') throw new StepError(problem, 'check');
    return unshare;
  }

  async #checkCopies(
    line: string,
    files: FileSet,
    layout: Layout,
    call: Call & { readonly directory: string },
  ): Promise<void> {
    const copyOf = (path: string): string => join(call.directory, relative(this.#directory, path));
    const makeFolder = (path: string) => mkdirSync(path, { recursive: true, mode: 0o700 });
    if (this.#rule.folder !== undefined) makeFolder(copyOf(this.#rule.folder.path));
    for (const path of layout.emptyFolders) makeFolder(copyOf(path));
    const links: [target: string, path: string][] = [];
    for (const [path, version] of Object.entries(files)) {
      // A file that the rule has dropped may be outside the rule's directory.
      if (version === null || !isBelow(this.#directory, path)) continue;
      makeFolder(dirname(copyOf(path)));
      if (version.link === undefined)
        writeFileSync(copyOf(path), version.bytes ?? '', { mode: 0o600 | (version.mode & 0o100) });
      else links.push([version.link, copyOf(path)]);
    }
    // Links are created last, so that no file is written through a link.
    for (const [target, path] of links) symlinkSync(target, path);
    await this.#run('check', line, { ...call, file: copyOf(this.#firstPath), checkPaths: 'copies' });
  }

  get #firstPath(): string {
    return this.paths[0] ?? this.#directory;
  }

  async reload(call: Call): Promise<void> {
    const { reload, health, healthDelay } = this.#rule;
    this.hasReloaded = true;
    await this.#run('reload', reload, { ...call, mayStartDaemon: true, stopsAtError: false });
    // Most reload commands only send a signal, so an immediate health check would still test the old config.
    if (health !== undefined)
      await this.#limited(healthDelay, call.signal, (signal) =>
        sleep(healthDelay, undefined, { signal }).catch(() => undefined),
      );
  }

  async health(call: Call): Promise<void> {
    const result = await this.#shell(
      this.#rule.health === undefined ? undefined : 'health',
      this.#rule.health ?? 'true',
      call,
    );
    if (!result.isOk) throw new CommandError(endOf(result.said) || endingText(result.ending), result.ending);
  }

  async #renderOne({ path, render, field }: FileRule, data: unknown, call: Call): Promise<Buffer> {
    if (field !== undefined) return fileOfField(data, field, this.#blocks);
    if (render === undefined) return Buffer.from(this.#inputOf(data, 2));
    const name = this.paths.length === 1 ? 'render' : `render of ${basename(path)}`;
    const output = await this.#run('render', render, { ...call, file: path, input: this.#inputOf(data) }, name);
    // A pipeline whose first command fails still exits with 0, and most programs accept an empty file.
    if (output.every((byte) => /\s/.test(String.fromCharCode(byte))))
      throw new StepError(`${name} printed nothing`, 'render');
    return output;
  }

  async #run(step: ApplyStep, line: string, call: Call, name: string = step): Promise<Buffer> {
    const result = await this.#shell(step, line, call);
    if (result.isOk) return result.output;
    const isSlowReload = step === 'reload' && result.ending.type === 'timeout';
    const failure = `${name} failed (${endingText(result.ending)})${isSlowReload ? slowReloadText : ''}`;
    this.#context.log('info', failure, { type: this.#context.name, output: result.said });
    const said = endOf(result.said.replaceAll(`${call.directory ?? this.#directory}${sep}`, ''));
    throw new CommandError(said === '' ? failure : `${failure}: ${said}`, result.ending, step);
  }

  /** @param command undefined for a run that an inspection does not show */
  async #shell(command: CommandName | undefined, line: string, call: Call): Promise<ShellResult> {
    const { revision, file = this.#firstPath, directory = this.#directory, checkPaths, ...options } = call;
    const { env, routerId, shell = runShell } = this.#context;
    // These variables can hold the router's credentials, and the output of a command is sent to the controllers.
    const inherited = Object.entries(env).filter(([name]) => !/^(QUORATE|NATS)_/.test(name));
    const own = { QUORATE_ROUTER_ID: routerId, QUORATE_FILE: file, QUORATE_DIR: directory, QUORATE_REVISION: revision };
    const { timeout } = this.#rule;
    return this.log.record(command, () =>
      this.#limited(timeout, call.signal, (signal) =>
        shell(line, {
          stopsAtError: true,
          ...options,
          signal,
          env: { ...Object.fromEntries(inherited), ...own, ...(checkPaths && { QUORATE_CHECK_PATHS: checkPaths }) },
          timeoutMs: timeout,
        }),
      ),
    );
  }

  /**
   * Filters text that the agent has written itself. The files named in it are not read, because they are the agent's own, and
   * hold no secret of a program.
   */
  withoutSecrets(lines: readonly string[]): readonly string[] {
    const text = lines.map((line) => line.replaceAll('\n', ' ')).join('\n');
    return withoutPrivateText(text, this.#knownTexts('')).split('\n');
  }

  /**
   * Aborts `work` if it has exceeded the default time limit and newer rules wait to replace this rule. Only one command runs at a
   * time, so a command that hangs under a long `timeout` would otherwise block the rules that correct it.
   */
  async #limited<Result>(
    durationMs: number,
    given: AbortSignal | undefined,
    work: (signal: AbortSignal | undefined) => Promise<Result>,
  ): Promise<Result> {
    const { isOutdated } = this.#context;
    if (isOutdated === undefined || durationMs <= defaultTimeoutMs) return work(given);
    const limit = new AbortController();
    const look = (): void => {
      if (isOutdated(this.#rule)) limit.abort();
      else timer = setTimeout(look, outdatedPollMs);
    };
    let timer = setTimeout(look, defaultTimeoutMs);
    return work(AbortSignal.any([limit.signal, given ?? []].flat())).finally(() => clearTimeout(timer));
  }

  #knownTexts(said: string) {
    const { files, folder, check, reload, health } = this.#rule;
    const { folder: ownFolder, ruleFiles = [], env } = this.#context;
    const { data, rendered } = this.#newest;
    return knownTexts(said, {
      rendered,
      data: tryOr(() => expandData(data, this.#blocks), data),
      paths: [...this.paths, ...ruleFiles, ...(folder ? filesBelow(folder.path) : [])],
      commands: [...files.map(({ render }) => render), check, reload, health].flatMap((line) => line ?? []),
      directory: this.#directory,
      ownFolder,
      secrets: proxyPasswordsIn(env),
    });
  }
}

function commonFolder(one: string, other: string): string {
  return join(other, sep).startsWith(join(one, sep)) ? one : commonFolder(dirname(one), other);
}

function endOf(text: string): string {
  return endsWithin(text.split('\n'), saidCharactersMax).join(' | ');
}

/** Resolves to the way in which a command failed: null if it succeeded, and undefined if it could not be run. */
export function endingOf(work: Promise<unknown>): Promise<Ending | null | undefined> {
  return work.then(
    () => null,
    (error: unknown) => (error instanceof CommandError ? error.ending : undefined),
  );
}

export const succeeds = async (work: Promise<unknown>): Promise<boolean> => (await endingOf(work)) === null;

/** Unlike `AbortSignal.timeout`, this follows simulated time. */
export function abortAfter(delayMs: number): AbortSignal {
  const limit = new AbortController();
  setTimeout(() => limit.abort(), delayMs).unref();
  return limit.signal;
}
