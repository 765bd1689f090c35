import test from 'ava';
import { factsOf } from '../../../../../console/session/cluster-view.js';
import { quickFixesOf } from '../../../../../console/tui/state/actions/quick-fixes.js';
import { takeStatus } from '../../../../../console/tui/state/data/store.js';
import { remedyAmong } from '../../../../../messaging/rules/health/advise/two-clusters.js';
import { judgeHealth } from '../../../../../messaging/rules/health/judge/judge.js';
import { entityCountsOf, heard } from '../../../../../messaging/rules/health/judge/members.js';
import type { NodeStatus } from '../../../../../messaging/wire/schemas/status.js';
import { blankStatus, freshState, type NodeOptions, statusOf } from '../../../../ui/console/fixtures.js';

const storing = (service: number) => ({ storage: { raftBytes: 0, modelBytes: 0, entities: { service } } });
const standalone = (node: string, services: number, more: NodeOptions = {}): NodeStatus =>
  statusOf(node, { state: 'standalone', raft: null, clusterId: node, ...storing(services), ...more });
const spare = { ...blankStatus('a1'), ...storing(0) };

function factsWith(running: readonly NodeStatus[], silent: readonly NodeStatus[] = []) {
  const facts = factsOf(running, 'demo');
  const earlier = silent.map((status) => [status.node, heard(status, facts.now - 3_600_000)] as const);
  return { ...facts, nodes: new Map([...facts.nodes, ...earlier]) };
}

function without(node: string, gone: string): NodeStatus {
  const { raft, at, ...status } = statusOf(node);
  return {
    ...status,
    at: at + 1,
    raft: raft && { ...raft, configuration: { ...raft.configuration, removed: [gone] } },
  };
}

const onHost = (node: string, bootstrapExpect: number | null) =>
  ({ ...blankStatus(node), bootstrapExpect, host: { name: node, platform: 'systemd' } }) as NodeStatus;

const outages = [
  ['a silent standalone controller', factsWith([spare], [standalone('n1', 3)]), /^Start n1 on/, false],
  ['silent members', factsWith([spare], [statusOf('n1'), statusOf('n2')]), /^Start n1 and n2 on/, false],
  ['a spare that saw a member', factsWith([{ ...spare, earlierCluster: 'n1 belonged to it' }]), /^Start the/, false],
  ['a removed member', factsWith([statusOf('n1', { state: 'removed', raft: null })]), /^Start the/, false],
  [
    'a founder and a silent member',
    factsWith([{ ...spare, bootstrapExpect: 3 }], [statusOf('n1')]),
    /^Start n1/,
    false,
  ],
  [
    'a member that was removed while silent',
    factsWith([spare], [statusOf('n1'), without('n2', 'n1')]),
    /^Start n2 on/,
    false,
  ],
  [
    'hosts that wait for a snapshot',
    factsWith([onHost('a1', null), onHost('a2', 3), onHost('a3', 3)]),
    /^Start the(?!.*more host)/,
    true,
  ],
  ['only a spare', factsWith([spare]), /^Start the/, true],
  ['only a founder', factsWith([{ ...spare, bootstrapExpect: 3 }]), /^Start the.*2 more with/, true],
] as const;

for (const [title, facts, first, mayBeNew] of outages)
  test(`with ${title}, the first advice is to start what exists`, (t) => {
    const { sentence, reasons } = judgeHealth(facts);
    const remedy = reasons[0]?.remedy ?? '';
    t.regex(sentence, /no member is reachable/);
    t.regex(remedy, first);
    t.is(/never run|--bootstrap/.test(remedy), mayBeNew);
  });

const leader = (services: number) => statusOf('n1', { clusterId: 'n1', ...storing(services) });
const follower = statusOf('n2', { clusterId: 'n1', ...storing(0) });

const meetings = [
  ['the one with priority is empty', [leader(0), follower], 3, /n1 and n2 is empty.*s1 holds 3 entities/, 'n1 and n2'],
  ['the one that stands aside is empty', [leader(1), follower], 0, /holds 1 entity.*s1 is empty/, 's1'],
  ['both are empty', [leader(0)], 0, /n1 is empty.*s1 is empty/, 's1'],
  ['both hold data', [leader(500)], 1, /500 entities.*1 entity/, undefined],
  ['only an empty follower of one is heard', [follower], 3, /n2 may hold data/, undefined],
] as const;

for (const [title, members, services, held, discarded] of meetings)
  test(`if two clusters meet and ${title}, both advise resetting ${discarded ?? 'nothing'}`, (t) => {
    const statuses = [...members, standalone('s1', services)];
    const remedy = remedyAmong(statuses, 'n1', 's1');
    t.is(remedyAmong(statuses, 's1', 'n1'), remedy);
    t.regex(remedy, held);
    t.is(/Stop (.*?), and.*quorate reset/.exec(remedy)?.[1], discarded);
  });

test('entities are counted by a controller that has a model, and are otherwise unknown', (t) => {
  t.deepEqual(entityCountsOf(factsWith([spare, standalone('s1', 3)])), { service: 3 });
  t.deepEqual(entityCountsOf(factsWith([standalone('s1', 3)], [leader(9)])), { service: 3 });
  t.is(entityCountsOf(factsWith([spare])), null);
});

test('a member that a recovery has left behind is saved before it is reset, and the console does not offer the reset', (t) => {
  const removed = (epoch: number) =>
    statusOf('n4', { state: 'removed', raft: null, logTimeline: { id: 't', epoch }, ...storing(200) });
  const fixFor = (...statuses: readonly NodeStatus[]) => {
    const processes = [{ id: 'n4', kind: 'controller', isRunning: true, logFile: '' }] as const;
    return quickFixesOf({ ...statuses.reduce(takeStatus, freshState()), processes }).find(
      ({ reason }) => reason.node === 'n4',
    );
  };
  const empty = statusOf('n1', storing(0));
  t.like(fixFor(empty, removed(2)), { command: 'member n4', reason: { level: 'warn' } });
  t.regex(
    fixFor(empty, removed(2))?.reason.remedy ?? '',
    /holds 200 entities.*is empty.*snapshot save FILE --node n4.*quorate reset/,
  );
  t.like(fixFor(empty, removed(1)), { command: 'reset n4' });
  t.like(fixFor({ ...empty, clusterId: 'other' }, removed(1)), { command: 'member n4' });
  t.like(fixFor(removed(1)), { command: 'member n4' });
});
