/**
 * Groups events into incidents. Pure, so that the console, the command line and the support bundle report the same
 * incidents.
 *
 * Each event opens or closes *troubles*. A trouble is a single problem, such as a missing leader, an unreachable
 * member, an alarm or a failed operation. An incident consists of troubles that are close together in time, and lasts
 * until all of them have ended. A new trouble joins an incident that had activity shortly before, or else begins a new
 * incident.
 */

import { eventKeyOf } from '../../wire/history-kinds.js';
import type { AlertEvent, ClusterEvent, QuorateEvent } from '../../wire/schemas/events.js';
import { type Clause, describeCause, inSeconds } from './incident-cause.js';

export { inSeconds } from './incident-cause.js';

export interface Incident {
  /** A stable id. It is the same for any range of the history that includes the beginning of the incident. */
  readonly id: string;
  /** For example, `leader lost` or `ctrl2 away`. */
  readonly title: string;
  /** Set if the incident lasted much longer than what its title names, as in `leader lost for 4 s, ctrl2 away`. */
  readonly longTitle?: string;
  /** The chain of causes, in words. */
  readonly cause: string;
  /** Milliseconds since 1970. */
  readonly startedAt: number;
  /** Null while the incident is ongoing. */
  readonly endedAt: number | null;
  /** How long writes waited for a leader; null if no leader has measured a wait. */
  readonly writesWaitedMs: number | null;
  /** Oldest first. */
  readonly events: readonly QuorateEvent[];
}

/** Troubles that follow each other within this time belong together. */
const togetherMs = 10_000;
const noticedAfterMs = 1_000;

interface Trouble {
  /** While this trouble lasts, another trouble with the same key counts as a repetition. */
  readonly key: string;
  readonly title: string;
  /** The trouble with the highest weight gives the incident its title. */
  readonly weight: number;
  readonly startedAt: number;
  endedAt: number | null;
  /** The trouble's contribution to the cause of the incident. */
  readonly clauses: Clause[];
  /** For a missing leader, the members that reported having no leader. */
  readonly witnesses?: Set<string>;
}

interface Group {
  readonly troubles: Trouble[];
  readonly events: Set<QuorateEvent>;
  /** The times at which the group's troubles began and ended. */
  readonly moments: number[];
  writesWaitedMs: number | null;
}

/** Groups the events, which may be in any order. Returns the newest incident first. */
export function incidentsOf(events: readonly QuorateEvent[]): readonly Incident[] {
  const groups = new Groups();
  const timed = events.map((event) => ({ event, at: Date.parse(event.timestamp) }));
  for (const { event, at } of timed.sort((a, b) => a.at - b.at)) {
    if (event.namespace === 'cluster') readClusterEvent(groups, event, at);
    if (event.namespace === 'alert') readAlarm(groups, event, at);
  }
  for (const group of groups.all) addWaitsForNats(group);
  return groups.all
    .filter(({ troubles, writesWaitedMs }) => !troubles.every(isBriefDisconnect) || writesWaitedMs !== null)
    .map(asIncident)
    .sort((a, b) => b.startedAt - a.startedAt);
}

class Groups {
  readonly all: Group[] = [];
  /** For each controller, the time of its last clean shutdown, which explains why it is unreachable. */
  readonly stoppedAt = new Map<string, number>();

  open(event: QuorateEvent, at: number, given: Omit<Trouble, 'endedAt'>): Trouble {
    const held = this.find(given.key);
    if (held !== undefined) {
      this.#note(held.group, event, at);
      return held.trouble;
    }
    const trouble = { ...given, endedAt: null };
    const group = this.#near(given.startedAt) ?? this.#begin();
    group.moments.push(given.startedAt);
    group.troubles.push(trouble);
    this.#note(group, event, at);
    return trouble;
  }

