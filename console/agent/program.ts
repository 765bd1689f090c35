/** Makes the program load the files of its rule, and tracks the program's condition from the results of the commands. */
import { existsSync } from 'node:fs';
import { type ApplyCall, StepError } from '../../messaging/clients/router/config/config-handler.js';
import { reasonOf } from '../../messaging/files/text-file.js';
import { endingOf, type RuleCommands, type RuleContext, succeeds } from './commands/commands.js';
import type { Ending } from './commands/shell.js';
import type { SiteFiles } from './files/site-files.js';
import type { SavedSet } from './record/record.js';

export type Call = ApplyCall & { readonly signal: AbortSignal };

type Condition =
  /** As far as the agent knows, the program runs the loaded set. */
  | { readonly name: 'loaded' }
  /** The program may run other files: an operator has asked for a retry, or the program was reloaded without `render`. */
  | { readonly name: 'in-doubt' }
  /** New files stay in place although their reload has failed, because the previous ones do not work either. */
  | { readonly name: 'down'; readonly error: Error }
  /** The reload timed out while a failed change was being reverted. The next call must not restart the program again. */
  | { readonly name: 'slow'; readonly key: string; readonly error: Error };

/** The state of the program just before a change. */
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
  markInDoubt(): void {
    if (this.#condition.name === 'loaded' && this.#site.record.loaded !== null) this.#condition = { name: 'in-doubt' };
  }

  /** Refuses a revert that is known to be useless, by throwing the error of the last change again. */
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
    // A program that was down may since have started with the new files. Its health check then needs their revision.
    const wasDown = this.#condition.name === 'down';
    if (wasDown && (await succeeds(this.#commands.health({ signal, revision })))) return { wasRunning: true };
    // The health check fails both if the program is down and if its backend is. Only in the second case does a reload succeed.
    const wasRunning = await this.#reloadLoaded(signal);
    // If the previous files have killed the program again, only a second reload shows that.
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
   * Restores a saved set. The signal aborts only `render`, so that a stopping agent leaves files that have worked. A `render` may
   * write further files, so the last `render` before a reload must get the data that is being loaded.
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
    if (!site.record.isReloadDue && (isUntouched || !site.needsLoading(set))) {
      if (!commands.hasRenderedLast(set.data, set.revision)) await commands.repeatRender(set, signal);
      return isUntouched ? undefined : load(false);
    }
    if (await commands.repeatRender(set, commands.revertRenderLimit())) return load(true);
    // The change may have broken something that `render` needs. Load the saved files first, and then try `render` again.
    const first = load(true);
    await succeeds(first);
    if (await commands.repeatRender(set, signal)) return load(true);
    this.#condition = { name: 'in-doubt' };
    return first;
  }

  /** Restores a set, and returns whether the program has loaded it. */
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

  /**
   * Leaves the new files in place: the program was down before the change, and they may let it start. Returns the error with
   * which the change is rejected.
   */
  async leaveAsFix(set: SavedSet, cause: unknown, signal: AbortSignal): Promise<Error> {
    await this.#commands.repeatRender(set, signal);
    await this.#site.write(set);
    const error = new StepError(`the program is down, and will start with the new files; ${reasonOf(cause)}`, 'reload');
    this.#condition = { name: 'down', error };
    return error;
  }

  /**
   * Whether hand edits stay for now, because an agent that starts outside the window must not reload a healthy program. If files
   * are missing, as after a reboot, the set is restored anyway.
   */
  async #keepsEdits({ reason, isOutsideWindow, signal }: Partial<Call>): Promise<boolean> {
    if (reason !== 'start' || !isOutsideWindow || signal === undefined) return false;
    const edited = this.#site.drift();
    return edited.length > 0 && edited.every((path) => existsSync(path)) && succeeds(this.health(signal));
  }

  /**
   * Reloads the loaded set, and returns whether that worked. Returns undefined without a reload if the set cannot be rendered or
   * written, because a reload could then do harm.
   */
  async #reloadLoaded(signal: AbortSignal): Promise<boolean | undefined> {
    const set = this.#site.loaded;
    if (!(await this.#commands.repeatRender(set, signal))) return undefined;
    // Overwrite any hand edit first. It has passed no check, and must not be loaded.
    if (!(await succeeds(this.#site.write(set)))) return undefined;
    this.#condition = loaded;
    return succeeds(this.#commands.reload({ signal, revision: set?.revision ?? '' }));
  }
}
