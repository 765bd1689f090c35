import test from 'ava';
import { memberRole, memberState } from '../../../../../console/presentation/columns/members.js';
import type { Message } from '../../../../../console/tui/state/messages.js';
import type { State } from '../../../../../console/tui/state/state.js';
import { judgeHealth } from '../../../../../messaging/rules/health/judge/judge.js';
import { lagOf, membersOf } from '../../../../../messaging/rules/health/judge/members.js';
import { insecurityOf } from '../../../../../messaging/rules/health/word/insecurity.js';
import { featureGateNames } from '../../../../../messaging/wire/feature-gates.js';
import { supportedVersions } from '../../../../../messaging/wire/protocol.js';
import type { NodeStatus, ProgressView } from '../../../../../messaging/wire/schemas/status.js';
import { firstDisagreement } from '../../../../support/agreement.js';
import {
  blankStatus,
  freshState,
  progressOf,
  startAt,
  stateAfter,
  statusOf,
  tick,
} from '../../../../ui/console/fixtures.js';

/** A console that hears these statuses at one moment. */
function hearing(...statuses: readonly NodeStatus[]): State {
  return stateAfter(freshState(), tick(startAt), ...statuses.map((status): Message => ({ type: 'status', status })));
}

const all = [statusOf('n1'), statusOf('n2'), statusOf('n3')];
const diskFull = {
  code: 'storage-full',
  severity: 'error' as const,
  since: startAt,
  message: 'the disk is full',
  remedy: 'Free space.',
};
const codes = (state: State) => judgeHealth(state).reasons.map((reason) => reason.code);

test('a working cluster of three is healthy, and the summary names the leader and the failures it survives', (t) => {
  const health = judgeHealth(hearing(...all));
  t.is(health.sentence, 'Healthy: 3 of 3 voters, leader n1, survives 1 failure');
  t.is(health.level, 'ok');
  t.deepEqual(health.reasons, []);
  t.is(health.failuresSurvived, 1);
});

test('a console that saw an earlier cluster or incarnation agrees with a fresh status', (t) => {
  const oldLeader = statusOf('n9', { insecure: ['tls'], raft: { role: 'leader', term: 900, applied: 90_000 } });
  const alone = statusOf('n1', { state: 'standalone', raft: null, sequence: 2 });
  t.is(firstDisagreement([oldLeader, ...all, statusOf('n2', { state: 'stopping', sequence: 2 }), alone]), null);
  const reborn = { ...blankStatus('n3'), incarnation: 1 };
  const later = stateAfter(hearing(...all), tick(startAt + 5_000), { type: 'status', status: reborn });
  t.is(later.nodes.get('n3')?.status.state, 'blank');
});

test('whenever writes are refused, the health says so and gives the reason', (t) => {
  const refusing = (code: string) => ({ writesRefused: { code, message: `it is ${code}`, remedy: 'Wait.' } });
  const alone = { state: 'standalone', raft: null } as const;
  const cases: readonly (readonly [statuses: readonly NodeStatus[], sentence: RegExp, code: string])[] = [
    [[statusOf('n1', refusing('paused')), ...all.slice(1)], /^WRITES PAUSED: it is paused$/, 'paused'],
    [[statusOf('n1', refusing('storage-full')), ...all.slice(1)], /^NO WRITES: it is/, 'storage-full'],
    [[statusOf('n1', { ...alone, ...refusing('storage-full') })], /^NO WRITES: it is/, 'storage-full'],
    [[statusOf('n1', { state: 'damaged', raft: null })], /^NO WRITES: n1 is out of service/, 'damaged'],
    [[blankStatus('n1')], /^NO CLUSTER/, 'no-cluster'],
  ];
  for (const [statuses, sentence, code] of cases) {
    const health = judgeHealth(hearing(...statuses));
    t.regex(health.sentence, sentence);
    t.false(health.takesWrites, health.sentence);
    t.is(health.reasons[0]?.code, code);
  }
  t.true(judgeHealth(hearing(statusOf('n1', alone))).takesWrites);
});

test('writes count as failing only after the time that the leader derives from its timing and disks', (t) => {
  const takesWrites = (stalledMs: number) =>
    judgeHealth(hearing(statusOf('n1', { raft: { stalledMs, stalledMsMax: 5_000 } }), ...all.slice(1))).takesWrites;
  t.deepEqual([takesWrites(4_000), takesWrites(5_000)], [true, false]);
});

