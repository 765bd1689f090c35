/** The health of the cluster, with remedies that name the commands of the palette. */
import type { RemedyCommands } from '../../../messaging/rules/health/commands.js';
import { type Health, judgeHealth } from '../../../messaging/rules/health/judge.js';
import { commandHint } from '../key-bindings.js';
import { findProcess, stoppedIds } from './processes.js';
import { consoleRemedy } from './remedies.js';
import type { Facts } from './state.js';

export function healthOf(facts: Facts, paletteKey: string): Health {
  const processOf = (id: string) => findProcess(facts.processes, id);
  const [router] = stoppedIds(facts.processes, 'router');
  const commands: RemedyCommands = {
    join: (id) => commandHint(paletteKey, `join ${id}`),
    remove: (id) => commandHint(paletteKey, `remove ${id}`),
    replace: (id, blank) => commandHint(paletteKey, `replace ${id} ${blank}`),
    migrate: (id) => commandHint(paletteKey, `migrate ${id}`),
    offlineRouters: commandHint(paletteKey, 'routers offline'),
    recover: `${commandHint(paletteKey, 'recover')} here, or \`quorate recover\` in a shell`,
    restore: `${commandHint(paletteKey, 'backups')}, or ${commandHint(paletteKey, 'restore ./FILE')}`,
    start: (id) => (processOf(id)?.isRunning === false ? commandHint(paletteKey, `start ${id}`) : undefined),
    reset: (id) => processOf(id) && commandHint(paletteKey, `reset ${id}`),
    startRouter: router && commandHint(paletteKey, `start ${router}`),
  };
  const health = judgeHealth(facts, commands);
  const reasons = health.reasons.map((reason) => ({
    ...reason,
    remedy: consoleRemedy(reason.remedy, paletteKey, facts.origin?.aim),
  }));
  return { ...health, reasons };
}
