/** docs/console.md, made from the table of keys and from the screens themselves, so that neither goes stale. */
import { bindings, contexts, contextTitles, type KeyContext, keyLabel } from '../../console/keys.js';
import { numbered, screenTitles } from '../../console/state/input/navigation.js';
import { columnsMin, rowsMin } from '../../console/state/limits.js';
import { themeNames } from '../../console/theme.js';

export function consoleDocument(): string {
  return [
    '# The console',
    '',
    '<!-- Made by test/console/write-documentation.ts from the table of keys and the screens; do not edit by hand. -->',
    '',
    '`quorate console` shows a cluster live, and changes it. It needs only NATS, no access to the machines of the controllers. `?` shows the keys that work where you are, `:` runs a command, `esc` goes back, and `q` quits. No key changes the cluster.',
    '',
    '- The second line of every screen judges the cluster: who leads, how many voters work, how many more may fail. It says `Healthy` only if the leader is in contact with every voter and no alarm is raised.',
    '- Every problem is listed with its remedy, and with the keys that lead to it (`m1`).',
    '- Data older than two seconds shows its age. If the console itself loses NATS, it says so, and does not call the controllers down.',
    '',
    '## Screens',
    '',
    ...numbered.map((screen, index) => `${index + 1}. **${screenTitles[screen]}**: ${purposes[screen]}`),
    '',
    ...photographs.flatMap(([name, caption]) => [`![${caption}](pictures/${name}.svg)`, '']),
    '## Changing the cluster',
    '',
    ...workflowText,
    '',
    '## Changing the model',
    '',
    '`e` on an entity opens it in `$VISUAL` or `$EDITOR`; `:delete` deletes it, and `:create service` makes a new one. Each change is shown field by field, and asks for the name of the entity. If somebody else changed the entity meanwhile, nothing is overwritten: `r` puts your change on top of the new version, and asks again.',
    '',
    '## Several clusters',
    '',
    '`:context` lists the contexts of `quorate context`, each with the health of its cluster; enter switches. `quorate context mark prod --label PRODUCTION --color red` makes a cluster stand out on every screen.',
    '',
    '## Looks and files',
    '',
    `- **Themes:** ${themeNames.map((name) => `\`${name}\``).join(', ')} (\`--theme\`, or \`:theme NAME\`). \`colour-blind\` is for dark terminals; in \`light\`, too, states can be told apart with each common kind of colour blindness.`,
    '- **Colours:** `NO_COLOR` turns them off, and `FORCE_COLOR=3`, `2` or `1` says that the terminal has all, 256 or 16. Each state also has a word and a glyph (`●` well, `○` neutral, `▲` warning, `✖` failed).',
    `- **Size:** at least ${columnsMin}x${rowsMin}; 60x20 is enough to work with.`,
    '- **Mouse:** a click selects a row, a second one opens it, the wheel scrolls. Select text with shift, or use `--no-mouse`.',
    '- **Screen readers:** `INK_SCREEN_READER=true` gives linear text.',
    '- **Files:** `w` writes the shown or selected rows to a new file in the current folder, one JSON document a line; `y` copies them to the clipboard of the terminal (OSC 52). The palette keeps its history in `~/.local/state/quorate/palette-history`.',
    '- **Speed:** on two cores that console, cluster and 10,000 routers with 1,000 events a second share, the aims are a useful screen after 700 ms, the effect of a key within 50 ms (p99), and at most 30 frames a second (`npm run bench:console`).',
    '',
    '## Keys',
    '',
    'Remap keys in `~/.config/quorate/keys.yaml`, or the file named with `--keys`, by context and action. A file that gives one key two meanings, or names something unknown, is refused.',
    '',
    '```yaml',
    'everywhere:',
    '  quit: ctrl-q',
    'list:',
    '  down: [n, down]',
    '  up: [e, up]',
    '```',
    '',
    'A key is a character, `ctrl-` and a letter, or `up`, `down`, `left`, `right`, `pageup`, `pagedown`, `home`, `end`, `enter`, `esc`, `tab`, `shift-tab`, `backspace`, `delete`, `space`.',
    '',
    '| key | what it does | action |',
    '| --- | --- | --- |',
    ...contexts.filter((context) => !inDialogs.includes(context)).flatMap(keyRows),
    '',
    'In dialogs and texts, the keys do the usual; `?` explains them:',
    '',
    '| context | actions and their keys |',
    '| --- | --- |',
    ...contexts.filter((context) => inDialogs.includes(context)).map(dialogRow),
    '',
  ].join('\n');
}

