/** The decisions and the course of a rollback, with hosts that a model stands in for, and no connection to NATS. */
import test from 'ava';
import { firstPlan } from '../../../../../console/deploy/plan/plan.js';
import type { HostFacts } from '../../../../../console/deploy/remote/remote-host.js';
import { type HostRollback, rollBack } from '../../../../../console/deploy/rolling/rollback.js';
import {
  type Observed,
  planOfMembers,
  type RollbackFacts,
  restartFinding,
  rollbackFinding,
} from '../../../../../console/deploy/rolling/rollback-checks.js';
import { QuorateError, toQuorateError } from '../../../../../messaging/wire/errors.js';
import type { NodeStatus } from '../../../../../messaging/wire/schemas/status.js';
import { fullStatus, progressOf, statusOf } from '../../../../ui/console/fixtures.js';

const ids = ['n1', 'n2', 'n3'];

test('a rollback needs a host that holds the gates, and a version that can read the data of every host', (t) => {
  const usual = {
    id: 'a',
    version: '1',
    protocol: { min: 1, max: 9 },
    needs: 9,
    isKept: true,
    isPending: true,
    problem: '',
  };
  const judged = (...hosts: Partial<RollbackFacts>[]) =>
    rollbackFinding(
      hosts.map((host) => ({ ...usual, ...host })),
      [],
    );
  t.is(judged({}, { isPending: false }, { needs: 'unknown' }).outcome, 'ok');
  t.is(judged({ needs: 'unknown' }).outcome, 'warn');
  t.regex(judged({}, { needs: 10, isKept: false }).sentence, /cannot read the data/);
  t.regex(judged({ isPending: false }).sentence, /it is final/);
  t.regex(rollbackFinding([{ ...usual, isPending: false }], ['b']).sentence, /while b is left out/);
  t.is(judged().outcome, 'fail');
  t.regex(judged({}, { id: 'b', problem: 'a typo' }).sentence, /b would not start with version 1: a typo/);
  t.is(judged({}, { problem: 'a typo', isKept: false, isPending: false }).outcome, 'ok', 'that host is not restarted');
});

const nothingSeen: Observed = {
  planned: ids,
  stopped: [],
  asked: [],
  healthy: [],
  withoutNats: [],
  untrusted: [],
  leader: undefined,
  statuses: new Map(),
  takesWrites: false,
  sentence: '',
};
const heard = (...statuses: NodeStatus[]): Partial<Observed> => ({
  statuses: new Map(statuses.map((status) => [status.node, status])),
  configuration: statuses[0]?.raft?.configuration,
});
const working = (healthy: string[], operation: string | null = null): Partial<Observed> => ({
  ...heard(statusOf('n1', { operation })),
  healthy,
  leader: 'n1',
  takesWrites: true,
});
const leaderless = (id: string) => statusOf(id, { raft: { hasQuorum: false, leader: null } });

for (const [situation, seen, due, outcome] of [
  ['all voters work', working(ids), [], 'ok'],
  ['another voter is down', working(['n1', 'n2']), [], 'fail'],
  ['another voter is down, and goes back first', working(['n1', 'n2']), ['n3'], 'ok'],
  ['another voter has no free space', { ...working(ids), ...heard(fullStatus('n3')) }, [], 'fail'],
  ['it has no free space itself', { ...working(ids), ...heard(fullStatus('n2')) }, [], 'ok'],
  ['it has no free space, but is needed', { ...working(['n1', 'n2']), ...heard(fullStatus('n2')) }, [], 'fail'],
  ['it has the last NATS server', { ...working(ids), withoutNats: ['n1', 'n3'] }, [], 'fail'],
  ['it is down, but has the last NATS server', { ...working(['n1', 'n3']), withoutNats: ['n1', 'n3'] }, [], 'fail'],
  ['another NATS server goes back first', { ...working(ids), withoutNats: ['n1', 'n3'] }, ['n3'], 'ok'],
  ['it is down itself', working(['n1', 'n3']), [], 'ok'],
  ['an operation is running', working(ids, 'some-join'), [], 'fail'],
  ['a host holds a reservation', working(ids, 'deploy-host-1'), [], 'fail'],
  ['an interrupted upgrade holds a reservation', working(ids, 'deploy-ssh-1'), [], 'ok'],
  ['nothing answers', {}, [], 'fail'],
  ['nothing answers, and one other voter is stopped', { stopped: ['n3'] }, ['n3'], 'fail'],
  ['nothing answers, and both other voters are stopped', { stopped: ['n1', 'n3'] }, [], 'ok'],
  ['nothing answers, and it is stopped itself', { stopped: ['n2'] }, [], 'ok'],
  ['it reports that it has no leader', heard(leaderless('n2')), [], 'ok'],
  ['it follows a leader that is not heard', heard(statusOf('n2')), [], 'fail'],
  ['only an isolated voter answers', heard(leaderless('n3')), [], 'fail'],
  ['both other voters report that they have no leader', heard(leaderless('n1'), leaderless('n3')), [], 'ok'],
  ['no controller answers on any host', { asked: ids }, [], 'ok'],
  ['it does not answer on its host, which may be isolated', { asked: ['n2'] }, [], 'fail'],
  ['its own host could not ask', { ...heard(statusOf('n3')), asked: ['n1', 'n3'] }, [], 'fail'],
  ['it hangs, and another voter has no leader', { ...heard(leaderless('n1')), asked: ids }, [], 'ok'],
  ['it follows a leader that answers on no host', { ...heard(statusOf('n2')), asked: ids }, [], 'fail'],
  ['its leader commits nothing', heard(statusOf('n1'), statusOf('n2')), [], 'ok'],
] as const)
  test(`the check of the restart of n2 says ${outcome} if ${situation}`, (t) => {
    t.is(restartFinding('n2', due, { ...nothingSeen, ...seen }, false).outcome, outcome);
    t.is(restartFinding('n2', due, { ...nothingSeen, ...seen }, true).outcome, outcome === 'ok' ? 'ok' : 'warn');
  });

