/** Reading the words of the command line, and completing them. */
import test from 'ava';
import { commands, root } from '../../../../../console/cli/commands/index.js';
import { completeWords } from '../../../../../console/cli/description/completion.js';
import { allSettings, byTopic, childrenOf } from '../../../../../console/cli/description/help.js';
import { parseLine } from '../../../../../console/cli/description/parse.js';

const read = (line: string) => parseLine(line.split(' '), root, commands);
const complete = (...words: string[]) => {
  const found = completeWords(words, root, commands);
  return found.type === 'words' ? found.words : [];
};
const asks = (...words: string[]) => {
  const found = completeWords(words, root, commands);
  return found.type === 'question' ? [found.question.asked, found.question.words.join(' ')] : [];
};

test('flags may stand before, between and after the words of a command', (t) => {
  for (const line of [
    '--json --cluster x members join ctrl4',
    'members --cluster x join --json ctrl4',
    'members join ctrl4 --json --cluster=x',
  ]) {
    const { command, flags, words } = read(line);
    t.deepEqual(
      [command.path, words, flags['json'], flags['cluster']],
      [['members', 'join'], ['ctrl4'], true, 'x'],
      line,
    );
  }
});

test('short flags, - as a file name and repeated flags are parsed, and numeric values stay text', (t) => {
  t.like(read('model create -f -'), { flags: { file: '-' } });
  t.deepEqual(read('model create --file -'), read('model create -f -'));
  t.like(read('router enrol --token-from - --json'), { flags: { 'token-from': '-', json: true } });
  t.deepEqual(read('model get -- --file -').words, ['--file', '-']);
  t.like(read('status --cluster 007'), { flags: { cluster: '007' } });
  t.like(read('model create --name a --set x=1 --set y=2'), { flags: { set: ['x=1', 'y=2'] } });
});

test('the words that people type for a command are accepted', (t) => {
  for (const [line, path, words] of [
    ['members list', 'members', ''],
    ['members list remove ctrl1', 'members', 'remove ctrl1'],
    ['routers list', 'routers', ''],
    ['routers ls', 'routers', ''],
    ['router enroll', 'router enrol', ''],
    ['auth enroll backup', 'auth enrol', 'backup'],
    ['backup save enroll', 'snapshot save', 'enroll'],
  ] as const)
    t.deepEqual([read(line).command.path.join(' '), read(line).words.join(' ')], [path, words]);
  t.deepEqual(complete('backup', 'sa'), ['save']);
});

test('the help lists every command once, by task, with the everyday commands first', (t) => {
  const topics = byTopic(childrenOf(root, commands)).map(([, members]) => members.map(({ path }) => path.join()));
  t.is(topics[0]?.[0], 'status');
  t.is(topics.flat().length, childrenOf(root, commands).length);
  t.deepEqual(topics.at(-1), ['version', 'completion', 'man', 'help'], 'a new command needs a place in topics.ts');
});

test('a mistyped command or option is refused with a suggestion or remedy', (t) => {
  const slips: readonly (readonly [string, string, string])[] = [
    ['statsu', '`quorate` has no command "statsu"', 'Did you mean "status"?'],
    ['join ctrl4', '`quorate` has no command "join"', 'Did you mean `quorate members join`?'],
    [
      'remove ctrl4',
      '`quorate` has no command "remove"',
      'Did you mean `quorate members remove` or `quorate deploy remove` or `quorate context remove`?',
    ],
    ['members jion ctrl4', '`quorate members` has no command "jion"', 'Did you mean "join"?'],
    ['router list', '`quorate router` has no command "list"', 'Did you mean `quorate routers`?'],
    ['router retire a', '`quorate router` has no command "retire"', 'Did you mean `quorate routers retire`?'],
    ['routers enroll', '`quorate routers` has no command "enroll"', 'Did you mean `quorate router enrol`?'],
    ['enroll', '`quorate` has no command "enroll"', 'Did you mean `quorate router enrol` or `quorate auth enrol`?'],
    ['apply --no-dry-run', '`quorate apply` has no option --no-dry-run', 'Leave it out, or give --dry-run=false.'],
    ['events --follow', '`quorate events` has no option --follow', 'Leave it out, or give --no-follow=false.'],
    ['status --clutser x', '`quorate status` has no option --clutser', 'Did you mean --cluster?'],
    ['status --dry-run', '`quorate status` has no option --dry-run', '`quorate status --help` lists its options.'],
    ['status --cluster', '--cluster needs a value', 'Give it as --cluster NAME.'],
    ['status --cluster a --cluster b', '--cluster is given more than once', 'Give it once.'],
  ];
  for (const [line, message, remedy] of slips) {
    const error = t.throws(() => read(line), { message }, line);
    t.like(error, { code: 'usage', remedy }, line);
  }
});

