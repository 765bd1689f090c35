/** Every key that the footer names works as the footer says. */
import { isDeepStrictEqual } from 'node:util';
import test from 'ava';
import { bindings, keyLabel, keymapOf } from '../../../../../console/tui/key-bindings.js';
import { contextsOf } from '../../../../../console/tui/state/input/keys.js';
import { reduceAll } from '../../../../../console/tui/state/reduce.js';
import type { State } from '../../../../../console/tui/state/state.js';
import { healthyState, keys, size, stateAfter } from '../../../../ui/console/fixtures.js';
import { frameOf } from '../../../../ui/console/frame.js';
import { scenes } from '../../../../ui/console/scenes.js';

/** The keys that the last row of the frame names. */
function footerKeys(state: State): readonly string[] {
  const footer = ` ${frameOf(state).split('\n').at(-1)} `;
  const where = contextsOf(state);
  return state.keymap.bindings.flatMap(({ context, keys: [key = ''], footer: word }) =>
    word !== undefined && where.includes(context) && footer.includes(` ${keyLabel(key)} ${word} `) ? [key] : [],
  );
}

test('the hint beside a filter names the remapped keys', (t) => {
  const keymap = keymapOf(bindings.map((binding) => ({ ...binding, keys: [`alt-${binding.keys[0]}`] })));
  const typing = stateAfter(healthyState(), ...keys('2', '/'));
  t.regex(frameOf({ ...typing, keymap }), /alt-enter applies, alt-esc cancels/);
});

for (const [name, make] of Object.entries(scenes))
  test(`${name}: every key that the footer names does something, or says why not`, (t) => {
    const state = make(size);
    const named = footerKeys(state);
    // While a filter is typed, the last row shows the filter instead of keys.
    if (state.view.prompt === null) t.not(named.length, 0, 'the footer names no key');
    else t.true(frameOf(state).includes(`/${state.view.prompt.input.text}`), 'the filter is shown');
    for (const key of named) {
      const [after, effects] = reduceAll(state, keys(key));
      t.true(effects.length > 0 || !isDeepStrictEqual(after, state), key);
    }
  });
