/**
 * Detects messages in which the sender differs from the sender in the subject. This cannot happen if NATS permissions
 * bind names to subjects, so it means that a client uses the name of another client, or that two clients share a name.
 * Also reports a second process with this controller's id, because the other controllers would treat the two as one.
 */
import type { NodeStatus } from '../../../../messaging/wire/schemas/status.js';
import type { Context } from '../../context/index.js';

/** The alarm stays raised for this long after the last mismatched message. */
const alarmMs = 10 * 60_000;
const code = 'sender-mismatch';
/** The second process is considered gone if its status, which it publishes every second, is missing for this long. */
const twinGoneMs = 10_000;
const twinRemedy =
  'Stop the one that is blank or has the older data. To use its machine under another id: make its directory blank if it is not (`quorate reset --data-dir DIR`), start it with a new --id, and join it.';

export class SenderWatch {
  readonly #context: Context;
  #stopTimer: (() => void) | undefined;
  #stopTwinTimer: (() => void) | undefined;
  rejected = 0;

  constructor(context: Context) {
    this.#context = context;
  }

  /** Reports a mismatch. `claimed` is the sender in the message, and `bound` is the sender in the subject. */
  mismatch(what: string, claimed: string, bound: string): void {
    const { clock, alarms } = this.#context;
    this.rejected += 1;
    const inContent = shown(claimed);
    const onSubject = shown(bound);
    alarms.raise(code, {
      code,
      summary: 'the sender in a message differs from the sender in its subject; the message was dropped',
      fields: { what, claimed: inContent, bound: onSubject },
      severity: 'warning',
      message: `${what} in the name of ${inContent} came from ${onSubject}, and was ignored`,
      remedy: 'Find out which client uses that id. To prevent this, use keys and permissions: `quorate auth init`.',
    });
    this.#stopTimer?.();
    this.#stopTimer = clock.after(alarmMs, () => alarms.clear(code));
  }

  /** Reports that another process has published a status with this controller's id. */
  twin({ node, startedAt, clusterId }: NodeStatus, remedy = twinRemedy): void {
    const { clock, alarms } = this.#context;
    alarms.raise('id-in-use', {
      code: 'id-in-use',
      severity: 'error',
      message: `another controller has also been running as ${node} since ${new Date(startedAt).toISOString()} (cluster id ${clusterId ?? 'none yet'}): either of them may answer`,
      remedy,
    });
    this.#stopTwinTimer?.();
    this.#stopTwinTimer = clock.after(twinGoneMs, () => alarms.clear('id-in-use'));
  }

  stop(): void {
    this.#stopTwinTimer?.();
    this.#stopTimer?.();
  }
}

const shownMax = 64;

function shown(name: string): string {
  return name.slice(0, shownMax);
}
