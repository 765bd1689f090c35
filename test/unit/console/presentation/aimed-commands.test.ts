import { execFileSync } from 'node:child_process';
import test from 'ava';
import { aimedText, consoleLines, shellLines } from '../../../../console/presentation/aimed-commands.js';
import { cells, wrap } from '../../../../console/presentation/text.js';
import { shellWord } from '../../../../messaging/util/shell-word.js';
import { aimAt } from '../../../support/aim.js';

const names = ['St. Gallen', 'Inc.', 'a`b', "it's", 'a -- b', 'x --context y', 'a: quorate status', '(a); b', 'a\tb'];

/** A remedy, with `+` where the flags belong. */
const remedies = [
  'Run `quorate recover+` in a shell, after `quorate recover --dry-run+`.',
  'Join it: quorate members join n2+',
  'Join it: quorate members join n2+.',
  'Blank: n2  \u001b[2mquorate members join n2+\u001b[22m',
  'Remove it (quorate members remove n2+), then join it again.',
  'List them with quorate routers --offline+. Check that they run.',
  'Next:\n  quorate status+\n  quorate export+ > model.yaml',
  '`quorate members remove+ -- -n2`',
  '`quorate bootstrap --recover-from FILE+`, `quorate deploy remove n2+`',
  'See: quorate status+. Then wait.',
  'Apply it: quorate apply -f .+',
  '`quorate status --cluster other+`',
  ...names.flatMap((name) => [
    `See: quorate model get service ${shellWord(name)}+`,
    `See \`quorate model get service ${shellWord(name)}+\`. It's there.`,
  ]),
  '`quorate recover --data-dir DIR`, `quorate reset --data-dir DIR`, `quorate node --help`, `quorate auth push`',
  '`quorate snapshot inspect FILE`, `quorate deploy install BUNDLE`, `ssh root@a quorate status`',
  'Run `quorate check nats+` here, and `quorate check nats` on its host.',
  '`quorate status --context other`',
  'The version of quorate that wrote it',
];

test('a command in a remedy gets the flags of the shown cluster once, if it connects to one', (t) => {
  const aim = aimAt('--context prod');
  for (const remedy of remedies) {
    const expected = remedy.replaceAll('+', ' --context prod');
    t.is(aimedText(remedy.replaceAll('+', ''), aim), expected);
    t.is(aimedText(expected, aim), expected);
  }
});

test('a variable precedes the command once, and a command keeps its own cluster name', (t) => {
  const aim = { ...aimAt('--cluster a'), variable: "NATS_CONTEXT='my site'" };
  const aimed = aimedText('`quorate status`, or: quorate status --cluster b', aim);
  t.is(aimed, `\`${aim.variable} quorate status --cluster a\`, or: ${aim.variable} quorate status --cluster b`);
  t.is(aimedText(aimed, aim), aimed);
});

test('in a shell, a command is never broken, and prose is wrapped as usual', (t) => {
  const text = 'First run `quorate status`, and then `quorate members remove n2 --cluster prod`. That is all.';
  t.deepEqual(shellLines(text, 22), [
    'First run',
    '`quorate status`, and',
    'then',
    '`quorate members remove n2 --cluster prod`.',
    'That is all.',
  ]);
  t.deepEqual(shellLines(text, 200), wrap(text, 200));
});

test('a command that is copied from the console with its indentation reaches the program unchanged', (t) => {
  const words = [...names, `/${'long/'.repeat(20)}`, "東京 it's ".repeat(9), 'tab\t'.repeat(20), '--cluster', 'prod'];
  for (const width of [20, 21, 37, 76, 116]) {
    const lines = consoleLines(`quorate ${words.map(shellWord).join(' ')}`, width);
    t.true(lines.every((line) => cells(line) <= width));
    const script = `quorate() { printf '%s\\n' "$@"; }\n${lines.join('\n   ')}`;
    t.deepEqual(execFileSync('bash', ['-c', script], { encoding: 'utf8' }).split('\n').slice(0, -1), words);
  }
});
