/** The leader judges a key with the access `deploy` write by write, so a command asks first whether all of them would pass. */

import { adminTags, deployRefusal, type RouterWrite } from '../../messaging/rules/registers/deploy-access.js';
import type { NodeStatus } from '../../messaging/wire/schemas/status.js';
import { allOfKind, enrolledRouters } from '../model-files/cluster/read-routers.js';
import { accessOf, type Operator } from '../session/access.js';
import type { Session } from '../session/session.js';

/** @throws QuorateError `access-denied` */
export async function refuseAdminWrites(
  { client, connection }: Pick<Session, 'client' | 'connection'>,
  leader: Pick<NodeStatus, 'gates'>,
  operator: Operator,
  writes: readonly (RouterWrite & { readonly kind: string })[],
): Promise<void> {
  const suspects = writes.filter(
    ({ kind, type, patch }) =>
      kind === 'router' && (type === 'deleted' || adminTags.some((tag) => patch.tags?.[tag] !== undefined)),
  );
  if (suspects.length === 0) return;
  const enrolled = await enrolledRouters(client, leader);
  const routers = await allOfKind(client, 'router');
  const held = new Map(routers.map(({ id, tags }) => [id, { tags, hasKey: enrolled.has(id) }]));
  const [refusal] = suspects.flatMap((write) => deployRefusal(write, held.get(write.id)) ?? []);
  if (refusal !== undefined && (await accessOf(connection, operator)) === 'deploy') throw refusal;
}
