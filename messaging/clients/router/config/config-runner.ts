/**
 * Runs the handlers of `onConfig`: connects each with the model, the file and the report. All types share one loop, so
 * only one change is tried at a time, and a loss of health, of contact or of the process has one suspect.
 */

import { isDeepStrictEqual } from 'node:util';
import { QuorateError, validate } from '../../../wire/errors.js';
import { rulesType } from '../../../wire/kinds/config.js';
import { openingText } from '../../../wire/kinds/window.js';
import type { Position } from '../../../wire/position.js';
import { entityIdSchema } from '../../../wire/schemas/model.js';
import { type Applied, configTypesReportedMax, heldReason } from '../../../wire/schemas/rollout.js';
import type { UndoAnswer, UndoQuestion } from '../../../wire/schemas/router.js';
import { isBefore, reasonOf, type Subject } from '../apply/verdicts.js';
import type { RouterClock } from '../clock.js';
import type { LocalContents } from '../contents/local-contents.js';
import type { RouterLogCodeName } from '../log-codes.js';
import type { ModelView, RouterChange } from '../model-view.js';
import type { RouterLog } from '../options.js';
import type { RouterPhase } from '../sync/turn.js';
import { ConfigGuard, type Work } from './config-guard.js';
import {
  type Checkpoint,
  type ConfigHandler,
  HandlerCalls,
  type ProgramState,
  type Programs,
} from './config-handler.js';
import { type Reported, reportOn } from './config-report.js';
import { ConfigStore, type ConfigStoreOptions } from './config-store.js';
import { ConfigVersions } from './config-versions.js';
import type { ConfigTypes } from './effective-config.js';
import { concernsConfigsOf } from './effective-config.js';
import type { HeldConfigs } from './held-configs.js';
import { standingIn } from './holds.js';
import { hurriedByRetry } from './retry-rule.js';
import { RuleNotices } from './rule-notices.js';
import { hasSameData } from './variants.js';
import { WindowKeeper } from './window-keeper.js';

export interface ConfigRunnerOptions extends ConfigStoreOptions {
  readonly model: ModelView;
  readonly contents: Pick<LocalContents, 'has' | 'blocks'>;
  readonly held: Pick<HeldConfigs, 'holdOf' | 'release' | 'state'>;
  readonly clock: RouterClock;
  readonly log: RouterLog;
  /** Whether the saved model was ignored for its age, in which case the saved configs are too old as well. */
  readonly isTooOld: boolean;
  readonly saveModel: () => Promise<void>;
  readonly phase: () => RouterPhase;
  /** Whether the controllers refuse the router as disabled; undefined unless it is refused for that reason, or live. */
  readonly isRefused: () => boolean | undefined;
  readonly probe: (isRepeat?: boolean) => Promise<boolean>;
  readonly askAboutUndo: (question: UndoQuestion) => Promise<UndoAnswer | undefined>;
  readonly onProgress: () => void;
  readonly onRejected: (subject: Subject, reason: string) => void;
}

interface Handled extends Reported {
  /** Only for an agent. */
  readonly notices: RuleNotices | undefined;
  guard?: ConfigGuard;
  begun?: Promise<void>;
  isRuleOnTrial?: boolean;
  /** Undefined until the model is known. */
  hasConfig?: boolean;
  /** Set while the handler is retired: see {@link Programs.retire}. */
  endsAtMs?: number;
  /**
   * The key of the handler's first data, if that arrived before the router had applied any config. Null once other data has come.
   */
  firstKey?: string | null;
  /** The key of the data whose wait was logged last. */
  loggedKey?: string | undefined;
}

const isSuspended = ({ endsAtMs, hasConfig }: Handled): boolean => endsAtMs !== undefined && hasConfig !== false;

const retryFactsOf = ([types, { guard, calls, versions }]: readonly [ConfigTypes, Handled]) => ({
  guard,
  types: [types].flat(),
  isRejecting: versions.report().rejected.some(({ reason }) => reason !== heldReason),
  isUnhealthy: calls.rendering !== undefined && guard?.health?.healthy === false && !guard.isIdle,
  hasDrifted: Boolean(guard?.drift.length),
  isWaiting: guard?.waiting !== undefined,
  changes: guard?.waiting && calls.rendering?.supervisor?.changesOfWaiting,
});