test('controllers without TLS or authentication cause an INSECURE warning', (t) => {
  t.is(insecurityOf(hearing(...all)), null);
  const open = hearing(
    statusOf('n1'),
    statusOf('n2', { insecure: ['tls'] }),
    statusOf('n3', { insecure: ['authentication'] }),
  );
  t.is(insecurityOf(open), 'INSECURE: n2, n3 use NATS without authentication and without TLS');
  t.deepEqual(codes(open), ['insecure']);
  t.is(judgeHealth(open).level, 'warn');
});

test('after an election only members that have answered the new leader count', (t) => {
  const unheard = { lastContactMs: null, match: 0, state: 'probe' } as const;
  const led = (...progress: readonly ProgressView[]) =>
    judgeHealth(hearing(statusOf('n1', { raft: { progress: [progressOf('n1'), ...progress] } }), statusOf('n2')));
  const two = led(progressOf('n2'), progressOf('n3', unheard));
  t.is(two.sentence, 'DEGRADED: 2 of 3 voters, leader n1, survives no failure');
  t.like(two, { takesWrites: true, failuresSurvived: 0 });
  const one = led(progressOf('n2', unheard), progressOf('n3', unheard));
  t.is(one.sentence, 'NEW LEADER n1: heard from 1 of 3 voters so far');
  t.like(one, { takesWrites: null, failuresSurvived: null });
  const leader = (at: number) =>
    statusOf('n1', {
      at,
      sequence: at,
      raft: { progress: [progressOf('n1'), progressOf('n2'), progressOf('n3', unheard)] },
    });
  const later = startAt + 5_000;
  const killed = stateAfter(hearing(leader(startAt), ...all.slice(1)), tick(later), {
    type: 'status',
    status: leader(later),
  });
  const { code, sentence } = judgeHealth(killed).reasons.find(({ node }) => node === 'n3') ?? {};
  t.deepEqual([code, sentence], ['member-silent', 'n3 (voter) has been silent for 5 s.']);
});

test('missing controllers are not an error right after the console starts, but are after 60 s', (t) => {
  const begun = stateAfter(freshState(), tick(startAt - 59_000));
  t.is(judgeHealth(begun).level, 'info');
  const waited = judgeHealth(stateAfter(begun, tick(startAt)));
  t.is(waited.sentence, 'NO CONTROLLER of cluster demo seen for 60 s');
  t.is(waited.level, 'bad');
  t.true((waited.reasons[0]?.remedy ?? '') !== '');
});

test('a set of only blank controllers is reported as NO CLUSTER', (t) => {
  const health = judgeHealth(hearing(blankStatus('n1'), blankStatus('n2')));
  t.is(health.sentence, 'NO CLUSTER: no member is reachable, only 2 blank controllers');
  t.deepEqual(
    health.reasons.map((reason) => reason.code),
    ['no-cluster'],
  );
});

test('a reachable majority without a leader is reported as NO LEADER, with an election due', (t) => {
  const electing = (id: string) =>
    statusOf(id, { raft: { role: 'candidate', leader: null, term: 6, hasQuorum: false } });
  const state = stateAfter(hearing(electing('n1'), electing('n2'), electing('n3')), tick(startAt + 1_500));
  t.is(judgeHealth(state).sentence, 'NO LEADER for 1 s: 3 of 3 voters reachable, an election is due');
  t.is(judgeHealth(state).level, 'bad');
});

test('one reachable voter of three is reported as NO QUORUM', (t) => {
  const lonely = statusOf('n2', { raft: { role: 'pre-candidate', leader: null, hasQuorum: false } });
  const silent = stateAfter(hearing(...all), tick(startAt + 10_000), {
    type: 'status',
    status: { ...lonely, sequence: 2 },
  });
  const health = judgeHealth(silent);
  t.is(health.sentence, 'NO QUORUM: 1 of 3 voters reachable, 2 needed; no writes');
  t.is(
    health.reasons[0]?.remedy,
    'Start n1 and n3 on the original data. If they are permanently lost, run `quorate recover`.',
  );
  t.is(health.failuresSurvived, null);
});

