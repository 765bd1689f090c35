/** Makes the program load the files of its rule, and keeps what the commands have shown about it. */
import { existsSync } from 'node:fs';
import { type ApplyCall, StepError } from '../../messaging/clients/router/config/config-handler.js';
import { reasonOf } from '../../messaging/files/text-file.js';
import { endingOf, type RuleCommands, type RuleContext, succeeds } from './commands/commands.js';
import type { Ending } from './commands/shell.js';
import type { SiteFiles } from './files/site-files.js';
import type { SavedSet } from './record/record.js';

export type Call = ApplyCall & { readonly signal: AbortSignal };

type Condition =
  /** As far as anything shows, it runs the loaded set. */
  | { readonly name: 'loaded' }
  /** After an operator's retry, or a reload without `render`: it may run something else. */
  | { readonly name: 'in-doubt' }
  /** New files stay in place although their reload has failed, because the previous ones do not work either. */
  | { readonly name: 'down'; readonly error: Error }
  /** Going back within a change has run out of time. The next call must not restart the program again. */
  | { readonly name: 'slow'; readonly key: string; readonly error: Error };

/** The program just before a change. */
export interface Probe {
  /** Undefined if nothing can show whether the program runs. */
  readonly wasRunning: boolean | undefined;
  readonly health?: Ending | null | undefined;
}

const loaded: Condition = { name: 'loaded' };

export class Program {
  readonly #site: SiteFiles;
  readonly #commands: RuleCommands;
  readonly #context: RuleContext;
  #condition = loaded;
  #isUnhealthy = false;

  constructor(site: SiteFiles, commands: RuleCommands, context: RuleContext) {
    this.#site = site;
    this.#commands = commands;
    this.#context = context;
  }

  /** Whether the last routine check has failed. */
  get isUnhealthy(): boolean {
    return this.#isUnhealthy;
  }

  get hasFiles(): boolean {
    return this.#site.paths.some((path) => existsSync(path));
  }