interface World {
  readonly due: readonly string[];
  readonly down?: readonly string[];
  /** The controllers that stay down after their rollback. */
  readonly broken?: readonly string[];
  /** True if the hosts cannot read any status either. */
  readonly isBlind?: boolean;
  readonly acceptsDowntime?: boolean;
}

/** Returns the hosts that were restarted, and the error. n1 leads whenever two controllers run. */
async function rolledBack({
  due,
  down = [],
  broken = [],
  isBlind = false,
  acceptsDowntime = false,
}: World): Promise<string> {
  const running = new Set(ids.filter((id) => !down.includes(id)));
  const said: string[] = [];
  const statuses = (): NodeStatus[] => {
    const progress = ids.map((id) => progressOf(id, { active: running.has(id) }));
    const isLed = running.has('n1') && running.size > 1;
    return [...running].map((id) => (isLed ? statusOf(id, id === 'n1' ? { raft: { progress } } : {}) : leaderless(id)));
  };
  const plan = { ...firstPlan(ids), hosts: ids.map((id) => ({ id, address: id, founder: true })) };
  const hosts = plan.hosts.map((planned) => ({
    id: planned.id,
    planned,
    facts: { isPending: true, isUnfinished: false } as HostFacts,
    observe: async () => ({
      statuses: isBlind ? ('unknown' as const) : statuses(),
      isRunning: running.has(planned.id),
    }),
    async perform(): Promise<void> {
      said.push(planned.id);
      running[broken.includes(planned.id) ? 'delete' : 'add'](planned.id);
    },
  }));
  let nowMs = 0;
  const after = (delayMs: number, call: () => void): void => {
    nowMs += 10 * delayMs;
    call();
  };
  const run: HostRollback = {
    cluster: 'demo',
    plan,
    hosts,
    acceptsDowntime,
    withCluster: () => Promise.reject(new QuorateError('nats-unreachable')),
    progress: { note() {}, warn() {}, done() {}, during: (_, work) => work },
    signal: new AbortController().signal,
    clock: { monotonicMs: () => nowMs, after },
  };
  await rollBack(
    run,
    hosts.filter(({ id }) => due.includes(id)),
  ).catch((error) => said.push(toQuorateError(error).message));
  return said.join(', ');
}

for (const [title, world, expected] of [
  ['takes the leader last', { due: ids }, /^n2, n3, n1$/],
  ['begins with the host that is down', { due: ids, down: ['n3'] }, /^n3, n2, n1$/],
  ['spares the last two voters', { due: ['n2'], down: ['n3'] }, /^stopping n2 would cost the cluster its quorum/],
  ['proceeds if the hosts show no quorum', { due: ['n1'], down: ['n2', 'n3'], isBlind: true }, /^n1$/],
  ['refuses if nothing can tell', { due: ['n2'], isBlind: true }, /^it is not known whether/],
  ['proceeds blindly if downtime is accepted', { due: ['n2'], isBlind: true, acceptsDowntime: true }, /^n2$/],
  ['stops at a host that has not rejoined', { due: ids, broken: ['n2'] }, /^n2, n2 has not rejoined the cluster$/],
  ['passes such a host if downtime is accepted', { due: ids, broken: ['n2'], acceptsDowntime: true }, /^n2, n3, n1$/],
] as const)
  test(`without NATS, a rollback ${title}`, async (t) => {
    t.regex(await rolledBack(world), expected);
  });

test('a rollback from an old folder takes the member that has the address of a former one', (t) => {
  const member = (id: string, host: string) => ({ id, addresses: [`tls://${host}:4222`] });
  const members = [member('ctrl2', 'b'), member('ctrl5', 'a')] as NodeStatus['members'];
  const host = { name: 'b', platform: 'systemd' } as NodeStatus['host'];
  const { hosts } = planOfMembers(firstPlan(['a', 'b']), { host, addresses: ['tls://b:4222'], members });
  t.is(hosts.map(({ id, address }) => `${id} ${address}`).join(), 'ctrl2 b,ctrl5 a');
});
