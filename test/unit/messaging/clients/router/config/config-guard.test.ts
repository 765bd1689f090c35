/** Each defence of `onConfig`, on injected time. The reason of a rejection shows which defence acted. */
import test from 'ava';
import { causeIdOf } from '../../../../../../messaging/wire/model/cause-id.js';
import { GuardedProgram, settledProgram } from './guarded-program.js';

const hourMs = 3_600_000;

for (const [is, attempts, reason] of [
  ['throws', 4, 'refused'],
  ['hangs', 1, 'apply did not finish within 30 s'],
  ['sick', 2, 'health check failed (the check returned false)'],
  ['blocks', 2, 'no controller answered over a new connection within 20 s'],
] as const)
  test(`data "${is}" is given up after ${attempts} attempts, until an operator asks for another`, async (t) => {
    const program = await settledProgram();
    await program.want(is, hourMs);
    t.deepEqual(program.calls, Array.from({ length: attempts }, () => [is, 'good']).flat());
    t.deepEqual(program.outcomeOf(is), {
      reason,
      causeId: causeIdOf(reason),
      ...(is !== 'throws' && { reverted: true }),
      final: true,
    });
    await program.crash();
    program.calls.length = 0;
    await program.want(is, 60_000);
    t.is(program.calls.includes(is), is === 'throws', 'a restart repeats only data that was merely refused');
    program[is].clear();
    program.guard.retry();
    await program.pass(5_000);
    t.is(program.outcomeOf(is), null);
  });

for (const is of ['hangs', 'new'])
  test(`data "${is}" is given up when the router has died of it three times`, async (t) => {
    const program = await settledProgram();
    for (let deaths = 0; deaths < 3; deaths += 1) {
      await program.want(is);
      t.is(program.calls.at(-1), is);
      await program.crash();
    }
    program.calls.length = 0;
    await program.want(is, 600_000);
    t.deepEqual(program.calls, ['good']);
    t.like(program.outcomeOf(is), { reason: 'the router stopped 3 times while it tried this config', final: true });
  });

test('the last good data is never given up, but after three deaths it lets a fix go first', async (t) => {
  const program = await settledProgram();
  for (let deaths = 0; deaths < 4; deaths += 1) await program.pass(1_000).then(() => program.crash());
  program.calls.length = 0;
  await program.pass(1_000);
  t.deepEqual(program.calls, []);
  await program.pass(120_000);
  t.deepEqual([program.calls, program.saved.deaths], [['good'], []]);
});

test('data becomes the last good data only after its probation, and is then kept although it fails', async (t) => {
  const program = await settledProgram();
  await program.want('new', 55_000);
  t.like(program.saved, { good: { data: { is: 'good' } }, latest: { data: { is: 'new' } } });
  await program.pass(10_000);
  t.like(program.saved, { good: { data: { is: 'new' } }, latest: null, suspect: null });
  program.sick.add('new');
  await program.pass(60_000);
  t.deepEqual([program.calls, program.guard.health?.healthy], [['new'], false]);
});

test('data that fails during its probation is taken back one step', async (t) => {
  const program = await settledProgram();
  for (const is of ['second', 'third']) await program.want(is);
  program.sick.add('third');
  await program.pass(5_000);
  t.deepEqual(program.calls, ['second', 'third', 'second']);
  t.like(program.outcomeOf('third'), { reverted: true });
});

test('a router without contact accepts data that does not restore it', async (t) => {
  const program = await settledProgram();
  program.blocks.add('good');
  await program.want('blocks', 120_000);
  t.deepEqual([program.calls, program.outcomeOf('blocks')], [['blocks'], null]);
});

test('an unhealthy router keeps data that does not cure it, as unverified until its health passes', async (t) => {
  const program = await settledProgram();
  program.sick.add('good');
  await program.want('sick', 120_000);
  t.like(program.outcomeOf('sick'), { unverified: true, reverted: undefined });
  program.sick.clear();
  await program.pass(10_000);
  t.deepEqual([program.calls, program.outcomeOf('sick')], [['sick'], null]);
});

