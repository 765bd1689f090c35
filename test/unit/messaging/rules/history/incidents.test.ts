/** How events become incidents: their grouping, duration and cause. */
import test from 'ava';
import {
  type Incident,
  incidentsOf,
  isOutage,
  writesDuring,
} from '../../../../../messaging/rules/history/incidents.js';
import type { AlertEvent, ClusterEvent, QuorateEvent } from '../../../../../messaging/wire/schemas/events.js';

const began = Date.parse('2026-12-20T10:00:00Z');
let count = 0;

function common(from: string, seconds: number) {
  count += 1;
  return {
    v: 1,
    event_src_id: from,
    event_id: `e${count}`,
    timestamp: new Date(began + seconds * 1_000).toISOString(),
  };
}

/** Builds a cluster event that the controller `from` published `seconds` after the start. */
const said = (seconds: number, from: string, eventType: string, fields: Partial<ClusterEvent> = {}): QuorateEvent => ({
  ...common(from, seconds),
  namespace: 'cluster',
  eventType,
  ...fields,
});

const about = (...ids: string[]) => ({ peers: ids.map((id) => ({ id })) });

const alarm = (seconds: number, from: string, code: string, state: 'raised' | 'ended'): AlertEvent => ({
  ...common(from, seconds),
  namespace: 'alert',
  alert_source_type: 'controller',
  alert_source_id: from,
  severity: 'error',
  message: `${from} has ${code}`,
  details: [],
  related_entities: {},
  alarm: { code, state },
});

const took = ({ startedAt, endedAt }: Incident): number | null => endedAt && (endedAt - startedAt) / 1_000;

test('a leader that was killed, the election and its return are one incident', (t) => {
  const events = [
    said(0.4, 'c3', 'leadership.gained', { leaderId: 'c3', term: 2 }),
    said(0.4, 'c3', 'writes.resumed', { leaderId: 'c3', previousLeaderId: 'c2', waitedMs: 400, handedOver: false }),
    said(1.5, 'c3', 'peer.disconnected', about('c2')),
    said(30, 'c2', 'controller.started', { ...about('c2'), downMs: 30_000 }),
    said(30.5, 'c3', 'peer.connected', about('c2')),
  ];
  const [incident, another] = incidentsOf(events.toReversed());
  t.is(another, undefined);
  t.like(incident, {
    title: 'leader lost',
    cause: 'c2 did not answer; c3 was elected; writes waited 0.4 s; c2 came back',
    writesWaitedMs: 400,
  });
  t.is(incident && took(incident), 30);
  t.deepEqual(
    incidentsOf(events.slice(0, 3)).map(({ title, endedAt }) => [title, endedAt]),
    [['c2 away', null]],
    'it lasts while the member is away',
  );
});

test('the absence of a member ends when it is elected, although no leader reports its return', (t) => {
  const [incident] = incidentsOf([
    said(1, 'c2', 'peer.disconnected', about('c3')),
    said(3, 'c2', 'quorum.lost'),
    said(6, 'c3', 'leadership.gained', { leaderId: 'c3', term: 3 }),
  ]);
  t.is(incident && took(incident), 5);
});

test('a leadership transfer is not an incident, and a member that was stopped is reported as stopped', (t) => {
  const handedOver = said(1, 'c1', 'writes.resumed', {
    leaderId: 'c1',
    previousLeaderId: 'c2',
    waitedMs: 12,
    handedOver: true,
  });
  t.deepEqual(incidentsOf([said(1, 'c2', 'leadership.lost'), handedOver]), []);
  const [stopped] = incidentsOf([
    said(0, 'c2', 'controller.stopped', about('c2')),
    handedOver,
    said(2, 'c1', 'peer.disconnected', about('c2')),
    said(60, 'c1', 'peer.connected', about('c2')),
  ]);
  t.like(stopped, { title: 'c2 away', cause: 'c2 was stopped; c2 came back', writesWaitedMs: null });
});

test('a loss of quorum is reported as an outage with the title "no leader"', (t) => {
  const [incident] = incidentsOf([
    said(0, 'c1', 'peer.disconnected', about('c2')),
    said(3, 'c1', 'leadership.lost'),
    said(3, 'c1', 'quorum.lost'),
    said(4, 'c1', 'state.is_leaderless'),
    said(20, 'c1', 'leadership.gained', { leaderId: 'c1' }),
    said(20, 'c1', 'writes.resumed', { leaderId: 'c1', previousLeaderId: 'c1', waitedMs: 17_000 }),
    said(21, 'c1', 'peer.connected', about('c2')),
  ]);
  t.like(incident, {
    title: 'no leader',
    cause: 'c2 did not answer; c1 lost its quorum; c1 was elected; writes waited 17 s; c2 came back',
    writesWaitedMs: 17_000,
  });
  t.true(incident && isOutage(incident));
  t.is(incident && took(incident), 21);
});

