/** The health of the cluster, with remedies that name the commands of the palette. */

import { withRepairAdvice } from '../../../messaging/rules/health/advise/workflow-advice.js';
import { type Health, judgeHealth } from '../../../messaging/rules/health/judge/judge.js';
import type { RemedyCommands } from '../../../messaging/rules/health/word/commands.js';
import type { ShownPlan } from '../../../messaging/rules/operations/confirmed-plan.js';
import { commandHint } from '../key-bindings.js';
import { findProcess, stoppedIds } from './processes.js';
import { consoleRemedy, withConsoleRemedy } from './remedies.js';
import type { Facts, State } from './state.js';

function remedyCommands(facts: Facts, paletteKey: string): RemedyCommands {
  const processOf = (id: string) => findProcess(facts.processes, id);
  const [router] = stoppedIds(facts.processes, 'router');
  return {
    join: (id) => commandHint(paletteKey, `join ${id}`),
    remove: (id) => commandHint(paletteKey, `remove ${id}`),
    promote: (id) => commandHint(paletteKey, `promote ${id}`),
    replace: (id, blank) => commandHint(paletteKey, `replace ${id} ${blank}`),
    migrate: (id) => commandHint(paletteKey, `migrate ${id}`),
    offlineRouters: commandHint(paletteKey, 'routers offline'),
    recover: commandHint(paletteKey, 'recover'),
    restore: `${commandHint(paletteKey, 'backups')}, or ${commandHint(paletteKey, 'restore ./FILE')}`,
    start: (id) => (processOf(id)?.isRunning === false ? commandHint(paletteKey, `start ${id}`) : undefined),
    kill: (id) => (processOf(id)?.isRunning === true ? commandHint(paletteKey, `kill ${id}`) : undefined),
    reset: (id) => processOf(id) && commandHint(paletteKey, `reset ${id}`),
    startRouter: router && commandHint(paletteKey, `start ${router}`),
  };
}

/** Gives each cause the remedy that the overview gives, which knows the processes that this console can start. */
export function withConsoleAdvice(
  facts: Facts & Pick<State, 'operations'>,
  paletteKey: string,
  plan: ShownPlan,
): ShownPlan {
  const context = { facts, commands: remedyCommands(facts, paletteKey), during: plan.parameters };
  const running = facts.operations.byId.values().find(({ operation }) => operation.finishedAt === null);
  const findings = withRepairAdvice(plan.findings, context).map((finding) =>
    withConsoleRemedy(finding, paletteKey, facts.origin?.aim, running?.operation.id),
  );
  return { ...plan, findings };
}

export function healthOf(facts: Facts, paletteKey: string): Health {
  const health = judgeHealth(facts, remedyCommands(facts, paletteKey));
  const reasons = health.reasons.map((reason) => ({
    ...reason,
    remedy: consoleRemedy(reason.remedy, paletteKey, facts.origin?.aim),
  }));
  return { ...health, reasons };
}
