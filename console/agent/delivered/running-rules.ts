/** Runs the rules of an agent, and replaces them without a restart. Each rule's program has a handler and a guard of its own. */
import { resolve } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import {
  type Checkpoint,
  defaultTimes,
  type Programs,
  StepError,
} from '../../../messaging/clients/router/config/config-handler.js';
import type { RouterClient } from '../../../messaging/clients/router/index.js';
import type { Blocks } from '../../../messaging/contents/read.js';
import { reasonOf } from '../../../messaging/files/text-file.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import type { JsonMap } from '../../../messaging/wire/kinds/document.js';
import type { RuleContext } from '../commands/commands.js';
import { testRule } from '../dry-run.js';
import { handlerFor } from '../handler.js';
import { ManagedFiles } from '../managed-files.js';
import { mapValues, readRecord } from '../record/record.js';
import { type ApplyRule, type ApplyRules, claimsOf, hashOfRule, scopeOf, typesOf } from '../rules/rule.js';
import { tidyFormerRules } from './former-rules.js';
import { type Harm, restorePrograms, tryPrograms } from './program-turns.js';
import { missingConfigProblem, renameAndMoveProblem, ruleChanges } from './rule-changes.js';

export interface AgentOptions extends Omit<RuleContext, 'name' | 'folder'> {
  readonly dataDirectory: string;
}

/** The local rules together with the delivered ones. */
export interface RuleSet {
  readonly rules: ApplyRules;
  readonly delivered: readonly string[];
}

interface Exchange {
  readonly programs: Programs;
  readonly signal: AbortSignal;
  /** Set if the agent goes back from rules that have failed. */
  readonly isReturn: boolean;
  /** Present if the new rules are on probation. Says how they have harmed the program of this type. */
  readonly harmOf: ((type: string) => string | undefined) | undefined;
  /** When going back: the rules that restore their originals, because the failed rules had added them. */
  readonly released: readonly string[];
  readonly hasConfig: (rule: ApplyRule) => boolean;
  /** When going back: whether the program of this type still has the data that it had after the last exchange. */
  readonly hasSameData: (type: string) => boolean;
}

/** The state before the last exchange, which is needed to go back. */
interface WayBack {
  readonly rules: ApplyRules;
  /** By the name of the earlier rule. */
  readonly checkpoints: ReadonlyMap<string, Checkpoint | undefined>;
}

const firstType = (rule: ApplyRule): string => typesOf(rule)[0] ?? '';

