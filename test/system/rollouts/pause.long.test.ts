/** The leader takes every rollout to its end, whatever becomes of its command, unless the rollout is paused. */
import test, { type ExecutionContext } from 'ava';
import { newRequestId } from '../../../messaging/wire/identifiers.js';
import type { RolloutView } from '../../../messaging/wire/schemas/stages.js';
import { startQuorate } from '../../support/process.js';
import { eventually } from '../../support/wait.js';
import { fleet, ids, startPolicyFleet } from './policy-fleet.js';

async function startFleet(t: ExecutionContext, ...given: Parameters<typeof startPolicyFleet>) {
  t.timeout(240_000);
  const world = await startPolicyFleet(...given);
  const { cluster, api, quorate, ports } = world;
  t.teardown(world.end);
  await quorate(`apply -f ${fleet(80)} --wait`);
  const until = (what: string, holds: (view: RolloutView) => unknown) =>
    eventually(() => api.request('rollout.get', {}).then((view) => Boolean(holds(view)) && view), {
      what,
      timeoutMs: 90_000,
    });
  return {
    ...world,
    until,
    having: (port: number) => ids.filter((id) => ports.get(id) === port),
    /** Runs `apply` in a process of its own, until the first stage bakes. */
    async startApply(port: number) {
      const line = `apply -f ${fleet(port)} --stages 1 --bake 5s`;
      const command = await startQuorate([...line.split(' '), '--nats', cluster.natsUrl, '--cluster', cluster.name]);
      t.teardown(() => command.kill('SIGKILL'));
      await until('the first stage', ({ progress }) => progress?.state === 'baking');
      return { line, command };
    },
    /** The parameters with which a program starts a rollout of this port. */
    async paramsOf(port: number) {
      const { id, version } = (await api.request('model.get', { kind: 'config', name: 'web' })).entity;
      const patch = { spec: { data: { port } } };
      const write = { stage: 2, type: 'updated', kind: 'config', id, version, patch, shared: true } as const;
      const plan = { stages: [ids.slice(0, 1), ids.slice(1)], writes: [write] };
      return { id: newRequestId(), title: 'config web', input: '', bakeMs: 100, plan };
    },
  };
}

const isComplete = ({ rollout }: RolloutView) => rollout?.state === 'completed';
const hasPassed = ({ rollout }: RolloutView) => rollout?.passed === 1;

test('a rollout goes on if its command is killed or loses its terminal, also under a new leader', async (t) => {
  const { cluster, startApply, until, having } = await startFleet(t, 2);
  for (const [signal, port] of [
    ['SIGKILL', 81],
    ['SIGHUP', 82],
  ] as const) {
    const { command } = await startApply(port);
    await command.kill(signal);
    await cluster.transfer();
    await until('the end', isComplete);
    t.deepEqual(having(port), ids, signal);
  }
});

test('SIGINT and SIGTERM pause a rollout, no read moves it, and the same command continues it', async (t) => {
  const { api, quorate, startApply, until, having } = await startFleet(t, 1);
  for (const [signal, code, port] of [
    ['SIGINT', 130, 81],
    ['SIGTERM', 143, 82],
  ] as const) {
    const { line, command } = await startApply(port);
    t.like(await command.kill(signal), { code });
    t.regex(command.stderr(), /interrupted: the rollout is paused \w+ stage 1 of 2/);
    await until('the stage to pass', hasPassed);
    t.like(await api.request('rollout.get', { drives: true }), { driven: false, rollout: { stage: 1 } });
    t.regex((await quorate('status')).stdout, /is paused after stage 1 of 2.*interrupted/s);
    t.regex((await quorate('rollout status --watch')).stdout, /paused after stage 1 of 2.*Continue it/s);
    t.deepEqual(having(port), ['edge-1']);
    t.like(await quorate(line), { code: 0 });
    t.deepEqual(having(port), ids);
  }
});

