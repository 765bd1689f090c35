/** Every action of the console's palette also exists on the command line. */
import test from 'ava';
import { commands, root } from '../../../../../../console/cli/commands/index.js';
import { parseLine } from '../../../../../../console/cli/description/parse.js';
import { commandsOf } from '../../../../../../console/tui/state/commands/index.js';
import { size } from '../../../../../ui/console/fixtures.js';
import { frameOf } from '../../../../../ui/console/frame.js';
import { scenes } from '../../../../../ui/console/scenes.js';

/** The equivalent on the command line, by the first word of the palette command. */
const sameOnCommandLine: Readonly<Record<string, string>> = {
  inspect: 'routers inspect',
  retry: 'routers retry',
  disable: 'model update',
  enable: 'model update',
  join: 'members join',
  remove: 'members remove',
  replace: 'members replace',
  promote: 'members promote',
  demote: 'members demote',
  transfer: 'members transfer',
  upgrade: 'upgrade',
  migrate: 'migrate',
  rollback: 'migrate',
  recover: 'recover',
  'new-cluster': 'restore',
  'revoke-key': 'auth revoke',
  'rotate-key': 'auth rotate',
  adopt: 'routers adopt',
  watch: 'operations watch',
  resume: 'operations resume',
  cancel: 'operations cancel',
  snapshot: 'snapshot create',
  verify: 'snapshot verify',
  restore: 'restore',
  create: 'model create',
  edit: 'model edit',
  delete: 'model delete',
  changes: 'model history',
  undo: 'model undo',
  incidents: 'incidents',
  rollout: 'routers',
  export: 'export',
  import: 'import',
  deploy: 'deploy',
  auth: 'auth push',
};

/** Commands that only navigate or change the view. */
const ofTheScreens = [
  ...[
    'overview',
    'members',
    'routers',
    'model',
    'events',
    'operations',
    'attention',
    'metrics',
    'backups',
    'history',
    'hosts',
    'register',
    'log',
    'context',
    'add',
    'refresh',
  ],
  ...['member', 'actions', 'mend', 'help', 'sort', 'column', 'pause', 'clear', 'theme', 'lock', 'unlock', 'quit'],
];

test('the screens for a new controller show commands that the program accepts', (t) => {
  const frames = ['new-controller', 'new-controller-replacing'].map((name) => {
    const state = scenes[name]?.({ columns: 200, rows: 60 });
    return state === undefined ? '' : frameOf(state);
  });
  const lines = [...frames.join('\n').matchAll(/^ +(?:quorate |:(?=deploy))(.*\S)/gmu)].map(([, line = '']) =>
    line.split(' '),
  );
  t.deepEqual(
    lines.map((words) => parseLine(words, root, commands).command.path.join(' ')),
    ['deploy add', 'deploy install', 'node', 'deploy add', 'deploy install', 'node'],
  );
});

test('every palette command other than navigation has an equivalent on the command line', (t) => {
  const offered = new Set(
    Object.values(scenes).flatMap((make) => commandsOf(make(size)).map(({ id }) => id.split(' ')[0] ?? '')),
  );
  const known = new Set(commands.map(({ path }) => path.join(' ')));
  t.deepEqual(
    [...offered].filter((word) => !ofTheScreens.includes(word) && !known.has(sameOnCommandLine[word] ?? '')),
    [],
  );
  t.true(offered.size > 25);
});