  /** Ends the trouble with this key; does nothing if there is none. */
  close(event: QuorateEvent, at: number, key: string, ...clauses: Clause[]): void {
    const held = this.find(key);
    if (held === undefined) {
      // The trouble has already ended, but several events can report the same end. Add this one to the incident too.
      const group = this.#near(at);
      if (group?.troubles.some((each) => each.key === key) === true) group.events.add(event);
      return;
    }
    held.trouble.endedAt = at;
    held.trouble.clauses.push(...clauses);
    this.#note(held.group, event, at);
  }

  find(key: string): { readonly group: Group; readonly trouble: Trouble } | undefined {
    for (const group of this.all) {
      const trouble = group.troubles.find((each) => each.key === key && each.endedAt === null);
      if (trouble !== undefined) return { group, trouble };
    }
    return undefined;
  }

  keys(): readonly string[] {
    return this.all.flatMap(({ troubles }) => troubles.flatMap((each) => (each.endedAt === null ? [each.key] : [])));
  }

  /** The newest group in which a trouble began or ended close to the given time. */
  #near(at: number): Group | undefined {
    return this.all.findLast(({ moments }) => moments.some((moment) => Math.abs(at - moment) <= togetherMs));
  }

  #begin(): Group {
    const group = { troubles: [], events: new Set<QuorateEvent>(), moments: [], writesWaitedMs: null };
    this.all.push(group);
    return group;
  }

  #note(group: Group, event: QuorateEvent, at: number): void {
    group.events.add(event);
    group.moments.push(at);
  }
}

const noLeader = 'leader';
const away = (id: string): string => `away ${id}`;

function readClusterEvent(groups: Groups, event: ClusterEvent, at: number): void {
  const ids = event.peers?.map(({ id }) => id) ?? [];
  switch (event.eventType) {
    case 'controller.stopped':
      for (const id of ids) groups.stoppedAt.set(id, at);
      return;
    case 'peer.disconnected':
      for (const id of ids) {
        openAway(groups, event, at, id, at);
        dismissWitness(groups, id);
      }
      return;
    case 'controller.started':
      for (const id of ids) readStart(groups, event, at, id);
      return;
    case 'nats.reconnected':
      return readReconnect(groups, event, at);
    case 'peer.connected':
      for (const id of ids) groups.close(event, at, away(id), [id, 'returned', at]);
      // Only a leader publishes this event, so end any `no leader` trouble. The member that opened it may have
      // restarted, and would then never report its end.
      groups.close(event, at, noLeader);
      return;
    case 'member.removed':
    case 'cluster.recovered':
      for (const id of ids) {
        groups.close(event, at, away(id), [id, 'removed', at]);
        endAlarms(groups, event, at, id);
      }
      return;
    case 'quorum.regained':
      // No `leadership.gained` follows if the leader only paused, or if just one member lost contact with it.
      groups.close(event, at, noLeader, [event.leaderId ?? 'the leader', 'reachable', at]);
      return;
    case 'members.changed':
      groups.close(event, at, noLeader);
      // A removed member no longer counts as unreachable.
      for (const key of groups.keys())
        if (key.startsWith(away('')) && !ids.some((id) => key === away(id))) groups.close(event, at, key);
      return;
    case 'quorum.lost':
    case 'state.is_leaderless':
      return readLeaderless(groups, event, at);
    case 'writes.resumed':
      return readResumed(groups, event, at);
    case 'leadership.gained': {
      const leader = event.leaderId ?? event.event_src_id;
      // A leader publishes `peer.connected` for every member except itself, so its own absence ends here.
      groups.close(event, at, away(leader), [leader, 'returned', at]);
      groups.close(event, at, noLeader, [leader, 'elected', at]);
      return;
    }
    case 'operation.finished':
      if (event.operation?.state === 'failed')
        readFailure(groups, event, at, 'operation', `operation ${event.message ?? 'failed'}`);
      return;
    case 'rollout.failed':
      return readFailure(groups, event, at, 'rollout', event.message ?? 'rollout failed');
  }
}

/**
 * Handles a member's report that it has no leader. If a leader has reported that member as unreachable, the member is
 * merely cut off, and the cluster still has a leader.
 */