test('an unhealthy router accepts data that cures it', async (t) => {
  const program = await settledProgram();
  program.sick.add('good');
  await program.want('fix');
  t.deepEqual([program.calls, program.outcomeOf('fix')], [['fix'], null]);
});

test('data is not tried again while the controllers stay unreachable, and runs once they are back', async (t) => {
  const program = await settledProgram();
  await program.want('blocks');
  program.blocks.add('good');
  await program.pass(600_000);
  program.blocks.clear();
  await program.pass(60_000);
  t.deepEqual([program.calls, program.outcomeOf('blocks')], [['blocks', 'good', 'blocks'], null]);
});

test('a call that ends long after its time limit is overwritten with the last good data', async (t) => {
  const program = await settledProgram();
  await program.want('hangs', 120_000);
  program.release();
  await program.pass(1_000);
  t.deepEqual(program.calls, ['hangs', 'good', 'good']);
});

test('last good data that cannot be applied makes the router unhealthy, and is tried until it runs', async (t) => {
  const program = await settledProgram();
  program.throws.add('good');
  await program.crash();
  await program.want('good', 600_000);
  t.deepEqual(program.guard.health, { healthy: false, reason: 'the last good config cannot be applied: refused' });
  t.deepEqual(program.outcomeOf('good'), { reason: 'refused', ranBefore: true });
  program.throws.clear();
  await program.pass(60_000);
  t.is(program.outcomeOf('good'), null);
});

test('saved data that is too old waits for the model', async (t) => {
  const program = await settledProgram();
  await program.crash(true);
  await program.pass(60_000);
  t.deepEqual(program.calls, []);
});

for (const router of ['disabled', 'absent'] as const)
  test(`a router that is ${router} stops, even if that cuts it off`, async (t) => {
    const program = await settledProgram();
    program.blocks.add('none');
    await program.want('none', 120_000, router);
    t.deepEqual(program.calls, ['none']);
  });

test('a first config that has worked is not exchanged for no config', async (t) => {
  const program = new GuardedProgram();
  await program.want('first');
  program.sick.add('first');
  await program.pass(120_000);
  t.deepEqual(program.calls, ['first']);
});

test('the handler is told why it is called', async (t) => {
  const program = await settledProgram();
  await program.crash();
  await program.want('sick');
  await program.want('new');
  await program.crash();
  await program.want('new');
  await program.want('none', 1_000, 'disabled');
  t.deepEqual(program.calls, ['good', 'sick', 'good', 'new', 'new', 'none']);
  t.deepEqual(program.reasons.slice(1), ['start', 'change', 'revert', 'change', 'start', 'change']);
});

test('a router never goes back to data that was undone', async (t) => {
  for (const restored of ['good', 'second']) {
    const program = await settledProgram();
    for (const is of ['second', 'undone', restored]) await program.want(is);
    program.calls.length = 0;
    program.sick.add(restored);
    await program.pass(10_000);
    t.deepEqual(program.calls, restored === 'good' ? [] : ['good']);
  }
});

for (const outageMs of [3_000, 4_000, 30_000, 600_000])
  test(`after an outage of ${outageMs} ms during the probation, the router ends on the wanted data`, async (t) => {
    const program = await settledProgram();
    await program.want('new');
    program.sick.add('new').add('good');
    await program.pass(outageMs);
    program.sick.clear();
    await program.pass(60_000);
    t.deepEqual([program.calls.at(-1), program.outcomeOf('new')], ['new', null]);
    t.true(program.calls.length <= 7 + outageMs / 20_000, 'attempts are few');
  });

test('the first failure is reported at once, and the second attempt waits', async (t) => {
  const program = await settledProgram();
  await program.want('sick', 20_000);
  t.like(program.outcomeOf('sick'), { reverted: true, final: undefined });
  t.deepEqual(program.calls, ['sick', 'good']);
});

test('data is not given up while the program refuses the earlier data too', async (t) => {
  const program = await settledProgram();
  program.throws.add('good').add('fix');
  await program.want('fix', 600_000);
  program.throws.delete('fix');
  await program.pass(60_000);
  t.deepEqual([program.calls.at(-1), program.outcomeOf('fix')], ['fix', null]);
});

