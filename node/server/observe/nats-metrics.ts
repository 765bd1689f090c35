/** Metrics of the NATS servers and their certificates, as this controller finds them. */
import type { NatsServerStatus } from '../../../messaging/schemas/hosts.js';
import { gauge, type MetricTable, of, one } from './metric.js';

const ofServers = (read: (server: NatsServerStatus) => number | undefined) =>
  of(({ status }) =>
    (status.natsServers ?? []).flatMap((server) => {
      const value = read(server);
      return value === undefined ? [] : [{ labels: { server: server.address }, value }];
    }),
  );

const seconds = (ms: number | undefined): number | undefined => (ms === undefined ? undefined : ms / 1_000);

export const natsMetrics: MetricTable = {
  quorate_nats_server_up: gauge(
    'Whether each NATS server answers, has a route to the others, and presents a valid certificate if it uses TLS',
    ofServers(({ state }) => one(state === 'up')),
    ['server'],
  ),
  quorate_nats_certificate_expiry_timestamp_seconds: gauge(
    'Time at which the certificate of each NATS server expires',
    ofServers(({ certificateExpiresAt }) => seconds(certificateExpiresAt)),
    ['server'],
  ),
  quorate_nats_authority_expiry_timestamp_seconds: gauge(
    'Time at which the certificate authority of each NATS server expires, in the copy of the server or of this controller',
    ofServers(({ authorityExpiresAt }) => seconds(authorityExpiresAt)),
    ['server'],
  ),
};
