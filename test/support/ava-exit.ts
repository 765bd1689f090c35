/**
 * AVA loads this into the process of each test file, to exit the process after its tests. Without it, connections that
 * a failed test left open would delay the run by a minute per file. Everything that the tests started ends with the
 * process.
 *
 * With QUORATE_TEST_COSTS=FILE, it appends one line for each test file to FILE: CPU seconds, elapsed seconds and the
 * name.
 */
import { appendFileSync, existsSync, readFileSync } from 'node:fs';
import test, { registerCompletionHandler } from 'ava';

const costsFile = process.env['QUORATE_TEST_COSTS'];

registerCompletionHandler(() => {
  if (costsFile !== undefined && existsSync('/proc/self/stat')) {
    const name = test.meta.file.replace(/^.*\/dist\//, '');
    appendFileSync(costsFile, `${processorSeconds().toFixed(1)}\t${process.uptime().toFixed(1)}\t${name}\n`);
  }
  process.exit();
});

/** CPU time of this process and its ended children. See proc(5): the fields are hundredths of a second. */
function processorSeconds(): number {
  const afterName = readFileSync('/proc/self/stat', 'utf8')
    .replace(/^.*\) /s, '')
    .split(' ');
  return afterName.slice(11, 15).reduce((sum, ticks) => sum + Number(ticks), 0) / 100;
}
