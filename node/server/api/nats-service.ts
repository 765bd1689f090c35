/**
 * Registers the controller as a NATS service, so that any NATS tool finds it with `$SRV.PING`, `$SRV.INFO` and
 * `$SRV.STATS`. The API itself does not use service endpoints, because they cannot route a request to the leader.
 */
import { randomUUID } from 'node:crypto';
import type { NatsConnection } from '../../../messaging/nats/connection.js';
import { isServiceInbox, subjectsOf } from '../../../messaging/wire/subjects.js';
import type { ControllerConfig } from '../config.js';

const name = 'quorate-controller';

/** Answers the discovery requests until the connection is closed. */
export function answerAsNatsService(
  connection: NatsConnection,
  config: Pick<ControllerConfig, 'cluster' | 'nodeId'>,
  version: string,
): void {
  const { cluster, nodeId } = config;
  const subjects = subjectsOf(cluster);
  const service = { name, id: randomUUID(), version, metadata: { cluster, node: nodeId } };
  const description = `Quorate controller ${nodeId} of cluster ${cluster}`;
  const started = new Date().toISOString();
  const answers: Readonly<Record<string, object>> = {
    PING: { type: 'io.nats.micro.v1.ping_response', ...service },
    INFO: { type: 'io.nats.micro.v1.info_response', ...service, description, endpoints: [] },
    STATS: { type: 'io.nats.micro.v1.stats_response', ...service, started, endpoints: [] },
  };
  connection.subscribe('$SRV.>', {
    callback: (error, message) => {
      if (error !== null) return;
      const [, verb = '', kind = name, id = service.id] = message.subject.split('.');
      const answer = answers[verb];
      if (answer === undefined || kind !== name || id !== service.id) return;
      // Check the reply subject, so that a client cannot make a controller send messages to another client.
      if (isServiceInbox(subjects, message.reply)) message.respond(JSON.stringify(answer));
    },
  });
}
