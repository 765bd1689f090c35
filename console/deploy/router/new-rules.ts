/** Verifies an agent's new rules: the programs that were healthy under the earlier rules must stay healthy. */
import { isDeepStrictEqual } from 'node:util';
import type { RouterLogCodeName } from '../../../messaging/clients/router/log-codes.js';
import { hasLogField } from '../../../messaging/util/log-line.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { units } from '../host/layout.js';
import { type Patience, silence, whileRunning } from '../host/started.js';
import { logOf, type UnitState, unitState, withLog } from '../host/system.js';
import type { AgentProgram } from './agent-unit.js';

export interface Watched extends Pick<AgentProgram, 'name' | 'types'> {
  /** Whether the rule has changed. If the running config is refused, that counts as a failure only for a changed rule. */
  readonly isChanged: boolean;
}

const stateCode = 'router.program.state' satisfies RouterLogCodeName;

/** The last state of each program in the log of one run of the agent. */
function loggedStates(run: UnitState) {
  const lines = logOf(run, 1_000)
    .split('\n')
    .filter((line) => hasLogField(line, 'code', stateCode));
  return ({ types }: Pick<AgentProgram, 'types'>) => {
    const line = lines.findLast((text) => hasLogField(text, 'type', types[0] ?? ''));
    return line && (['running', 'unhealthy', 'refused'] as const).find((state) => hasLogField(line, 'state', state));
  };
}

/**
 * Returns the healthy programs. The agent's log is read first, because a `health` check may need the user or the variables of
 * the unit.
 */
export async function healthyOf(programs: readonly AgentProgram[]): Promise<readonly AgentProgram[]> {
  const run = unitState(units.router);
  const stateOf = run.isActive ? loggedStates(run) : undefined;
  const healthy: AgentProgram[] = [];
  for (const each of programs) if (stateOf?.(each) === 'running' || (await each.isHealthy())) healthy.push(each);
  return healthy;
}

/**
 * The new rules that succeed the rules of the healthy programs. They are matched by name or by config type, because a rule may
 * be renamed.
 */
export function successorsOf(healthy: readonly AgentProgram[], next: readonly AgentProgram[]): readonly Watched[] {
  return next.flatMap(({ name, types, rule }) => {
    const earlier = healthy.find((each) => each.name === name || each.types.some((type) => types.includes(type)));
    return earlier === undefined ? [] : { name, types, isChanged: !isDeepStrictEqual(earlier.rule, rule) };
  });
}

/**
 * Waits until the agent that has just started has rendered and checked the files of each rule, and has run its `health`.
 * @throws QuorateError `operation-failed` | `process-ended` | `timeout`
 */
export async function awaitPrograms(watched: readonly Watched[], patience: Patience): Promise<void> {
  const unit = units.router;
  const run = unitState(unit);
  const look = () => {
    const stateOf = loggedStates(run);
    const found = watched.map((each) => ({ ...each, state: stateOf(each) }));
    const failed = found.find(({ state, isChanged }) => state === 'unhealthy' || (isChanged && state === 'refused'));
    return failed || found.every(({ state }) => state) ? { failed } : undefined;
  };
  const outcome = await whileRunning([unit], patience, look);
  if (outcome === undefined) throw silence('the agent has not finished the first checks of its programs', unit);
  const { failed } = outcome;
  if (failed === undefined) return;
  const what = failed.state === 'unhealthy' ? 'is unhealthy' : 'refuses the files of its running config';
  throw new QuorateError('operation-failed', `the program of the rule ${failed.name} ${what}`, {
    remedy: withLog(unit, 'Correct the rule, and run the same command again.'),
  });
}
