/** Reports the health of several rules or handlers. Those without a config are listed apart. Pure. */
import { rulesType } from '../../../wire/kinds/config.js';
import {
  type Applied,
  type Program,
  type RouterHealth,
  reasonCharactersMax,
  worstHealthOf,
} from '../../../wire/schemas/rollout.js';

export interface RuleHealth {
  readonly types: readonly string[];
  readonly health: RouterHealth | undefined;
  readonly isIdle: boolean;
  readonly isUnchecked?: boolean;
  /** The ids of the entities that it rejects. */
  readonly rejects?: readonly string[];
}

/** The fields of a router's report. */
export function healthOfRules(rules: readonly RuleHealth[]): Pick<Applied, 'health' | 'idle' | 'programs'> {
  if (rules.length === 1) return routerHealthOf(rules, rules);
  const { idle = [], active = idle } = Object.groupBy(rules, ({ isIdle }) => (isIdle ? 'idle' : 'active'));
  const programs = active.map(named);
  const isListed = idle.some(({ health, rejects }) => health || rejects?.length);
  return { ...routerHealthOf(programs, rules), programs, ...(isListed && { idle: idle.map(named) }) };
}

/**
 * The health of the router as a whole. It is not reported as healthy while a program has rejected its first config and may serve
 * nothing. Healthy delivered rules alone do not make it healthy either.
 */
function routerHealthOf(counted: readonly (Program | RuleHealth)[], all: readonly RuleHealth[]) {
  const isProgram = ({ types }: Pick<RuleHealth, 'types'>): boolean => !types.includes(rulesType);
  const isUnknown = all.some((each) => isProgram(each) && each.isIdle && each.rejects?.length && !each.health);
  return worstHealthOf(counted.filter((each) => each.health?.healthy === false || (isProgram(each) && !isUnknown)));
}

function named({ types, health, isUnchecked, rejects = [] }: RuleHealth): Program {
  const reason = withTypes(types, health?.reason ?? 'unhealthy');
  return {
    types: [...types],
    ...(health && { health: health.healthy ? health : { healthy: false, reason } }),
    ...(isUnchecked && { unchecked: true }),
    ...(rejects.length > 0 && { rejects: [...rejects] }),
  };
}

/** Also names the rule in the rejections that its health check has caused. */
export function namingRule(report: Applied, types: readonly string[]): Applied {
  const rejected = report.rejected.map((each) =>
    each.reverted && each.step === undefined ? { ...each, reason: withTypes(types, each.reason) } : each,
  );
  return { ...report, rejected };
}

const withTypes = (types: readonly string[], reason: string): string =>
  `${types.join(', ')}: ${reason}`.slice(0, reasonCharactersMax).toWellFormed();
