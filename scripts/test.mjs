// Runs AVA on the built tests, passes its output on, and ends with one line: `N passed, N failed`.
//
// Arguments go to AVA. A test may be named by its source file (`npm test -- test/support/nats.test.ts`).
import { spawn } from 'node:child_process';
import { appendFileSync } from 'node:fs';
import path from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { root } from './lib/say.mjs';
import { testFiles } from './lib/test-files.mjs';

const passedLine = /^\s*(\d+) tests? passed/;
const passedTest = /^\s*✔ /;
// Other problems that AVA counts (a file that crashed, contained no test or did not exit) are failures too.
const failedLine =
  /^\s*(\d+) (tests? failed|uncaught exceptions?|unhandled rejections?|tests? (remaining|pending)|test files? .*)/;

const natsVariables = ['URL', 'CONTEXT', 'CREDS', 'NKEY', 'USER', 'PASSWORD', 'TOKEN', 'CA', 'CERT', 'KEY'];

function count(lines, pattern) {
  return lines.reduce((sum, line) => sum + Number(pattern.exec(line)?.[1] ?? 0), 0);
}

const toBuilt = (argument) =>
  /^(\.\/)?test\/.*\.tsx?$/.test(argument) ? path.join('dist', argument.replace(/\.tsx?$/, '.js')) : argument;
const given = process.argv.slice(2).map(toBuilt);
const ava = spawn(
  process.execPath,
  [path.join(root, 'node_modules/ava/entrypoints/cli.mjs'), ...(given.length > 0 ? given : testFiles())],
  {
    cwd: root,
    stdio: ['ignore', 'pipe', 'inherit'],
    env: {
      ...process.env,
      // Unset, because the tour in the README exports this variable in the developer's shell.
      QUORATE_CONFIG: undefined,
      // Unset, because every command would fall back to the settings of the developer's NATS tools.
      ...Object.fromEntries(natsVariables.map((name) => [`NATS_${name}`, undefined])),
      // Use React's production build, as the package does. The development build renders much more slowly.
      NODE_ENV: 'production',
      // Unset, because tests trust only their own certificates, and each process would parse the extra ones at
      // start-up.
      NODE_EXTRA_CA_CERTS: undefined,
      NODE_COMPILE_CACHE: path.join(root, '.tools', 'compiled'),
      ...(process.stdout.isTTY && process.env.NO_COLOR === undefined ? { FORCE_COLOR: '1' } : {}),
    },
  },
);
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => ava.kill(signal));

let output = '';
ava.stdout.on('data', (chunk) => {
  process.stdout.write(chunk);
  output += chunk;
});
ava.on('close', (code, signal) => {
  // AVA prints its totals below the last line that contains only a dash.
  const lines = stripVTControlCharacters(output).split('\n');
  const summary = lines.slice(lines.findLastIndex((line) => line.trim() === '─') + 1);
  // AVA omits the number of passed tests if one failed. In that case, count the check marks.
  const passed = count(summary, passedLine) || lines.filter((line) => passedTest.test(line)).length;
  const failures = count(summary, failedLine);
  const failed = code === 0 ? failures : Math.max(failures, 1);
  if (signal !== null) console.log(`AVA was ended by ${signal}.`);
  if (passed + failed === 0) console.log('No test ran: that is a failure.');
  const closing = `${passed} passed, ${failed} failed`;
  console.log(closing);
  if (process.env.QUORATE_TEST_SUMMARY) appendFileSync(process.env.QUORATE_TEST_SUMMARY, `${closing}\n`);
  process.exitCode = code === 0 && failed === 0 && passed > 0 ? 0 : 1;
});
