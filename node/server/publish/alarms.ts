/**
 * The alarms in a controller's status. There is one alarm for each code and subject, and it stays until it is cleared.
 */
import type { Alarm } from '../../../messaging/schemas/status.js';
import type { LogFields } from '../../../messaging/text/log-line.js';
import type { Clock } from '../../member/clock.js';
import type { FailureCode, WarningCode } from '../log/codes.js';
import type { Log } from '../log/index.js';
import type { EventPublisher } from './events.js';

/** Every alarm code; docs/operations.md gives the meaning and the remedy of each. */
export const alarmCodes = [
  'storage-full',
  'disk-slow',
  'data-dir-lost',
  'cannot-open-files',
  'writes-stalled',
  'log-damaged',
  'past-lost',
  'voted-after-loss',
  'earlier-cluster',
  'routers-not-following',
  'router-differs',
  'damaged',
  'model-differs',
  'timeline-conflict',
  'history-lost',
  'foreign-cluster',
  'standing-aside',
  'id-in-use',
  'lost-log',
  'unsupported-version',
  'nats-max-payload',
  'nats-subscriptions',
  'credentials-expire',
  'unknown-operation',
  'sender-mismatch',
  'backup-failed',
  'backup-overdue',
] as const;
export type AlarmCode = (typeof alarmCodes)[number];

/**
 * An alarm that this controller raises. (Alarms received from other controllers may have newer codes.) If the alarm's
 * code is also a log code, the alarm can be logged under that code with `summary` and `fields`. Any other alarm is
 * logged under the code `alarm`.
 */
type RaisedAlarm = Omit<Alarm, 'since' | 'code'> & {
  /**
   * A cluster event to publish with the alarm's message, in addition to the alert, when the alarm is first raised.
   * `about` is the id of a controller.
   */
  readonly event?: { readonly type: string; readonly about: string } | undefined;
} & (
    | { readonly code: AlarmCode; readonly summary?: undefined; readonly fields?: undefined }
    | { readonly code: AlarmCode & (WarningCode | FailureCode); readonly summary: string; readonly fields?: LogFields }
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

  /** Logs the condition, shows it in the status, and publishes an event. Raising it again with the same message does nothing. */
  raise(key: string, alarm: RaisedAlarm): void {
    const { code, severity, message, remedy, event } = alarm;
    const held = this.#alarms.get(key);
    if (held?.message === message) return;
    const { log, events } = this.#outlets ?? {};
    if (alarm.summary !== undefined) log?.coded(alarm.code, alarm.summary, { ...alarm.fields, remedy });
    else if (held === undefined) log?.warn('alarm', 'an alarm was raised', { alarm: code, found: message, remedy });
    if (held === undefined && this.#alarms.size >= alarmsMax) return;
    const raised = { code, severity, message, remedy, since: held?.since ?? this.#clock.now() };
    this.#alarms.set(key, raised);
    if (held === undefined) events?.alarm(raised, 'raised');
    if (held === undefined && event !== undefined)
      events?.cluster(event.type, { peers: [{ id: event.about }], message });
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
