/** `npm run faults advice`: obeys the advice in every situation of the table. */

import { readOptions } from '../../../support/options.js';
import { seededRandom } from '../../../support/random.js';
import { degradedSituations, obeyDialogs } from './dialogs.js';
import { obeyAdvice } from './index.js';
import { situations, titleOf } from './situations.js';

const options = readOptions(
  {
    command: 'npm run faults advice',
    purpose:
      'Lets a simulated operator obey the console after each failure of a table, and checks that no write is lost.',
    examples: [
      ['', 'all situations'],
      ['--seed 7 --match "standalone: stopped; spare: blank" --trace', 'some of them, with the advice and the logs'],
    ],
  },
  {
    seed: { type: 'string', number: 'whole', describe: 'repeats an earlier run' },
    match: { type: 'string', default: '.', describe: 'a regular expression for the titles of the situations' },
    sample: { type: 'string', number: 'whole', describe: 'runs only this many, which the seed chooses' },
    dialogs: { type: 'boolean', describe: 'obeys the dialogs of workflows instead of the overview' },
    trace: { type: 'boolean', describe: 'prints the advice and the logs' },
  },
);

const say = (line: string): void => void process.stdout.write(`${line}\n`);
const seed = Number(options.seed ?? Date.now() % 1_000_000);
const obey = options.dialogs ? obeyDialogs : obeyAdvice;
const matching = (options.dialogs ? degradedSituations : situations).filter((each) =>
  new RegExp(options.match).test(titleOf(each)),
);
const chosen = seededRandom(seed)
  .shuffle(matching)
  .slice(0, Number(options.sample ?? matching.length));
let failed = 0;
for (const situation of chosen) {
  const problem = await obey(situation, seed + situations.indexOf(situation), options.trace ? say : undefined);
  if (problem === undefined) continue;
  failed += 1;
  say(`✘ --seed ${seed} --match "${titleOf(situation)}"\n  ${problem}`);
}
say(`${chosen.length} situations, ${failed} failed`);
process.exitCode = failed === 0 && chosen.length > 0 ? 0 : 1;
