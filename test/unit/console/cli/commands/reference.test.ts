/** Rules that hold for all commands and their settings. */

import test from 'ava';
import { commands } from '../../../../../console/cli/commands/index.js';
import { allSettings } from '../../../../../console/cli/description/help.js';
import { isDangerous, type WorkflowName } from '../../../../../messaging/wire/schemas/operations.js';
import { byCodeUnit } from '../../../../../node/model/index.js';
import { jsonOutputs } from '../../../../project/docs/json-output.js';

test('every command that prints JSON has a schema for it, and no other has', (t) => {
  const withoutJson = ['console', 'node', 'auth serve', 'completion', 'man'];
  const printing = commands
    .filter((each) => each.execute !== undefined)
    .map((each) => each.path.join(' '))
    .filter((name) => !withoutJson.includes(name));
  t.deepEqual(Object.keys(jsonOutputs).toSorted(byCodeUnit), printing.toSorted(byCodeUnit));
});

/** The command of each workflow. The type makes the build fail until a new workflow is added here. */
const commandOf: Readonly<Record<WorkflowName, string>> = {
  join: 'members join',
  remove: 'members remove',
  replace: 'members replace',
  promote: 'members promote',
  demote: 'members demote',
  transfer: 'members transfer',
  restore: 'restore',
  migrate: 'migrate',
  rollback: 'migrate',
  upgrade: 'upgrade',
  adopt: 'routers adopt',
  'revoke-key': 'auth revoke',
  'rotate-key': 'auth rotate',
};

test('workflow commands take --dry-run, --yes, --detach (except auth) and, if dangerous, --i-understand', (t) => {
  for (const [workflow, words] of Object.entries(commandOf)) {
    const command = commands.find(({ path }) => path.join(' ') === words);
    if (command === undefined) throw new Error(`there is no command ${words}`);
    const flags = Object.values(command.settings).map(({ flag }) => flag);
    for (const flag of ['dry-run', 'yes']) t.true(flags.includes(flag), `${words} --${flag}`);
    // An `auth` command cannot detach, because it holds the keys and runs one of the steps itself.
    t.is(flags.includes('detach'), command.path[0] !== 'auth', `${words} --detach`);
    if (isDangerous(workflow as WorkflowName)) t.true(flags.includes('i-understand'), `${words} --i-understand`);
  }
});

test('every command that changes something takes --yes, and every list takes --watch', (t) => {
  const changing =
    /^(?:context (?!list)|auth (?!list|serve)|router enrol|reset|recover|demo|export|snapshot save|support-bundle)/;
  const lists = /(?:^| )list$|^(?:members|operations|routers|incidents|model history)$/;
  for (const command of commands) {
    const name = command.path.join(' ');
    const flags = Object.values(command.settings).map(({ flag }) => flag);
    if (command.changes !== undefined || changing.test(name)) t.true(flags.includes('yes'), name);
    if (lists.test(name)) t.true(flags.includes('watch'), name);
  }
});

test('every command has a summary without a full stop, and examples that begin with quorate', (t) => {
  for (const command of commands) {
    const name = command.path.join(' ');
    t.regex(command.summary, /^[A-Z].*[^.]$/, name);
    t.true(Object.keys(command.examples).length > 0, name);
    for (const line of Object.values(command.examples)) t.regex(line, /quorate /, name);
  }
});

test('a flag has the same arity and alias in all commands, apart from `diff --routers` and `model undo --only`', (t) => {
  const shapes = new Map<string, string>();
  for (const command of commands) {
    for (const { flag, placeholder, alias } of allSettings(command)) {
      if (flag === undefined || ['diff routers', 'model undo only'].includes([...command.path, flag].join(' ')))
        continue;
      const shape = JSON.stringify({ takesValue: placeholder !== undefined, alias });
      t.is(shapes.get(flag) ?? shape, shape, `--${flag} of ${command.path.join(' ')}`);
      shapes.set(flag, shape);
    }
  }
  const aliases = [...shapes].flatMap(([flag, shape]) => {
    const { alias } = JSON.parse(shape) as { alias?: string };
    return alias === undefined ? [] : [[alias, flag] as const];
  });
  t.is(new Set(aliases.map(([alias]) => alias)).size, aliases.length, JSON.stringify(aliases));
});

test('a setting that holds a secret has no flag', (t) => {
  for (const command of commands) {
    for (const setting of Object.values(command.settings))
      t.false(setting.secret === true && setting.flag !== undefined);
  }
});

test('every variable begins with QUORATE_, but for NO_COLOR', (t) => {
  for (const { env } of commands.flatMap(allSettings))
    if (env !== undefined) t.regex(env, /^(QUORATE_[A-Z_]+|NO_COLOR)$/);
});
