/**
 * Resets a directory, and kills itself with SIGKILL after STEPS steps. The arguments are DIRECTORY keep|delete STEPS.
 */
import { lockDirectory } from '../../../node/storage/directory/lock.js';
import { type ResetStep, resetDirectory } from '../../../node/storage/directory/reset.js';

const [directory = '', keep, steps = '0'] = process.argv.slice(2);
let taken = 0;
const die = (step: ResetStep): void => {
  taken += 1;
  process.stdout.write(`${step}\n`);
  if (taken === Number(steps)) process.kill(process.pid, 'SIGKILL');
};
resetDirectory(lockDirectory(directory), { keep: keep === 'keep', now: 0, onStep: die });