export class RunningRules {
  readonly #options: AgentOptions;
  /** All handlers share these lists, because a rule that stays must respect the files of a new one. */
  readonly #claims: { readonly ruleFiles: string[]; readonly ruleFolders: string[] } = {
    ruleFiles: [],
    ruleFolders: [],
  };
  readonly #managed = new Map<string, ManagedFiles>();
  /** Rules that the last exchange has removed. They may still have to handle the removal of their config. */
  #retired: readonly ManagedFiles[] = [];
  #wayBack: WayBack | undefined;
  /** The harm that stopped the last exchange, if any. */
  #harm: Harm | undefined;
  /** The hashes of newer rules that wait for a command to end. */
  #awaited: ReadonlySet<string> | undefined;
  readonly #outdated = new WeakSet<ApplyRule>();
  #tidying: Promise<unknown> = Promise.resolve();

  /** @throws QuorateError `invalid-config` if a rule cannot work on this machine */
  constructor(set: RuleSet, options: AgentOptions) {
    this.#options = options;
    this.#claim(set.rules);
    for (const [name, rule] of Object.entries(set.rules)) this.#managed.set(name, this.#manage(name, rule));
    this.#noteSources(set);
  }

  get rules(): ApplyRules {
    return mapValues(Object.fromEntries(this.#managed), ({ rule }) => rule);
  }

  get programs(): readonly ManagedFiles[] {
    return [...this.#managed.values()];
  }

  /** The longest probation of these rules, and of those before them. */
  get probationMs(): number {
    const all = [this.rules, this.#wayBack?.rules ?? {}].flatMap((rules) => Object.values(rules));
    const times = all.map(({ probation = defaultTimes.probationMs }) => probation);
    return times.length > 0 ? Math.max(...times) : defaultTimes.probationMs;
  }

  attach(router: RouterClient): void {
    this.#tidying = tidyFormerRules(this.rules, this.#options, (name) => this.#contextOf(name));
    for (const files of this.#managed.values()) {
      const { types } = files.rule;
      if (typeof types === 'string') router.onConfig(types, handlerFor(files));
      else router.onConfig(types, handlerFor(files));
      // The same failure occurs again in the first call of the handler, which reports it.
      files.open().catch(() => undefined);
    }
  }

  /** Resolves when no file is being changed. An attempt that was aborted first puts the previous files back. */
  async idle(): Promise<void> {
    await this.#tidying;
    for (const files of [...this.#managed.values(), ...this.#retired]) await files.idle();
  }

  /** While the `next` rules are waiting, the commands of the rules that they replace get at most the default time limit. */
  noteWaitingRules(next: ApplyRules | undefined): void {
    this.#awaited = next && new Set(Object.values(next).map(hashOfRule));
  }

  readonly #isOutdated = (rule: ApplyRule): boolean =>
    this.#outdated.has(rule) || this.#awaited?.has(hashOfRule(rule)) === false;

  /** The names of the new rules in `next` that would write their first files. */
  async addedBy(next: ApplyRules): Promise<readonly string[]> {
    const { added } = ruleChanges(this.rules, next);
    const records = await Promise.all(added.map((name) => readRecord(this.#contextOf(name).folder, [])));
    return added.filter((_name, at) => records[at]?.loaded === null);
  }

  /**
   * Renders and checks the data of each changed rule, and changes nothing.
   * @param excused the types whose data need not pass, because it was refused before
   * @throws StepError; QuorateError `invalid-config` if a rule cannot work on this machine
   */
  async test(
    next: ApplyRules,
    { dataOf, excused }: { dataOf: (rule: Pick<ApplyRule, 'types'>) => JsonMap | null; excused: readonly string[] },
    call: { blocks: Blocks; signal: AbortSignal },
  ) {
    const hasConfig = (types: string): boolean => dataOf({ types }) !== null;
    const slip = missingConfigProblem(this.rules, next, hasConfig) ?? renameAndMoveProblem(this.rules, next, hasConfig);
    if (slip !== undefined) throw new StepError(slip, 'render');
    for (const { name, rule, former } of ruleChanges(this.rules, next).starting) {
      this.#manage(name, rule);
      const data = dataOf(rule);
      if (former === undefined || data === null || typesOf(rule).some((type) => excused.includes(type))) continue;
      const context = { ...this.#contextOf(former), ...claimsOf(next), ...call };
      await testRule(rule, data, { ...context, recordFolder: context.folder }).catch((error: unknown) => {
        // The contents that the data refers to are still being fetched. They are checked when they are applied.
        if (error instanceof QuorateError && error.code === 'contents-missing') return;
        throw new StepError(`the rule ${name}: ${reasonOf(error)}`, error instanceof StepError ? error.step : 'render');
      });
    }
  }

  /**
   * Replaces the running rules. Resolves when the programs of all new and changed rules have accepted or refused their data.
   * Stops at the first harm and returns its reason, so that a broken program does not wait for the others.
   */
  async exchange(next: RuleSet, exchange: Exchange): Promise<string | undefined> {
    const { programs, signal, isReturn, harmOf } = exchange;
    const isTrial = harmOf !== undefined;
    const [present, ended] = [this.rules, new Map(this.#managed)];
    const changes = ruleChanges(present, next.rules);
    const starting = changes.starting.map((each) => ({ ...each, files: this.#manage(each.name, each.rule) }));
    const wayBack =
      isReturn && this.#wayBack && ruleChanges(this.#wayBack.rules, next.rules).starting.length === 0
        ? this.#wayBack
        : undefined;
    const configured = (rules: ApplyRules) =>
      Object.entries(rules).filter(([, rule]) => programs.stateOf(firstType(rule))?.hasConfig);
    const returning = new Map(
      configured(next.rules).map(([name, rule]) => [
        name,
        exchange.hasSameData(firstType(rule)) ? wayBack?.checkpoints.get(name) : undefined,
      ]),
    );
    const checkpoints = new Map(
      configured(present).map(([name, rule]) => [name, programs.stateOf(firstType(rule))?.checkpoint]),
    );
    const reloading = starting.filter(({ rule, predecessors }) =>
      predecessors
        .flatMap((name) => ended.get(name) ?? [])
        // After a restart of the agent, it is unknown whether the failed `reload` has run, so assume that it has.
        .some((files) => files.rule.reload !== rule.reload && (wayBack === undefined || files.hasReloaded)),
    );
    const isUnhealthy = (type: string): boolean => programs.stateOf(type)?.health?.healthy === false;
    const harmed = [this.#harm?.type ?? [], Object.values(present).map(firstType).filter(isUnhealthy)].flat();
    await this.#end(changes, next.rules, exchange);

    this.#claim(next.rules);
    for (const { name, files } of starting) this.#managed.set(name, files);
    this.#noteSources(next);
    await tidyFormerRules(next.rules, this.#options, (name) => this.#contextOf(name));
    this.#wayBack = isReturn ? undefined : { rules: present, checkpoints };
    if (isReturn) for (const { files } of reloading) await files.markReloadDue();
    signal.throwIfAborted();
    for (const { name, rule, files } of starting)
      programs.start(rule.types, handlerFor(files), { from: returning.get(name), isTrial });
    const turns = starting.map((each) => ({
      type: firstType(each.rule),
      files: each.files,
      isReloadChanged: reloading.includes(each),
      hasCheckpoint: returning.get(each.name) !== undefined,
    }));
    this.#harm = isReturn ? undefined : await tryPrograms(turns, exchange, harmOf ?? (() => undefined));
    if (!isReturn) return this.#harm?.reason;
    await restorePrograms(turns, exchange, harmed);
    // Check again, because a result from before the return cannot show whether the return has helped.
    for (const type of Object.values(next.rules).map(firstType).filter(isUnhealthy)) await programs.checkHealth(type);
    return undefined;
  }

  /**
   * Ends the replaced and the leaving rules. A rule whose config is gone handles that removal first. A leaving rule may still do
   * so for the length of a probation, because the writes of one change arrive one by one.
   */
  async #end(
    { replaced, leaving }: ReturnType<typeof ruleChanges>,
    next: ApplyRules,
    { programs, signal, released, hasConfig }: Exchange,
  ): Promise<void> {
    const named = (names: readonly string[]) => names.flatMap((name) => this.#managed.get(name) ?? []);
    const { undone = [], staying = [] } = Object.groupBy(named(leaving), ({ reportedRule }) =>
      released.includes(reportedRule.name) ? 'undone' : 'staying',
    );
    const present = [...this.#retired, ...named([...replaced, ...leaving])];
    // A program that moves to another type keeps its files until it gets the new ones.
    const movesOn = ({ rule, reportedRule }: ManagedFiles): boolean =>
      Object.entries(next).some(
        ([name, each]) =>
          (name === reportedRule.name || isDeepStrictEqual(scopeOf(each), scopeOf(rule))) && hasConfig(each),
      );
    for (const { rule } of present) if (this.#isOutdated(rule)) this.#outdated.add(rule);
    for (const { rule } of undone) this.#outdated.add(rule);
    const retiring = present
      .filter((each) => !movesOn(each))
      .filter((each) => staying.includes(each) || programs.stateOf(firstType(each.rule))?.hasConfig === false)
      .map(({ rule }) => firstType(rule));
    for (const type of retiring) programs.retire(type, this.probationMs);
    await programs.settle(retiring, signal);
    for (const files of present.filter((each) => !staying.includes(each))) {
      const isContinued = Object.values(next).some(({ types }) => isDeepStrictEqual(types, files.rule.types));
      if (undone.includes(files))
        programs.remove(firstType(files.rule), { good: null, latest: null, unverified: undefined });
      else if (!isContinued) programs.remove(firstType(files.rule));
    }
    for (const files of undone) await files.restoreOriginals();
    for (const name of [...replaced, ...leaving]) this.#managed.delete(name);
    this.#retired = staying;
  }

  #claim(rules: ApplyRules): void {
    const { ruleFiles, ruleFolders } = claimsOf(rules);
    this.#claims.ruleFiles.splice(0, Infinity, ...ruleFiles);
    this.#claims.ruleFolders.splice(0, Infinity, ...ruleFolders);
  }

  #noteSources({ delivered }: RuleSet): void {
    for (const [name, files] of this.#managed) files.isDelivered = delivered.includes(name);
  }

  #contextOf(name: string): RuleContext {
    const { dataDirectory, ...shared } = this.#options;
    return {
      ...shared,
      ...this.#claims,
      isOutdated: this.#isOutdated,
      name,
      folder: resolve(dataDirectory, 'agent', name),
    };
  }

  #manage(name: string, rule: ApplyRule): ManagedFiles {
    // Each handler gets its own copy, because `#outdated` marks rule objects, and an outdated rule may return.
    return new ManagedFiles({ ...rule }, this.#contextOf(name), () => this.#tidying);
  }
}