test('health is NO QUORUM when the leader itself reports that it has no quorum', (t) => {
  const away = { active: false, lastContactMs: 9_000 };
  const cut = statusOf('n1', {
    raft: { hasQuorum: false, progress: [progressOf('n2', away), progressOf('n3', away)] },
  });
  const health = judgeHealth(hearing(cut));
  t.is(health.sentence, 'NO QUORUM: leader n1 reaches 1 of 3 voters, 2 needed; no writes');
});

test('a leader that fell silent is uncertain, not healthy', (t) => {
  const later = stateAfter(hearing(...all), tick(startAt + 2_500), {
    type: 'status',
    status: statusOf('n2', { sequence: 2 }),
  });
  const health = judgeHealth(later);
  t.is(health.sentence, 'UNCERTAIN: leader n1 silent for 2 s; its last status is from 10:32:11');
  t.is(health.failuresSurvived, null);
});

test("health is DEGRADED if the leader's status is missing but other members follow it", (t) => {
  const later = stateAfter(
    hearing(...all),
    tick(startAt + 8_000),
    { type: 'status', status: statusOf('n2', { sequence: 2 }) },
    { type: 'status', status: statusOf('n3', { sequence: 2 }) },
  );
  t.is(
    judgeHealth(later).sentence,
    'DEGRADED: no status from leader n1, but others follow it; 2 of 3 voters reachable',
  );
});

test("the old leader's status from before an election does not count as a second leader", (t) => {
  const elected = statusOf('n2', {
    raft: { role: 'leader', term: 6, leader: 'n2', progress: [progressOf('n1', { active: true }), progressOf('n3')] },
    sequence: 2,
  });
  const state = stateAfter(hearing(...all), tick(startAt + 300), { type: 'status', status: elected });
  t.is(judgeHealth(state).sentence, 'Healthy: 3 of 3 voters, leader n2, survives 1 failure');
});

test('right after a failover, the member list shows one leader and marks the other as the old leader', (t) => {
  const before = statusOf('n2', { raft: { role: 'leader', term: 4, leader: 'n2' } });
  const rows = membersOf(hearing(before, statusOf('n1'), statusOf('n3')));
  t.deepEqual(
    rows.map((row) => memberRole(row).text),
    ['leader', 'old leader', 'follower'],
  );
  const rival = statusOf('n2', { raft: { role: 'leader', leader: 'n2' } });
  const two = membersOf(hearing(rival, statusOf('n1'), statusOf('n3')));
  t.is(two.filter((row) => memberRole(row).text === 'leader').length, 2, 'two in one term are both shown');
});

test('a member that still claims to lead an older term is reported as a stale leader', (t) => {
  const elected = statusOf('n2', {
    raft: { role: 'leader', term: 6, leader: 'n2', progress: [progressOf('n1', { active: false }), progressOf('n3')] },
  });
  const state = stateAfter(
    hearing(statusOf('n1'), elected, statusOf('n3')),
    tick(startAt + 3_000),
    { type: 'status', status: { ...statusOf('n1'), sequence: 4 } },
    { type: 'status', status: { ...elected, sequence: 4 } },
    { type: 'status', status: statusOf('n3', { sequence: 4, raft: { term: 6, leader: 'n2' } }) },
  );
  t.true(codes(state).includes('stale-leader'));
  t.is(judgeHealth(state).sentence, 'DEGRADED: 2 of 3 voters, leader n2, survives no failure');
});

test('two leaders in one term of the same cluster are reported as the most severe problem', (t) => {
  const other = statusOf('n2', {
    raft: { role: 'leader', leader: 'n2', progress: [progressOf('n1'), progressOf('n3')] },
  });
  const health = judgeHealth(hearing(statusOf('n1'), other, statusOf('n3')));
  t.is(health.level, 'bad');
  t.is(health.reasons[0]?.code, 'two-leaders-in-one-term');
  const stranger = judgeHealth(hearing(statusOf('n1'), { ...other, clusterId: 'another' }, statusOf('n3')));
  t.false(
    stranger.reasons.some(({ code }) => code === 'two-leaders-in-one-term'),
    'another cluster has its own terms',
  );
});

test('a voter that is silent or unreachable from the leader reduces the failures that the cluster survives', (t) => {
  const n1 = statusOf('n1', {
    raft: { progress: [progressOf('n2'), progressOf('n3', { active: false, lastContactMs: 9_000 })] },
  });
  const unreached = judgeHealth(hearing(n1, statusOf('n2'), statusOf('n3')));
  t.is(unreached.sentence, 'DEGRADED: 2 of 3 voters, leader n1, survives no failure');
  t.deepEqual(
    unreached.reasons.map((reason) => reason.code),
    ['out-of-contact'],
  );
  t.deepEqual(codes(hearing(n1, statusOf('n2'))), ['member-silent']);
});

