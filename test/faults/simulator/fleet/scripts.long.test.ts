import { join } from 'node:path';
import { checkoutRoot } from '../../../support/checkout.js';
import { sampled } from '../../../support/sample.js';
import { temporaryDirectory } from '../../../support/temporary-directory.js';
import { copyMutated, simulateIn } from '../mutant-copy.js';
import { scripts } from './scripts.js';

for (const [{ title, bug, check }, declare] of sampled(scripts, 1)) {
  declare(title, async (t) => {
    t.timeout(600_000);
    const options = ['--profile', 'fleet', '--seed', '1', '--script', bug.name];
    t.deepEqual(await simulateIn(join(checkoutRoot, 'dist'), ...options), { code: 0, output: 'nothing is wrong\n' });
    const mutated = await simulateIn(copyMutated(bug, temporaryDirectory('mutant')), ...options);
    t.true(mutated.output.startsWith(`${check}: `), `the script no longer finds its bug: ${mutated.output}`);
  });
}
