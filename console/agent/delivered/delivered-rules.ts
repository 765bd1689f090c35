/**
 * The handler of the config that delivers rules. The guard treats the rules like any other program: applying the config verifies
 * the rules and replaces the running ones, and the rules are healthy as long as they have harmed no program.
 */
import { isDeepStrictEqual } from 'node:util';
import type {
  ApplyCall,
  ConfigContext,
  Programs,
  RenderingHandler,
} from '../../../messaging/clients/router/config/config-handler.js';
import type { Content } from '../../../messaging/clients/router/config/config-store.js';
import { effectiveData } from '../../../messaging/clients/router/config/effective-config.js';
import { dataKeyOf } from '../../../messaging/clients/router/config/variants.js';
import type { RouterClient } from '../../../messaging/clients/router/index.js';
import { type Blocks, noBlocks } from '../../../messaging/contents/read.js';
import { reasonOf } from '../../../messaging/files/text-file.js';
import { rulesType } from '../../../messaging/wire/kinds/config.js';
import type { JsonMap } from '../../../messaging/wire/kinds/document.js';
import { type ApplyRule, type ApplyRules, typesOf } from '../rules/rule.js';
import { signedRulesIn } from '../rules/rules-config.js';
import { ruleChanges, typesOfChangedRules } from './rule-changes.js';
import { firstHarm, type RulesTrial, trialOf, typesChargedToRules, type WatchedProgram } from './rules-probation.js';
import {
  idOfRules,
  noSignersError,
  type RulesRecord,
  readRulesRecord,
  ruleSetOf,
  type SiteRules,
  type Verified,
  withRunning,
  writeRulesRecord,
} from './rules-record.js';
import type { AgentOptions, RuleSet, RunningRules } from './running-rules.js';

/** The observation of new rules. It lasts for their probation or, if they fail, for as long as the model asks for them. */
interface Watch {
  readonly trial: RulesTrial;
  /** The key of the config's data. */
  readonly key: string;
  /** For each config type, the key of the data that its program had when it was first seen under the rules. */
  readonly data: Map<string, string>;
  /** The harm that stopped the exchange of the rules, if any. */
  readonly failure?: string | undefined;
}

/** Practically unlimited, because each command of each rule has a time limit of its own. */
const applyTimeoutMs = 24 * 3_600_000;

const patienceMs = 2_000;

export class DeliveredRules {
  readonly #site: SiteRules;
  readonly #running: RunningRules;
  readonly #options: AgentOptions;
  #record: RulesRecord;
  #current: Verified;
  /** The previous rules. A revert reuses them without verifying, because the failed rules may have broken `ssh-keygen`. */
  #earlier: Verified | undefined;
  #watch: Watch | undefined;
  /**
   * The last watch, kept after its probation because a rollout may observe the site for longer. `isLoading` is set until the
   * exchange has ended.
   */
  #lastWatch: (Watch & { readonly isLoading?: true }) | undefined;
  #blocks: Blocks = noBlocks;
  #waiting: NodeJS.Timeout | undefined;
  /** The rules that wait for the window, with the key of their data. `rules` is undefined if they are invalid. */
  #outsideWindow: { readonly key: string; readonly rules: ApplyRules | undefined } | undefined;

  constructor(site: SiteRules, running: RunningRules, current: Verified, options: AgentOptions) {
    this.#site = site;
    this.#running = running;
    this.#record = readRulesRecord(options.dataDirectory);
    this.#current = current;
    this.#options = options;
  }

