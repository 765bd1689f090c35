/** An automatic undo does not take down a router that serves, and an operator's undo is obeyed. On injected time. */
import test from 'ava';
import { isAutomaticUndo } from '../../../../../../messaging/wire/identifiers.js';
import { undoBehind } from '../../../../../../node/server/fleet/routers/undo-cause.js';
import { GuardedProgram, settledProgram } from './guarded-program.js';

const hourMs = 3_600_000;
const reason = 'keeps the data of an undone change: health check failed (the check returned false)';
const kept = { reason, reverted: true, final: true };
const runs = (program: GuardedProgram) => program.calls.at(-1);

/** A program that works with `new`, and would fail with the data before it. */
async function afterSwitchOff(renders: boolean, { isStaged = true, forMs = 5_000 } = {}): Promise<GuardedProgram> {
  const program = await settledProgram({ renders });
  program.isStaged = isStaged;
  await program.want('new', forMs);
  program.isStaged = false;
  program.sick.add('good');
  program.isUndoAutomatic = true;
  program.calls.length = 0;
  return program;
}

for (const renders of [false, true]) {
  const who = renders ? 'an agent' : 'a program';

  for (const [what, change] of [
    ['staged data', { forMs: 70_000 }],
    ['data on probation', { isStaged: false }],
    ['the last good data', { isStaged: false, forMs: 70_000 }],
  ] as const)
    test(`${who} returns to ${what} after an automatic undo, and stays there until a retry`, async (t) => {
      const program = await afterSwitchOff(renders, change);
      await program.want('good', hourMs);
      t.deepEqual([program.calls, program.outcomeOf('good')], [['good', 'new'], kept]);
      await program.crash();
      await program.want('good', 120_000);
      t.deepEqual([program.calls, program.outcomeOf('good')], [['good', 'new', 'new'], kept]);
      program.guard.retry();
      await program.pass(20_000);
      t.deepEqual([program.calls.slice(3), program.outcomeOf('good')], [['good', 'new'], kept]);
      program.sick.clear();
      program.guard.retry();
      await program.pass(20_000);
      t.deepEqual([runs(program), program.outcomeOf('good')], ['good', null]);
    });

  for (const [undo, isUndoAutomatic, fails, expected] of [
    ['a harmless automatic undo', true, false, 'good'],
    ['a harmful automatic undo', true, true, 'new'],
    ["an operator's harmful undo", false, true, 'good'],
    ['a harmful undo of unknown cause', undefined, true, 'good'],
  ] as const)
    for (const wasStopped of [false, true])
      test(`${who} that ${wasStopped ? 'has missed' : 'receives'} ${undo} runs the ${expected} data`, async (t) => {
        const program = await afterSwitchOff(renders);
        program.isUndoAutomatic = isUndoAutomatic;
        if (!fails) program.sick.clear();
        if (wasStopped) await program.crash();
        await program.want('good', 120_000);
        t.is(runs(program), expected);
        await program.crash();
        program.calls.length = 0;
        await program.want('good', 120_000);
        t.deepEqual([...new Set(program.calls)], [expected]);
      });

  test(`${who} returns if the restored data fails later in its probation, but not after it`, async (t) => {
    for (const [afterMs, expected] of [
      [20_000, 'new'],
      [70_000, 'good'],
    ] as const) {
      const program = await afterSwitchOff(renders);
      program.sick.clear();
      await program.want('good', afterMs);
      program.sick.add('good');
      await program.pass(30_000);
      t.is(runs(program), expected);
    }
  });

  for (const failsAt of ['its start', 'its start without a model', 'a later check'])
    test(`${who} that restarts after an automatic undo returns if the data fails at ${failsAt}`, async (t) => {
      const program = await afterSwitchOff(renders);
      program.sick.clear();
      await program.want('good');
      await program.crash();
      if (failsAt === 'a later check') await program.want('good');
      program.sick.add('good');
      if (failsAt === 'its start without a model') await program.pass(10_000);
      await program.want('good', 120_000);
      t.deepEqual([runs(program), program.outcomeOf('good')], ['new', kept]);
      await program.crash();
      await program.want('good', 120_000);
      t.is(runs(program), 'new');
    });

  test(`${who} does not return to withdrawn data that was failing`, async (t) => {
    const program = await afterSwitchOff(renders);
    await program.pass(70_000);
    program.sick.add('new');
    await program.want('good', 120_000);
    t.is(runs(program), 'good');
  });

  test(`${who} on withdrawn data outlasts an outage, and takes whichever data works afterwards`, async (t) => {
    for (const works of ['new', 'good']) {
      const program = await afterSwitchOff(renders);
      await program.want('good', 20_000);
      program.sick.add('new');
      await program.pass(120_000);
      program.sick.delete(works);
      await program.pass(600_000);
      t.is(runs(program), works);
    }
  });

  test(`${who} on withdrawn data takes new data, and obeys its abort`, async (t) => {
    const program = await afterSwitchOff(renders);
    await program.want('good', 120_000);
    program.isUndoAutomatic = false;
    program.isStaged = true;
    await program.want('newer');
    t.is(program.outcomeOf('newer'), null);
    program.isStaged = false;
    await program.want('good', 120_000);
    t.is(runs(program), 'good');
  });

  test(`${who} stops if an automatic undo disables or deletes its router`, async (t) => {
    for (const router of ['disabled', 'absent'] as const) {
      const program = await afterSwitchOff(renders);
      program.sick.add('none');
      await program.want('none', 120_000, router);
      t.deepEqual(program.calls, ['none']);
    }
  });
}