function readLeaderless(groups: Groups, event: ClusterEvent, at: number): void {
  const { event_src_id: id, eventType } = event;
  const fact = eventType === 'quorum.lost' ? 'lost-quorum' : 'leaderless';
  const absence = eventType === 'quorum.lost' ? undefined : groups.find(away(id));
  if (absence !== undefined) {
    absence.group.events.add(event);
    absence.trouble.clauses.push([id, fact, at]);
    return;
  }
  const clauses: Clause[] = [[id, fact, at]];
  const trouble = {
    key: noLeader,
    title: 'no leader',
    weight: 4,
    startedAt: at,
    clauses,
    witnesses: new Set<string>(),
  };
  groups.open(event, at, trouble).witnesses?.add(id);
}

/**
 * Withdraws a member's report that it has no leader, after a leader has reported that member as unreachable. This is
 * the case of `readLeaderless` with the two events in the opposite order.
 */
function dismissWitness(groups: Groups, id: string): void {
  const held = groups.find(noLeader);
  const witnesses = held?.trouble.witnesses;
  if (held === undefined || witnesses?.delete(id) !== true || witnesses.size > 0) return;
  held.group.troubles.splice(held.group.troubles.indexOf(held.trouble), 1);
  groups.find(away(id))?.trouble.clauses.push(...held.trouble.clauses);
}

/**
 * Handles the start of a controller. The start proves that the controller was down, even if there was no leader to
 * report that.
 */
function readStart(groups: Groups, event: ClusterEvent, at: number, id: string): void {
  if (groups.find(away(id)) === undefined && event.downMs !== undefined)
    openAway(groups, event, at, id, at - event.downMs);
  groups.close(event, at, away(id), [id, 'returned', at]);
  endAlarms(groups, event, at, id);
}

const withoutNats = (id: string): string => `nats ${id}`;
const isDisconnect = ({ key }: Trouble): boolean => key.startsWith(withoutNats(''));

/** A quick change to another NATS server can explain an incident, but is not one itself. */
function isBriefDisconnect(trouble: Trouble): boolean {
  return isDisconnect(trouble) && (trouble.endedAt ?? 0) - trouble.startedAt < outageMs;
}

/** Adds the time that writes waited for a leader that lost NATS and stayed in office. */
function addWaitsForNats(group: Group): void {
  const events = [...group.events].filter((event) => event.namespace === 'cluster');
  const elections = events.flatMap((each) => (each.eventType === 'writes.resumed' ? Date.parse(each.timestamp) : []));
  for (const { eventType, leaderId, downMs = 0, timestamp } of events) {
    if (eventType !== 'nats.reconnected' || !leaderId || downMs < noticedAfterMs / 2) continue;
    const at = Date.parse(timestamp);
    // A leader does not know yet whether it has been replaced. Its successor has then measured the wait.
    if (elections.some((resumedAt) => resumedAt >= at - downMs && resumedAt <= at + outageMs)) continue;
    group.writesWaitedMs = (group.writesWaitedMs ?? 0) + downMs;
    group.troubles[0]?.clauses.push(['writes', 'waited', at]);
  }
}

/** A controller can report a lost connection only afterwards, so the trouble begins and ends with one event. */
function readReconnect(groups: Groups, event: ClusterEvent, at: number): void {
  const { event_src_id: id, downMs = 0 } = event;
  const startedAt = at - downMs;
  // The others date the silence from the last message, so the clause is dated earlier to precede its effects.
  const clauses: Clause[] = [[id, 'disconnected', startedAt - 2 * noticedAfterMs]];
  groups.open(event, at, { key: withoutNats(id), title: `${id} lost NATS`, weight: 0, startedAt, clauses });
  groups.close(event, at, withoutNats(id));
}

/** The title of an incident whose first trouble began while NATS was lost; undefined for any other incident. */
function natsTitle(troubles: readonly Trouble[]): string | undefined {
  const effectAt = Math.min(...troubles.filter((each) => !isDisconnect(each)).map(({ startedAt }) => startedAt));
  const explains = ({ startedAt, endedAt }: Trouble): boolean =>
    !Number.isFinite(effectAt) || (startedAt - outageMs <= effectAt && effectAt <= (endedAt ?? 0) + noticedAfterMs);
  const titles = new Set(troubles.filter((each) => isDisconnect(each) && explains(each)).map(({ title }) => title));
  return titles.size > 1 ? 'NATS outage' : [...titles][0];
}

