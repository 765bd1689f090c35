/**
 * Descriptions of the counters that controllers and routers report, because the counter names are not self-explanatory.
 */
const controllerCounters: Readonly<Record<string, string>> = {
  committed: 'log entries committed and applied',
  elections: 'elections started',
  events: 'events published',
  leaderChanges: 'changes of leader noticed',
  proposals: 'changes proposed here',
  raftDropped: 'Raft messages dropped: damaged, stray or too many',
  raftReceived: 'Raft messages received',
  raftSent: 'Raft messages sent',
  reads: 'reads confirmed by a quorum',
  rejectedSender: 'messages rejected: the sender used a wrong name',
  requests: 'API requests received',
  requestsRefused: 'API requests refused',
  snapshotsInstalled: 'snapshots installed from a leader',
  syncs: 'disk syncs',
  turns: 'rounds of the main loop',
};

const routerCounters: Readonly<Record<string, string>> = {
  alertsDropped: 'alerts dropped: too many were waiting',
  badReplies: 'invalid replies from controllers, each followed by a full reload',
  bufferOverflows: 'times that too many changes were waiting',
  changesFetched: 'missed changes fetched later',
  conflicts: 'changes refused: from a conflicting timeline',
  continuations: 'migrations and restores followed without a reload',
  duplicates: 'changes ignored: received before',
  endpointsAccepted: 'lists of controllers accepted',
  endpointsRefused: 'lists of controllers refused as invalid',
  events: 'changes applied as they happened',
  gaps: 'times that a change was missed',
  handlerErrors: 'errors in the handlers of the router',
  hellos: 'times that it introduced itself to a controller',
  hellosRefused: 'times that a controller refused it',
  pageRestarts: 'reloads started again: the model had changed',
  resyncs: 'full reloads of the model',
  staleEvents: 'changes ignored: from an older timeline',
  syncRetries: 'retries of a fetch',
  targetsGivenUp: 'announced changes that no controller had',
  undecodable: 'messages that it could not read',
};

export interface CounterText {
  readonly count: number;
  readonly text: string;
  /** Whether the counter counts rejections, losses or errors, and is above 0. */
  readonly isTrouble: boolean;
}

const troubling = /refused|error|dropped|givenup|undecodable|overflow|conflict|badrepl|rejected/iu;

/**
 * Describes the counters, with those that indicate problems first. Unknown counters of newer versions are shown by
 * name.
 */
export function countersInWords(
  counters: Readonly<Record<string, number>>,
  of: 'controller' | 'router',
): readonly CounterText[] {
  const known = of === 'controller' ? controllerCounters : routerCounters;
  return Object.entries(counters)
    .map(([name, count]) => ({
      count,
      text: known[name] ?? name.replaceAll(/(?<=[a-z])(?=[A-Z])/gu, ' ').toLowerCase(),
      isTrouble: count > 0 && troubling.test(name),
    }))
    .sort((a, b) => Number(b.isTrouble) - Number(a.isTrouble) || (a.text < b.text ? -1 : 1));
}
