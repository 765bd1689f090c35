// Runs AVA on the built tests, passes its output on, repeats the names of the failed tests, and ends with one line:
// `N passed, N failed`.
//
// It runs the quick tier, unless the first argument is `--gate`, `--suite NAME` or `--long` (all suites). Other arguments
// go to AVA. Files of either tier may be named instead, by their sources (`npm test -- test/support/nats.long.test.ts`).
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync } from 'node:fs';
import path from 'node:path';
import { chooseSeed } from '../dist/test/support/seed.js';
import { resultOf } from './lib/ava-output.mjs';
import { repeatCommand } from './lib/repeat-command.mjs';
import { root, setUpWith } from './lib/say.mjs';
import { select } from './lib/selection.mjs';
import { suites } from './lib/suites.mjs';
import { nodeForTests } from './lib/test-node.mjs';

const natsVariables = ['URL', 'CONTEXT', 'CREDS', 'NKEY', 'USER', 'PASSWORD', 'TOKEN', 'CA', 'CERT', 'KEY'];

const selection = select(process.argv.slice(2));
if (selection === undefined) {
  console.error(`usage: npm run suite NAME\nNAME is one of: ${Object.keys(suites).join(', ')}`);
  process.exit(2);
}
setUpWith(selection.tools);

const seed = chooseSeed(process.env.QUORATE_TEST_SEED, selection);
const node = nodeForTests();
const env = {
  ...process.env,
  // Scripts that tests start find the same Node.
  PATH: [path.dirname(node.file), process.env.PATH].join(path.delimiter),
  QUORATE_TEST_SEED: String(seed),
  QUORATE_TEST_QUICK: selection.isQuick ? '1' : undefined,
  // Unset, because a tour in the manual exports this variable in the developer's shell.
  QUORATE_CONFIG: undefined,
  // A set-up writes at once. A test of the defaults gives `productDefaults`.
  QUORATE_STAGES: 'none',
  QUORATE_WAIT: 'false',
  // Unset, because every command would fall back to the settings of the developer's NATS tools.
  ...Object.fromEntries(natsVariables.map((name) => [`NATS_${name}`, undefined])),
  // Use React's production build, as the package does. The development build renders much more slowly.
  NODE_ENV: 'production',
  // Unset, because tests trust only their own certificates, and each process would parse the extra ones at start-up.
  NODE_EXTRA_CA_CERTS: undefined,
  // A test that installs packages needs them, behind a proxy that inspects TLS.
  QUORATE_TEST_CA_CERTS: process.env.NODE_EXTRA_CA_CERTS,
  NODE_COMPILE_CACHE: path.join(root, '.tools', 'compiled'),
  ...(process.stdout.isTTY && process.env.NO_COLOR === undefined ? { FORCE_COLOR: '1' } : {}),
};

let ava;
let isInterrupted = false;
function interrupt() {
  isInterrupted = true;
  // On any other signal, AVA would leave the processes of its test files running.
  ava?.kill('SIGINT');
}
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, interrupt);
// An npm that is killed passes no signal on.
const parent = process.ppid;
if (process.env.npm_lifecycle_event !== undefined)
  setInterval(() => process.ppid !== parent && interrupt(), 500).unref();

async function runAva(args) {
  const program = path.join(root, 'node_modules/ava/entrypoints/cli.js');
  ava = spawn(node.file, [program, ...args], { cwd: root, stdio: ['ignore', 'pipe', 'inherit'], env });
  let output = '';
  ava.stdout.setEncoding('utf8').on('data', (text) => {
    process.stdout.write(text);
    output += text;
  });
  const [code, signal] = await once(ava, 'close');
  const result = resultOf(output, code);
  if (signal !== null) result.problems.push(`✘ AVA was ended by ${signal}`);
  return { ...result, args };
}

console.log(`Tests run on Node ${node.version}`);
console.log(`Random choices follow QUORATE_TEST_SEED=${seed}`);
const results = [];
for (const args of selection.runs) if (!isInterrupted) results.push(await runAva(args));

const total = (field) => results.reduce((sum, result) => sum + result[field], 0);
const problems = results.flatMap((result) => result.problems);
if (total('passed') + total('failed') === 0) problems.push('✘ No test ran');
const failed = Math.max(total('failed'), problems.length > 0 || isInterrupted ? 1 : 0);
const failedRuns = results.filter((result) => result.failed > 0);
const repeat = failedRuns.length > 0 ? [`To repeat: ${repeatCommand(failedRuns, env, selection.script)}`] : [];
const closing = [...problems, ...repeat, `${total('passed')} passed, ${failed} failed`];
console.log(closing.join('\n'));
if (process.env.QUORATE_TEST_SUMMARY) appendFileSync(process.env.QUORATE_TEST_SUMMARY, `${closing.join('\n')}\n`);
process.exitCode = failed === 0 ? 0 : 1;