  handlerOn(router: Pick<RouterClient, 'id' | 'model'>): RenderingHandler {
    const [running, hasSigners] = [this.#running, this.#site.signers !== undefined];
    let programs: Programs;
    const changed = () => this.#changedTypes();
    const charged = () => this.#chargedTypes(programs);
    const outsideWindow = () => this.#outsideWindow?.rules;
    return {
      applyTimeoutMs,
      apply: (data, call) => this.#apply(data, call, programs, router),
      health: () => this.#checkHealth(programs),
      rendering: {
        readFrom: (blocks) => {
          this.#blocks = blocks;
        },
        fingerprint: async () => undefined,
        drift: async () => [],
        keepReady: async (keys) => {
          if (keys.length === 0 && this.#watch?.trial.id === this.#current.id) this.#watch = undefined;
        },
        get unchanged() {
          return changed().some((type) => programs.stateOf(type)?.hasConfig) ? [] : [rulesType];
        },
        supervisor: {
          supervise: (given) => {
            programs = given;
          },
          expect: (data) => this.#expect(data),
          rest: () => this.#expect(undefined),
          readWaiting: (content) => this.#readWaiting(content),
          get changesOfWaiting() {
            const next = outsideWindow();
            return next && typesOfChangedRules(running.rules, next);
          },
          get probationMs() {
            return running.probationMs;
          },
          get changed() {
            return hasSigners ? changed() : undefined;
          },
          get charged() {
            return charged();
          },
        },
      },
    };
  }

  /**
   * Announces rules that are waiting to be applied. If they still wait after `patienceMs`, the long-running commands of the rules
   * that they replace are aborted.
   * @param data undefined if no rules are waiting
   */
  #expect(data: JsonMap | null | undefined): void {
    clearTimeout(this.#waiting);
    this.#waiting = undefined;
    if (data === undefined) return this.#running.noteWaitingRules(undefined);
    const makeWay = async (): Promise<void> => {
      const rules = await this.#verifiedRulesIn(data);
      if (this.#waiting === waiting) this.#running.noteWaitingRules(rules);
    };
    // Errors are ignored here, because invalid rules are rejected when they are applied.
    const waiting = setTimeout(() => void makeWay().catch(() => undefined), patienceMs).unref();
    this.#waiting = waiting;
  }

  async #readWaiting({ key, data }: Content): Promise<void> {
    if (this.#outsideWindow?.key === key) return;
    this.#outsideWindow = undefined;
    this.#outsideWindow = { key, rules: await this.#verifiedRulesIn(data).catch(() => undefined) };
  }

  async #verifiedRulesIn(data: JsonMap | null): Promise<ApplyRules> {
    const signed = data === null ? undefined : signedRulesIn(data, this.#blocks);
    return (await ruleSetOf(this.#site, signed, this.#record)).rules;
  }

  async #apply(
    data: JsonMap | undefined,
    call: ApplyCall & ConfigContext,
    programs: Programs,
    router: Pick<RouterClient, 'id' | 'model'>,
  ) {
    const { reason, signal } = call;
    if (data !== undefined && this.#site.signers === undefined) throw noSignersError();
    const signed = data && signedRulesIn(data, this.#blocks);
    const id = signed && idOfRules(signed);
    const known = [this.#current, reason === 'revert' ? this.#earlier : undefined].find(
      (each) => each && each.id === id,
    );
    const next = known ?? { id, set: await ruleSetOf(this.#site, signed, this.#record) };
    const isTrial = id !== undefined && reason !== 'revert' && call.key !== call.good;
    let { trial, added = [] } = this.#record;
    const dataOf = ({ types }: Pick<ApplyRule, 'types'>) => effectiveData(router.model, router.id, types);
    const hasConfig = (rule: ApplyRule): boolean => dataOf(rule) !== null;
    const isReturn = reason !== 'change';
    const released = isReturn && trial?.id === this.#current.id ? added : [];
    if (this.#lastWatch?.isLoading) this.#lastWatch = this.#watch;
    if (isTrial && next !== this.#current) {
      const changed = ruleChanges(this.#running.rules, next.set.rules).starting.flatMap(({ rule }) => typesOf(rule));
      const isStaged = programs.stateOf(rulesType)?.isStaged === true;
      const begun = trialOf({ id, changed, isStaged, programs: this.#watched(programs), last: trial });
      await this.#running.test(next.set.rules, { dataOf, excused: begun.refusing }, { blocks: this.#blocks, signal });
      [trial, added] = [begun, await this.#running.addedBy(next.set.rules)];
    }
    await this.#save({ ...withRunning(this.#record, signed, Date.now()), trial, added });
    const hasSameData = (type: string): boolean => isDataSame(this.#watch, type, programs);
    const watch = isTrial && trial?.id === id ? { trial, key: dataKeyOf(call.key) } : undefined;
    if (watch) this.#lastWatch = { ...watch, data: new Map(), isLoading: true };
    let failure: string | undefined;
    if (next !== this.#current) {
      failure = await this.#running.exchange(next.set, {
        programs,
        signal,
        isReturn,
        harmOf: watch && ((type) => this.#harmDuringExchange(watch.trial, type, programs)),
        released,
        hasConfig,
        hasSameData,
      });
      [this.#earlier, this.#current] = [this.#current, next];
      this.#options.log('info', `loaded the rules: ${describe(next.set)}`, { type: rulesType });
    }
    if (watch) this.#lastWatch = this.#watch = { ...watch, data: new Map(), failure };
  }

  #checkHealth(programs: Programs): void {
    const watch = this.#watch;
    const isRunning = watch?.trial.id === this.#current.id;
    if (!isRunning && watch?.key !== dataKeyOf(programs.stateOf(rulesType)?.wanted?.key ?? '')) this.#watch = undefined;
    if (watch === undefined || this.#watch === undefined || watch.trial.changed.length === 0) return;
    const harm =
      (isRunning ? watch.failure : undefined) ?? firstHarm(watch.trial, this.#withSameData(watch, programs), isRunning);
    if (harm !== undefined) throw new Error(harm);
  }

  /** A refusal by `render` or `check` is no harm yet, because it may end once another program's files are written. */
  #harmDuringExchange(trial: RulesTrial, type: string, programs: Programs): string | undefined {
    const own = this.#watched(programs).filter(({ types }) => types.includes(type));
    return firstHarm(trial, own, programs.stateOf(type)?.isRefusalHarmless === false);
  }

  #chargedTypes(programs: Programs): readonly string[] {
    const watch = this.#lastWatch;
    if (watch === undefined) return [];
    const { trial, isLoading = false } = watch;
    return typesChargedToRules(trial, this.#withSameData(watch, programs), isLoading || trial.id === this.#current.id);
  }

  #withSameData(watch: Watch, programs: Programs): readonly WatchedProgram[] {
    return this.#watched(programs).filter(({ types: [type = ''] }) => isDataSame(watch, type, programs));
  }

  #watched(programs: Programs): readonly WatchedProgram[] {
    return Object.entries(this.#running.rules).flatMap(([name, rule]) => {
      const state = programs.stateOf(typesOf(rule)[0] ?? '');
      return state === undefined ? [] : { ...state, name, types: typesOf(rule) };
    });
  }

  #changedTypes(): readonly string[] {
    const { trial } = this.#record;
    return trial !== undefined && trial.id === this.#current.id ? trial.changed : [];
  }

  /**
   * Only logs a failure, because a full disk must not prevent the return to earlier rules. The guard has its own copy of them.
   */
  async #save(record: RulesRecord): Promise<void> {
    if (isDeepStrictEqual(record, this.#record)) return;
    const { dataDirectory, log } = this.#options;
    this.#record = record;
    await writeRulesRecord(dataDirectory, record).catch((error: unknown) =>
      log('info', `cannot write to ${dataDirectory}: ${reasonOf(error)}`, { type: rulesType }),
    );
  }
}

function isDataSame(watch: Watch | undefined, type: string, programs: Programs): boolean {
  const key = programs.stateOf(type)?.wanted?.key;
  return key === undefined || watch?.data.getOrInsert(type, dataKeyOf(key)) === dataKeyOf(key);
}

const describe = ({ rules, delivered }: RuleSet): string =>
  Object.keys(rules)
    .map((name) => `${name} (${delivered.includes(name) ? 'delivered' : 'local'})`)
    .join(', ') || 'none';