for (const template of ['sick', 'blocks', 'hangs'])
  test(`a template that renders "${template}" is taken back, and a mended one is accepted`, async (t) => {
    const program = await settledProgram({ renders: true });
    const restartWith = async (next: string): Promise<void> => {
      program.template = next;
      program.calls.length = 0;
      await program.crash();
      await program.want('good', 600_000);
    };
    await restartWith(template);
    t.deepEqual(program.calls.slice(0, 3), ['good', template, 'good']);
    t.regex(program.outcomeOf('good')?.reason ?? '', /^rendered again on the router: /);
    await restartWith(template);
    t.deepEqual([program.calls, program.outcomeOf('good')?.final], [['good'], true]);
    await restartWith('mended');
    t.deepEqual([program.calls, program.outcomeOf('good')], [['good', 'mended'], null]);
  });

test('deaths count against a rendering, even if the template gives another at each start', async (t) => {
  const program = await settledProgram({ renders: true });
  for (const template of ['first', 'second', 'third', 'fourth']) {
    program.template = template;
    await program.crash();
    await program.want('good');
  }
  t.deepEqual(program.calls.slice(0, 5), ['good', 'first', 'first', 'first', 'good']);
});

test('data that returns is rendered again, and can go back to the rendering that passed', async (t) => {
  const program = await settledProgram({ renders: true });
  await program.want('second');
  program.template = 'other';
  await program.want('good');
  program.sick.add('other');
  await program.pass(5_000);
  t.deepEqual(program.calls, ['second', 'other', 'good']);
});

for (const onRemove of ['restore', 'keep'] as const)
  for (const router of ['enabled', 'absent'] as const)
    test(`with onRemove ${onRemove}, an ${router} router without its config reports whether it serves`, async (t) => {
      const program = await settledProgram({ onRemove });
      await program.want('none', 5_000, router);
      await program.crash();
      await program.want('none', 5_000, router);
      const { hasLostConfig, health } = program.guard;
      t.deepEqual(
        [program.calls.at(-1), hasLostConfig, health?.healthy],
        onRemove === 'keep' ? ['good', false, true] : ['none', true, undefined],
      );
      t.is(program.outcomeOf('none'), null);
    });

for (const is of ['fatal', 'exits']) {
  test(`an agent gives "${is}" up after two attempts, although its program is slow to restart`, async (t) => {
    const program = await settledProgram({ renders: true });
    await program.want(is, 600_000);
    t.is(program.calls.filter((each) => each === is).length, 2);
    t.deepEqual([program.outcomeOf(is)?.final, program.guard.health], [true, { healthy: true }]);
  });

  test(`"${is}" is no fix for the program that it has killed, even after a restart and a retry`, async (t) => {
    const program = await settledProgram({ renders: true });
    program.restartMs = Infinity;
    await program.want(is);
    t.false(program.mayHaveHarmed);
    await program.crash();
    program.guard.retry();
    await program.want(is);
    t.true(program.mayHaveHarmed);
  });
}

test('an agent does not claim to be healthy while it tries harmful data again', async (t) => {
  const program = await settledProgram({ renders: true });
  await program.want('sick');
  while (program.calls.length < 3) await program.pass(250);
  t.is(program.guard.health, undefined);
});

test('an agent keeps data that arrives during an outage unverified, until health passes', async (t) => {
  const program = await settledProgram({ renders: true });
  program.sick.add('good').add('fix');
  await program.want('fix', 120_000);
  program.sick.add('none');
  await program.crash();
  await program.want('fix', 120_000);
  t.deepEqual([program.calls, program.outcomeOf('fix')?.unverified], [['fix', 'fix'], true]);
  program.sick.clear();
  await program.pass(6_000);
  t.deepEqual([program.outcomeOf('fix'), program.saved.good?.data], [null, { is: 'good' }]);
  await program.pass(61_000);
  t.deepEqual(program.saved.good?.data, { is: 'fix' });
});

