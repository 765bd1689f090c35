/** The advice for pods is derived from the text of remedies, so a reworded remedy must still match the patterns. */
import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { forPod } from '../../../messaging/rules/health/word/pods.js';
import { checkoutRoot } from '../../support/checkout.js';

/** The lines of code that advise a command on a data directory, as an operator would read them. */
function remediesIn(folder: string): readonly string[] {
  return readdirSync(path.join(checkoutRoot, folder), { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.ts') && !name.endsWith('pods.ts'))
    .flatMap((name) => readFileSync(path.join(checkoutRoot, folder, name), 'utf8').split('\n'))
    .filter((line) => !/^\s*(?:\/\/|\/?\*)/.test(line))
    .map((line) => line.replaceAll('\\`', '`').replaceAll(/\$\{[^{}]*\}/g, 'n1'))
    .filter((line) => /`quorate [^`]*--data-dir\s[^`]*`/.test(line));
}

test('no remedy tells the operator of a pod to stop its controller, or to open its directory from outside', (t) => {
  const remedies = ['messaging', 'node'].flatMap(remediesIn);
  t.true(remedies.length > 30);
  for (const remedy of remedies)
    for (const isRunning of [true, false]) {
      const advice = forPod(remedy, { platform: 'kubernetes', name: 'n1' }, isRunning);
      t.notRegex(advice, /`quorate [^`]*--data-dir/);
      t.notRegex(advice, /(?<!not )\b(?:[Ss]top|start) (?:it|n1|the controller|this controller)\b/);
    }
});
