/** Tests the workflows that revoke or rotate a controller's key, in which the operator's command performs one step. */
import test from 'ava';
import { isResumable } from '../../../../../messaging/wire/schemas/operations.js';
import { commandSilenceMaxMs, revocationMaxMs } from '../../../../../node/workflows/steps/keys.js';
import { startKeyCommand } from '../../../../core/workflows/key-command.js';
import { World } from '../../../../core/workflows/world.js';

const revoke = (node: string) => ({ workflow: 'revoke-key', node }) as const;
const rotate = (node: string, cutsOff = false) => ({ workflow: 'rotate-key', node, cutsOff }) as const;
const olga = { requestedBy: 'olga', origin: null };

test('a leader transfers its leadership before its key is revoked', async (t) => {
  const world = new World();
  const command = startKeyCommand(world, 'a');
  t.like(await world.run(revoke('a')), { state: 'done', after: { voters: 3, healthyVoters: 2, failuresSurvived: 0 } });
  t.is(command.revokedUnder, 'b');
});

test('revoking the key of a second voter of three is refused, both during and after the first revocation', async (t) => {
  const world = new World();
  startKeyCommand(world, 'c');
  const first = world.run(revoke('c'));
  await world.at('revoke-old-key');
  const second = () => world.ask((engine) => engine.start(revoke('b'), { ...olga, id: 'operation-2' }));
  await t.throwsAsync(second, { code: 'check-failed', message: /no-operation-running/ });
  t.is((await first).state, 'done');
  await t.throwsAsync(second, { code: 'check-failed', message: /without b, 1 of 3 voters is healthy, 2 are needed/ });
});

test('a voter that fails after the checks stops the revocation before the command begins', async (t) => {
  const world = new World();
  const command = startKeyCommand(world, 'c');
  world.kill = { atAction: 2, how: 'dies', when: 'after', inFlight: 'kept' };
  t.regex((await world.run(revoke('c'))).error?.message ?? '', /the check quorum-remains fails now/);
  t.is(command.revokedUnder, undefined);
  t.true(world.hasQuorum());
});

test('a revocation fails with a remedy, and cannot be resumed, unless every NATS server confirms it', async (t) => {
  const world = new World();
  startKeyCommand(world, 'c', { state: 'unconfirmed', sentence: 'away: nats3' });
  const remedy = 'When all NATS servers are running, run `quorate auth push` on the machine with the keys.';
  const message = 'the key of c may still work: away: nats3';
  t.like(await world.run(revoke('c')), { state: 'failed', error: { message, remedy } });
  const refusal = await t.throwsAsync(world.ask((engine) => engine.planResume('operation-1')));
  t.like(refusal, { code: 'not-resumable' });
  t.false(isResumable(world.operation('operation-1')), 'the console does not offer it');
});

test("a key rotation fails with the error of the operator's command", async (t) => {
  const world = new World();
  startKeyCommand(world, null, { state: 'failed', sentence: 'the signing key is missing' });
  t.like(await world.run(rotate('c')), { state: 'failed', error: { message: 'the signing key is missing' } });
});

for (const [title, keyReport, limitMs] of [
  ['is silent', () => undefined, commandSilenceMaxMs],
  ['never finishes', () => ({ report: { state: 'working', sentence: '' }, ageMs: 0 }) as const, revocationMaxMs],
] as const)
  test(`a key command that ${title} blocks other operations only until a timeout`, async (t) => {
    const world = new World();
    startKeyCommand(world, null);
    world.keyReport = keyReport;
    const { error, startedAt, finishedAt } = await world.run(revoke('c'));
    t.regex(error?.message ?? '', /it is not known whether the key of c is revoked/);
    t.is(Math.floor(((finishedAt ?? 0) - startedAt) / 1_000), limitMs / 1_000);
    t.is((await world.run({ workflow: 'transfer', to: 'b' }, 'operation-2')).state, 'done');
  });

test('a revocation fails if the controller stays connected', async (t) => {
  const world = new World();
  startKeyCommand(world, null);
  t.regex((await world.run(revoke('c'))).error?.message ?? '', /c is still connected/);
});

for (const [cutsOff, silent, result] of [
  [false, null, /^it is connected/],
  [false, 'c', /^c has been silent since its old key was revoked/],
  [true, null, /^it is connected/],
  [true, 'c', /^it is cut off until it has the new file/],
] as const)
  test(`a rotation ${cutsOff ? 'without' : 'with'} the new key on the host reports the result: ${result.source}`, async (t) => {
    const world = new World();
    startKeyCommand(world, silent);
    const { state, verifications } = await world.run(rotate('c', cutsOff));
    t.is(state, cutsOff || silent === null ? 'done' : 'failed');
    t.regex(verifications[1]?.detail ?? '', result);
  });

test('the only voter can rotate its key', async (t) => {
  const world = new World(['a']);
  startKeyCommand(world, null);
  t.is((await world.run(rotate('a'))).state, 'done');
});
