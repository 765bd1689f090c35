/** Judges an agent's new rules by the programs that were healthy under its earlier ones. */
import { isDeepStrictEqual } from 'node:util';
import type { RouterLogCodeName } from '../../messaging/clients/router/log-codes.js';
import { hasLogField } from '../../messaging/util/log-line.js';
import { QuorateError } from '../../messaging/wire/errors.js';
import type { AgentProgram } from './agent-unit.js';
import { units } from './layout.js';
import { type Patience, silence, whileRunning } from './started.js';
import { logOf, unitState, withLog } from './system.js';

export interface Watched extends Pick<AgentProgram, 'name' | 'types'> {
  /** Only a changed rule is to blame if the running config no longer gives usable files. */
  readonly isChanged: boolean;
}

export async function healthyOf(programs: readonly AgentProgram[]): Promise<readonly AgentProgram[]> {
  const healthy: AgentProgram[] = [];
  for (const each of programs) if (await each.isHealthy()) healthy.push(each);
  return healthy;
}

/** The rules that take the place of those whose programs were healthy. A rule may have got another name. */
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
  const state = unitState(unit);
  const code = 'router.program.state' satisfies RouterLogCodeName;
  const look = () => {
    const lines = logOf(state, 1_000)
      .split('\n')
      .filter((line) => hasLogField(line, 'code', code));
    const found = watched.flatMap((each) => {
      const line = lines.findLast((text) => hasLogField(text, 'type', each.types[0] ?? ''));
      return line === undefined ? [] : { ...each, is: (name: string) => hasLogField(line, 'state', name) };
    });
    return found.length === watched.length ? found : undefined;
  };
  const found = await whileRunning([unit], patience, look);
  if (found === undefined) throw silence('the agent has not finished the first checks of its programs', unit);
  const failed = found.find(({ is, isChanged }) => is('unhealthy') || (isChanged && is('refused')));
  if (failed === undefined) return;
  const what = failed.is('unhealthy') ? 'is unhealthy' : 'refuses the files of its running config';
  throw new QuorateError('operation-failed', `the program of the rule ${failed.name} ${what}`, {
    remedy: withLog(unit, 'Correct the rule, and run the same command again.'),
  });
}
