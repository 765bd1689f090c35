/** Compares the rules that an agent runs with the next ones. Pure. */
import { isDeepStrictEqual } from 'node:util';
import { type ApplyRule, type ApplyRules, claimsOf, hashOfRule, pathsOf, typesOf } from '../agent-rules/rule.js';
import { isBelow } from './folder.js';

export interface RuleChanges {
  /** The rules that are new or changed, each with the present rule whose program it takes over. */
  readonly starting: readonly { readonly name: string; readonly rule: ApplyRule; readonly former?: string }[];
  /** The new rules that take over nothing of a present one. */
  readonly added: readonly string[];
  /** The present rules whose name, types or files go to another rule. */
  readonly replaced: readonly string[];
  /** The present rules whose program no rule has any more. */
  readonly leaving: readonly string[];
}

const shareType = (one: ApplyRule, other: ApplyRule): boolean =>
  typesOf(one).some((type) => typesOf(other).includes(type));
const shareFile = (one: ApplyRule, other: ApplyRule): boolean =>
  pathsOf(one).some((a) => pathsOf(other).some((b) => a === b || isBelow(a, b) || isBelow(b, a)));

/** The data of a folder may not name the files of other rules. */
const claimedIn = ({ folder }: ApplyRule, rules: ApplyRules): ReadonlySet<string> =>
  new Set(folder && claimsOf(rules).ruleFiles.filter((path) => isBelow(folder.path, path)));

export function ruleChanges(present: ApplyRules, next: ApplyRules): RuleChanges {
  const isKept = (name: string): boolean => {
    const [was, will] = [present, next].map((rules) => (Object.hasOwn(rules, name) ? rules[name] : undefined));
    if (was === undefined || will === undefined) return false;
    return hashOfRule(was) === hashOfRule(will) && isDeepStrictEqual(claimedIn(was, present), claimedIn(will, next));
  };
  const ending = Object.entries(present).filter(([name]) => !isKept(name));
  const starting = Object.entries(next).flatMap(([name, rule]) => {
    const [former] = ending.find(([, each]) => shareType(each, rule)) ?? ending.find(([each]) => each === name) ?? [];
    return isKept(name) ? [] : { name, rule, ...(former !== undefined && { former }) };
  });
  const { replaced = [], leaving = [] } = Object.groupBy(ending, ([name, rule]) =>
    starting.some((each) => each.name === name || shareType(each.rule, rule) || shareFile(each.rule, rule))
      ? 'replaced'
      : 'leaving',
  );
  const added = starting.flatMap(({ name, rule, former }) =>
    former === undefined && !ending.some(([, each]) => shareFile(each, rule)) ? name : [],
  );
  return { starting, added, replaced: replaced.map(([name]) => name), leaving: leaving.map(([name]) => name) };
}

/**
 * Names a new rule that would take the files of a running program away, because it takes them over and has no config. That is
 * what a slip in a name or a type does.
 */
export function orphanedBy(
  present: ApplyRules,
  next: ApplyRules,
  hasConfig: (rule: ApplyRule) => boolean,
): string | undefined {
  const { starting, replaced } = ruleChanges(present, next);
  const running = Object.entries(present).filter(([name, rule]) => replaced.includes(name) && hasConfig(rule));
  const problems = starting.flatMap(({ name, rule }) => {
    const [former] = running.find(([each, own]) => each === name || shareFile(own, rule)) ?? [];
    const what = `the rule ${name} would take over the files of ${former === name ? 'its program' : `the rule ${former}`}`;
    return former === undefined || hasConfig(rule)
      ? []
      : `${what}, but this router has no config of ${typesOf(rule).join(' or ')}`;
  });
  return problems[0];
}
