/** The rows that the console composes and writes, compared with Ink's own drawing, which the golden frames show. */

import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import test from 'ava';
import { renderToString } from 'ink';
import { usesUtf8, withAsciiMarks } from '../../../../../console/tui/ascii-marks.js';
import { Canvas, type Painted, rowsOf } from '../../../../../console/tui/screens/components/canvas.js';
import { Screens } from '../../../../../console/tui/screens/index.js';
import { needsFrame } from '../../../../../console/tui/screens/terminal/frames.js';
import { RowWriter } from '../../../../../console/tui/screens/terminal/row-writer.js';
import type { State } from '../../../../../console/tui/state/state.js';
import { checkoutRoot } from '../../../../support/checkout.js';
import { quickSample } from '../../../../support/sample.js';
import { frameOf } from '../../../../ui/console/frame.js';
import { kept } from '../../../../ui/console/golden.js';
import { scenes, sizes } from '../../../../ui/console/scenes.js';

function composed(state: State): string {
  let rows: readonly Painted[] = [];
  renderToString(
    <Canvas
      ref={(canvas) => {
        if (canvas !== null) rows = rowsOf(canvas);
      }}
    >
      <Screens state={state} />
    </Canvas>,
    { columns: state.size.columns },
  );
  return stripVTControlCharacters(rows.map(({ text }) => text).join('\n'));
}

for (const size of [{ columns: 40, rows: 12 }, ...sizes]) {
  test(`the canvas shows every scene as Ink draws it at ${size.columns}x${size.rows}`, (t) => {
    for (const [name, make] of quickSample(Object.entries(scenes))) {
      const state = make(size);
      t.is(kept(composed(state)), kept(frameOf(state)), name);
    }
  });
}

test('a row is written only if it has changed, or after the screen was invalidated', (t) => {
  const written: string[] = [];
  const writer = new RowWriter((text) => written.push(text.match(/one|two|six/gu)?.join(' ') ?? ''));
  const draw = (...texts: string[]) =>
    writer.draw(
      texts.map((text) => ({ text, width: 3 })),
      { columns: 9, rows: 2 },
    );
  draw('one', 'two');
  draw('one', 'two');
  draw('one', 'six');
  writer.invalidate();
  draw('one', 'six');
  t.deepEqual(written, ['one two', 'six', 'one six']);
});

test('time alone needs one frame a second, and any other change needs one at once', (t) => {
  for (const make of Object.values(scenes).slice(0, 1)) {
    const drawn = { ...make({ columns: 80, rows: 24 }), now: 5_000, wallOffsetMs: 100 };
    t.false(needsFrame(drawn, { ...drawn, now: 5_750 }));
    t.true(needsFrame(drawn, { ...drawn, now: 5_900 }));
    t.true(needsFrame(drawn, { ...drawn, nodes: new Map() }));
  }
});

test('every mark in the source of the screens has an ASCII replacement, and names keep their letters', (t) => {
  for (const folder of ['console/tui', 'console/presentation', 'messaging/rules/health']) {
    const entries = readdirSync(path.join(checkoutRoot, folder), { recursive: true, withFileTypes: true });
    for (const { parentPath, name } of entries.filter((entry) => entry.isFile())) {
      const source = withAsciiMarks(readFileSync(path.join(parentPath, name), 'utf8'));
      t.is(source.match(/[^\p{ASCII}\p{L}\p{M}]/gu), null, `${name}: add these marks to ascii-marks.ts`);
    }
  }
  t.is(withAsciiMarks('● Zürich 東京'), '* Zürich 東京');
});

test('the first locale variable that is set decides whether the terminal has UTF-8', (t) => {
  for (const env of [{ LANG: 'de_DE.utf8' }, { LC_ALL: '', LC_CTYPE: 'UTF-8', LANG: 'C' }]) t.true(usesUtf8(env));
  for (const env of [{}, { LC_ALL: 'C', LANG: 'C.UTF-8' }, { LANG: 'en_US.ISO-8859-1' }]) t.false(usesUtf8(env));
});
