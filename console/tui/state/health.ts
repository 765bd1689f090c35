/** The health of the cluster, with remedies that name the commands of the palette. */
import type { RemedyCommands } from '../../../messaging/health/commands.js';
import { type Health, judgeHealth } from '../../../messaging/health/judge.js';
import type { ClusterFacts } from '../../../messaging/health/members.js';

import { commandHint } from '../key-bindings.js';

export function healthOf(facts: ClusterFacts, paletteKey: string): Health {
  const commands: RemedyCommands = {
    join: (id) => commandHint(paletteKey, `join ${id}`),
    remove: (id) => commandHint(paletteKey, `remove ${id}`),
    replace: (id, blank) => commandHint(paletteKey, `replace ${id} ${blank}`),
    migrate: (id) => commandHint(paletteKey, `migrate ${id}`),
    offlineRouters: commandHint(paletteKey, 'routers offline'),
  };
  return judgeHealth(facts, commands);
}
