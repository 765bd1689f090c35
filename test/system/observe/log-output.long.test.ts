/**
 * Neither trouble with its log output nor a routine signal makes a controller or router exit, block or grow in memory.
 */
import { execFileSync } from 'node:child_process';
import { closeSync, constants, existsSync, openSync, readSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { LogOutput, waitingCharactersMax } from '../../../messaging/util/log-output.js';
import { startCluster } from '../../support/cluster.js';
import { quorateMain, startProcess } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';

const withFullDevice = existsSync('/dev/full') ? test : test.skip;
const line = `${'x'.repeat(1_023)}\n`;

function openPipe(): { readonly file: string; readonly reader: number } {
  const file = path.join(temporaryDirectory('pipe'), 'log');
  execFileSync('mkfifo', [file]);
  return { file, reader: openSync(file, constants.O_RDONLY | constants.O_NONBLOCK) };
}

function drain(reader: number): string {
  const buffer = Buffer.alloc(1 << 16);
  try {
    return buffer.toString('utf8', 0, readSync(reader, buffer));
  } catch {
    return '';
  }
}

test('log lines for a stalled reader are buffered up to a limit, and dropped lines are reported when it resumes', async (t) => {
  const { file, reader } = openPipe();
  const output = new LogOutput(openSync(file, 'w'));
  output.onResumed = (dropped) => output.write(`dropped ${dropped}\n`);
  const kept = waitingCharactersMax / line.length;
  for (let count = 0; count < kept + 100; count += 1) output.write(line);
  t.is(output.dropped, 100);
  t.false(await output.flush(20), 'the write blocks, and the process does not');
  let read = '';
  await eventually(
    () => {
      const piece = drain(reader);
      read += piece;
      return piece.endsWith('dropped 100\n');
    },
    { what: 'the report of the dropped lines', intervalMs: 1 },
  );
  t.is(read, `${line.repeat(kept)}dropped 100\n`);
});

withFullDevice('every log line that cannot be written to a full disk is counted as dropped', async (t) => {
  const output = new LogOutput(openSync('/dev/full', 'w'));
  output.onResumed = () => t.fail('nothing can be written');
  for (let count = 0; count < 50; count += 1) output.write(line);
  t.true(await output.flush(30_000));
  t.is(output.dropped, 50);
});

test('a controller survives a closed log pipe, and controllers and routers survive routine signals', async (t) => {
  const cluster = await startCluster({ timing: 'shipped', controllers: 1, routers: 1 });
  t.teardown(() => cluster.end());
  const { file, reader } = openPipe();
  const where = ['--cluster', cluster.name, '--nats', cluster.natsUrl, '--data-dir', temporaryDirectory('n2')];
  const command = [process.execPath, quorateMain, 'node', '--id', 'n2', ...where];
  const piped = await startProcess('sh', ['-c', 'exec "$@" >"$0" 2>&1', file, ...command]);
  const statusOf = () => cluster.api.request('status.get', {}, { node: 'n2' });
  await eventually(statusOf, { what: 'n2 to answer' });
  closeSync(reader);
  piped.signal('SIGUSR2');
  await eventually(async () => (await statusOf()).counters['logLinesDropped'], { what: 'a dropped line' });
  t.deepEqual(await piped.stop(), { code: 0, signal: null });

  await cluster.router('r1').process?.waitForLog('the model has');
  for (const daemon of [cluster.node('n1').process, cluster.router('r1').process]) {
    for (const signal of ['SIGHUP', 'SIGUSR1', 'SIGPIPE', 'SIGUSR2'] as const) daemon?.signal(signal);
    await daemon?.waitForLog('changed the level of the log');
    t.deepEqual(await daemon?.stop(), { code: 0, signal: null });
    t.notRegex(daemon?.logs() ?? '', /Debugger|inspector/);
  }
});
