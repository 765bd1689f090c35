/** With remapped keys, the hints of every scene name those keys. */
import test from 'ava';
import { bindings, keymapOf } from '../../../../../console/tui/key-bindings.js';
import { healthyState, keys, stateAfter } from '../../../../ui/console/fixtures.js';
import { frameOf } from '../../../../ui/console/frame.js';
import { scenes } from '../../../../ui/console/scenes.js';

test('every hint on every screen names the remapped key, not the default key', (t) => {
  const keymap = keymapOf(bindings.map((binding) => ({ ...binding, keys: [`alt-${binding.keys[0]}`] })));
  const hints = Object.values(scenes).flatMap((make) => [
    ...frameOf({ ...make({ columns: 200, rows: 60 }), keymap }).matchAll(/(?:Press|check again:) (\S+)/g),
  ]);
  t.true(hints.length >= 8, `${hints.length} hints`);
  t.deepEqual(
    hints.filter(([, key]) => key?.startsWith('alt-') !== true).map(([hint]) => hint),
    [],
  );
});

test('hints that name a command begin with the operator’s key for the palette', (t) => {
  const withPalette = (key: string) =>
    keymapOf(bindings.map((binding) => (binding.action === 'palette' ? { ...binding, keys: [key] } : binding)));
  const hints = (key: string, pattern: RegExp): number => {
    const frames = Object.values(scenes).map((make) =>
      frameOf({ ...make({ columns: 200, rows: 60 }), keymap: withPalette(key) }),
    );
    return frames.join('\n').match(pattern)?.length ?? 0;
  };
  const builtIn = /(?<=[\w.,:] |\():(?:join|remove|replace|migrate|snapshot|undo|unlock|routers)\b/g;
  t.true(hints(':', builtIn) >= 5);
  t.is(hints(';', builtIn), 0);
  t.true(hints(';', /;remove n3/g) > 0);
  t.true(hints('ctrl-k', /ctrl-k remove n3/g) > 0);
  const mistaken = stateAfter({ ...healthyState(), keymap: withPalette(';') }, ...keys(';', ...'edit x', 'enter'));
  t.regex(frameOf(mistaken), /;model lists them/);
});
