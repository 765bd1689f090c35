/**
 * Tests a revocation against the NATS servers on behalf of an operator who can reach only some of them, for example
 * through a tunnel.
 */

import { addressOf } from '../../../../messaging/nats/address.js';
import { announcedBy } from '../../../../messaging/nats/dial/announced.js';
import { type TrialKeys, tryRevocation } from '../../../../messaging/nats/probes/revocation-trial.js';
import { QuorateError } from '../../../../messaging/wire/errors.js';
import type { ApiResult } from '../../../../messaging/wire/schemas/api.js';
import type { Context } from '../../context/index.js';

const connectMaxMs = 2_000;

/**
 * Returns a function that runs the test, but only against the servers that this controller uses itself. It throws a
 * QuorateError `overloaded` while another test is running.
 */
export function serverTrials({ config, connections, cluster, nodeId }: Context) {
  let isBusy = false;
  return async (keys: TrialKeys): Promise<ApiResult<'key.try'>> => {
    if (isBusy) throw new QuorateError('overloaded', 'another test of the NATS servers is running');
    // The greeting before an upgrade to TLS is not authenticated, so its servers must prove themselves with TLS.
    const announced =
      connections.service.info?.connect_urls ?? announcedBy(connections.service).map((address) => `tls://${address}`);
    const known = [...config.nats.servers, ...announced];
    // Prefer the configured form of an address, because its scheme may ask for TLS.
    const servers = new Map(known.toReversed().map((server) => [addressOf(server), server]));
    const options = {
      name: `quorate ${cluster} ${nodeId} trial`,
      tls: config.nats.tls,
      connectTimeoutMs: connectMaxMs,
    };
    isBusy = true;
    try {
      const trials = await Promise.all([...servers.values()].map((server) => tryRevocation(server, keys, options)));
      return {
        servers: trials.flatMap(({ name, state }) => (name === null ? [] : { name, refuses: state === 'applied' })),
      };
    } finally {
      isBusy = false;
    }
  };
}
