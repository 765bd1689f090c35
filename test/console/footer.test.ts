/** Every key that the footer names works as the footer says. */
import { isDeepStrictEqual } from 'node:util';
import test from 'ava';
import { keyLabel } from '../../console/keys.js';
import { contextsOf } from '../../console/state/input/keys.js';
import { reduceAll } from '../../console/state/reduce.js';
import type { State } from '../../console/state/state.js';
import { keys, size } from './fixtures.js';
import { frameOf } from './frame.js';
import { scenes } from './scenes.js';

/** The keys that the last row of the frame names. */
function footerKeys(state: State): readonly string[] {
  const footer = ` ${frameOf(state).split('\n').at(-1)} `;
  const where = contextsOf(state);
  return state.keymap.bindings.flatMap(({ context, keys: [key = ''], footer: word }) =>
    word !== undefined && where.includes(context) && footer.includes(` ${keyLabel(key)} ${word} `) ? [key] : [],
  );
}

for (const [name, make] of Object.entries(scenes))
  test(`${name}: every key that the footer names does something, or says why not`, (t) => {
    const state = make(size);
    const named = footerKeys(state);
    t.true(named.length >= (state.view.prompt === null ? 1 : 0));
    for (const key of named) {
      const [after, effects] = reduceAll(state, keys(key));
      t.true(effects.length > 0 || !isDeepStrictEqual(after, state), key);
    }
  });
