/** What a program does outside its window, on injected time. */
import test from 'ava';
import { WindowKeeper } from '../../../../../../messaging/clients/router/config/window-keeper.js';
import { entity } from '../../../../../system/rollouts/plan-fixtures.js';
import { ManualClock } from '../../../../../system/router/support/manual-clock.js';
import { type GuardedProgram, settledProgram } from './guarded-program.js';

const minuteMs = 60_000;
const close = (program: GuardedProgram) => (program.opensAt = program.clock.wallMs() + 20 * minuteMs);

async function closedProgram(): Promise<GuardedProgram> {
  const program = await settledProgram();
  close(program);
  return program;
}

test('data waits until the window opens, and only the newest is applied', async (t) => {
  const program = await closedProgram();
  await program.want('first', minuteMs);
  await program.want('second', 18 * minuteMs);
  t.deepEqual(
    [program.calls, program.guard.waiting?.data, program.outcomeOf('second')],
    [[], { is: 'second' }, undefined],
  );
  await program.pass(minuteMs + 1_000);
  t.deepEqual([program.calls, program.guard.waiting], [['second'], undefined]);
});

test('a router that starts outside its window runs what it ran before', async (t) => {
  const program = await closedProgram();
  await program.want('new');
  await program.crash();
  await program.want('new', minuteMs);
  t.deepEqual([program.calls, program.reasons.at(-1)], [['good'], 'start']);
});

test('a router that cannot tell the time of its window waits until it can', async (t) => {
  const program = await settledProgram();
  program.opensAt = null;
  await program.want('new', 30 * minuteMs);
  t.deepEqual(program.calls, []);
  program.opensAt = 0;
  await program.pass(2 * minuteMs);
  t.deepEqual(program.calls, ['new']);
});

const exceptions: Readonly<Record<string, (program: GuardedProgram) => unknown>> = {
  'the program stays ill': (program) => program.sick.add('good'),
  'an operator asks for it': (program) => program.guard.hurry(),
};
for (const [title, cause] of Object.entries(exceptions))
  test(`data that waits is applied if ${title}, and the next data waits again`, async (t) => {
    const program = await closedProgram();
    await program.want('new');
    cause(program);
    await program.pass(2 * minuteMs);
    await program.want('next', 2 * minuteMs);
    t.deepEqual(program.calls, ['new']);
  });

test('--now counts only for its own change', async (t) => {
  const program = await closedProgram();
  program.isNow = true;
  await program.want('urgent', 2 * minuteMs);
  program.isNow = false;
  await program.want('next', 2 * minuteMs);
  t.deepEqual(program.calls, ['urgent']);
});

for (const [afterMs, calls] of [
  [30_000, ['new', 'good']],
  [2 * minuteMs, ['new']],
] as const)
  test(`an undo ${afterMs / 1_000} s after its change ${calls.length > 1 ? 'is applied' : 'waits'}`, async (t) => {
    const program = await settledProgram();
    await program.want('new', afterMs);
    close(program);
    await program.want('good', minuteMs);
    t.deepEqual(program.calls, [...calls]);
  });

test('other data waits also during the probation', async (t) => {
  const program = await settledProgram();
  await program.want('new');
  close(program);
  await program.want('other', 2 * minuteMs);
  t.deepEqual(program.calls, ['new']);
});

test('a program goes back outside its window, but tries again only in the next', async (t) => {
  const program = await settledProgram();
  await program.want('new');
  close(program);
  program.sick.add('new');
  await program.pass(19 * minuteMs);
  t.deepEqual(program.calls, ['new', 'good']);
  await program.pass(2 * minuteMs);
  t.is(program.calls[2], 'new');
});

test('a disabled router stops outside its window', async (t) => {
  const program = await closedProgram();
  await program.want('none', 5_000, 'disabled');
  t.deepEqual(program.calls, ['none']);
});

test('a router reports a wrong clock and an unknown zone, and notices a clock that is set', (t) => {
  const clock = new ManualClock();
  const [spec, rightMs] = [{ window: '22:00-06:00 UTC' }, clock.wallMs()];
  const keeper = new WindowKeeper({ router: 'a', clock, model: { get: () => entity('router', 'a', spec) } as never });
  keeper.noteControllerTime(rightMs);
  const setTo = (minutes: number) => {
    clock.wallMs = () => rightMs + minutes * minuteMs;
    return [keeper.report().clockAheadMs, keeper.opensAt()];
  };
  // The clock starts at 08:00.
  const tonight = rightMs + 14 * 60 * minuteMs;
  t.deepEqual([0, 5, 6, 15 * 60, -6, -3 * 60].map(setTo), [
    [undefined, tonight],
    [undefined, tonight],
    [6 * minuteMs, tonight],
    [15 * 60 * minuteMs, undefined],
    [-6 * minuteMs, tonight],
    [-3 * 60 * minuteMs, undefined],
  ]);
  spec.window = '00:00-24:00 Europe/Atlantis';
  t.deepEqual([keeper.report().lacksZone, keeper.opensAt()], [true, null]);
});

test('illnesses of less than a minute bring no change forward', async (t) => {
  const program = await closedProgram();
  await program.want('new');
  for (let times = 0; times < 3; times += 1) {
    program.sick.add('good');
    await program.pass(50_000);
    program.sick.delete('good');
    await program.pass(10_000);
  }
  t.deepEqual(program.calls, []);
});

test('an ill program takes the undo of its last change at once', async (t) => {
  const program = await settledProgram();
  await program.want('new', 2 * minuteMs);
  close(program);
  program.sick.add('new');
  await program.pass(10_000);
  await program.want('good');
  t.deepEqual(program.calls, ['new', 'good']);
});

test('a change does not begin if the window closes during the check before it', async (t) => {
  const program = await settledProgram();
  await program.want('new', 0);
  const check = program.guard.next();
  close(program);
  await check?.run();
  await program.pass(minuteMs);
  t.deepEqual(program.calls, []);
});

test('a router that was off since its probation runs that data again, and a late undo waits', async (t) => {
  const program = await settledProgram();
  await program.want('new');
  close(program);
  await program.crash();
  program.clock.advance(2 * minuteMs);
  await program.want('good', minuteMs);
  t.deepEqual(program.calls, ['new', 'new']);
});

test('a changed template waits, also if the data has come with --now', async (t) => {
  const program = await settledProgram({ renders: true });
  close(program);
  program.isNow = true;
  await program.want('urgent', 2 * minuteMs);
  [program.isNow, program.template] = [false, 'other'];
  await program.crash();
  await program.want('urgent', minuteMs);
  t.false(program.calls.includes('other'));
  await program.pass(20 * minuteMs);
  t.is(program.calls.at(-1), 'other');
});
