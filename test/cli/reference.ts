/** docs/cli.md, made from the commands as data. */
import path from 'node:path';
import type { Command } from '../../console/cli/commands/command.js';
import { allSettings, describeSetting, usageLines, visibleSettings } from '../../console/cli/commands/help/help.js';
import { commands, root } from '../../console/cli/commands/index.js';
import type { Setting } from '../../console/cli/config/setting.js';
import { checkoutRoot } from '../support/checkout.js';

export const referenceFile = path.join(checkoutRoot, 'docs', 'cli.md');

const introduction = `# The command line

<!-- Made from console/commands by \`npx node dist/test/cli/write-reference.js\`; do not edit. -->

\`quorate COMMAND --help\` explains a command and its options, with examples; \`quorate man\` prints all of it. In a checkout, \`npm run quorate -- COMMAND\` runs a command.

## Settings
A setting is looked up in this order, and the first place that has it wins: a flag (\`--cluster demo\`), an environment variable (\`QUORATE_CLUSTER=demo\`; an empty one counts as not set), a key in the config file (\`cluster: demo\`), its default.

The config file is YAML: the one given with \`--config\` or \`QUORATE_CONFIG\`, else \`./quorate.yaml\`, else \`~/.config/quorate/config.yaml\`. Only one file is read, and it serves all commands. Times need a unit: \`500ms\`, \`5s\`, \`2m\`.

Each command that changes something names the cluster and who named it, as in \`cluster prod (context prod)\`. If a config file and the context in use name different clusters, it asks which one you mean; without a terminal it is refused until you give \`--context\` or \`--cluster\`.

No flag takes a secret, because every user of the machine can read command lines: name a file that holds it, or set \`QUORATE_PASSWORD\` or \`QUORATE_TOKEN\`.

Node keeps compiled code in \`~/.cache/quorate\`, so that the next start is quicker. You can delete that folder at any time.

## Output
Results go to stdout, progress and notes to stderr. With \`--json\`, stdout holds [JSON](json.md) and nothing else, and an error is one object on stderr with a [code](errors.md). Tables fit the terminal; in a pipe nothing is cut.

## Repeating a change in a script
If no answer comes in time, a change may still have been made. A script that gives each change an id of its own can simply repeat the command:

\`\`\`sh
quorate model create service --name web --request-id "deploy-$BUILD-web"
\`\`\`

However often this runs, the service is created once, and every run gives the same answer. Another change under an id that was used before is refused (\`invalid-request\`). The cluster remembers the ids of the last 100,000 changes and of the last 200 operations; a controller remembers those of its last snapshots until it is restarted. \`quorate import\` needs no id: it never creates anything twice.

## Exit codes
| code | meaning |
| --- | --- |
| 0 | done |
| 1 | refused or failed; for \`quorate status\`: something is wrong that needs attention now |
| 2 | the command line or the configuration is invalid |
| 130, 143 | ended by SIGINT (Ctrl-C) or SIGTERM; \`node\`, \`router\`, \`demo\` and \`auth serve\`, which normally end this way, exit with 0 |
`;

export function renderReference(): string {
  const shown = commands.filter((each) => each.path[0] !== 'help');
  return [introduction, commandTable(shown), keyTable(), commonOptions()].join('\n');
}

/** Options that many commands take. */
const shared: readonly (string | undefined)[] = ['dry-run', 'yes', 'detach', 'request-id', 'i-understand', 'watch'];

/** One row a command, with the names of its own options, so that each can be looked for. Keys of the config file have a table. */
function commandTable(shown: readonly Command[]): string {
  const rows = shown
    .filter((command) => command.execute !== undefined)
    .map((command) => {
      const [usage = ''] = usageLines(command, commands);
      const options = visibleSettings(command, 'Options')
        .filter(({ flag, key }) => key === undefined && !shared.includes(flag))
        .map(({ flag }) => `\`--${flag}\``);
      const words = usage.replace('quorate ', '').replace(' [options]', '');
      return `| \`${words}\` | ${command.summary} | ${options.join(' ')} |`;
    });
  return [
    '## Commands',
    'Commands that change something also take `--yes` (do not ask) and `--request-id ID` ([why](#repeating-a-change-in-a-script)). Changes of the cluster take `--dry-run` (only run the checks, and show the effect), `--detach` (do not wait for the end) and, if there is no way back, `--i-understand NAME` beside `--yes`. Lists take `--watch`.',
    '',
    '| `quorate` … | what it does | its own options |',
    '| --- | --- | --- |',
    ...rows,
    '',
  ].join('\n');
}

/** Keys of the config file, with the commands that read them. */
function keyTable(): string {
  const readers = new Map<string, { setting: Setting<unknown>; names: string[] }>();
  // `node.id` is described as `quorate node` takes it, also where another command reads it too.
  const isOwn = (key: string, name: string): boolean => key.startsWith(`${name}.`);
  for (const command of commands) {
    const name = command.path.join(' ');
    for (const setting of allSettings(command)) {
      if (setting.key === undefined) continue;
      const known = readers.get(setting.key) ?? { setting, names: [] };
      known.names.push(name);
      readers.set(setting.key, isOwn(setting.key, name) ? { ...known, setting } : known);
    }
  }
  const rows = [...readers].map(([key, { setting, names }]) => {
    const who = names.includes('status') ? 'all that connect' : names.map((name) => `\`${name}\``).join(', ');
    // Options of the connection are described below.
    const about = setting.group === 'Connection' ? '' : describeSetting(setting);
    return `| \`${key}\` | ${who} | \`--${setting.flag}\` | ${about} |`;
  });
  return [
    '## Keys of the config file',
    '| key | commands | flag | what it sets |',
    '| --- | --- | --- | --- |',
    ...rows,
    '',
  ].join('\n');
}

/** Describes the shared options once, from a command that takes all of them. */
function commonOptions(): string {
  const example = commands.find((each) => each.path[0] === 'status') ?? root;
  const rows = allSettings(example).flatMap((each) => {
    if (each.group === 'Options' || each.flag === undefined) return [];
    const form = `--${each.flag}${each.placeholder === undefined ? '' : ` ${each.placeholder}`}`;
    return [`| \`${form}\` | ${describeSetting(each)} |`];
  });
  return [
    '## Common options',
    'Every command takes `--json`, `--quiet`, `--no-color`, `--config` and `--help`; those that connect to NATS take all of these (`node` and `router` without `--as` and `--timeout`):',
    '',
    '| option | what |',
    '| --- | --- |',
    ...rows,
    '',
  ].join('\n');
}
