/** Metrics of the NATS servers and their certificates, as this controller finds them. */
import type { NatsServerStatus } from '../../../messaging/schemas/hosts.js';
import { type MetricTable, of, one } from './metric.js';

const ofServers = (read: (server: NatsServerStatus) => number | undefined) =>
  of(({ status }) =>
    (status.natsServers ?? []).flatMap((server) => {
      const value = read(server);
      return value === undefined ? [] : [{ labels: { server: server.address }, value }];
    }),
  );

const seconds = (ms: number | undefined): number | undefined => (ms === undefined ? undefined : ms / 1_000);

export const natsMetrics: MetricTable = {
  quorate_nats_server_up: {
    type: 'gauge',
    labels: ['server'],
    help: 'Whether each NATS server answers, has a route to the others, and presents a valid certificate if it uses TLS',
    read: ofServers(({ state }) => one(state === 'up')),
  },
  quorate_nats_certificate_expiry_timestamp_seconds: {
    type: 'gauge',
    labels: ['server'],
    help: 'Time at which the certificate of each NATS server expires',
    read: ofServers(({ certificateExpiresAt }) => seconds(certificateExpiresAt)),
  },
  quorate_nats_authority_expiry_timestamp_seconds: {
    type: 'gauge',
    labels: ['server'],
    help: 'Time at which the certificate authority of each NATS server expires, in the copy of the server or of this controller',
    read: ofServers(({ authorityExpiresAt }) => seconds(authorityExpiresAt)),
  },
};
