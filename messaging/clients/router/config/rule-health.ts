/** Reports the health of several rules or handlers. Those without a config are listed apart. Pure. */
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
  if (rules.length === 1) return worstHealthOf(rules);
  const { idle = [], active = idle } = Object.groupBy(rules, ({ isIdle }) => (isIdle ? 'idle' : 'active'));
  const programs = active.map(named);
  const isListed = idle.some(({ health, rejects }) => health || rejects?.length);
  return { ...worstHealthOf(programs), programs, ...(isListed && { idle: idle.map(named) }) };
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
