/**
 * A partial controller context for tests of a single component. A test provides only the fields that the component
 * uses.
 */
import { supportedVersions } from '../../messaging/wire/protocol.js';
import { subjectsOf } from '../../messaging/wire/subjects.js';
import type { Clock } from '../../node/member/clock.js';
import type { Context } from '../../node/server/context/index.js';
import { Signals } from '../../node/server/context/signals.js';
import { Log } from '../../node/server/log/index.js';
import { Alarms } from '../../node/server/publish/alarms.js';

/** A deep `Partial`. Functions keep their full type. */
export type Given<T> = T extends (...args: never[]) => unknown ? T : { readonly [Key in keyof T]?: Given<T[Key]> };

const ignore = (): void => undefined;

/** A clock whose timers never fire. */
export function clockAt(nowMs: () => number): Clock {
  return { now: nowMs, monotonicMs: nowMs, after: () => ignore, every: () => ignore };
}

/** By default the controller is `n1` of the cluster `test`, time stands still, and log lines and events are dropped. */
export function fakeContext(given: Given<Context> = {}): Context {
  const { cluster = 'test' } = given;
  const clock = (given.clock ?? clockAt(() => 0)) as Clock;
  const log = (given.log ?? new Log({ clock: clockAt(() => 0), level: 'error', write: ignore })) as Context['log'];
  const events = { alarm: ignore, cluster: ignore, ...given.events };
  const defaults: Given<Context> = {
    cluster,
    nodeId: 'n1',
    config: {},
    state: {},
    outage: { graceMs: 0 },
    protocol: supportedVersions,
    subjects: subjectsOf(cluster),
    clock,
    log,
    events,
    signals: new Signals(),
    alarms: new Alarms(clock, ignore, { log, events }),
  };
  return { ...defaults, ...given } as Context;
}
