/**
 * Applies the configs of one rule to its set of files: render, check, replace, reload. Each set is saved before it is
 * installed, so that going back depends on neither `render` nor `check`, nor on what is in the program's folder.
 * A `render` may write further files, so the last one before a check or a reload has the data that is being loaded.
 */
import { createHash } from 'node:crypto';
import { existsSync, statSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import type { ApplyCall } from '../../messaging/router/config/config-handler.js';
import { noConfig } from '../../messaging/router/config/guard-state.js';
import { changedPartKeys, partKeys } from '../../messaging/router/config/parts.js';
import type { RouterLogCodeName } from '../../messaging/router/log-codes.js';
import { SerialQueue } from '../../messaging/util/serial-queue.js';
import { systemFailureOf } from '../../messaging/util/system-errors.js';
import { reasonOf } from '../../messaging/util/text-file.js';
import { abortAfter, RuleCommands, type RuleContext, succeeds } from './commands.js';
import { EditKeeper } from './edit-keeper.js';
import { effectsOf, effectsOfOneType } from './effects.js';
import { differingPaths, type FileSet, hasOtherContents, readSet } from './file-version.js';
import { emptyRecord, legacyKeyOf, type RuleRecord, readRecord, type SavedSet, writeRecord } from './record.js';
import type { ApplyRule } from './rule.js';

type Call = ApplyCall & { readonly signal: AbortSignal };

const suspectsMax = 64;

export class ManagedFiles {
  readonly rule: ApplyRule;
  readonly #context: RuleContext;
  readonly #commands: RuleCommands;
  readonly #keeper: EditKeeper;
  /** An aborted call may still be restoring the previous files. */
  readonly #queue = new SerialQueue();
  #record = emptyRecord;
  #isOpen = false;
  #isUnhealthy = false;
  /** Set while new files stay in place although their reload has failed, because the previous ones do not work either. */
  #deadProgram: Error | undefined;
  #lastDrift: { readonly stamp: string; readonly paths: readonly string[] } | undefined;

  /** @throws QuorateError `invalid-config` */
  constructor(rule: ApplyRule, context: RuleContext) {
    this.rule = rule;
    this.#context = context;
    this.#commands = new RuleCommands(rule, context);
    this.#keeper = new EditKeeper(context);
  }

  /** Reads the record. If the previous process was killed between two files, the set that was loaded last returns. */
  open(): Promise<void> {
    return this.#inTurn(async () => undefined);
  }

  apply(data: unknown, call: Call): Promise<void> {
    return this.#inTurn(async () => {
      call.signal.throwIfAborted();
      if (this.#deadProgram !== undefined && call.reason === 'revert') throw this.#deadProgram;
      if (data === undefined) return this.#release(call);
      const { sets } = this.#record;
      const saved = call.passed.includes(call.key) ? (sets[call.key] ?? sets[legacyKeyOf(data)]) : undefined;
      return saved === undefined ? this.#change(data, call) : this.#restore(call.key, { ...saved, data }, call.signal);
    });
  }

  get types(): ApplyRule['types'] {
    return this.rule.types;
  }

  get editsFolder(): string {
    return this.#keeper.folder;
  }

  get unchanged(): readonly string[] {
    return [this.types].flat().filter((type) => this.#loaded()?.unchanged?.includes(type));
  }

  idle(): Promise<void> {
    return this.#queue.drained();
  }

  /** Passes if there is neither a config nor a file, because the program then has nothing to serve. */
  async checkHealth(signal: AbortSignal): Promise<void> {
    await this.open();
    if (this.#record.loaded === null && !this.#commands.paths.some((path) => existsSync(path))) return;
    this.#isUnhealthy = true;
    await this.#commands.health({ signal, revision: this.#loaded()?.revision ?? '' });
    this.#isUnhealthy = false;
  }

  /** A hash of what the running data renders to now; undefined if that is what the program has. */
  fingerprint(data: unknown, signal: AbortSignal): Promise<string | undefined> {
    return this.#inTurn(async () => {
      const { revision = '', files: loaded = {} } = this.#loaded() ?? {};
      const present = await this.#read();
      const files = await this.#commands
        .render(data, { ...loaded, ...existing(present) }, { signal, revision })
        .catch((error: unknown) => {
          const code = 'router.file.kept' satisfies RouterLogCodeName;
          this.#context.log('warn', `kept ${this.#names()}: ${reasonOf(error)}`, { code, type: this.#context.name });
          throw error;
        });
      const isCurrent = [files, this.#filesOf(this.#loaded())].every(
        (each) => differingPaths(each, present).length === 0,
      );
      return isCurrent
        ? undefined
        : createHash('sha256')
            .update(JSON.stringify([revision, files]))
            .digest('hex');
    });
  }

  /** The files that differ from the loaded set. They are read only if their metadata has changed. */
  async drift(): Promise<readonly string[]> {
    const { loaded, isReloadDue } = this.#record;
    if (loaded === null || isReloadDue) return [];
    const { paths } = this.#commands;
    try {
      const stamp = [
        loaded,
        ...paths.map((path) => statSync(path, { bigint: true, throwIfNoEntry: false })?.ctimeNs),
      ].join();
      if (stamp !== this.#lastDrift?.stamp)
        this.#lastDrift = { stamp, paths: differingPaths(this.#filesOf(this.#loaded()), await this.#read()) };
      return this.#lastDrift.paths;
    } catch {
      // Something that is not a readable file has taken the place of one.
      return paths;
    }
  }

  async #change(data: unknown, call: Call): Promise<void> {
    const { key, revision, passed, signal, mayHaveHarmed, previousData = null } = call;
    const { types } = this;
    const present = await this.#read();
    const loaded = this.#loaded();
    const render = () => this.#commands.render(data, { ...loaded?.files, ...existing(present) }, { signal, revision });
    const first = await render();
    const isNew = hasOtherContents(first, present) || hasOtherContents(first, loaded?.files ?? present);
    if (isNew) await this.#commands.check(first, { signal, revision });
    const effects = await this.#effectsOf({ data, revision, files: first }, isNew, call);
    const hadFiles = Object.keys(existing(loaded?.files ?? present)).length > 0;
    const wasRunning = isNew && (await this.#isRunning(hadFiles, signal));
    const files = this.#commands.hasRenderedLast(data, revision) ? first : await render();
    if (hasOtherContents(files, first)) await this.#commands.check(files, { signal, revision });
    const set = { data, revision, files, ...effects };
    const parts = changedPartKeys(types, data, previousData);
    const own = parts.length > 0 ? parts : [key];
    const cleared = [...passed, ...partKeys(types, previousData)];
    const known = this.#record.suspects?.filter((each) => !cleared.includes(each)) ?? [];
    const suspects = [...new Set([...known, ...own])].slice(-suspectsMax);
    signal.throwIfAborted();
    // A first config goes back to the files that it found.
    const isFirst = passed.every((each) => each === noConfig.key) && this.#record.sets[noConfig.key] === undefined;
    const previousKey = isFirst ? noConfig.key : (this.#record.loaded ?? noConfig.key);
    const previous = loaded ?? { revision: '', files: present };
    await this.#save({
      originals: { ...present, ...this.#record.originals },
      sets: {
        ...setsToKeep(this.#record.sets, passed),
        [previousKey]: previous,
        [key]: set,
      },
      loaded: previousKey,
      isReloadDue: isNew || this.#record.isReloadDue,
      suspects: wasRunning ? suspects : known,
    });
    // Release 0.4.0 did not record what it had written, so a set without a revision may contain an edit.
    if (loaded?.revision === '') this.#keeper.distrust(loaded.files);
    try {
      await this.#load(key, 'wrote', signal);
      await this.#saveIfPossible({ ...this.#record, suspects });
      if (wasRunning && hadFiles && this.#isUnhealthy) await this.#confirmSurvival(call);
    } catch (error) {
      if (!hadFiles && !wasRunning && (await this.#failsDifferently(error, call)))
        await this.#saveIfPossible({ ...this.#record, suspects });
      // Without any file, health passes unchecked, and the program may need its first files in order to start.
      const isSuspect =
        (mayHaveHarmed === true && hadFiles) || own.some((each) => this.#record.suspects?.includes(each));
      const fix = this.#isUnhealthy && !isSuspect ? set : undefined;
      throw await this.#takeBack(fix, () => this.#restore(previousKey, previous, signal), error, signal);
    }
  }

  async #effectsOf(set: SavedSet, hasNewFiles: boolean, { signal, previousData: previous = null }: Call) {
    const [{ types }, { data, revision, files }] = [this, set];
    if (typeof types === 'string') return effectsOfOneType(types, set, hasNewFiles, this.#loaded());
    const limit = abortAfter(this.rule.files.length * this.rule.timeout);
    const differs = (other: unknown) =>
      this.#commands.rendersOther(other, files, { signal: AbortSignal.any([signal, limit]), revision });
    return effectsOf({ types, data, previous, hasNewFiles, differs }, this.#loaded());
  }

  /** Health fails both for a program that is down and for one whose backend is, but only the latter can reload. */
  async #isRunning(hasFiles: boolean, signal: AbortSignal): Promise<boolean> {
    const call = { signal, revision: this.#loaded()?.revision ?? '' };
    if (!hasFiles) return this.rule.health === undefined || succeeds(this.#commands.health(call));
    if (!this.#isUnhealthy) return true;
    await this.#commands.repeatRender(this.#loaded(), signal);
    // An edit by hand has passed no check, and must not be loaded.
    await this.#keeper.write(this.#filesOf(this.#loaded()));
    this.#deadProgram = undefined;
    return succeeds(this.#commands.reload(call));
  }

  /** A reload that only sends a signal succeeds even if the program dies of it, but the next one fails. */
  async #confirmSurvival({ signal, revision }: Call): Promise<void> {
    if (!(await succeeds(this.#commands.health({ signal, revision }))))
      await this.#commands.reload({ signal, revision });
  }

  /** A program that was down all along fails each reload in the same way, apart from times and process ids. */
  async #failsDifferently(first: unknown, { signal, revision }: Call): Promise<boolean> {
    if (signal.aborted || systemFailureOf(first) !== undefined) return false;
    const textOf = (error: unknown): string => reasonOf(error).replace(/(?<!exit code \d*)\d+/g, '');
    return this.#commands.reload({ signal, revision }).then(
      () => false,
      (second: unknown) => !signal.aborted && textOf(second) !== textOf(first),
    );
  }

  /** Handles a set that could not be loaded, and returns the error to report. */
  async #takeBack(
    fix: SavedSet | undefined,
    restore: () => Promise<void>,
    error: unknown,
    signal: AbortSignal,
  ): Promise<unknown> {
    // If this reload fails too, it stays due, and the next call repeats it.
    const hasHelped = await succeeds(restore());
    if (hasHelped || fix === undefined || signal.aborted || systemFailureOf(error) !== undefined) return error;
    // The program was down before the change. Whoever starts it should find the new files, which may be the fix.
    await this.#commands.repeatRender(fix, signal);
    await this.#keeper.write(fix.files);
    this.#deadProgram = new Error(`the program is down, and will start with the new files; ${reasonOf(error)}`);
    return this.#deadProgram;
  }

  /** Puts a saved set back. The signal aborts only `render`, so that a stopping agent leaves files that have worked. */
  async #restore(key: string, set: SavedSet, signal?: AbortSignal): Promise<void> {
    const [record, files, present] = [this.#record, this.#filesOf(set), await this.#read()];
    const isOther = [present, this.#filesOf(this.#loaded() ?? set)].some((each) => hasOtherContents(files, each));
    await this.#saveIfPossible({
      ...record,
      originals: { ...present, ...record.originals },
      sets: { ...record.sets, [key]: set },
      loaded: key,
      isReloadDue: record.isReloadDue || isOther,
    });
    const verb = Object.values(files).every((each) => each === null) ? 'removed' : 'restored';
    const load = () => this.#load(key, verb, undefined);
    if (!this.#record.isReloadDue) {
      if (!this.#commands.hasRenderedLast(set.data, set.revision)) await this.#commands.repeatRender(set, signal);
      return load();
    }
    if (await this.#commands.repeatRender(set, this.#commands.urgentLimit())) return load();
    // The change may have broken what `render` needs. Load the saved files without it, and then try it again.
    const first = load();
    await succeeds(first);
    if (signal?.aborted || !(await this.#commands.repeatRender(set, signal))) return first;
    await this.#saveIfPossible({ ...this.#record, isReloadDue: true });
    await load();
  }

  /** Ends the management of the files. After a failed first config, they return to what that config found. */
  async #release({ reason, passed }: Call): Promise<void> {
    const { originals, sets } = this.#record;
    if (Object.keys(originals).length === 0) return;
    const found = reason === 'change' ? undefined : sets[noConfig.key];
    await this.#restore(noConfig.key, found ?? { revision: '', files: originals });
    const { [noConfig.key]: _released, ...others } = setsToKeep(sets, passed);
    await this.#saveIfPossible({ ...emptyRecord, sets: others, suspects: this.#record.suspects });
  }

  async #load(key: string, verb: string, signal: AbortSignal | undefined): Promise<void> {
    const set = this.#record.sets[key];
    this.#deadProgram = undefined;
    await this.#keeper.write(this.#filesOf(set));
    if (this.#record.isReloadDue) {
      await this.#commands.reload({ signal, revision: set?.revision ?? '' });
      this.#context.log('info', `${verb} ${this.#names()} and reloaded`, { type: this.#context.name });
    }
    await this.#saveIfPossible({ ...this.#record, loaded: key, isReloadDue: false });
  }

  /** A file that the rule has gained since the set was saved has its original version. One that it has lost is left alone. */
  #filesOf(set: SavedSet | undefined): FileSet {
    const all = Object.entries({ ...this.#record.originals, ...set?.files });
    return Object.fromEntries(all.filter(([path]) => this.#commands.paths.includes(path)));
  }

  #loaded(): SavedSet | undefined {
    return this.#record.sets[this.#record.loaded ?? ''];
  }

  #names(): string {
    return this.#commands.paths.join(', ');
  }

  #read(): Promise<FileSet> {
    return readSet(this.#commands.paths);
  }

  #inTurn<Result>(work: () => Promise<Result>): Promise<Result> {
    const opened = async (): Promise<Result> => {
      if (!this.#isOpen) {
        this.#record = await readRecord(this.#context.folder, this.#commands.paths);
        const sets = this.#record.isReloadDue ? Object.values(this.#record.sets) : [this.#loaded()];
        this.#keeper.expected = sets.map((set) => this.#filesOf(set));
        if (this.#record.isReloadDue && this.#loaded() !== undefined)
          await this.#keeper.write(this.#filesOf(this.#loaded()));
        this.#isOpen = true;
      }
      return work();
    };
    return this.#queue.run(opened).catch((error: unknown) => {
      const failure = systemFailureOf(error);
      throw failure === undefined ? error : new Error(`cannot update ${this.#names()}: ${failure.message}`);
    });
  }

  async #save(record: RuleRecord): Promise<void> {
    if (!isDeepStrictEqual(record, this.#record)) await writeRecord(this.#context.folder, record);
    this.#record = record;
  }

  /** A full disk must neither prevent the return to good files, nor reject files that are already loaded. */
  async #saveIfPossible(record: RuleRecord): Promise<void> {
    const { folder, name, log } = this.#context;
    await this.#save(record).catch((error: unknown) =>
      log('info', `cannot write to ${folder}: ${reasonOf(error)}`, { type: name }),
    );
    this.#record = record;
  }
}

function existing(files: FileSet): FileSet {
  return Object.fromEntries(Object.entries(files).filter(([, version]) => version !== null));
}

/** Sets from release 0.4.0 have no revision and other keys, so they stay while a content that has passed lacks its own set. */
function setsToKeep(sets: RuleRecord['sets'], passed: readonly string[]): RuleRecord['sets'] {
  const isMissing = passed.some((key) => key !== noConfig.key && sets[key] === undefined);
  return Object.fromEntries(
    Object.entries(sets).filter(([key, { revision }]) => passed.includes(key) || (isMissing && revision === '')),
  );
}