test('a member that runs on the directory of its removed predecessor is named as such', (t) => {
  const n1 = statusOf('n1', {
    raft: { progress: [progressOf('n2'), progressOf('n3', { active: false, lastContactMs: 9_000 })] },
  });
  const { reasons } = judgeHealth(hearing(n1, statusOf('n2'), { ...statusOf('n3'), state: 'removed', raft: null }));
  t.regex(reasons[0]?.sentence ?? '', /^n3 runs on an old data directory/);
});

test('a member that neither the leader nor the console has heard for two seconds is reported as silent', (t) => {
  const lost = statusOf('n1', {
    sequence: 2,
    raft: { progress: [progressOf('n2'), progressOf('n3', { active: false, lastContactMs: 2_400 })] },
  });
  const state = stateAfter(
    hearing(...all),
    tick(startAt + 2_500),
    { type: 'status', status: lost },
    { type: 'status', status: statusOf('n2', { sequence: 2 }) },
  );
  t.deepEqual(
    judgeHealth(state).reasons.map((reason) => reason.sentence),
    ['n3 (voter) has been silent for 2 s.'],
  );
});

test('a member that the leader reaches but the console does not is not reported as down', (t) => {
  const health = judgeHealth(hearing(statusOf('n1'), statusOf('n2')));
  t.deepEqual(
    health.reasons.map((reason) => [reason.code, reason.level]),
    [['status-missing', 'warn']],
  );
  t.is(health.failuresSurvived, 1);
});

test('a snapshot transfer is a warning for a voter, but not for a learner', (t) => {
  const taking = (configuration: Partial<NonNullable<NodeStatus['raft']>['configuration']>) =>
    hearing(
      statusOf('n1', {
        raft: {
          configuration: {
            voters: ['n1', 'n2', 'n3'],
            votersOutgoing: [],
            learners: [],
            learnersNext: [],
            ...configuration,
          },
          progress: [progressOf('n1'), progressOf('n2', { state: 'snapshot' }), progressOf('n3'), progressOf('n4')],
        },
      }),
      statusOf('n2'),
      statusOf('n3'),
      statusOf('n4'),
    );
  t.is(judgeHealth(taking({ voters: ['n1', 'n3', 'n4'], learners: ['n2'] })).level, 'ok');
  t.is(judgeHealth(taking({})).level, 'warn');
});

test('a follower that is thousands of entries behind is named', (t) => {
  const n1 = statusOf('n1', { raft: { progress: [progressOf('n2'), progressOf('n3', { lag: 5_210 })] } });
  const health = judgeHealth(hearing(n1, statusOf('n2'), statusOf('n3')));
  t.is(health.level, 'warn');
  t.is(health.reasons[0]?.sentence, 'n3 is 5,210 entries behind the leader.');
});

test('in a joint configuration, both majorities count toward the failures survived', (t) => {
  const joint = { voters: ['n1', 'n2', 'n4'], votersOutgoing: ['n1', 'n2', 'n3'], learners: [], learnersNext: [] };
  const n1 = statusOf('n1', {
    raft: { configuration: joint, progress: [progressOf('n2'), progressOf('n3', { active: false }), progressOf('n4')] },
  });
  const n4 = statusOf('n4', { raft: {} });
  const health = judgeHealth(hearing(n1, statusOf('n2'), statusOf('n3'), n4));
  t.is(health.failuresSurvived, 0);
  t.true(health.reasons.some((reason) => reason.code === 'joint'));
  t.is(health.sentence, 'DEGRADED: 3 of 4 voters, leader n1, survives no failure');
});

test('a cluster with a single voter is reported as AT RISK', (t) => {
  const one = { voters: ['n1'], votersOutgoing: [], learners: [], learnersNext: [] };
  const health = judgeHealth(hearing(statusOf('n1', { raft: { configuration: one, progress: [] } })));
  t.is(health.sentence, 'AT RISK: 1 of 1 voter, leader n1, survives no failure');
  t.is(health.level, 'warn');
});

