/**
 * Applies the configs of one rule to its set of files: render, check, replace, reload. Each set is saved before it is
 * installed, so that going back depends on neither `render` nor `check`, nor on what is in the program's folder.
 * A `render` may write further files, so the last one before a check or a reload has the data that is being loaded.
 */
import { existsSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { blame } from '../../messaging/clients/router/config/blame.js';
import { type ApplyCall, StepError } from '../../messaging/clients/router/config/config-handler.js';
import { changedKeysByType, keysByType } from '../../messaging/clients/router/config/data-by-type.js';
import { noConfig } from '../../messaging/clients/router/config/guard-state.js';
import type { RouterLogCodeName } from '../../messaging/clients/router/log-codes.js';
import { reasonOf } from '../../messaging/files/text-file.js';
import { SerialQueue } from '../../messaging/util/serial-queue.js';
import { systemFailureOf } from '../../messaging/util/system-errors.js';
import { tryOr } from '../../messaging/util/try-or.js';
import { abortAfter, CommandError, endingOf, RuleCommands, type RuleContext, succeeds } from './commands.js';
import { EditKeeper } from './edit-keeper.js';
import { effectsOf, effectsOfOneType } from './effects.js';
import {
  differingPaths,
  type FileSet,
  type FileVersion,
  hasOtherContents,
  linkAt,
  readSet,
  realPathOf,
  sha256Of,
} from './file-version.js';
import { Holdings } from './holdings.js';
import {
  emptyRecord,
  lostPath,
  type RuleRecord,
  readRecord,
  type SavedSet,
  withContents,
  writeRecord,
} from './record.js';
import type { ApplyRule } from './rule.js';
import type { Ending } from './shell.js';
import { legacyKeyOf } from './upgrade-record.js';

type Call = ApplyCall & { readonly signal: AbortSignal };

interface Probe {
  /** Undefined if nothing can show whether the program runs. */
  readonly wasRunning: boolean | undefined;
  readonly health?: Ending | null | undefined;
}

const suspectsMax = 64;

const isFirstConfig = (passed: readonly string[]): boolean => passed.every((each) => each === noConfig.key);

export class ManagedFiles {
  readonly rule: ApplyRule;
  readonly types: ApplyRule['types'];
  readonly editsFolder: string;
  readonly #context: RuleContext;
  readonly #commands: RuleCommands;
  readonly #keeper: EditKeeper;
  readonly #holdings: Holdings;
  /** An aborted call may still be restoring the previous files. */
  readonly #queue = new SerialQueue();
  #record = emptyRecord;
  #isOpen = false;
  #isUnhealthy = false;
  /** Set after an operator's retry, or a reload without `render`: the program may run something other than its set. */
  #isInDoubt = false;
  /** Set while new files stay in place although their reload has failed, because the previous ones do not work either. */
  #deadProgram: Error | undefined;
  /** Set if going back within a change has run out of time. The next call must not restart the program again. */
  #slowRestore: { readonly key: string; readonly error: StepError } | undefined;
  /** The set that the program has, from the start of a change until its first reload. */
  #untouched: Pick<RuleRecord, 'loaded'> | undefined;
  #lastDrift: { readonly stamp: string; readonly paths: readonly string[] } | undefined;

  /** @throws QuorateError `invalid-config` */
  constructor(rule: ApplyRule, context: RuleContext) {
    this.rule = rule;
    this.#context = context;
    this.#commands = new RuleCommands(rule, context);
    this.#keeper = new EditKeeper(context, this.#commands.folder);
    this.#holdings = new Holdings(this.#commands.paths, this.#commands.folder?.has);
    this.types = rule.types;
    this.editsFolder = this.#keeper.folder;
  }

  /** Reads the record. If the previous process was killed between two files, the set that was loaded last returns. */
  open(): Promise<void> {
    return this.#inTurn(async () => undefined);
  }

  runningKey(): Promise<string | undefined> {
    return this.#inTurn(async () => this.#record.loaded ?? undefined).catch(() => undefined);
  }

  apply(data: unknown, call: Call): Promise<void> {
    return this.#inTurn(async () => {
      call.signal.throwIfAborted();
      if (this.#deadProgram !== undefined && call.reason === 'revert') throw this.#deadProgram;
      const slow = this.#slowRestore;
      this.#slowRestore = undefined;
      if (slow?.key === call.key && call.reason === 'revert') throw slow.error;
      this.#untouched = this.#record.isReloadDue || call.reason === 'revert' ? undefined : this.#record;
      if (call.passed.includes(this.#record.loaded ?? '')) this.#record = this.#holdings.settle(this.#record);
      if (data === undefined) return this.#release(call);
      const { sets } = this.#record;
      const saved = call.passed.includes(call.key) ? (sets[call.key] ?? sets[legacyKeyOf(data)]) : undefined;
      const set = await this.#withContents(saved);
      if (set === undefined || lostPath(set.files)) return this.#change(data, call);
      return this.#restore(call.key, { ...set, data }, call.signal);
    });
  }

  retry(): void {
    this.#isInDoubt = this.#record.loaded !== null;
  }

  get hasOriginals(): boolean {
    return Object.values(this.#record.originals).some(Boolean);
  }

  get hasFiles(): boolean {
    return this.#holdings.paths(this.#record).some((path) => existsSync(path));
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
    if (this.#record.loaded === null && !this.hasFiles) return;
    this.#isUnhealthy = true;
    await this.#health(signal).catch(async (error: unknown) => {
      if (!this.#isInDoubt || this.#deadProgram || !(await this.#inTurn(() => this.#reloadLoaded(signal)))) throw error;
      await this.#health(signal);
    });
    this.#isUnhealthy = false;
    this.#isInDoubt = false;
  }

  /** A hash of what the running data renders to now; undefined if that is what the program has. */
  fingerprint(data: unknown, signal: AbortSignal): Promise<string | undefined> {
    return this.#inTurn(async () => {
      const { revision = '', files: loaded = {} } = this.#loaded() ?? {};
      const present = await this.#read(tryOr(() => [...this.#commands.folderTexts(data).keys()], []));
      const files = await this.#commands
        .render(data, [present, loaded], { signal, revision })
        .catch((error: unknown) => {
          const code = 'router.file.kept' satisfies RouterLogCodeName;
          this.#context.log('warn', `kept ${this.#names()}: ${reasonOf(error)}`, { code, type: this.#context.name });
          throw error;
        });
      if ([files, this.#filesOf(this.#loaded())].every((each) => differingPaths(each, present).length === 0)) return;
      // This hash is stored. With another form, a rendering that was given up would be tried again.
      const encoded = ({ sha256, bytes, ...access }: FileVersion) => ({ base64: bytes?.toString('base64'), ...access });
      return sha256Of(JSON.stringify([revision, files], (_key, value) => (value?.bytes ? encoded(value) : value)));
    });
  }

  /** The files that differ from the loaded set. They are read only if their metadata has changed. */
  async drift(): Promise<readonly string[]> {
    const { loaded, isReloadDue } = this.#record;
    if (loaded === null || isReloadDue) return [];
    const paths = this.#holdings.paths(this.#record);
    try {
      const times = paths.map((path) => tryOr(() => statSync(path, { bigint: true }).ctimeNs, undefined));
      // A file keeps its time if its folder is moved, and replaced by a link.
      const folders = [...new Set(paths.map(dirname))].map(realPathOf);
      const stamp = [loaded, ...times, ...folders].join();
      if (stamp !== this.#lastDrift?.stamp)
        this.#lastDrift = { stamp, paths: differingPaths(this.#filesOf(this.#loaded()), await this.#read()) };
      return this.#lastDrift.paths;
    } catch {
      // Something that is not a readable file has taken the place of one.
      return paths;
    }
  }

  async #change(data: unknown, call: Call): Promise<void> {
    const { key, revision, passed, signal } = call;
    const commands = this.#commands;
    const delivered = [...commands.folderTexts(data).keys()];
    const { held = [], made = [] } = this.#record.folder ?? {};
    commands.folder?.refuseObstacles(delivered, [...held, ...made]);
    const present = await this.#read(delivered);
    const loaded = this.#loaded();
    const render = () => commands.render(data, [present, loaded?.files], { signal, revision });
    const check = (files: FileSet) => commands.check(this.#filesOf({ revision, files }), { signal, revision }, made);
    const first = await render();
    const isNew = [present, loaded?.files ?? present].some((each) =>
      hasOtherContents(this.#filesOf({ revision, files: first }), each),
    );
    if (isNew) await check(first);
    const effects = await this.#effectsOf({ data, revision, files: first }, isNew, call);
    const hadFiles = Object.values(loaded?.files ?? present).some(Boolean);
    const { wasRunning, health } = isNew ? await this.#probe(hadFiles, call) : { wasRunning: false };
    const files = commands.hasRenderedLast(data, revision) ? first : await render();
    if (hasOtherContents(files, first)) await check(files);
    const set = { data, revision, files, ...effects };
    const { own, known, suspects } = this.#suspectsOf(data, call);
    signal.throwIfAborted();
    // A first config goes back to the files that it found.
    const isFirst = isFirstConfig(passed) && this.#record.sets[noConfig.key] === undefined;
    const previousKey = isFirst ? noConfig.key : (this.#record.loaded ?? noConfig.key);
    const previous = (await this.#withContents(loaded)) ?? { revision: '', files: present };
    this.#record = await writeRecord(this.#context.folder, {
      ...this.#taking(set, present),
      links: { ...Object.fromEntries(commands.paths.map((path) => [path, linkAt(path)])), ...this.#record.links },
      sets: { ...setsToKeep(this.#record.sets, passed), [previousKey]: previous, [key]: set },
      loaded: previousKey,
      isReloadDue: isNew || this.#record.isReloadDue,
      suspects: wasRunning ? suspects : known,
    });
    // A set without a revision was read from the disk, so it may contain an edit.
    if (loaded?.revision === '') this.#keeper.distrust(loaded.files);
    const reload = () => commands.reload({ signal, revision });
    try {
      await this.#load(key, 'wrote', signal);
      await this.#saveIfPossible({ ...this.#record, suspects });
      // A reload that only sends a signal succeeds even if the program dies of it, but the next one fails.
      if (wasRunning !== false && hadFiles && this.#isUnhealthy) await this.#health(signal).catch(reload);
    } catch (error) {
      const ending = error instanceof CommandError && !signal.aborted ? error.ending : undefined;
      // Without any file, health passes unchecked, and the program may need its first files in order to start.
      const isSuspected = () =>
        (call.mayHaveHarmed && hadFiles) || own.some((each) => this.#record.suspects?.includes(each));
      // The previous files have just failed too. They could kill a program that a supervisor has started meanwhile.
      if (isNew && wasRunning === false && ending !== undefined && !isSuspected())
        throw await this.#leaveAsFix(set, error, signal);
      // A program that was down all along gives each command the same exit code every time.
      const isUnknown = wasRunning === undefined && ending !== undefined;
      const hasReacted =
        isUnknown && (await endingOf(reload()).then((again) => again !== null && !isDeepStrictEqual(again, ending)));
      // If this reload fails too, it stays due, and the next call repeats it.
      const revertHelped = await this.#goBack(previousKey, previous, signal);
      const hasDied =
        hasReacted || (isUnknown && !hadFiles && !isDeepStrictEqual(health, await endingOf(this.#health(signal))));
      if (ending === undefined || signal.aborted) throw error;
      if (hasDied) await this.#saveIfPossible({ ...this.#record, suspects });
      const isFix = blame({ workedBefore: !this.#isUnhealthy, wasSuspected: isSuspected() }, revertHelped) === 'none';
      throw isFix ? await this.#leaveAsFix(set, error, signal) : error;
    }
  }

  #goBack(key: string, set: SavedSet, signal: AbortSignal): Promise<boolean> {
    return this.#restore(key, set, signal).then(
      () => true,
      (error: unknown) => {
        if (error instanceof StepError && error.reloadLimitMs !== undefined) this.#slowRestore = { key, error };
        return false;
      },
    );
  }

  /** Finds out whether the program runs just before a change. */
  async #probe(hasFiles: boolean, { signal, revision }: Call): Promise<Probe> {
    if (!hasFiles) {
      const health = await endingOf(this.#health(signal));
      return { wasRunning: health === null ? true : undefined, health };
    }
    if (!this.#isUnhealthy) return { wasRunning: true };
    // A program that has started with the files that were left for it answers with their revision.
    const wasDown = this.#deadProgram !== undefined;
    if (wasDown && (await succeeds(this.#commands.health({ signal, revision })))) return { wasRunning: true };
    // Health fails both for a program that is down and for one whose backend is, but only the latter can reload.
    const wasRunning = await this.#reloadLoaded(signal);
    // If the previous files have killed it again, only a second reload shows that.
    return { wasRunning: wasRunning && wasDown ? await this.#reloadLoaded(signal) : wasRunning };
  }

  /** The program was down before the change, so whoever starts it should find the new files. Returns the rejection. */
  async #leaveAsFix(set: SavedSet, error: unknown, signal: AbortSignal): Promise<Error> {
    await this.#commands.repeatRender(set, signal);
    await this.#saveIfPossible(this.#taking(set, await this.#read(Object.keys(set.files))));
    await this.#write(set);
    this.#deadProgram = new StepError(
      `the program is down, and will start with the new files; ${reasonOf(error)}`,
      'reload',
    );
    return this.#deadProgram;
  }

  /** The keys of the configs that the data changes, those of earlier suspects, and both together. */
  #suspectsOf(data: unknown, { key, passed, previousData = null }: Call) {
    const parts = changedKeysByType(this.types, data, previousData);
    const own = parts.length > 0 ? parts : [key];
    const cleared = [...passed, ...keysByType(this.types, previousData)];
    const known = this.#record.suspects?.filter((each) => !cleared.includes(each)) ?? [];
    return { own, known, suspects: [...new Set([...known, ...own])].slice(-suspectsMax) };
  }

  async #effectsOf(set: SavedSet, hasNewFiles: boolean, { signal, previousData: previous = null }: Call) {
    const { types } = this;
    const { data, revision, files } = set;
    if (typeof types === 'string') return effectsOfOneType(types, set, hasNewFiles, this.#loaded());
    const limit = abortAfter(this.rule.files.length * this.rule.timeout);
    const differs = (other: unknown) =>
      this.#commands.rendersOther(other, files, { signal: AbortSignal.any([signal, limit]), revision });
    return effectsOf({ types, data, previous, hasNewFiles, differs }, this.#loaded());
  }

  /** Whether the program takes its loaded set again. Undefined if that set is incomplete, so that a reload could do harm. */
  async #reloadLoaded(signal: AbortSignal): Promise<boolean | undefined> {
    const set = this.#loaded();
    if (!(await this.#commands.repeatRender(set, signal))) return undefined;
    // An edit by hand has passed no check, and must not be loaded.
    if (!(await succeeds(this.#write(set)))) return undefined;
    this.#deadProgram = undefined;
    this.#isInDoubt = false;
    return succeeds(this.#commands.reload({ signal, revision: set?.revision ?? '' }));
  }

  /** Puts a saved set back. The signal aborts only `render`, so that a stopping agent leaves files that have worked. */
  async #restore(key: string, set: SavedSet, signal?: AbortSignal): Promise<void> {
    const record = this.#record;
    const files = this.#filesOf(set);
    const present = await this.#read(Object.keys(files));
    const isOther = [present, this.#filesOf(this.#loaded() ?? set)].some((each) => hasOtherContents(files, each));
    await this.#saveIfPossible({
      ...this.#taking(set, present),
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
    this.#isInDoubt = !(await this.#commands.repeatRender(set, signal));
    if (this.#isInDoubt) return first;
    await this.#saveIfPossible({ ...this.#record, isReloadDue: true });
    await load();
  }

  /** Ends the management of the files. After a failed first config, they return to what that config found. */
  async #release({ reason, passed }: Call): Promise<void> {
    const { originals, sets, links, loaded } = this.#record;
    if (Object.keys(originals).length === 0 && (loaded === null || this.#commands.folder === undefined)) return;
    const found = reason === 'change' ? undefined : sets[noConfig.key];
    // A path that has become a link to another file no longer names the one that the agent took over.
    const paths = this.#holdings.paths(this.#record);
    const relinked = this.#commands.paths.filter((path) => !['', links?.[path] ?? linkAt(path)].includes(linkAt(path)));
    const homeless = Object.entries(originals).filter(([path]) => !paths.includes(path) || relinked.includes(path));
    await this.#keeper.keepOriginals(Object.fromEntries(homeless));
    const set = found ?? { revision: '', files: { ...originals, ...(await readSet(relinked)) } };
    // A program that was down before its first config cannot reload the originals either. No later change could end that.
    const wasNeverRunning = reason === 'change' && isFirstConfig(passed) && !this.#record.suspects?.length;
    await this.#restore(noConfig.key, set).catch((error: unknown) => {
      if (!wasNeverRunning || !(error instanceof CommandError)) throw error;
      this.#context.log('info', `restored ${this.#names()}, but ${reasonOf(error)}`, { type: this.#context.name });
    });
    const { [noConfig.key]: _released, ...others } = setsToKeep(sets, passed);
    await this.#saveIfPossible({ ...emptyRecord, sets: others, suspects: this.#record.suspects });
  }

  async #load(key: string, verb: string, signal: AbortSignal | undefined): Promise<void> {
    const set = this.#record.sets[key];
    this.#deadProgram = undefined;
    await this.#write(set).catch(async (error: unknown) => {
      await this.#undoWrite();
      throw error;
    });
    this.#untouched = undefined;
    if (this.#record.isReloadDue) {
      this.#isInDoubt = false;
      await this.#commands.reload({ signal, revision: set?.revision ?? '' });
      this.#context.log('info', `${verb} ${this.#names()} and reloaded`, { type: this.#context.name });
    }
    // The original is still in the record if its copy fails.
    const isKept = await succeeds(this.#keeper.keepOriginals(this.#holdings.displacedBy(this.#record, set)));
    const record = isKept ? this.#holdings.release(this.#record, set, existsSync) : this.#record;
    await this.#saveIfPossible({ ...record, loaded: key, isReloadDue: false });
  }

  /** The program has seen nothing of a write that has failed, so it needs no reload once its files are back. */
  async #undoWrite(): Promise<void> {
    if (this.#untouched === undefined) return;
    const { loaded } = this.#untouched;
    const set = this.#record.sets[loaded ?? noConfig.key];
    if (set !== undefined && (await succeeds(this.#write(set))))
      await this.#saveIfPossible({
        ...this.#holdings.release(this.#record, set, existsSync),
        loaded,
        isReloadDue: false,
      });
  }

  #filesOf(set: SavedSet | undefined): FileSet {
    return this.#holdings.filesOf(this.#record, set);
  }

  #write(set: SavedSet | undefined): Promise<void> {
    return this.#keeper.write(this.#filesOf(set), this.#record.folder?.made);
  }

  #taking(set: SavedSet, present: FileSet): RuleRecord {
    const made = this.#commands.folder?.missingFolders(this.#holdings.deliveredBy(set)) ?? [];
    return this.#holdings.take(this.#record, set, present, made);
  }

  async #withContents(set: SavedSet | undefined): Promise<SavedSet | undefined> {
    return set && { ...set, files: await withContents(this.#context.folder, set.files) };
  }

  #loaded(): SavedSet | undefined {
    return this.#record.sets[this.#record.loaded ?? ''];
  }

  #health(signal: AbortSignal): Promise<void> {
    return this.#commands.health({ signal, revision: this.#loaded()?.revision ?? '' });
  }

  #names(): string {
    return [...this.#commands.paths, this.#commands.folder?.path ?? []].flat().join(', ');
  }

  #read(more: readonly string[] = []): Promise<FileSet> {
    return readSet([...new Set([...this.#holdings.paths(this.#record), ...more])], this.#commands.folder);
  }

  #inTurn<Result>(work: () => Promise<Result>): Promise<Result> {
    const opened = async (): Promise<Result> => {
      if (!this.#isOpen) {
        this.#record = this.#holdings.adopt(await readRecord(this.#context.folder, this.#commands.paths));
        const sets = this.#record.isReloadDue ? Object.values(this.#record.sets) : [this.#loaded()];
        this.#keeper.expected = sets.map((set) => this.#filesOf(set));
        const due = this.#record.isReloadDue && (await this.#withContents(this.#loaded()));
        if (due && !lostPath(due.files)) await this.#write(due);
        this.#isOpen = true;
      }
      return work();
    };
    return this.#queue.run(opened).catch((error: unknown) => {
      const failure = systemFailureOf(error);
      throw failure === undefined ? error : new Error(`cannot update ${this.#names()}: ${failure.message}`);
    });
  }

  /** A full disk must neither prevent the return to good files, nor reject files that are already loaded. */
  async #saveIfPossible(record: RuleRecord): Promise<void> {
    const { folder, name, log } = this.#context;
    this.#record = await writeRecord(folder, record).catch((error: unknown) => {
      log('info', `cannot write to ${folder}: ${reasonOf(error)}`, { type: name });
      return record;
    });
  }
}

/** Sets from an upgraded record have no revision and other keys, so they stay while a content that has passed lacks its own set. */
function setsToKeep(sets: RuleRecord['sets'], passed: readonly string[]): RuleRecord['sets'] {
  const isMissing = passed.some((key) => key !== noConfig.key && sets[key] === undefined);
  return Object.fromEntries(
    Object.entries(sets).filter(([key, { revision }]) => passed.includes(key) || (isMissing && revision === '')),
  );
}
