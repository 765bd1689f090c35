/** Alarms shown in the status: one for each code and subject, until it is cleared. */
import type { Alarm } from '../../../messaging/schemas/status.js';
import type { Clock } from '../../cluster/clock.js';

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
/** An alarm raised by this controller. Alarms heard from others may have newer codes. */
type RaisedAlarm = Omit<Alarm, 'since' | 'code'> & { readonly code: AlarmCode };

/** Bound on alarms; nobody would read more. */
const alarmsMax = 64;

export class Alarms {
  readonly #alarms = new Map<string, Alarm>();
  readonly #clock: Clock;
  readonly #onChange: () => void;
  readonly #tell: (alarm: Alarm, state: 'raised' | 'ended') => void;

  /** `tell` is called when an alarm begins and when it ends. */
  constructor(clock: Clock, onChange: () => void, tell: (alarm: Alarm, state: 'raised' | 'ended') => void = () => {}) {
    this.#clock = clock;
    this.#onChange = onChange;
    this.#tell = tell;
  }

  raise(key: string, alarm: RaisedAlarm): void {
    const held = this.#alarms.get(key);
    if (held?.message === alarm.message || (held === undefined && this.#alarms.size >= alarmsMax)) return;
    const raised = { ...alarm, since: held?.since ?? this.#clock.now() };
    this.#alarms.set(key, raised);
    if (held === undefined) this.#tell(raised, 'raised');
    this.#onChange();
  }

  clear(key: string): void {
    const held = this.#alarms.get(key);
    if (held === undefined) return;
    this.#alarms.delete(key);
    this.#tell(held, 'ended');
    this.#onChange();
  }

  list(): readonly Alarm[] {
    return [...this.#alarms.values()];
  }
}
