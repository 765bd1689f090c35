/** A scripted schedule still finds its bug. `regressions.long.test.ts` runs every script without the bug. */
import { sampled } from '../../../support/sample.js';
import { temporaryDirectory } from '../../../support/temporary-directory.js';
import { copyMutated, simulateIn } from '../mutant-copy.js';
import { scripts } from './scripts.js';

for (const [{ title, bug, check }, declare] of sampled(scripts, 1)) {
  declare(`the script fails with its bug: ${title}`, async (t) => {
    t.timeout(600_000);
    const options = ['--profile', 'fleet', '--seed', '1', '--script', bug.name];
    const mutated = await simulateIn(copyMutated(bug, temporaryDirectory('mutant')), ...options);
    t.true(mutated.output.startsWith(`${check}: `), `the script no longer finds its bug: ${mutated.output}`);
  });
}
