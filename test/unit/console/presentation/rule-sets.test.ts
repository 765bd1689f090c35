import test from 'ava';
import { ruleDifferences, rulesText } from '../../../../console/presentation/rule-sets.js';
import type { RouterView } from '../../../../messaging/wire/schemas/router.js';

/** Each rule is `NAME HASH`, with `*` after a delivered one. Without a list, the router reports no rules. */
const viewOf = (id: string, rules?: readonly string[]) =>
  ({
    id,
    applied: {
      position: null,
      rejected: [],
      rejectedCount: 0,
      rules: rules
        ?.map((each) => each.split(' '))
        .map(([name, hash, mark]) => ({ name, hash, delivered: mark === '*' })),
    },
  }) as unknown as RouterView;

for (const [title, sites, expected] of [
  ['equal rules', [['web a *'], ['web a *'], undefined], []],
  ['other local programs', [['web a'], ['dns b']], []],
  ['an outdated copy', [['web a'], ['web b'], ['web b']], ['The rule web differs: local b on s2, s3; local a on s1']],
  ['a delivered rule that one lacks', [['web a *'], []], ['The rule web differs: delivered a on s1; missing on s2']],
] as const)
  test(`the differences of sites with ${title}`, (t) => {
    t.deepEqual(ruleDifferences(sites.map((rules, at) => viewOf(`s${at + 1}`, rules))), expected);
  });

test('the differences of a fleet in which every site has its own rules take a few lines', (t) => {
  const sites = Array.from({ length: 500 }, (_, at) =>
    viewOf(
      `s${at}`,
      [...'abcdefgh'].map((name) => `${name} ${at}`),
    ),
  );
  const lines = ruleDifferences(sites);
  t.is(lines.at(-1), 'Sites also differ in 3 other rules; --json has all');
  t.regex(lines[0] ?? '', /^The rule a differs: (local \d+ on s\d+; ){5}and 495 other versions$/);
  t.is(rulesText(viewOf('s', ['a 1', 'b 2 *', 'c 3 *'])), '2 delivered, 1 local');
});
