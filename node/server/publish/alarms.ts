/**
 * The alarms in a controller's status. There is one alarm for each code and subject, and it stays until it is cleared.
 */

import type { LogFields } from '../../../messaging/util/log-line.js';
import type { Alarm } from '../../../messaging/wire/schemas/status.js';
import type { Clock } from '../../member/clock.js';
import type { FailureCode, WarningCode } from '../log/codes.js';
import type { Log } from '../log/index.js';
import type { EventPublisher } from './events.js';

/** Every alarm code; docs/reference/alarms.md gives the meaning and the remedy of each. */
export const alarmCodes = [
  'storage-full',
  'no-free-space',
  'disk-slow',
  'contents-nearly-full',
  'data-dir-lost',
  'cannot-open-files',
  'writes-stalled',
  'log-damaged',
  'past-lost',
  'voted-after-loss',
  'lost-writes',
  'earlier-cluster',
  'bootstrap-waiting',
  'routers-not-following',
  'router-differs',
  'damaged',
  'model-differs',
  'timeline-conflict',
  'history-lost',
  'foreign-cluster',
  'standing-aside',
  'id-in-use',
  'old-address',
  'bad-address',
  'gate-closed',
  'unsupported-version',
  'nats-max-payload',
  'nats-subscriptions',
  'credentials-expire',
  'revocations-missing',
  'leaf-certificate-expires',
  'unknown-operation',
  'sender-mismatch',
  'backup-failed',
  'backup-overdue',
] as const;
export type AlarmCode = (typeof alarmCodes)[number];

type LogCode = WarningCode | FailureCode;
type EventFields = NonNullable<Parameters<EventPublisher['cluster']>[1]>;

/**
 * An alarm that this controller raises. (Alarms received from other controllers may have newer codes.) An alarm with a
 * `summary` is logged with its `fields`, under `logCode` or else under its own code. Any other alarm is logged under
 * the code `alarm`.
 */
type RaisedAlarm = Omit<Alarm, 'since' | 'code'> & {
  /** A cluster event to publish with the alarm's message, when the alarm is raised or its message changes. */
  readonly event?: (EventFields & { readonly type: string }) | undefined;
  readonly fields?: LogFields;
} & (
    | { readonly code: AlarmCode; readonly logCode?: undefined; readonly summary?: undefined }
    | { readonly code: AlarmCode & LogCode; readonly logCode?: undefined; readonly summary: string }
    | { readonly code: AlarmCode; readonly logCode: LogCode; readonly summary: string }
  );

/** Where alarms are reported besides the status. */
export interface AlarmOutlets {
  readonly log: Pick<Log, 'warn' | 'coded'>;
  readonly events: Pick<EventPublisher, 'alarm' | 'cluster'>;
}

/** Maximum number of alarms in the status. An operator would not read more. */
const listedMax = 64;
/** Maximum number of active alarms. Further conditions are only logged. */
const alarmsMax = 1_000;

export class Alarms {
  readonly #alarms = new Map<string, Alarm>();
  readonly #clock: Clock;
  readonly #onChange: () => void;
  readonly #outlets: AlarmOutlets | undefined;

  constructor(clock: Clock, onChange: () => void, outlets?: AlarmOutlets) {
    this.#clock = clock;
    this.#onChange = onChange;
    this.#outlets = outlets;
  }

  /** Logs the condition, shows it in the status, and publishes an event. Raising it again with the same message only updates the remedy. */
  raise(key: string, alarm: RaisedAlarm): void {
    const { code, severity, message, remedy, event } = alarm;
    const held = this.#alarms.get(key);
    if (held?.message === message) {
      this.#alarms.set(key, { ...held, remedy });
      return;
    }
    const { log, events } = this.#outlets ?? {};
    const fields = { ...alarm.fields, remedy };
    if (alarm.logCode !== undefined) log?.coded(alarm.logCode, alarm.summary, fields);
    else if (alarm.summary !== undefined) log?.coded(alarm.code, alarm.summary, fields);
    else if (held === undefined) log?.warn('alarm', 'an alarm was raised', { alarm: code, found: message, remedy });
    if (held === undefined && this.#alarms.size >= alarmsMax) return;
    const raised = { code, severity, message, remedy, since: held?.since ?? this.#clock.now() };
    this.#alarms.set(key, raised);
    if (held === undefined) events?.alarm(raised, 'raised');
    if (event !== undefined) {
      const { type, ...about } = event;
      events?.cluster(type, { ...about, message });
    }
    this.#onChange();
  }

  clear(key: string): void {
    const held = this.#alarms.get(key);
    if (held === undefined) return;
    this.#alarms.delete(key);
    this.#outlets?.events.alarm(held, 'ended');
    this.#onChange();
  }

  /** The alarms for the status. If there are too many, the list still has at least one alarm of each code. */
  list(): readonly Alarm[] {
    const all = [...this.#alarms.values()];
    if (all.length <= listedMax) return all;
    const oneOfEach = new Map(all.map((alarm) => [alarm.code, alarm])).values();
    return [...new Set([...oneOfEach, ...all])].slice(0, listedMax);
  }
}
