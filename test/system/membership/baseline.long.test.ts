/**
 * A cluster of an earlier release, whose members were all stopped, and of which one does not return. The earlier release
 * is this build, limited to protocol version 13. `project/released` has the same with real releases.
 */
import { randomUUID } from 'node:crypto';
import path from 'node:path';
import test from 'ava';
import type { QuorateError } from '../../../messaging/wire/errors.js';
import type { ApiParams } from '../../../messaging/wire/schemas/api.js';
import type { verbsBehindBaseline } from '../../../node/server/api/behind-baseline.js';
import { quorateOn } from '../../support/cli.js';
import { startCluster } from '../../support/cluster.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';

const service = { kind: 'service', id: 'web', name: 'web' };
const id = randomUUID();
const plan = { stages: [[]], writes: [{ stage: 1, type: 'deleted' as const, kind: 'service', id: 'web', patch: {} }] };
const key = {
  role: 'router',
  name: 'r1',
  kind: 'key',
  publicKey: `U${'A'.repeat(55)}`,
  serial: 1,
  generation: 0,
  issuedAt: 1,
} as const;

const requests: { readonly [V in (typeof verbsBehindBaseline)[number] | 'rollout.get']: ApiParams<V> } = {
  'content.put': { blocks: [''] },
  'model.create': service,
  'model.import': { entity: { ...service, version: 7, createdAt: 1, updatedAt: 2, tags: {}, spec: {} } },
  'model.update': { ...service, patch: {} },
  'model.delete': service,
  'model.undo': { change: 'last' },
  'rollout.start': { id, title: 'web', input: '', bakeMs: 0, plan },
  'rollout.advance': { id, stage: 1 },
  'rollout.pause': { id },
  'rollout.end': { id, as: 'completed' },
  'rollout.get': { drives: true },
  'rollout.set-policy': { policy: null },
  'key.record': { entries: [key] },
  'key.list': {},
  'host.record': { entries: [], revocationLevel: 1 },
};

test('until an old member is removed, every change is refused with its name, and all else is served', async (t) => {
  t.timeout(180_000);
  const cluster = await startCluster({ timing: 'shipped', launch: { env: { QUORATE_PROTOCOL_MAX: '14' } } });
  t.teardown(() => cluster.end());
  const { api } = cluster;
  await Promise.all(['n1', 'n2', 'n3'].map((node) => cluster.stop(node)));
  await Promise.all(['n1', 'n2'].map((node) => cluster.restart(node, {})));
  const alarmsAre = (codes: string) =>
    cluster.waitUntil(
      (all) => [...all.values()].flatMap(({ alarms }) => alarms.map(({ code }) => code)).join() === codes,
      `the alarms to be "${codes}"`,
    );
  await alarmsAre('gate-closed');

  const message = /n3 last ran a release before 0\.13\.0/;
  for (const [verb, params] of Object.entries(requests)) {
    const asked = api.request(verb as keyof typeof requests, params);
    const { remedy } = await t.throwsAsync<QuorateError>(asked, { code: 'gate-closed', message }, verb);
    t.regex(remedy, /quorate members remove n3/);
  }
  for (const workflow of ['adopt', 'rollback'] as const) {
    const { findings } = await api.request('operation.plan', { workflow, node: 'n1' });
    const { outcome, sentence = '' } = findings.find(({ check }) => check.endsWith('-understood')) ?? {};
    t.is(outcome, 'fail');
    t.regex(sentence, message);
  }

  const quorate = quorateOn(cluster);
  t.regex((await quorate('status')).stdout, message);
  t.regex((await quorate('model create service --name web')).stderr, message);
  await cluster.startRouter('r1');
  await eventually(async () => (await api.request('routers.list', {})).routers.some(({ inSync }) => inSync), {
    what: 'the router to be served',
  });
  const file = path.join(temporaryDirectory('saved'), 'saved.snapshot');
  for (const line of ['model list', 'rollout status', 'rollout policy', `snapshot save ${file}`])
    t.like(await quorate(line), { code: 0 }, line);
  await cluster.transfer();

  await cluster.restart('n3');
  await cluster.waitUntil(
    (all) =>
      all.get('n1')?.alarms.some(({ code }) => code === 'unsupported-version') === true &&
      all.get('n3')?.alarms.length !== 0 &&
      all.has('n3'),
    'both sides to refuse each other',
  );
  t.is(cluster.statuses().get('n3')?.raft?.leader, null);
  await cluster.stop('n3');

  await cluster.remove('n3');
  t.like(await api.request('model.create', service), { entity: service });
  await cluster.waitUntil(
    (all) => all.values().every(({ alarms }) => alarms.every(({ code }) => code !== 'gate-closed')),
    'the alarm to end',
  );
});