test('a secret on the command line is refused, and the remedy names the files and variables to use', (t) => {
  const error = t.throws(() => read('status --password hunter2'));
  t.false(error?.message.includes('hunter2'));
  t.like(error, {
    code: 'usage',
    remedy:
      'Use --password-file, --token-file, --nkey-seed-file or --creds-file, or QUORATE_PASSWORD or QUORATE_TOKEN.',
  });
});

test('completion offers commands, options, values and files', (t) => {
  t.deepEqual(complete('mem'), ['members']);
  t.deepEqual(complete('members', ''), ['join', 'remove', 'replace', 'promote', 'demote', 'transfer']);
  t.deepEqual(complete('--json', 'model', 'd'), ['delete', 'diff']);
  t.deepEqual(complete('model', 'list', ''), ['router', 'service', 'identity', 'policy', 'config', 'configType']);
  t.deepEqual(complete('status', '--clu'), ['--cluster']);
  t.deepEqual(complete('members', 'join', 'ctrl4', '--role', 'l'), ['learner']);
  t.deepEqual(complete('snapshot', 'inspect', ''), [':files']);
  t.deepEqual(complete('node', '--data-dir', ''), [':directories']);
  t.deepEqual(complete('completion', 'b'), ['bash']);
  t.false(complete('node', '--').includes('--exit-with-parent'));
});

test('completion asks the cluster for its values, with the words typed so far', (t) => {
  t.deepEqual(asks('members', 'join', ''), ['blank', 'members join']);
  t.deepEqual(asks('--json', 'members', 'replace', 'ctrl2', 'c'), ['blank', '--json members replace ctrl2']);
  t.deepEqual(asks('operations', 'cancel', 'op'), ['running-operation', 'operations cancel']);
  t.deepEqual(asks('restore', 'x.db', '--node', ''), ['controller', 'restore x.db']);
  t.deepEqual(asks('restore', '--node', 'ctrl2', ''), ['snapshot', 'restore --node ctrl2']);
  t.deepEqual(asks('events', '--router', 'a,b'), ['router', 'events']);
  t.deepEqual(asks('status', '--context', ''), ['context', 'status']);
  t.deepEqual(asks('model', 'get', 'router', ''), ['entity', 'model get router']);
});

test('each value is completed after `=` as after a space, whether or not the shell splits the word', (t) => {
  for (const command of commands)
    for (const { flag, choices, hidden } of allSettings(command)) {
      if (choices === undefined || flag === undefined || hidden) continue;
      const [option, values] = [`--${flag}`, complete(...command.path, `--${flag}`, '')];
      t.deepEqual(
        complete(...command.path, `${option}=`),
        values.map((value) => `${option}=${value}`),
      );
      t.deepEqual(complete(...command.path, option, '='), values);
    }
  t.deepEqual(complete('--cluster', '=', 'x', 'members', 'join', 'n', '--role', '=', 'le'), ['learner']);
  t.deepEqual(complete('apply', '--file=a'), [':files']);
  t.deepEqual(complete('members', '--json='), []);
  t.deepEqual(asks('status', '--context=p'), ['context', 'status']);
});
