/**
 * Keeps commands and the console from working with a leader below `peerVersionMin`, which would ignore parts of their requests.
 * Each request states that minimum version, so an older leader refuses the request itself, and no extra round trip is needed.
 */
import type { ApiClient } from '../../messaging/clients/api/client.js';
import { softwareVersion } from '../../messaging/version.js';
import { QuorateError, toQuorateError } from '../../messaging/wire/errors.js';
import { peerReleaseMin, peerVersionMin } from '../../messaging/wire/protocol.js';
import { type ApiVerb, apiVerbs } from '../../messaging/wire/schemas/api.js';
import type { NodeStatus } from '../../messaging/wire/schemas/status.js';

/** The reads that `status`, the end of a recovery, and the checks of `deploy upgrade` need from a leader of any version. */
const statusVerbs: ReadonlySet<ApiVerb> = new Set([
  'status.get',
  'members.list',
  'operation.get',
  'operation.list',
  'routers.rejections',
]);

/**
 * Requests to a named controller are exempt, so that snapshots can still be saved, and a cluster without a leader can be
 * recovered.
 */
export function withVersionFloor(client: ApiClient): ApiClient {
  return {
    ...client,
    async request(verb, params, options) {
      const isForLeader = (options?.node ?? apiVerbs[verb].to) === 'leader';
      if (!isForLeader || statusVerbs.has(verb)) return client.request(verb, params, options);
      try {
        return await client.request(verb, params, { ...options, versionMin: peerVersionMin });
      } catch (error) {
        if (toQuorateError(error).code !== 'unsupported-version') throw error;
        const leader = await client.request('status.get', {}, { node: 'leader' }).catch(() => undefined);
        throw leader !== undefined && leader.protocol.max < peerVersionMin ? tooOldError(leader, error) : error;
      }
    },
  };
}

function tooOldError({ node, version, protocol }: NodeStatus, cause: unknown): QuorateError {
  return new QuorateError(
    'unsupported-version',
    `${node} runs version ${version} (protocol ${protocol.max}), but this program needs ${peerReleaseMin} (protocol ${peerVersionMin}) or later`,
    {
      remedy: `Upgrade the controllers one at a time to ${peerReleaseMin} first, with the commands of ${peerReleaseMin}. Or run \`quorate snapshot save FILE\`, stop all controllers, and start them with ${softwareVersion}. See docs/guides/upgrades.md.`,
      // The details say whether an earlier attempt may have been carried out by another leader.
      details: toQuorateError(cause).details,
      cause,
    },
  );
}
