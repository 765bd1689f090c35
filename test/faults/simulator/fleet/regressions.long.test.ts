/** Every scripted schedule of whole controllers and of agents. Each repeats a bug that has been mended. */
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { checkoutRoot } from '../../../support/checkout.js';
import { simulateIn } from '../mutant-copy.js';
import { agentScripts } from './agents/scripts.js';
import { scripts } from './scripts.js';

async function passes(t: ExecutionContext, profile: 'fleet' | 'agents', script: string): Promise<void> {
  t.timeout(600_000);
  const ended = await simulateIn(join(checkoutRoot, 'dist'), '--profile', profile, '--seed', '1', '--script', script);
  t.deepEqual(ended, { code: 0, output: 'nothing is wrong\n' });
}

for (const { title, bug } of scripts) test.serial(title, (t) => passes(t, 'fleet', bug.name));

for (const name of Object.keys(agentScripts))
  test.serial(`a fleet of agents withstands ${name}`, (t) => passes(t, 'agents', name));
