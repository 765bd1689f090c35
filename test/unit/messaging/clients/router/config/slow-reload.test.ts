/** A reload that runs out of time must not keep a slow program from starting. On injected time. */
import test from 'ava';
import { settledProgram } from './guarded-program.js';

const minutes = (count: number): number => count * 60_000;

async function afterSlowChange(startMs: number) {
  const program = await settledProgram({ renders: true });
  program.startMs = startMs;
  await program.want('new', minutes(startMs > 30_000 ? 20 : 4));
  return program;
}

test('the reloads end once the program is healthy, and the config is unproven until a retry', async (t) => {
  const program = await afterSlowChange(30_000);
  t.deepEqual(program.calls, ['new', 'good']);
  t.like(program.outcomeOf('new'), { final: true });
  await program.want('good', minutes(4));
  t.deepEqual([program.calls.length, program.guard.health, program.guard.ran], [2, { healthy: true }, null]);
  t.like(program.outcomeOf('good'), { unverified: true });
  program.startMs = undefined;
  program.guard.retry();
  await program.pass(5_000);
  t.deepEqual([program.calls.slice(2), program.outcomeOf('good')], [['good'], null]);
});

test('the next change is tried', async (t) => {
  const program = await afterSlowChange(30_000);
  program.startMs = undefined;
  await program.want('fix');
  t.is(program.outcomeOf('fix'), null);
});

test('the pauses grow until a very slow program has started', async (t) => {
  const program = await afterSlowChange(minutes(3));
  t.deepEqual([program.calls.length, program.guard.health], [6, { healthy: true }]);
});

test('the reloads go on while no controller answers', async (t) => {
  const program = await settledProgram({ renders: true });
  program.startMs = 30_000;
  await program.want('new', 5_000);
  program.blocks.add('good');
  await program.pass(minutes(4));
  t.true(program.calls.length > 3);
  t.false(program.guard.health?.healthy);
});

test('a check is held up by a long call, until its own result is in', async (t) => {
  const program = await settledProgram();
  t.false(program.guard.reportsHeldUpCheck());
  await program.want('hangs', 10_000);
  t.true(program.guard.reportsHeldUpCheck());
  program.release();
  await program.pass(1_000);
  t.false(program.guard.reportsHeldUpCheck());
});
