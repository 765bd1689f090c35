import type { RouterCounter } from './router-state.js';

export type RouterCounters = Readonly<Record<RouterCounter | 'handlerErrors', number>>;

export function emptyCounters(): Record<RouterCounter | 'handlerErrors', number> {
  return {
    events: 0,
    duplicates: 0,
    gaps: 0,
    staleEvents: 0,
    conflicts: 0,
    bufferOverflows: 0,
    changesFetched: 0,
    resyncs: 0,
    continuations: 0,
    pageRestarts: 0,
    syncRetries: 0,
    targetsGivenUp: 0,
    badReplies: 0,
    hellos: 0,
    hellosRefused: 0,
    endpointsAccepted: 0,
    endpointsRefused: 0,
    alertsDropped: 0,
    undecodable: 0,
    handlerErrors: 0,
  };
}