test('two voters are advised to join a third', (t) => {
  const configuration = { voters: ['n1', 'n2'], votersOutgoing: [], learners: [], learnersNext: [] };
  const n1 = statusOf('n1', { raft: { configuration, progress: [progressOf('n2')] } });
  const { reasons } = judgeHealth(hearing(n1, statusOf('n2', { raft: { configuration } })));
  t.like(reasons, [{ code: 'even-voters', remedy: 'Join a third controller.' }]);
});

test('a voter that cannot store entries is not shown as up', (t) => {
  const stateOfN2 = (n2: NodeStatus, progress = progressOf('n2')) => {
    const n1 = statusOf('n1', { raft: { progress: [progress, progressOf('n3')] } });
    return membersOf(hearing(n1, n2, statusOf('n3'))).map((row) => memberState(row).text)[1];
  };
  const withAlarm = (code: string) =>
    statusOf('n2', { alarms: [{ code, severity: 'error', message: '', remedy: '', since: 0 }] });
  t.is(stateOfN2(statusOf('n2')), '● up');
  t.is(stateOfN2(statusOf('n2'), progressOf('n2', { full: true })), '✖ disk full');
  t.is(stateOfN2(withAlarm('storage-full')), '✖ disk full');
  t.is(stateOfN2(withAlarm('no-free-space')), '✖ disk full');
  t.is(stateOfN2(withAlarm('past-lost')), '▲ recovering');
  t.is(stateOfN2(statusOf('n2'), progressOf('n2', { stalledMs: 60_000 })), '▲ stalled');
});

test('an even number of voters is healthy, with a word of advice', (t) => {
  const four = { voters: ['n1', 'n2', 'n3', 'n4'], votersOutgoing: [], learners: [], learnersNext: [] };
  const n1 = statusOf('n1', {
    raft: { configuration: four, progress: ['n2', 'n3', 'n4'].map((id) => progressOf(id)) },
  });
  const rest = ['n2', 'n3', 'n4'].map((id) => statusOf(id, { raft: { configuration: four } }));
  const health = judgeHealth(hearing(n1, ...rest));
  t.is(health.sentence, 'Healthy: 4 of 4 voters, leader n1, survives 1 failure');
  t.deepEqual(
    health.reasons.map((reason) => reason.code),
    ['even-voters'],
  );
});

test('a disconnected console says so, and gives the time of the data that it shows', (t) => {
  const state = stateAfter(hearing(...all), { type: 'connection', up: false }, tick(startAt + 4_000));
  const health = judgeHealth(state);
  t.is(health.sentence, 'Console disconnected from NATS for 4 s; the data shown is from 10:32:11');
  t.is(health.failuresSurvived, null);
  const lost: Message = { type: 'connection', up: false, server: '10.0.0.1:4222' };
  t.regex(judgeHealth(stateAfter(hearing(...all), lost)).reasons[0]?.remedy ?? '', /Check 10\.0\.0\.1:4222 and/u);
});

test('silence of all controllers is reported as NO CONTROLLER while the console is connected', (t) => {
  const health = judgeHealth(stateAfter(hearing(...all), tick(startAt + 12_000)));
  t.is(health.sentence, 'NO CONTROLLER seen for 12 s; the data shown is from 10:32:11');
});

test("a controller's alarm appears in the health report with its remedy", (t) => {
  const alarm = {
    code: 'disk-slow',
    severity: 'warning' as const,
    message: 'a sync took 900 ms',
    remedy: 'Look at the disk.',
    since: startAt,
  };
  const health = judgeHealth(hearing(statusOf('n1'), statusOf('n2', { alarms: [alarm] }), statusOf('n3')));
  t.is(health.sentence, 'DEGRADED: 3 of 3 voters, leader n1, survives 1 failure');
  t.deepEqual(health.reasons, [
    {
      code: 'disk-slow',
      level: 'warn',
      sentence: 'n2: a sync took 900 ms',
      remedy: 'Look at the disk.',
      node: 'n2',
      since: startAt,
    },
  ]);
});

test('blank, removed and damaged controllers are each reported with their own code', (t) => {
  const removed = statusOf('n5', { state: 'removed', raft: null });
  const damaged = statusOf('n6', { state: 'damaged', raft: null });
  const found = codes(hearing(...all, blankStatus('n4'), removed, damaged));
  t.deepEqual(found, ['damaged', 'waits-to-join', 'removed-runs']);
});