/** Ends all alarms of a controller, because it has restarted or was removed. */
function endAlarms(groups: Groups, event: ClusterEvent, at: number, id: string): void {
  for (const key of groups.keys()) if (key.startsWith(alarmOf(id, ''))) groups.close(event, at, key);
}

function openAway(groups: Groups, event: ClusterEvent, at: number, id: string, since: number): void {
  const stoppedAt = groups.stoppedAt.get(id);
  const wasStopped = stoppedAt !== undefined && since - stoppedAt <= togetherMs;
  const startedAt = wasStopped ? Math.min(stoppedAt, since) : since;
  // A leader reports a member as disconnected only after a second of silence, so the silence began that much earlier.
  const silentSince = event.eventType === 'peer.disconnected' && !wasStopped ? since - noticedAfterMs : startedAt;
  groups.open(event, at, {
    key: away(id),
    title: `${id} away`,
    weight: 2,
    startedAt,
    clauses: [[id, wasStopped ? 'stopped' : 'silent', silentSince]],
  });
}

function readResumed(groups: Groups, event: ClusterEvent, at: number): void {
  const { leaderId, previousLeaderId, waitedMs = 0 } = event;
  const leader = leaderId ?? event.event_src_id;
  // A leadership transfer is planned, and does not disturb clients, so it is not a trouble.
  if (event.handedOver === true) return;
  const clauses: Clause[] =
    previousLeaderId === undefined
      ? []
      : [[previousLeaderId, previousLeaderId === leader ? 'deposed' : 'silent', at - waitedMs]];
  const held =
    recentElection(groups, at) ??
    groups.open(event, at, {
      key: noLeader,
      title: 'leader lost',
      weight: 3,
      startedAt: at - waitedMs,
      clauses,
    });
  if (!held.clauses.some(([subject, fact]) => subject === leader && fact === 'elected'))
    held.clauses.push([leader, 'elected', at]);
  held.clauses.push(['writes', 'waited', at]);
  held.endedAt ??= at;
  const group = groups.all.find(({ troubles }) => troubles.includes(held));
  if (group === undefined) return;
  group.events.add(event);
  group.writesWaitedMs = (group.writesWaitedMs ?? 0) + waitedMs;
}

/** Finds the `no leader` trouble that is still open, or that an election has just ended. */
function recentElection(groups: Groups, at: number): Trouble | undefined {
  return groups.all
    .flatMap(({ troubles }) => troubles)
    .findLast(({ key, endedAt }) => key === noLeader && (endedAt === null || at - endedAt <= 1_000));
}

const alarmOf = (id: string, code: string): string => `alarm ${id} ${code}`;

function readAlarm(groups: Groups, event: AlertEvent, at: number): void {
  const { alarm, alert_source_id: id } = event;
  if (alarm === undefined) return;
  const key = alarmOf(id, alarm.code);
  if (alarm.state === 'ended') return groups.close(event, at, key);
  groups.open(event, at, {
    key,
    title: `${id}: ${alarm.code}`,
    weight: event.severity === 'error' ? 5 : 1,
    startedAt: at,
    clauses: [[event.message, 'message', at]],
  });
}

function readFailure(groups: Groups, event: ClusterEvent, at: number, what: string, cause: string): void {
  const key = `${what} ${event.operation?.id ?? eventKeyOf(event)}`;
  groups.open(event, at, {
    key,
    title: `${what} failed`,
    weight: 2,
    startedAt: at,
    clauses: [[cause, 'message', at]],
  });
  groups.close(event, at, key);
}

function spanMs(troubles: readonly Trouble[]): number {
  return (
    Math.max(...troubles.map(({ endedAt }) => endedAt ?? 0)) - Math.min(...troubles.map(({ startedAt }) => startedAt))
  );
}

