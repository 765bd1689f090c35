/** Finds the JetStream streams that record requests, by their acknowledgements. This needs no access to JetStream's API. */
import type { NatsConnection } from '../../../messaging/nats/connection.js';
import { acknowledgingStream } from '../../../messaging/nats/requests/request.js';
import { subjectToken } from '../../../messaging/wire/subjects.js';

/** The groups of subjects that carry requests. A stream of events or statuses does no harm. */
const requestGroups = ['api', 'peer', 'router'];
const storeMaxMs = 500;

/** @param subjects subjects that the role may publish on, and that address nobody */
export async function recordingStreams(
  connection: NatsConnection,
  subjects: readonly string[],
  roundTripMs: number,
): Promise<readonly string[]> {
  const streams = new Set<string>();
  // With `noMux`, no subscription is left that would count towards the limit.
  const options = { timeout: storeMaxMs + 2 * roundTripMs, noMux: true };
  for (const group of requestGroups) {
    const subject = subjects.find((each) => subjectToken(each, 0) === group);
    if (subject === undefined) continue;
    const stream = await connection.request(subject, '', options).then(acknowledgingStream, () => undefined);
    if (stream !== undefined) streams.add(stream);
  }
  return [...streams];
}