test('a member of an earlier release is named, and no advice contradicts the alarm of a member that it isolates', (t) => {
  const upgraded = (id: string, given = {}) =>
    statusOf(id, { version: '0.13.0', protocol: supportedVersions, ...given });
  const remedies = (...statuses: NodeStatus[]) =>
    judgeHealth(hearing(...statuses)).reasons.flatMap(({ code, remedy }) => (code === 'mixed-versions' ? remedy : []));
  const ofN3 = ['Run 0.13.0 on n3 first. A member that is gone for good must leave the cluster.'];
  t.deepEqual(remedies(upgraded('n1'), upgraded('n2')), ofN3);
  t.deepEqual(remedies(upgraded('n1'), upgraded('n2'), statusOf('n3')), ofN3);
  t.deepEqual(remedies(upgraded('n1', { gates: featureGateNames }), upgraded('n2')), []);
  const alarms = [
    { code: 'unsupported-version', severity: 'error', message: 'no', remedy: 'Go back.', since: startAt },
  ];
  t.deepEqual(remedies(statusOf('n1'), statusOf('n2'), upgraded('n3', { alarms })), []);
});

test('during a rolling upgrade, health names the members still to upgrade and the features that wait for them', (t) => {
  const upgraded = (id: string) => statusOf(id, { version: '0.2.0', protocol: { min: 1, max: 2 } });
  const [mixed] = judgeHealth(hearing(statusOf('n1'), upgraded('n2'), statusOf('n3'))).reasons;
  t.is(mixed?.code, 'mixed-versions');
  t.is(
    mixed?.sentence,
    `Members run different versions: 0.1.0 and 0.2.0. 4 features (${featureGateNames.slice(0, 4).join(', ')}) are waiting for n1 and n3.`,
  );
  t.is(mixed?.remedy, 'Finish the upgrade: n1 and n3 next.');
  t.deepEqual(codes(hearing(upgraded('n1'), upgraded('n2'), upgraded('n3'))), []);
  const patched = statusOf('n3', { version: '0.1.1' });
  t.is(judgeHealth(hearing(statusOf('n1'), statusOf('n2'), patched)).reasons[0]?.remedy, 'Finish the upgrade.');
});

test('the lag of a follower that a new leader has not reached yet is unknown, and is not reported', (t) => {
  t.is(lagOf(progressOf('n2', { match: 0, lag: 18_204, active: false })), null);
  t.is(lagOf(progressOf('n2', { match: 0, lag: 18_204, active: true })), 18_204, 'a new learner holds nothing');
  t.is(lagOf(progressOf('n2', { match: 0, lag: 18_204, state: 'probe' })), null, 'right after an election');
  t.is(lagOf(progressOf('n2', { match: 17_950, lag: 254, active: false })), 254);
  const unreached = statusOf('n1', {
    raft: { progress: [progressOf('n2', { match: 0, lag: 18_204, active: false })] },
  });
  t.false(codes(hearing(unreached, statusOf('n2'), statusOf('n3'))).includes('lags'));
});

test('a console that starts after a member fell silent gets the duration of the silence from the leader', (t) => {
  const lost = statusOf('n1', {
    raft: { progress: [progressOf('n2'), progressOf('n3', { active: false, state: 'probe', lastContactMs: 50_000 })] },
  });
  const [reason] = judgeHealth(hearing(lost, statusOf('n2'))).reasons;
  t.is(reason?.sentence, 'n3 (voter) has not answered the leader for 50 s.');
});

test('offline routers are reported, but the cluster stays healthy', (t) => {
  const health = judgeHealth(hearing(statusOf('n1', { routers: { online: 3, known: 5 } }), ...all.slice(1)));
  t.is(health.level, 'ok');
  t.deepEqual(
    health.reasons.map(({ code, sentence }) => [code, sentence]),
    [['routers-offline', '2 of 5 routers are not online.']],
  );
});

/** The status of the leader n1, with the given progress of its members. */
const led = (progress: Readonly<Record<string, Partial<ProgressView>>>, stalledMs = 0): NodeStatus =>
  statusOf('n1', {
    raft: { stalledMs, progress: ['n1', 'n2', 'n3'].map((id) => progressOf(id, { full: false, ...progress[id] })) },
  });

