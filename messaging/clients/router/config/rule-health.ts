/** Reports the health of several rules or handlers. Those without a config are listed apart. Pure. */
import { type Applied, type RouterHealth, reasonCharactersMax, worstHealthOf } from '../../../wire/schemas/rollout.js';

export interface RuleHealth {
  readonly types: readonly string[];
  readonly health: RouterHealth | undefined;
  readonly isIdle: boolean;
}

/** The fields of a router's report. */
export function healthOfRules(rules: readonly RuleHealth[]): Pick<Applied, 'health' | 'idle'> {
  if (rules.length === 1) return worstHealthOf(rules);
  const { idle = [], active = idle } = Object.groupBy(rules, ({ isIdle }) => (isIdle ? 'idle' : 'active'));
  return { ...worstHealthOf(active.map(named)), ...(idle.some(({ health }) => health) && { idle: idle.map(named) }) };
}

function named({ types, health }: RuleHealth): NonNullable<Applied['idle']>[number] {
  if (health?.healthy !== false) return { types: [...types], ...(health && { health }) };
  const reason = withTypes(types, health.reason ?? 'unhealthy');
  return { types: [...types], health: { healthy: false, reason } };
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
