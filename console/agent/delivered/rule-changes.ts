/** Compares the rules that an agent runs with the next ones. Pure. */
import { isDeepStrictEqual } from 'node:util';
import { isBelow, overlaps } from '../files/folder.js';
import { type ApplyRule, type ApplyRules, claimsOf, hashOfRule, pathsOf, typesOf } from '../rules/rule.js';

interface StartingRule {
  readonly name: string;
  readonly rule: ApplyRule;
  /** The name of the present rule whose type or name this rule takes over. */
  readonly former: string | undefined;
  /** The present rules that have managed this rule's program so far: `former`, and those whose files this rule takes over. */
  readonly predecessors: readonly string[];
}

export interface RuleChanges {
  /** The rules that are new or changed. */
  readonly starting: readonly StartingRule[];
  /** The new rules that take over no name, type or file of a present rule. */
  readonly added: readonly string[];
  /** The present rules whose name, types or files go to another rule. */
  readonly replaced: readonly string[];
  /** The present rules that end without a successor. */
  readonly leaving: readonly string[];
}

const shareType = (one: ApplyRule, other: ApplyRule): boolean =>
  typesOf(one).some((type) => typesOf(other).includes(type));
const shareFile = (one: ApplyRule, other: ApplyRule): boolean =>
  pathsOf(one).some((a) => pathsOf(other).some((b) => overlaps(a, b)));

/** The files in a rule's folder that rules name explicitly. The folder's data may not contain them. */
const claimedIn = ({ folder }: ApplyRule, rules: ApplyRules): ReadonlySet<string> =>
  new Set(folder && claimsOf(rules).ruleFiles.filter((path) => isBelow(folder.path, path)));

export function ruleChanges(present: ApplyRules, next: ApplyRules): RuleChanges {
  const isKept = (name: string): boolean => {
    const [was, will] = [present, next].map((rules) => (Object.hasOwn(rules, name) ? rules[name] : undefined));
    if (was === undefined || will === undefined) return false;
    return hashOfRule(was) === hashOfRule(will) && isDeepStrictEqual(claimedIn(was, present), claimedIn(will, next));
  };
  const ending = Object.entries(present).filter(([name]) => !isKept(name));
  const starting = Object.entries(next)
    .filter(([name]) => !isKept(name))
    .map(([name, rule]) => {
      const [former] = ending.find(([, each]) => shareType(each, rule)) ?? ending.find(([each]) => each === name) ?? [];
      const predecessors = ending.flatMap(([each, own]) => (each === former || shareFile(own, rule) ? each : []));
      return { name, rule, former, predecessors };
    });
  const { replaced = [], leaving = [] } = Object.groupBy(ending, ([name, rule]) =>
    starting.some((each) => each.name === name || shareType(each.rule, rule) || shareFile(each.rule, rule))
      ? 'replaced'
      : 'leaving',
  );
  const added = starting.flatMap(({ name, predecessors }) => (predecessors.length === 0 ? name : []));
  return { starting, added, replaced: replaced.map(([name]) => name), leaving: leaving.map(([name]) => name) };
}

/** The config types whose rules differ between the two sets. Those of present rules come first. */
export function typesOfChangedRules(present: ApplyRules, next: ApplyRules): readonly string[] {
  const { starting, replaced, leaving } = ruleChanges(present, next);
  const ending = [...replaced, ...leaving].flatMap((name) => present[name] ?? []);
  return [...new Set([...ending, ...starting.map(({ rule }) => rule)].flatMap(typesOf))];
}

/**
 * Describes the first new rule that takes over the files of a running program but has no config for them, so that the program
 * would lose its files. The usual cause is a typo in the rule's name or in one of its types.
 */
export function missingConfigProblem(
  present: ApplyRules,
  next: ApplyRules,
  hasConfig: (type: string) => boolean,
): string | undefined {
  const { starting, replaced } = ruleChanges(present, next);
  const running = Object.entries(present).filter(
    ([name, rule]) => replaced.includes(name) && typesOf(rule).some(hasConfig),
  );
  const [ruled, nextRuled] = [present, next].map((rules) => new Set(Object.values(rules).flatMap(typesOf)));
  const problems = starting.flatMap(({ name, rule }) =>
    running
      .filter(([former, own]) => former === name || shareFile(own, rule))
      .flatMap(([former, own]) => {
        const lost = typesOf(own).filter((type) => hasConfig(type) && !nextRuled?.has(type));
        const gained = typesOf(rule).filter((type) => !ruled?.has(type));
        const isPartlyLost = lost.length > gained.filter(hasConfig).length;
        const needed = typesOf(rule).some(hasConfig) ? (isPartlyLost ? gained : []) : typesOf(rule);
        const missing = needed.filter((type) => !hasConfig(type));
        const what = `the rule ${name} would take over the files of ${former === name ? 'its program' : `the rule ${former}`}`;
        return missing.length === 0 ? [] : `${what}, but this router has no config of ${missing.join(' or ')}`;
      }),
  );
  return problems[0];
}

/**
 * Describes the first rule that changes both its name and its files. A rule removes its former files only if it keeps its name.
 * The program would therefore keep running on the old files, and pass its health check, while its data goes elsewhere.
 */
export function renameAndMoveProblem(
  present: ApplyRules,
  next: ApplyRules,
  hasConfig: (type: string) => boolean,
): string | undefined {
  const claimed = Object.values(next).flatMap(pathsOf);
  const problems = ruleChanges(present, next).starting.flatMap(({ name, former = name }) => {
    const own = Object.hasOwn(next, former) ? undefined : present[former];
    if (own === undefined || !typesOf(own).some(hasConfig)) return [];
    return pathsOf(own)
      .filter((path) => !claimed.some((each) => each === path || isBelow(each, path)))
      .map(
        (path) => `the rule ${former} is renamed to ${name}, and no longer names ${path}; make one change at a time`,
      );
  });
  return problems[0];
}