/** Contexts whose keys need no explanation beside their names. */
const inDialogs: readonly KeyContext[] = ['text', 'line', 'palette', 'menu', 'confirm', 'change', 'progress', 'help'];

const purposes: Readonly<Record<(typeof numbered)[number], string>> = {
  overview: 'problems, controllers, rates, routers, the newest events. `tab` goes from panel to panel.',
  members: 'members, blank controllers that wait to be joined, and removed ones that still run.',
  routers: 'each router with its state, and how far its copy of the model is behind.',
  model: 'the replicated data; `tab` for the next kind, enter for one entity as YAML.',
  events: 'live; `p` pauses and resumes, enter shows one event in full.',
  operations: 'running and finished workflows, with each step, verification and check.',
  attention: 'all problems, worst first, with what to do and the keys that do it.',
  metrics:
    'rates, latencies and lags over one, five or fifteen minutes (`t`), of the leader or of each controller (`tab`).',
  backups:
    'the schedule and last result of each controller, and its snapshots: `a` verifies or restores one, `:snapshot n1` takes one.',
  history:
    '(key `0`) events and incidents, also from before this console was started. An incident says what went wrong, for how long, and why; enter shows it with what came a minute before and after.',
};

const workflowText = [
  'Start a workflow by its words (`:join n4`, `:remove n3`, `:replace n3 n4`, `:promote n4`, `:demote n2`, `:transfer n2`), with `a` on a controller or snapshot, or with the key beside a problem (`m1`). Then:',
  '',
  '1. The leader runs the checks, and changes nothing yet. You see what failed or warns, the quorum before and after, and the steps.',
  '2. Type the name that is asked for; pasting does not confirm. If a check failed, fix its cause and press `r`: a removal that would stop the cluster, for example, cannot be started.',
  '3. Watch the steps. Closing the dialog, or losing the terminal, does not stop the operation. `a` on it cancels it, or resumes it after a failure.',
  '',
  'If a start got no answer, press `r`: the same request id is sent again, so the operation starts at most once. `--read-only` starts the console locked; `:lock` and `:unlock` switch. The permissions of the NATS credentials decide what an operator may do.',
];

const photographs = [
  ['overview', 'The overview of a cluster that is well'],
  ['controllers', 'The controllers, with what the leader knows of each'],
  ['controller', 'One controller'],
  ['routers', 'The routers'],
  ['router', 'One router'],
  ['model', 'The model by kind'],
  ['entity', 'One entity'],
  ['events', 'Events'],
  ['operations', 'Operations'],
  ['operation', 'One operation'],
  ['join', 'Before a controller joins: the checks, and its name to be typed'],
  ['joined', 'It has joined, and that was verified'],
  ['leader-killed', 'The leader was killed: another one leads'],
  ['attention', 'What needs attention then'],
  ['history', 'What happened, and why'],
  ['metrics', 'Metrics over a minute'],
  ['backups', 'Backups and snapshots'],
  ['palette', 'The palette'],
  ['help', 'Help'],
] as const;

function bindingsIn(context: KeyContext): readonly (typeof bindings)[number][] {
  return bindings.filter((binding) => binding.context === context);
}

const labels = (keys: readonly string[]): string => keys.map((key) => `\`${keyLabel(key)}\``).join(' ');

/** Keys that do the same share a row. */
function keyRows(context: KeyContext): readonly string[] {
  const rows = Map.groupBy(bindingsIn(context), ({ help }) => help);
  return [
    `| **${contextTitles[context]}** | | context \`${context}\` |`,
    ...[...rows].map(
      ([help, same]) =>
        `| ${labels(same.flatMap(({ keys }) => keys))} | ${help} | ${same.map(({ action }) => `\`${action}\``).join(' ')} |`,
    ),
  ];
}

function dialogRow(context: KeyContext): string {
  const all = bindingsIn(context).map(({ action, keys }) => `${action} ${labels(keys)}`);
  return `| \`${context}\` | ${all.join(', ')} |`;
}