test('a retry takes unverified data back only if the earlier data works', async (t) => {
  const program = await settledProgram({ renders: true });
  program.sick.add('good').add('other');
  for (const is of ['other', 'sick']) await program.want(is, 10_000);
  for (const left of ['sick', 'good']) {
    program.guard.retry();
    await program.pass(120_000);
    t.is(program.calls.at(-1), left);
    program.sick.delete('good');
  }
  t.like(program.outcomeOf('sick'), { reverted: true, final: true });
});

for (const renders of [false, true])
  for (const [isStaged, bakeMs] of [
    [false, 5_000],
    [true, 120_000],
  ] as const)
    test(`${renders ? 'an agent' : 'a router'} does not return to data that was aborted after ${bakeMs} ms`, async (t) => {
      const program = await settledProgram({ renders });
      program.isStaged = isStaged;
      await program.want('aborted', bakeMs);
      program.isStaged = false;
      program.sick.add('good');
      await program.want('good', 20_000);
      program.sick.clear();
      await program.pass(60_000);
      t.deepEqual([program.calls.lastIndexOf('aborted'), program.outcomeOf('good')], [0, null]);
    });

for (const [earlier, stable, restarts, left] of [
  ['good', 'throws', false, 'good'],
  ['good', 'throws', true, 'good'],
  ['good', 'sick', false, 'good'],
  ['none', 'throws', false, 'aborted'],
] as const)
  test(`an abort to data that is rejected (${stable}) leaves ${left} data${restarts ? ' after a restart' : ''}`, async (t) => {
    const program = await settledProgram();
    for (const is of [earlier, stable]) await program.want(is);
    program.isStaged = true;
    await program.want('aborted', 70_000);
    if (restarts) await program.crash();
    program.isStaged = false;
    await program.want(stable, 200_000);
    t.is(program.calls.at(-1), left);
    t.is(program.outcomeOf(stable)?.reason.includes('undone change'), left === 'aborted');
  });

for (const [between, left] of [
  [['second'], 'good'],
  [['good', 'second'], 'second'],
  [['second', 'third'], 'third'],
] as const)
  test(`a return to rejected data after unstaged ${between.join(' and ')} data leaves the ${left} data`, async (t) => {
    const program = await settledProgram();
    for (const is of ['throws', ...between]) await program.want(is, 70_000);
    await program.crash();
    await program.want('throws', 200_000);
    t.is(program.calls.at(-1), left);
  });

test('staged data has the usual probation, and becomes the last good data when its rollout completes', async (t) => {
  const program = await settledProgram();
  program.isStaged = true;
  await program.want('new', 70_000);
  program.sick.add('new');
  await program.pass(20_000);
  t.deepEqual([program.calls, program.saved.good?.data], [['new'], { is: 'good' }]);
  program.isStaged = false;
  await program.want('new', 10_000);
  t.deepEqual(program.saved.good?.data, { is: 'new' });
});

test('a harmful config does not stay as unverified when another config of its rule changes', async (t) => {
  const program = await settledProgram({ renders: true });
  await program.want('sick');
  program.sick.add('good');
  await program.want('sick+other', 20_000);
  t.like(program.outcomeOf('sick+other'), { reverted: true, unverified: undefined });
});

for (const router of ['enabled', 'absent'] as const)
  test(`onRemove keep gives way to hand-written files if a failing first config is undone (${router} router)`, async (t) => {
    for (const [hasOriginals, fails, ranMs, left] of [
      [true, true, 5_000, 'none'],
      [true, false, 5_000, 'first'],
      [true, true, 70_000, 'first'],
      [false, true, 5_000, 'first'],
    ] as const) {
      const program = new GuardedProgram({ renders: true, onRemove: 'keep', hasOriginals });
      await program.want('first', ranMs);
      if (fails) program.sick.add('first');
      await program.pass(10_000);
      await program.want('none', 10_000, router);
      t.deepEqual([program.calls.at(-1), program.outcomeOf('none')], [left, null]);
    }
  });
