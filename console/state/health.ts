/** The health of the cluster, with remedies that name the commands of the palette. */
import type { RemedyCommands } from '../../messaging/health/commands.js';
import { type Health, judgeHealth } from '../../messaging/health/judge.js';
import type { ClusterFacts } from '../../messaging/health/members.js';

const paletteCommands: RemedyCommands = {
  join: (id) => `:join ${id}`,
  remove: (id) => `:remove ${id}`,
  replace: (id, blank) => `:replace ${id} ${blank}`,
  migrate: (id) => `:migrate ${id}`,
  offlineRouters: ':routers offline',
};

export function healthOf(facts: ClusterFacts): Health {
  return judgeHealth(facts, paletteCommands);
}