test('a voter with a full disk does not count toward the quorum, and two of three mean NO WRITES', (t) => {
  const one = judgeHealth(hearing(led({ n3: { full: true } }), statusOf('n2'), statusOf('n3', { alarms: [diskFull] })));
  t.is(one.sentence, 'DEGRADED: 2 of 3 voters, leader n1, survives no failure');
  t.deepEqual(one.ableVoters, ['n1', 'n2']);
  t.true(one.takesWrites);
  const two = judgeHealth(hearing(led({ n2: { full: true }, n3: { full: true } }), statusOf('n2'), statusOf('n3')));
  t.is(two.level, 'bad');
  t.is(two.sentence, 'NO WRITES: 1 of 3 voters can store entries, 2 needed; leader n1 serves reads');
  t.like(two.reasons[0], {
    code: 'no-writes',
    sentence: 'Nothing can be written: the disks of n2 and n3 are full.',
    remedy: 'Free space on the data disk of n2 and n3; writes then resume automatically.',
  });
  t.false(two.takesWrites);
  const away = { active: false, lastContactMs: 9_000 };
  const both = judgeHealth(hearing(led({ n2: away, n3: { full: true } }), statusOf('n3')));
  t.is(both.level, 'bad');
  t.is(both.reasons[0]?.sentence, 'Nothing can be written: the disk of n3 is full; n2 is unreachable.');
});

test("full disks are detected from the members' alarms if the leader's version does not report them", (t) => {
  const full = { alarms: [diskFull] };
  t.is(judgeHealth(hearing(statusOf('n1'), statusOf('n2', full), statusOf('n3', full))).level, 'bad');
});

test('a voter that does not acknowledge entries, or a leader that does not commit, is unhealthy despite heartbeats', (t) => {
  const silent = judgeHealth(hearing(led({ n2: { stalledMs: 4_000 } }), statusOf('n2'), statusOf('n3')));
  t.is(silent.sentence, 'DEGRADED: 2 of 3 voters, leader n1, survives no failure');
  t.deepEqual(
    silent.reasons.map(({ code }) => code),
    ['not-acknowledging'],
  );
  const stalled = judgeHealth(hearing(led({}, 1_200), statusOf('n2'), statusOf('n3')));
  t.is(stalled.level, 'bad');
  t.is(stalled.sentence, 'NO WRITES: leader n1 is running, but has committed nothing for 1 s while writes wait');
});

test('health reports a clock that is hours off, and a single NATS server', (t) => {
  const nats = (server: string, servers: number) => ({ nats: { server, servers } });
  const clocks = hearing(statusOf('n1'), statusOf('n2'), statusOf('n3', { at: startAt + 3 * 3_600_000 }));
  t.is(judgeHealth(clocks).reasons[0]?.sentence, 'The clock of n3 is 3 h ahead of those of the other controllers.');
  const single = judgeHealth(hearing(...['n1', 'n2', 'n3'].map((id) => statusOf(id, nats('one', 1)))));
  t.is(single.level, 'ok');
  t.deepEqual(
    single.reasons.map(({ code }) => code),
    ['few-nats-servers'],
  );
  t.deepEqual(codes(hearing(...['n1', 'n2', 'n3'].map((id) => statusOf(id, nats('one', 3))))), []);
  t.deepEqual(codes(hearing(...['n1', 'n2', 'n3'].map((id) => statusOf(id, nats(id, 1))))), []);
});

test('two voters without a leader are not advised to join a third', (t) => {
  const configuration = { voters: ['n1', 'n2'], votersOutgoing: [], learners: [], learnersNext: [] };
  const { reasons } = judgeHealth(hearing(statusOf('n2', { raft: { configuration, leader: null } })));
  t.like(
    reasons.find(({ code }) => code === 'even-voters'),
    { remedy: 'Change the number of voters once there is a leader.' },
  );
});

test('the leader of another recovery is not said to commit nothing', (t) => {
  const leading = (id: string, term: number, sequence: number) =>
    statusOf(id, { sequence, logTimeline: { id, epoch: 2 }, raft: { role: 'leader', term, leader: id, progress: [] } });
  const state = stateAfter(
    hearing(leading('n1', 5, 1), leading('n2', 6, 1)),
    tick(startAt + 3_000),
    { type: 'status', status: leading('n1', 5, 4) },
    { type: 'status', status: leading('n2', 6, 4) },
  );
  t.regex(judgeHealth(state).reasons.find(({ code }) => code === 'stale-leader')?.remedy ?? '', /commits writes/);
});
