/** `/` searches in the screens that consist of text. */
import test from 'ava';
import { remapped } from '../../../../../../console/tui/key-bindings-file.js';
import { markMatches } from '../../../../../../console/tui/screens/pages/text-matches.js';
import { reduceAll } from '../../../../../../console/tui/state/reduce.js';
import { placeOf } from '../../../../../../console/tui/state/state.js';
import { healthyState, keys, stateAfter, typing } from '../../../../../ui/console/fixtures.js';
import { frameOf } from '../../../../../ui/console/frame.js';

const details = () => stateAfter(healthyState(), ...keys('2', 'enter'));

test('the letters of a search are not keys, and esc ends the search before it leaves the screen', (t) => {
  const [searched, effects] = reduceAll(details(), [...keys('/'), ...typing('quiz 3'), ...keys('enter')]);
  t.deepEqual(effects, []);
  t.regex(frameOf(searched), /no match for "quiz 3"/);
  const ended = stateAfter(searched, ...keys('esc'));
  t.deepEqual([ended.view.search, placeOf(ended).screen], [null, 'member']);
});

test('a search scrolls to its first match, and n and N go round the matches', (t) => {
  const searched = stateAfter(details(), ...keys('/'), ...typing('log'), ...keys('enter'));
  const found = stateAfter(searched, { type: 'text-searched', text: 'log', lines: [12, 22, 32] });
  const scrollAfter = (...names: string[]): number => stateAfter(found, ...keys(...names)).view.scroll;
  t.deepEqual([scrollAfter(), scrollAfter('n'), scrollAfter('N'), scrollAfter('n', 'n', 'n')], [10, 20, 30, 10]);
});

test('a search is literal, ignores case, and finds a value that is wrapped', (t) => {
  const lines = [[{ text: 'a.b ' }, { text: 'Zür' }], [{ text: '   ich (1)' }], [{ text: 'axb' }]];
  const matchesOf = (search: string) => markMatches(lines, search).matches;
  t.deepEqual(['a.b', 'ZÜRICH', '(1', 'b', 'bz'].map(matchesOf), [[0], [0], [1], [0, 2], []]);
  const marked = markMatches(lines, 'x').lines[2]?.map(({ text, tone }) => (tone === undefined ? text : `[${text}]`));
  t.deepEqual(marked, ['a', '[x]', 'b']);
});

test("the keys of the search do not hide an operator's own keys", (t) => {
  const keymap = remapped({ everywhere: { palette: '/' }, text: { down: 'n' } }, 'keys.yaml');
  t.deepEqual(
    ['/', 'n'].map((key) => keymap.actionOf(key, ['text', 'everywhere'])),
    ['palette', 'down'],
  );
});