function stateOf({ guard, versions, hasConfig }: Handled, { good, latest, unverified }: Checkpoint): ProgramState {
  return {
    hasConfig,
    wanted: guard?.wanted ?? null,
    isStaged: versions.isStaged,
    isRunningConfig: guard?.ran?.data != null,
    health: guard?.health,
    refusal: guard?.refusal,
    isRefusalHarmless: guard?.isRefusalHarmless === true,
    checkpoint: { good, latest, unverified },
  };
}

export class ConfigRunner {
  readonly window: WindowKeeper;
  readonly #options: ConfigRunnerOptions;
  readonly #store: ConfigStore;
  readonly #handled = new Map<ConfigTypes, Handled>();
  #loading: Promise<void> | null = null;
  #cancelWait = (): void => {};
  #isRunning = false;
  /** Set if a handler may have got new work since the loop last visited it. */
  #isStale = false;
  #wasNewAtStart: boolean | undefined;
  #waits = '';
  readonly #retries = { asked: 0, done: 0 };

  constructor(options: ConfigRunnerOptions) {
    this.#options = options;
    this.#store = new ConfigStore(options);
    this.window = new WindowKeeper(options);
  }

  /** Returns a function that removes the handler. */
  add(given: ConfigTypes, handler: ConfigHandler): () => void {
    const type = Array.isArray(given)
      ? validate(entityIdSchema.array().min(1), given, 'invalid-config', 'the config types')
      : validate(entityIdSchema, given, 'invalid-config', 'the config type');
    const all = [...this.#handled.keys(), type].flat();
    if (new Set(all).size < all.length || all.length > configTypesReportedMax)
      throw new QuorateError('invalid-config', `the router cannot add a handler for the config type ${type}`, {
        remedy: `Call onConfig once for each type, and for at most ${configTypesReportedMax} types.`,
      });
    const handled = this.#start(type, handler);
    return () => {
      if (this.#handled.get(type) === handled) this.#end(type, handled);
    };
  }

  /** @param versions the versions of the handler that this one replaces */
  #start(type: ConfigTypes, handler: ConfigHandler, versions?: ConfigVersions, prepare?: () => void): Handled {
    const calls = new HandlerCalls(handler, this.#options.clock, this.#options.contents.blocks);
    const notices = calls.rendering && new RuleNotices([type].flat(), calls.rendering, this.#options);
    const handled: Handled = {
      calls,
      notices,
      versions: versions ?? new ConfigVersions({ ...this.#options, types: type }),
    };
    this.#handled.set(type, handled);
    calls.rendering?.supervisor?.supervise(this.#programs);
    this.#loading ??= this.#store.load();
    handled.begun = this.#loading.then(async () => {
      const key = calls.rendering?.runningKey && (await calls.rendering.runningKey());
      if (key !== undefined) this.#store.inherit(type, key, [...this.#handled.keys()].flat());
      prepare?.();
      this.#begin(type, handled);
    });
    this.#options.onProgress();
    return handled;
  }

  #end(type: ConfigTypes, handled: Handled): void {
    this.#remove(type, handled);
    void this.#loading?.then(() => this.#store.save());
    this.#options.onProgress();
    this.#wake();
  }

  #entryOf(type: string) {
    return this.#handled.entries().find(([types]) => [types].flat().includes(type));
  }

  readonly #programs: Programs = {
    stateOf: (type) => {
      const entry = this.#entryOf(type);
      return entry && stateOf(entry[1], this.#store.recordOf(entry[0]));
    },
    start: (types, handler, { from, isTrial }) => {
      const [key = types, former] = this.#handled.entries().find(([each]) => isDeepStrictEqual(each, types)) ?? [];
      if (former) this.#remove(key, former);
      const prepare = () => Object.assign(this.#store.recordOf(key), { failures: [] }, from);
      const handled = this.#start(key, handler, former?.versions, prepare);
      handled.isRuleOnTrial = isTrial;
      if (from === undefined) handled.begun = handled.begun?.then(() => handled.guard?.hurry());
    },
    remove: (type, from) => {
      const entry = this.#entryOf(type);
      if (entry === undefined) return;
      this.#end(...entry);
      if (from) Object.assign(this.#store.recordOf(entry[0]), from);
    },
    retire: (type, withinMs) => {
      const [, handled] = this.#entryOf(type) ?? [];
      if (handled) handled.endsAtMs ??= this.#options.clock.now() + withinMs;
    },
    settle: async (types, signal, isEnough = () => false) => {
      const all = types.map((type) => this.#entryOf(type)?.[1]).filter((each) => each !== undefined);
      for (const { begun } of all) await begun;
      for (let isBusy = true; isBusy; signal.throwIfAborted()) {
        isBusy = false;
        for (const each of all) if (!isEnough() && (await this.#advance(each))) isBusy = true;
      }
    },
    checkHealth: async (type) => {
      const [, handled] = this.#entryOf(type) ?? [];
      const work = handled?.guard?.check();
      if (handled && work) await this.#take(handled, work);
    },
  };

  push({ entity, position, source }: RouterChange): void {
    if (concernsConfigsOf(this.#options.router, entity)) this.#follow(position, source);
  }

  /** Call this after the model's position or the router's phase has changed. */
  refresh(): void {
    this.#follow(this.#options.model.position);
  }

  /** The data that a program runs, or may return to. */
  inUse(): unknown {
    return [...this.#handled].map(([types, { guard }]) => guard && [this.#store.recordOf(types), guard.contents]);
  }

  /** Handles an operator's retry, which lets some programs skip the window. */
  retry(): void {
    for (const { guard } of hurriedByRetry([...this.#handled].map(retryFactsOf))) guard?.hurry();
    for (const { guard } of this.#handled.values()) guard?.retry();
    this.#retries.asked += 1;
    this.#wake();
  }

  /** Lets the waiting handlers of these types apply their data without waiting for the window. */
  hurry(types: readonly string[]): void {
    for (const [own, { guard }] of this.#handled)
      if (guard?.waiting && [own].flat().some((type) => types.includes(type))) guard.hurry();
    this.#wake();
  }

  /** Undefined if there is no handler. */
  report(): Applied | undefined {
    const active = [...this.#handled].filter(([, each]) => !isSuspended(each));
    return reportOn(active, this.window, this.#retries.done);
  }

  async close(): Promise<void> {
    this.#cancelWait();
    for (const [type, handled] of this.#handled) this.#remove(type, handled);
    await this.#loading?.then(() => this.#store.save());
  }

  #remove(type: ConfigTypes, { calls, guard }: Handled): void {
    this.#handled.delete(type);
    calls.stop();
    guard?.stop();
  }

  #begin(type: ConfigTypes, handled: Handled): void {
    const { calls, versions } = handled;
    if (calls.isStopped) return;
    this.#wasNewAtStart ??= this.#store.hasNeverRun;
    const { clock, probe, saveModel, isTooOld, onProgress } = this.#options;
    handled.guard = new ConfigGuard({
      record: this.#store.recordOf(type),
      store: this.#store,
      saveModel,
      calls,
      clock,
      needsModel: isTooOld,
      probe,
      askAboutUndo: (position, types = [type].flat()) => this.#options.askAboutUndo({ types: [...types], position }),
      window: this.window,
      isRuleOnTrial: handled.isRuleOnTrial,
      awaitsRules: () => this.#handled.get(rulesType)?.guard?.isDue === true,
      onDrift: (known, found) => handled.notices?.noteDrift(known, found),
      settle: (key, outcome) => versions.settle(key, outcome),
      onChange: () => {
        onProgress();
        this.#wake();
      },
    });
    this.refresh();
  }

  #follow(position: Position | null, source?: RouterChange['source']): void {
    const { model, router, held, isRefused } = this.#options;
    const phase = this.#options.phase();
    const state = held.state ?? standingIn(model, router);
    for (const [type, handled] of this.#handled) {
      const { guard, versions } = handled;
      if (guard === undefined) continue;
      // A router that was away when it was disabled learns that only from the refusal of its hello.
      this.#store.disabled = isRefused() ?? this.#store.disabled;
      if (this.#store.disabled) handled.hasConfig = false;
      if (position === null) continue;
      const record = this.#store.recordOf(type);
      const content = versions.follow(position, record, source);
      // A router that catches up passes through outdated data. And the model is saved with a delay, so after a crash it
      // may be older than the data that was being tried.
      const seen = record.wanted?.position;
      if (phase === 'syncing' || (phase !== 'live' && seen !== undefined && isBefore(position, seen))) continue;
      // A program's first config also counts as first if it arrives after another program has applied its own.
      if (this.#store.hasNeverRun || (this.#wasNewAtStart && handled.firstKey === undefined))
        handled.firstKey = content.key;
      else if (handled.firstKey !== content.key) handled.firstKey = null;
      handled.hasConfig = content.data !== null && !this.#store.disabled;
      if (isSuspended(handled) || !this.#options.contents.has(content.data)) continue;
      const isNew = !hasSameData(guard.wanted, content);
      guard.want(content, position, state, versions.isStaged, handled.firstKey !== null);
      if (isNew) handled.calls.rendering?.supervisor?.expect(content.data);
      // Rules may have been refused because they arrived before the data of the same change, so try them again.
      if (isNew && type !== rulesType) this.#handled.get(rulesType)?.guard?.retryRefused();
      if (state === 'disabled') this.#store.disabled = true;
    }
    this.#wake();
  }

  #wake(): void {
    this.#isStale = true;
    if (this.#isRunning || this.#loading === null) return;
    this.#isRunning = true;
    // A handler must not run while the client is in the middle of updating the model.
    queueMicrotask(() => void this.#run());
  }

  /** Logs each change that has begun to wait for the window, and triggers a report if any wait has changed. */
  #noteWaits(): void {
    const { log, onProgress } = this.#options;
    const waits = [...this.#handled].map(([types, handled]) => {
      const content = handled.guard?.waiting;
      const code = 'router.change.waiting' satisfies RouterLogCodeName;
      if (content && content.key !== handled.loggedKey)
        log('info', 'a change waits for the window', {
          code,
          type: [types].flat()[0],
          until: openingText(this.window.opensAt() ?? null),
        });
      handled.loggedKey = content?.key;
      const changes = content && handled.calls.rendering?.supervisor?.changesOfWaiting;
      return content && [handled.versions.openUntil(content)?.index, this.window.opensAt(), changes];
    });
    const text = waits.some(Boolean) ? JSON.stringify(waits) : '';
    if (text !== this.#waits) onProgress();
    this.#waits = text;
  }

  async #take({ guard, calls }: Handled, work: Work): Promise<void> {
    const ran = guard?.ran?.key;
    await work.run().catch((error: unknown) => {
      if (calls.isStopped) return;
      const code = 'router.message.failed' satisfies RouterLogCodeName;
      this.#options.log('error', 'a config could not be handled', { code, error: reasonOf(error) });
      return calls.within(calls.times.healthIntervalMs).catch(() => {});
    });
    if (guard?.ran?.key === ran) return;
    for (const other of this.#handled.values())
      if (other.guard !== guard) other.guard?.watchFor(calls.traits.times.probationMs);
  }

  /** Takes the next step towards the wanted data, if one is due. A retired handler does not wait for the window. */
  async #advance(handled: Handled): Promise<boolean> {
    if (isSuspended(handled) || handled.calls.isStopped) return false;
    if (handled.endsAtMs !== undefined) handled.guard?.hurry();
    const work = handled.guard?.next();
    if (work === undefined || work.isRepeat || work.atMs > this.#options.clock.now()) return false;
    await this.#take(handled, work);
    return true;
  }

  /** Takes one step of a handler, and returns the time of its next step. */
  async #step(type: ConfigTypes, handled: Handled): Promise<number> {
    const { guard, versions, endsAtMs } = handled;
    const nowMs = this.#options.clock.now();
    if (endsAtMs !== undefined) {
      if (await this.#advance(handled)) return nowMs;
      if (isSuspended(handled) && nowMs < endsAtMs) return endsAtMs;
      this.#end(type, handled);
      return Infinity;
    }
    const { supervisor } = handled.calls.rendering ?? {};
    const waiting = guard?.waiting;
    if (supervisor && waiting) await supervisor.readWaiting(waiting);
    const work = guard?.next();
    if (supervisor && guard?.isDue === false) supervisor.rest();
    if (guard) versions.releaseHolds(this.#store.recordOf(type));
    if (work !== undefined && work.atMs <= nowMs) await this.#take(handled, work);
    return work?.atMs ?? Infinity;
  }

  /** Gives each type one step in turn, until no work is due. */
  async #run(): Promise<void> {
    const { clock } = this.#options;
    this.#cancelWait();
    let nextAtMs: number;
    do {
      this.#isStale = false;
      nextAtMs = Infinity;
      for (const [type, handled] of this.#handled) nextAtMs = Math.min(nextAtMs, await this.#step(type, handled));
    } while (this.#isStale || nextAtMs <= clock.now());
    this.#isRunning = false;
    for (const { guard, notices } of this.#handled.values()) notices?.noteStanding(guard?.standing);
    this.#noteWaits();
    if (this.#retries.done < this.#retries.asked) {
      this.#retries.done = this.#retries.asked;
      this.#options.onProgress();
    }
    if (nextAtMs < Infinity) this.#cancelWait = clock.after(nextAtMs - clock.now(), () => this.#wake());
  }
}
