/** Groups the top-level commands by task for `quorate --help`, with the everyday commands first. */
import type { Command } from '../command.js';

const topics: Readonly<Record<string, readonly string[]>> = {
  'Watch a cluster': ['status', 'console', 'routers', 'events', 'incidents'],
  'Change the model': ['apply', 'diff', 'rollout', 'model', 'import', 'export'],
  'Try out and set up': ['demo', 'deploy', 'context', 'auth', 'node', 'router', 'bootstrap'],
  'Manage controllers': ['members', 'operations', 'upgrade', 'migrate'],
  'Back up and recover': ['snapshot', 'restore', 'recover', 'reset'],
  Troubleshoot: ['check', 'doctor', 'verify', 'log-level', 'support-bundle'],
};

/** The commands under the title of each topic. Those that belong to no topic come last. */
export function byTopic(commands: readonly Command[]): readonly (readonly [string, readonly Command[]])[] {
  const named = (name: string): readonly Command[] => commands.filter(({ path }) => path[0] === name);
  const grouped = Object.entries(topics).map(([title, names]) => [title, names.flatMap(named)] as const);
  const others = commands.filter((command) => grouped.every(([, members]) => !members.includes(command)));
  return [...grouped, ['Other commands', others]];
}
