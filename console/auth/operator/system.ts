import { randomUUID } from 'node:crypto';
import type { Msg, NatsConnection } from '../../../messaging/nats/connection.js';
import { pollUntil } from '../../../messaging/util/poll.js';
import { subjectsOf } from '../../../messaging/wire/subjects.js';
import { type Access, connectWith, registrar } from '../access.js';
import { systemUser } from '../folder/deployment.js';

export const updateSubject = '$SYS.REQ.CLAIMS.UPDATE';

const answersMaxMs = 5_000;
/** A server that has not answered within this time of another server is taken to be away. */
const answersApartMs = 400;
/** How long to wait for servers that the folder does not list, such as that of a former host. */
const extraAnswerMs = 25;

/** The prefix of the subjects on which servers answer. */
export function pushInbox(cluster: string): string {
  return subjectsOf(cluster).inbox(registrar.role, registrar.name);
}

export function connectSystem(access: Access, servers: readonly string[]): Promise<NatsConnection> {
  const credsFile = access.store.credsFile(systemUser);
  return connectWith(access, { servers, credsFile, inbox: pushInbox(access.deployment.cluster) });
}

interface Broadcast {
  readonly cluster: string;
  readonly subject: string;
  readonly body?: string;
  readonly expected: number;
  /** Whether the expected servers are known to be running, so that a slow one is worth waiting for. */
  readonly isRequired?: boolean;
}

/** Asks all servers, and returns the answers that `read` accepts. After a failure, there are fewer than expected. */
export async function gather<T>(
  connection: NatsConnection,
  { cluster, subject, body = '', expected, isRequired = false }: Broadcast,
  read: (answer: Msg) => T | undefined,
): Promise<readonly T[]> {
  const all: T[] = [];
  const reply = `${pushInbox(cluster)}.${randomUUID()}`;
  let lastAtMs = Number.POSITIVE_INFINITY;
  try {
    const inbox = connection.subscribe(reply, {
      callback: (error, answer) => {
        const value = error === null ? read(answer) : undefined;
        if (value === undefined) return;
        all.push(value);
        lastAtMs = performance.now();
      },
    });
    connection.publish(subject, body, { reply });
    const patienceMs = (): number =>
      all.length >= expected ? extraAnswerMs : isRequired ? answersMaxMs : answersApartMs;
    await pollUntil(() => performance.now() - lastAtMs > patienceMs(), { timeoutMs: answersMaxMs, everyMs: 5 });
    inbox.unsubscribe();
  } catch {
    // The caller counts the answers.
  }
  return all;
}
