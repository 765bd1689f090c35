/** The history of events survives kills, restarts and changes of leader. */
import test from 'ava';
import { readHistory, readIncidents } from '../../../messaging/rules/history/read.js';
import type { QuorateEvent } from '../../../messaging/wire/schemas/events.js';
import { startCluster } from '../../support/cluster.js';
import { eventually } from '../../support/wait.js';

const typeOf = (event: QuorateEvent): string => ('eventType' in event ? event.eventType : event.namespace);

const cluster = await startCluster();
test.after.always(() => cluster.end());

test.serial(
  "every member's event history keeps the election after a leader crash, even after all members restart",
  async (t) => {
    const began = Date.now();
    const killed = await cluster.leader();
    await cluster.kill(killed);
    const next = await cluster.leader();
    await cluster.api.request('model.create', { kind: 'service', name: 'web' });
    const recorded = (type: string) =>
      eventually(
        async () => {
          const { events } = await readHistory(cluster.api, { since: began, kinds: ['member'] }, 100);
          return events.some((event) => typeOf(event) === type);
        },
        { what: `the event ${type}` },
      );
    await recorded('peer.disconnected');
    await cluster.restart(killed);
    await cluster.settles();

    await recorded('peer.connected');
    // The member that was down must also have the events that it missed.
    const elected = async (node: string) => {
      const { events } = await cluster.api.request('history.list', { since: began, kinds: ['election'] }, { node });
      return events.find((event) => event.namespace === 'cluster' && event.eventType === 'writes.resumed');
    };
    const heard = await eventually(() => elected(killed), { what: 'the killed one to learn of the election' });
    t.like(heard, { leaderId: next, previousLeaderId: killed });
    const [incident] = (await readIncidents(cluster.api, { since: began })).incidents;
    t.regex(
      incident?.cause ?? '',
      new RegExp(`^${killed} did not answer; ${next} was elected; writes waited .* s`, 'u'),
    );

    const ids = [...cluster.statuses().keys()];
    await Promise.all(ids.map((id) => cluster.kill(id)));
    await Promise.all(ids.map((id) => cluster.restart(id)));
    await cluster.settles();
    for (const id of ids)
      t.deepEqual(await eventually(() => elected(id), { what: 'the election' }), heard, `${id} remembers`);
    const { events } = await readHistory(cluster.api, { since: began, limit: 2 }, 1_000);
    const keys = events.map((event) => `${event.event_id} ${event.timestamp}`);
    t.is(new Set(keys).size, keys.length, 'each event once, over all pages');
    const times = events.map(({ timestamp }) => timestamp);
    t.deepEqual(times, [...times].sort().reverse(), 'newest first');
    for (const type of ['peer.disconnected', 'peer.connected', 'leadership.gained', 'created'])
      t.true(events.map(typeOf).includes(type), type);
  },
);

test.serial('every incident ends once all members are back, whichever member leads by then', async (t) => {
  const since = Date.now();
  const incidentsNow = async () =>
    (await readIncidents(cluster.api, { since: 0 })).incidents.filter(({ endedAt }) => (endedAt ?? since) >= since);
  const [first = '', second = ''] = await cluster.followers();
  const heard = new Set<string>();
  cluster.api.watchEvents((event) => heard.add(typeOf(event)), 'cluster.>');
  await cluster.connection.flush();
  cluster.pause(first);
  await eventually(() => heard.has('peer.disconnected'), { what: 'the leader to miss a follower' });
  cluster.pause(second);
  await eventually(() => heard.has('state.is_leaderless'), { what: 'the leader to have stepped down' });
  for (const id of [first, second]) cluster.resume(id);
  let incidents: Awaited<ReturnType<typeof incidentsNow>> = [];
  await eventually(
    async () => {
      incidents = await incidentsNow();
      return (
        incidents.some(({ cause }) => cause.includes('writes waited')) && incidents.every(({ endedAt }) => endedAt)
      );
    },
    { what: 'the incident to end', show: () => incidents.map(({ cause, endedAt }) => ({ cause, endedAt })) },
  );
  t.regex(incidents.map(({ cause }) => cause).join(), /came back/);
});