  /** Makes the next failed health check reload the program. */
  doubt(): void {
    if (this.#condition.name === 'loaded' && this.#site.record.loaded !== null) this.#condition = { name: 'in-doubt' };
  }

  /** Throws the error of the last change if going back from it is known to be of no use. */
  refuseReturn({ key, reason }: Call): void {
    const condition = this.#condition;
    if (condition.name === 'slow') this.#condition = loaded;
    if (reason === 'revert' && (condition.name === 'down' || (condition.name === 'slow' && condition.key === key)))
      throw condition.error;
  }

  health(signal: AbortSignal): Promise<void> {
    return this.#commands.health({ signal, revision: this.#site.loaded?.revision ?? '' });
  }

  /**
   * Passes if there is neither a config nor a file, because the program then has nothing to serve.
   * @param inTurn runs work that must not overlap a change
   */
  async checkHealth(signal: AbortSignal, inTurn: <Result>(work: () => Promise<Result>) => Promise<Result>) {
    if (this.#site.record.loaded === null && !this.hasFiles) return;
    this.#isUnhealthy = true;
    await this.health(signal).catch(async (error: unknown) => {
      if (this.#condition.name !== 'in-doubt' || !(await inTurn(() => this.#reloadLoaded(signal)))) throw error;
      await this.health(signal);
    });
    this.#isUnhealthy = false;
    if (this.#condition.name === 'in-doubt') this.#condition = loaded;
  }

  async probe(hasFiles: boolean, { signal, revision }: Call): Promise<Probe> {
    if (!hasFiles) {
      const health = await endingOf(this.health(signal));
      return { wasRunning: health === null ? true : undefined, health };
    }
    if (!this.#isUnhealthy) return { wasRunning: true };
    // A program that has started with the files that were left for it answers with their revision.
    const wasDown = this.#condition.name === 'down';
    if (wasDown && (await succeeds(this.#commands.health({ signal, revision })))) return { wasRunning: true };
    // Health fails both for a program that is down and for one whose backend is, but only the latter can reload.
    const wasRunning = await this.#reloadLoaded(signal);
    // If the previous files have killed it again, only a second reload shows that.
    return { wasRunning: wasRunning && wasDown ? await this.#reloadLoaded(signal) : wasRunning };
  }

  /** Call this when the files of the set are in place. If the reload fails, it stays due, and the next call repeats it. */
  async load(key: string, verb: string, signal?: AbortSignal): Promise<void> {
    const { sets, isReloadDue } = this.#site.record;
    if (isReloadDue) {
      this.#condition = loaded;
      await this.#commands.reload({ signal, revision: sets[key]?.revision ?? '' });
      this.#context.log('info', `${verb} ${this.#site.names} and reloaded`, { type: this.#context.name });
    }
    await this.#site.markLoaded(key);
  }

  /**
   * Puts a saved set back. The signal aborts only `render`, so that a stopping agent leaves files that have worked.
   * A `render` may write further files, so the last one before a reload has the data that is being loaded.
   */
  async restore(key: string, set: SavedSet, call: Pick<Call, 'reason'> & Partial<Call>) {
    const { signal, reason } = call;
    const [site, commands] = [this.#site, this.#commands];
    // An edit by hand stays if a change has failed before it touched a file.
    const isLoaded = site.record.loaded === key && this.#condition.name === 'loaded';
    const isUntouched = isLoaded && (reason === 'revert' || (await this.#keepsEdits(call)));
    const verb = Object.values(site.filesOf(set)).every((each) => each === null) ? 'removed' : 'restored';
    const load = async (isReloadDue: boolean): Promise<void> => {
      await site.returnTo(key, set, isReloadDue, reason === 'change' ? 'optional' : 'none');
      await this.load(key, verb);
    };
    if (!site.record.isReloadDue && (isUntouched || !site.isOther(set))) {
      if (!commands.hasRenderedLast(set.data, set.revision)) await commands.repeatRender(set, signal);
      return isUntouched ? undefined : load(false);
    }
    if (await commands.repeatRender(set, commands.urgentLimit())) return load(true);
    // The change may have broken what `render` needs. Load the saved files without it, and then try it again.
    const first = load(true);
    await succeeds(first);
    if (await commands.repeatRender(set, signal)) return load(true);
    this.#condition = { name: 'in-doubt' };
    return first;
  }

  /** Returns whether the program has taken the set. */
  goBack(key: string, set: SavedSet, signal: AbortSignal): Promise<boolean> {
    return this.restore(key, set, { signal, reason: 'revert' }).then(
      () => true,
      (error: unknown) => {
        if (error instanceof StepError && error.reloadLimitMs !== undefined)
          this.#condition = { name: 'slow', key, error };
        return false;
      },
    );
  }

  /** The program was down before the change, so whoever starts it should find the new files. Returns the rejection. */
  async leaveAsFix(set: SavedSet, cause: unknown, signal: AbortSignal): Promise<Error> {
    await this.#commands.repeatRender(set, signal);
    await this.#site.write(set);
    const error = new StepError(`the program is down, and will start with the new files; ${reasonOf(cause)}`, 'reload');
    this.#condition = { name: 'down', error };
    return error;
  }

  /** Outside the window, a start of the agent must not reload a healthy program. Missing files return, as after a reboot. */
  async #keepsEdits({ reason, isOutsideWindow, signal }: Partial<Call>): Promise<boolean> {
    if (reason !== 'start' || !isOutsideWindow || signal === undefined) return false;
    const edited = this.#site.drift();
    return edited.length > 0 && edited.every((path) => existsSync(path)) && succeeds(this.health(signal));
  }

  /** Whether the program takes its loaded set again. Undefined if that set is incomplete, so that a reload could do harm. */
  async #reloadLoaded(signal: AbortSignal): Promise<boolean | undefined> {
    const set = this.#site.loaded;
    if (!(await this.#commands.repeatRender(set, signal))) return undefined;
    // An edit by hand has passed no check, and must not be loaded.
    if (!(await succeeds(this.#site.write(set)))) return undefined;
    this.#condition = loaded;
    return succeeds(this.#commands.reload({ signal, revision: set?.revision ?? '' }));
  }
}