for (const [isUndoAutomatic, hasOriginals, fails, expected] of [
  [true, true, true, 'first'],
  [true, true, false, 'none'],
  [false, true, true, 'none'],
  [true, false, true, 'none'],
] as const)
  test(`a first config is undone: ${JSON.stringify({ isUndoAutomatic, hasOriginals, fails, expected })}`, async (t) => {
    const program = new GuardedProgram({ renders: true, hasOriginals });
    await program.want('none');
    await program.want('first');
    program.isUndoAutomatic = isUndoAutomatic;
    if (fails) program.sick.add('none');
    await program.want('none', 120_000);
    t.deepEqual([runs(program), program.outcomeOf('none')], [expected, expected === 'first' ? kept : null]);
    await program.crash();
    program.calls.length = 0;
    await program.want('none', 120_000);
    t.deepEqual(program.calls, [expected]);
  });

test('an undo that finds the program down does not bring back data that has never worked', async (t) => {
  const program = new GuardedProgram({ renders: true, hasOriginals: true });
  program.sick.add('none');
  await program.want('none');
  await program.want('exits');
  program.calls.length = 0;
  await program.want('none', 60_000);
  t.deepEqual([[...new Set(program.calls)], program.outcomeOf('none')], [['none'], null]);
});

test('hand-written files are reported as unhealthy only if the check has passed with them before', async (t) => {
  const program = new GuardedProgram({ renders: true, hasOriginals: true });
  const reports: unknown[] = [];
  for (const passes of [false, true, false]) {
    program.sick[passes ? 'delete' : 'add']('none');
    await program.want('none', 20_000);
    reports.push(program.guard.health?.healthy);
    await program.crash();
  }
  t.deepEqual(reports, [undefined, true, false]);
});

const uuid = '01234567-89ab-7def-8123-456789abcdef';
const [automatic, abort] = [`undo_${uuid}-auto-2`, `undo_${uuid}-2`];

test('the request id shows whether an undo is automatic', (t) => {
  const onReject = `undo_${'a'.repeat(32)}`;
  for (const id of [automatic, `undo_${uuid}-auto`, onReject, `${onReject}-3`]) t.true(isAutomaticUndo(id), id);
  for (const id of [abort, `undo_${uuid}`, uuid, `${uuid}-auto`]) t.false(isAutomaticUndo(id), id);
});

const stable = { data: { port: 80 } };
const other = { data: { port: 81 } };
const stagedFor = (router: string) => ({ ...stable, next: { ...other, routers: [router] } });
const row = (requestId: string, kind: string, id: string, before: object, after: object) => ({
  requestId,
  entity: { kind, id, spec: after },
  before: { spec: before },
});
const web = (requestId: string, before: object, after: object) => row(requestId, 'config', 'web', before, after);
const undone = web(automatic, other, stable);

for (const [what, rows, expected] of [
  ['an automatic undo of its data', [undone], true],
  ['an automatic undo of its staged data', [web(automatic, stagedFor('a'), stable)], true],
  ['an automatic undo of its move', [row(automatic, 'router', 'a', { configs: ['new'] }, { configs: ['web'] })], true],
  ['an abort', [undone, web(abort, stagedFor('a'), stable)], false],
  ['later data', [undone, web(uuid, stable, other)], false],
  ['later staged data', [undone, web(uuid, stable, stagedFor('a'))], false],
  ['later data that is staged for another router', [undone, web(uuid, stable, stagedFor('b'))], true],
  ['a later change of its cost', [undone, row(uuid, 'router', 'a', { cost: 1 }, { cost: 2 })], true],
  ['an automatic undo of another type', [row(automatic, 'config', 'site', other, stable)], false],
  ['an automatic undo that it has not received', [web(uuid, stable, other), web(uuid, other, other), undone], false],
] as const)
  test(`after ${what}, a router's data is ${expected ? '' : 'not '}from an automatic undo`, async (t) => {
    const position = { timeline: { id: 't', epoch: 1 }, indexType: 'raft', index: 2 } as const;
    const model = {
      position: () => ({ ...position, index: rows.length }),
      entity: (kind: string, id: string) => ({
        id,
        spec: kind === 'router' ? { configs: ['web', 'site'] } : { type: id },
      }),
      changesBack: (index: number) => rows.slice(0, index).reverse(),
    };
    t.like(await undoBehind(model as never, 'a', { types: ['web'], position }), { automatic: expected });
  });

test('a router that has rejected both the restored and the undone data does not claim to keep undone data', async (t) => {
  const program = await settledProgram({ renders: true });
  for (const name of ['12', '13']) program.sick.add(name);
  await program.want('12', 120_000);
  await program.want('13', 120_000);
  program.isUndoAutomatic = true;
  await program.want('12', 120_000);
  t.is(runs(program), 'good');
  t.regex(program.outcomeOf('12')?.reason ?? '', /^health check failed/);
});