function asIncident({ troubles, events, writesWaitedMs }: Group): Incident {
  const [first] = events;
  // An ongoing incident is named after a trouble that has not ended.
  const ongoing = troubles.filter(({ endedAt }) => endedAt === null);
  const named = ongoing.length > 0 ? ongoing : troubles;
  const heaviest = named.reduce((a, b) => (b.weight > a.weight ? b : a));
  const gone = new Set(named.flatMap(({ key }) => (key.startsWith(away('')) ? [key] : [])));
  const title = gone.size > 1 && gone.has(heaviest.key) ? `${gone.size} controllers away` : heaviest.title;
  const ends = troubles.map(({ endedAt }) => endedAt);
  const ofNats = ongoing.length > 0 ? undefined : natsTitle(troubles);
  const titled = troubles.filter((each) =>
    ofNats === undefined ? each.weight === heaviest.weight : isDisconnect(each),
  );
  const longest = troubles.filter((each) => !titled.includes(each)).sort((a, b) => spanMs([b]) - spanMs([a]))[0];
  const isLonger = ongoing.length === 0 && spanMs(troubles) > 2 * spanMs(titled) + outageMs;
  const titledMs =
    ofNats === undefined && heaviest.key === noLeader ? (writesWaitedMs ?? spanMs(titled)) : spanMs(titled);
  const lasted = titledMs === 0 ? '' : ` for ${inSeconds(titledMs)}`;
  return {
    id: first === undefined ? '' : eventKeyOf(first),
    title: ofNats ?? title,
    ...(isLonger && { longTitle: `${ofNats ?? title}${lasted}, ${longest?.title}` }),
    cause: describeCause(
      troubles.flatMap(({ clauses }) => clauses),
      writesWaitedMs ?? 0,
    ),
    startedAt: Math.min(...troubles.map(({ startedAt }) => startedAt)),
    endedAt: ends.includes(null) ? null : Math.max(...ends.map((each) => each ?? 0)),
    writesWaitedMs,
    events: [...events],
  };
}

const threatsToWrites: ReadonlySet<string> = new Set([
  'quorum.lost',
  'state.is_leaderless',
  'nats.reconnected',
  'writes-stalled',
  'storage-full',
]);

/**
 * Describes the incident's effect on writes, as the end of the sentence "writes …". Only a new or reconnected leader
 * measures a wait, so a missing value does not prove that writes continued.
 */
export function writesDuring({ writesWaitedMs, events }: Incident): string {
  if (writesWaitedMs !== null) return `waited ${inSeconds(writesWaitedMs)}`;
  return mayHaveStoppedWrites(events) ? 'may have stopped' : 'went on';
}

function mayHaveStoppedWrites(events: readonly QuorateEvent[]): boolean {
  const cutOff = events.flatMap((event) =>
    event.namespace === 'cluster' && event.eventType === 'peer.disconnected' ? (event.peers ?? []) : [],
  );
  const kinds = events.map((event) => {
    if (event.namespace === 'alert') return event.alarm?.code ?? '';
    if (event.namespace !== 'cluster') return '';
    if (event.eventType === 'nats.reconnected' && (event.downMs ?? 0) < outageMs) return '';
    const isCutOff =
      ['state.is_leaderless', 'nats.reconnected'].includes(event.eventType) &&
      cutOff.some(({ id }) => id === event.event_src_id);
    return isCutOff ? '' : event.eventType;
  });
  const starts = kinds.filter((kind) => kind === 'controller.started').length;
  return starts > 1 || kinds.some((kind) => threatsToWrites.has(kind));
}

/**
 * Writes that wait this long count as an outage. A normal leader change is shorter, and clients hide it by retrying.
 */
const outageMs = 2_000;

/** Whether the whole cluster accepted no writes for longer than an election takes. Such an incident is an error, not a warning. */
export function isOutage({ writesWaitedMs, events }: Incident): boolean {
  return writesWaitedMs === null ? mayHaveStoppedWrites(events) : writesWaitedMs >= outageMs;
}