test('a member cut off from a working leader is reported as away, whichever of the two reports first', (t) => {
  for (const reportedAt of [0.9, 1.3]) {
    const [incident, another] = incidentsOf([
      said(reportedAt, 'c3', 'state.is_leaderless'),
      said(1.1, 'c1', 'peer.disconnected', about('c3')),
      said(180, 'c3', 'quorum.regained', { leaderId: 'c1' }),
      said(180.1, 'c1', 'peer.connected', about('c3')),
    ]);
    t.is(another, undefined);
    t.like(incident, { title: 'c3 away', cause: 'c3 did not answer; c3 had no leader; c3 came back' });
    t.is(incident && writesDuring(incident), 'went on');
    t.false(incident && isOutage(incident));
  }
});

test('a partitioned leader is not an outage: writes wait only for the election, however long it stays away', (t) => {
  const [incident] = incidentsOf([
    said(0.3, 'c2', 'leadership.gained', { leaderId: 'c2' }),
    said(0.3, 'c2', 'writes.resumed', { leaderId: 'c2', previousLeaderId: 'c1', waitedMs: 300 }),
    said(0.4, 'c1', 'quorum.lost'),
    said(1.3, 'c2', 'peer.disconnected', about('c1')),
    said(1.4, 'c1', 'state.is_leaderless'),
    said(180, 'c2', 'peer.connected', about('c1')),
  ]);
  t.like(incident, { title: 'leader lost', writesWaitedMs: 300 });
  t.false(incident && isOutage(incident));
});

test('several elections in one incident are summarised in one sentence, with the total time that writes waited', (t) => {
  const elected = (at: number, id: string, waitedMs: number) =>
    said(at, id, 'writes.resumed', { leaderId: id, previousLeaderId: 'c1', waitedMs });
  const [incident] = incidentsOf([elected(0, 'c2', 400), elected(5, 'c3', 1_200)]);
  t.is(incident?.cause, 'c1 did not answer; c2 and c3 were elected in turn; writes waited 1.6 s');
});

test('an incident in which all controllers were killed is reconstructed from their start events', (t) => {
  const [incident, another] = incidentsOf(
    ['c1', 'c2', 'c3'].map((id, at) => said(60 + at, id, 'controller.started', { ...about(id), downMs: 60_000 })),
  );
  t.is(another, undefined);
  t.like(incident, { title: '3 controllers away', cause: 'c1, c2 and c3 did not answer; c1, c2 and c3 came back' });
  t.is(incident && took(incident), 62);
});

test('a fault that comes much later is another incident, also while the first one lasts', (t) => {
  const found = incidentsOf([
    said(0, 'c1', 'peer.disconnected', about('c2')),
    alarm(3_600, 'c3', 'storage-full', 'raised'),
    alarm(3_700, 'c3', 'storage-full', 'ended'),
    said(9_000, 'c1', 'members.changed', about('c1', 'c3')),
  ]);
  t.deepEqual(
    found.map((each) => [each.title, took(each)]),
    [
      ['c3: storage-full', 100],
      ['c2 away', 9_000],
    ],
    'newest first; a member that was removed is missed no more',
  );
});

test('the long absence of a controller is not merged with an incident that occurred during it', (t) => {
  const found = incidentsOf([
    said(0, 'c1', 'peer.disconnected', about('c2')),
    said(600, 'c1', 'peer.disconnected', about('c3')),
    said(630, 'c1', 'peer.connected', about('c3')),
    said(1_800, 'c2', 'controller.started', { ...about('c2'), downMs: 1_800_000 }),
  ]);
  t.deepEqual(
    found.map((each) => [each.title, took(each)]),
    [
      ['c3 away', 30],
      ['c2 away', 1_800],
    ],
  );
});

test('the state of an operation comes from its field, and never from its message', (t) => {
  const count = (fields: Parameters<typeof said>[3]) =>
    incidentsOf([said(0, 'c1', 'operation.finished', fields)]).length;
  t.is(count({ operation: { id: 'op', state: 'failed' }, message: 'any wording' }), 1);
  t.is(count({ operation: { id: 'op', state: 'done' }, message: 'failed: any wording' }), 0);
});

