/**
 * Runs a sample of the kills at each step of each workflow. The seed selects the sample; `npm run faults workflows` runs
 * all of them. The kill points come from the workflows' definitions, so a new step is included automatically.
 */
import test from 'ava';
import { workflows } from '../../../node/workflows/index.js';
import { notSampled, sampleOf } from '../../support/sample.js';
import { testSeed } from '../../support/seed.js';
import { cellNames, cellsOf, nameOf, selection } from './cells.js';
import { summaryOf } from './report.js';
import type { Row } from './round.js';
import { runCells } from './run.js';

test('each step and verification of the workflows has kill points, and the sample rotates through them', (t) => {
  for (const name of cellNames.filter((each) => each !== 'recover')) {
    const { steps, verifications } = workflows[name];
    const cells = cellsOf(name);
    for (const one of [...steps, ...verifications])
      t.true(cells.filter(({ at }) => at === one.name).length >= 2, `${name} / ${one.name}`);
  }
  const chosen = new Set(Array.from({ length: 200 }, (_, rotation) => selection(rotation).map(nameOf)).flat());
  const all = cellNames.flatMap(cellsOf).filter(({ victim }) => victim !== 'target for good');
  t.is(chosen.size, all.length, 'in time each is chosen');
});

const candidates = selection(testSeed());
const sample = sampleOf(candidates, 3);
for (const cell of candidates) if (!sample.includes(cell)) notSampled(`a kill at ${nameOf(cell)}`, (t) => t.fail());

test.serial(
  'an operation interrupted by a kill at a step completes or is rolled back, and writes continue',
  async (t) => {
    t.timeout(2_400_000);
    const rows: Row[] = [];
    await runCells({
      cells: sample,
      onRow: (row) => {
        rows.push(row);
        t.log(`${nameOf(row.cell)}: ${row.outcome}`);
        t.deepEqual(row.problems, [], nameOf(row.cell));
      },
    });
    t.is(rows.length, sample.length);
    t.log(summaryOf(rows));
  },
);
