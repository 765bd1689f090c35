import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { byText } from '../../../console/presentation/format.js';
import { degradedState } from './fixtures.js';
import { formFaults, frameOf } from './frame.js';
import { goldenDirectory, goldens, kept } from './golden.js';
import { scenes } from './scenes.js';

const all = goldens();

for (const { file, frame, size } of all) {
  test(`the frame ${file} matches its golden file, and fits its terminal`, (t) => {
    t.deepEqual(formFaults(frame, size), []);
    t.is(kept(frame), readFileSync(path.join(goldenDirectory, file), 'utf8'));
  });
}

test('every golden frame belongs to a scene', (t) => {
  const files = all.map((golden) => golden.file);
  t.deepEqual(readdirSync(goldenDirectory).sort(byText), files.sort(byText));
});

test('a narrow terminal shows what is typed to confirm, the cluster, and how many failures it survives', (t) => {
  const from = '/home/olga/.local/state/quorate/demo/quorate.yaml';
  for (const scene of ['join-plan', 'undo-shown', 'change-shown'])
    for (const columns of [60, 80]) {
      const state = scenes[scene]?.({ columns, rows: 20 });
      const frame = state === undefined ? '' : frameOf({ ...state, origin: { ...state.origin, from } });
      t.regex(frame, /Type [\w" ]+ in cluster demo.*: \w+▏/u);
      t.regex(frame, /survives \w+ failure\b/u);
    }
});

test('a terminal that is too short for the overview still shows the first problem and the silent controller', (t) => {
  for (const rows of [16, 18, 20]) {
    const frame = frameOf(degradedState({ columns: 60, rows }));
    t.regex(frame, /n3 \(voter\) has been silent.*\n +→ Start it/u);
    t.regex(frame, /Controllers .*\n +Controller +State.*\n. n3 /u);
  }
});