test("an alarm's incident ends when its controller restarts, and a failed operation's incident ends at once", (t) => {
  const found = incidentsOf([
    alarm(0, 'c1', 'past-lost', 'raised'),
    said(100, 'c1', 'controller.started', { ...about('c1'), downMs: 500 }),
    said(500, 'c2', 'operation.finished', {
      operation: { id: 'op', state: 'failed' },
      message: 'failed: Remove c3',
    }),
  ]);
  t.deepEqual(
    found.map(({ title, cause, endedAt }) => [title, cause, endedAt === null]),
    [
      ['operation failed', 'operation failed: Remove c3', false],
      ['c1 away', 'c1 did not answer; c1 came back', false],
      ['c1: past-lost', 'c1 has past-lost', false],
    ],
  );
});

test('the incident of a leaderless member can end without an election', (t) => {
  const ends = [
    said(5, 'c3', 'quorum.regained', { leaderId: 'c1' }),
    said(5, 'c1', 'peer.connected', about('c3')),
    said(5, 'c1', 'members.changed', about('c1', 'c2')),
  ];
  for (const end of ends) t.deepEqual(incidentsOf([said(0, 'c3', 'state.is_leaderless'), end]).map(took), [5]);
});

test("the incident of a member's alarm ends when the member is removed", (t) => {
  const events = [alarm(0, 'c3', 'damaged', 'raised'), said(60, 'c1', 'member.removed', about('c3'))];
  t.deepEqual(incidentsOf(events).map(took), [60]);
});

test('an incident says that writes "may have stopped" if they were at risk and no wait was measured', (t) => {
  const writes = (...events: QuorateEvent[]) => incidentsOf(events).map(writesDuring).join();
  const started = (id: string) => said(60, id, 'controller.started', { ...about(id), downMs: 60_000 });
  t.is(writes(said(0, 'c3', 'state.is_leaderless')), 'may have stopped');
  t.is(writes(alarm(0, 'c1', 'writes-stalled', 'raised')), 'may have stopped');
  t.is(writes(started('c1'), started('c2')), 'may have stopped');
  t.is(writes(started('c1')), 'went on');
});

test('an outage of NATS is named as the cause, but only of troubles that began during it', (t) => {
  const election = [
    said(1, 'c1', 'quorum.lost'),
    said(21, 'c2', 'leadership.gained', { leaderId: 'c2', term: 2 }),
    said(21, 'c2', 'writes.resumed', { leaderId: 'c2', previousLeaderId: 'c1', waitedMs: 21_000 }),
  ];
  const back = (seconds: number, downMs: number, ...ids: string[]) =>
    ids.map((id) => said(seconds, id, 'nats.reconnected', { downMs }));
  const titles = (events: QuorateEvent[]) => incidentsOf(events).map(({ title }) => title);
  const outage = [...election, ...back(20, 20_000, 'c1', 'c2', 'c3')];
  t.deepEqual(titles(outage), ['NATS outage']);
  t.regex(incidentsOf(outage)[0]?.cause ?? '', /^c1, c2 and c3 lost their connections to NATS; /);
  t.deepEqual(titles(election), ['no leader']);
  t.deepEqual(titles([...election, ...back(-5, 100, 'c1', 'c2')]), ['no leader']);
  t.deepEqual(titles(back(20, 100, 'c1')), []);
  t.deepEqual(
    incidentsOf(back(20, 20_000, 'c1')).map((each) => [each.title, writesDuring(each)]),
    [['c1 lost NATS', 'may have stopped']],
  );
});

test('an outage of NATS that the leader outlasts is an incident, with the wait of the writes', (t) => {
  const outage = (downMs: number, ...others: QuorateEvent[]) =>
    incidentsOf([said(20, 'c1', 'nats.reconnected', { downMs, leaderId: 'c1' }), ...others]).map((each) => [
      each.title,
      writesDuring(each),
    ]);
  t.deepEqual(outage(100), []);
  t.deepEqual(outage(1_200, said(20, 'c2', 'nats.reconnected', { downMs: 1_300 })), [['NATS outage', 'waited 1.2 s']]);
  const replaced = said(17, 'c2', 'writes.resumed', { leaderId: 'c2', previousLeaderId: 'c1', waitedMs: 300 });
  t.deepEqual(outage(3_300, replaced), [['c1 lost NATS', 'waited 0.3 s']]);
});

test('the cause of repeated outages of NATS has their total wait, with and without an election', (t) => {
  const outlasted = [10, 20].map((seconds) =>
    said(seconds, 'c1', 'nats.reconnected', { downMs: 3_000, leaderId: 'c1' }),
  );
  t.regex(incidentsOf(outlasted)[0]?.cause ?? '', /; writes waited 6\.0 s$/);
  const elected = said(47, 'c2', 'writes.resumed', { leaderId: 'c2', previousLeaderId: 'c1', waitedMs: 22_000 });
  t.regex(incidentsOf([...outlasted, elected])[0]?.cause ?? '', /; writes waited 28 s$/);
});
