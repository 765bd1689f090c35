/** Guides the operator through upgrading the members one after the other, and verifies each. */

import { softwareVersion } from '../../messaging/version.js';
import { QuorateError } from '../../messaging/wire/errors.js';
import { supportedVersions } from '../../messaging/wire/protocol.js';
import { inOrder } from '../presentation/format.js';
import { isNewer } from '../presentation/versions.js';
import { type ClusterView, readCluster } from '../session/cluster-view.js';
import { withSession } from '../session/session.js';
import { type CommandContext, type ExitCode, usageError } from '../terminal/context.js';
import { type OperationSettings, runOperation } from './run.js';

export async function upgradeMembers(
  context: CommandContext,
  given: OperationSettings & { readonly node?: string },
): Promise<ExitCode> {
  const { out, signal } = context;
  if (given.node !== undefined)
    return runOperation(context, given, { workflow: 'upgrade', node: given.node, from: null });
  if (given.understood !== undefined)
    throw usageError('--i-understand needs an ID', 'Name the member, or leave --i-understand out: --yes is enough.');
  if (given.detach) throw usageError('--detach needs an ID', 'Name the member; one is upgraded at a time.');
  const view = await withSession(context, given, ({ client }) =>
    out.during('Asking the controllers', readCluster(client, given.cluster)),
  );
  if (view.rows.length === 0) throw new QuorateError('no-responders');
  const members = membersToChange(view);
  if (members.length === 0) {
    out.note(`All reachable members run version ${softwareVersion}.`);
    return 0;
  }
  for (const { id, record } of view.rows) {
    const version = record?.status.version;
    if (version !== undefined && members.includes(id) && isNewer(version))
      out.warn(
        `${id} runs the newer version ${version}, so this is a downgrade; see docs/guides/upgrades.md for the limits`,
      );
  }
  out.note(`To version ${softwareVersion}, in this order: ${members.join(', ')}\n`);
  for (const node of members) {
    const requestId = given.requestId === undefined ? undefined : `${given.requestId}-${node}`;
    const code = await runOperation(context, { ...given, requestId }, { workflow: 'upgrade', node, from: null });
    out.release();
    if (code !== 0 || signal.aborted) return code;
  }
  if (!given.dryRun) out.note(`${inOrder(members)}: upgraded.`);
  return 0;
}

/**
 * Returns the members whose version differs from this program's, in the order of their ids, with the leader last. Newer
 * members are included, so that an older program can guide a downgrade.
 */
function membersToChange({ rows }: ClusterView): readonly string[] {
  const differing = rows.filter(({ membership, record }) => {
    if (membership === 'none' || record === null) return false;
    const { version, protocol } = record.status;
    return version !== softwareVersion || protocol.max < supportedVersions.max;
  });
  return [...differing.filter(({ leads }) => !leads), ...differing.filter(({ leads }) => leads)].map(({ id }) => id);
}
