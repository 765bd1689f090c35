/** No boolean flag of any command is taken for its opposite. */

import test from 'ava';
import { commands, root } from '../../../../../console/cli/commands/index.js';
import { outputSettings } from '../../../../../console/cli/config/common.js';
import { resolveSettings } from '../../../../../console/cli/config/resolve.js';
import { parseLine } from '../../../../../console/cli/description/parse.js';
import { toQuorateError } from '../../../../../messaging/wire/errors.js';
import { quickSample } from '../../../../support/sample.js';

const read = (line: string) => parseLine(line.split(' '), root, commands);

function outcomeOf(work: () => unknown): unknown {
  try {
    return work();
  } catch (error) {
    return toQuorateError(error).message.endsWith('true or false') ? 'refused' : error;
  }
}

const meanings = [
  ...['true', 'True', '1', 'yes', 'Y', 'on'].map((value) => [value, true] as const),
  ...['false', 'FALSE', '0', 'no', 'n', 'off'].map((value) => [value, false] as const),
  ...['2', 'none', 'ture'].map((value) => [value, 'refused'] as const),
];

test('every boolean flag and variable of every command takes the usual spellings, and refuses other values', (t) => {
  for (const command of quickSample(commands)) {
    const family = commands.filter(({ path }) => path.every((word, at) => command.path[at] === word));
    const settings = [...Object.values(command.settings), ...Object.values(outputSettings)];
    for (const setting of settings.filter((each) => each.flag && each.placeholder === undefined)) {
      const { flag, alias, env } = setting;
      const resolved = (flags = {}, variables = {}) =>
        resolveSettings({ setting }, { flags, env: variables, file: null }).setting;
      const typed = (arg: string) => outcomeOf(() => resolved(parseLine([...command.path, arg], root, family).flags));
      const where = `${command.path.join(' ')} --${flag}`;
      t.deepEqual([typed(`--${flag}`), typed(`--${flag}=`)], [true, 'refused'], where);
      for (const mode of ['client', 'server']) t.is(typed(`--${flag}=${mode}`), flag === 'dry-run' || 'refused', where);
      for (const [value, meaning] of meanings) {
        const outcomes = new Set([typed(`--${flag}=${value}`)]);
        if (alias !== undefined) outcomes.add(typed(`-${alias}=${value}`));
        // By its convention, NO_COLOR counts whatever its value is.
        if (env !== undefined && env !== 'NO_COLOR') outcomes.add(outcomeOf(() => resolved({}, { [env]: value })));
        t.deepEqual([...outcomes], [meaning], `${where}=${value}`);
      }
    }
  }
});

test('values of grouped short flags and of --help are read in the same way, and other text is left alone', (t) => {
  t.like(read('members remove a -qy=yes').flags, { quiet: true, yes: true });
  t.like(read('members remove a -y1 --dry-run="true" --json false').flags, { yes: true, 'dry-run': true, json: false });
  t.true(read('members remove a --help=1').wantsHelp);
  t.like(read('model create --name=--yes=1 -f/y=1').flags, { name: '--yes=1', file: '/y=1' });
  t.deepEqual(read('model get service -- --yes=maybe').words, ['service', '--yes=maybe']);
  t.throws(() => read('apply --dry-run=none'), { message: '--dry-run: "none" must be client, server, true or false' });
  t.throws(() => read('apply --prune=maybe'), { code: 'usage', message: '--prune: "maybe" must be true or false' });
});