test("only `rollout resume` or other values end an operator's pause", async (t) => {
  const { api, quorate, startApply, until, having } = await startFleet(t, 1);
  const { line, command } = await startApply(81);
  t.regex((await quorate('rollout pause')).stdout, /✔ The rollout of config web is paused by \S+ \w+ stage 1 of 2/);
  t.like(await command.exited, { code: 1 });
  t.regex(command.stderr(), /is paused by .*\(rollout-running\)/);
  const id = (await until('the stage to pass', hasPassed)).rollout?.id ?? '';
  for (const flags of ['', ' --until-stage 1', ' --now'])
    t.regex((await quorate(line + flags)).stderr, /is paused by .*\(rollout-running\)/, flags);
  await t.throwsAsync(api.request('rollout.advance', { id, stage: 1 }), { code: 'rollout-running' });
  t.deepEqual(having(81), ['edge-1']);
  t.like(await quorate('rollout resume'), { code: 0 });
  t.deepEqual(having(81), ids);

  await startApply(82);
  t.like(JSON.parse((await quorate('rollout pause --json')).stdout), { rollout: { stage: 1 } });
  t.like(await quorate(`apply -f ${fleet(83)} --stages 1 --bake 100ms`), { code: 0 });
  t.deepEqual(having(83), ids);
  t.regex((await quorate('rollout pause')).stderr, /there is no unfinished rollout/);
});

test('a second run with the same values follows the rollout, and leaves its bake time alone', async (t) => {
  const { api, quorate, startApply, having } = await startFleet(t, 1);
  const { line, command } = await startApply(81);
  const drivers = (await api.request('rollout.get', {})).rollout?.drivers;
  const second = await quorate(`${line} --as other --json`);
  t.like(JSON.parse(second.stdout), { rollout: { state: 'completed', drivers } });
  t.deepEqual([second.code, (await command.exited).code, having(81)], [0, 0, ids]);
});

test('one request of a program is enough, and a rollout without `drive` waits', async (t) => {
  const { api, until, having, paramsOf } = await startFleet(t, 1);
  await api.request('rollout.start', { ...(await paramsOf(81)), drive: { timeoutMs: 60_000 } });
  await until('the end', isComplete);
  t.deepEqual(having(81), ids);

  const { id } = await api.request('rollout.start', await paramsOf(82));
  t.like(await api.request('status.get', {}, { node: 'leader' }), { rollout: { stage: 0, paused: true } });
  await api.request('rollout.advance', { id, stage: 1 });
  t.like(await until('the stage to pass', hasPassed), { driven: true, rollout: { drive: { untilStage: 1 } } });
  await api.request('rollout.advance', { id, stage: 1, drive: { timeoutMs: 60_000 } });
  await until('the end', isComplete);
  t.deepEqual(having(82), ids);
});

test('until the gate is raised, polls move a rollout as in 0.13.0, and only an interruption pauses one', async (t) => {
  const launch = { env: { QUORATE_PROTOCOL_MAX: '15' } };
  const { cluster, api, quorate, startApply, until, having, paramsOf } = await startFleet(t, 2, { launch });
  await cluster.stop('n1');
  await cluster.restart('n1', {});
  await cluster.transfer('n1');
  const { id } = await api.request('rollout.start', await paramsOf(81));
  await api.request('rollout.advance', { id, stage: 1, drive: { timeoutMs: 60_000 } });
  await until('the rollout to lose its driver', (view) => !view.driven);
  t.like(await api.request('rollout.get', {}), { rollout: { state: 'running', stage: 1, passed: undefined } });
  t.deepEqual(having(81), ['edge-1']);
  await eventually(() => api.request('rollout.get', { drives: true }).then(isComplete), { what: 'the end' });

  const { line, command } = await startApply(82);
  await t.throwsAsync(api.request('rollout.pause', { id: (await until('it', Boolean)).rollout?.id ?? '' }), {
    code: 'gate-closed',
  });
  await command.kill('SIGINT');
  await cluster.transfer('n2');
  t.like(await quorate(line), { code: 0 });
  t.deepEqual(having(82), ids);
});
