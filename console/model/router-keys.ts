/** Deleting a router revokes no key, so the old machine would receive the data of a new router with its id. */

import { namesText } from '../../messaging/rules/rollout/reports.js';
import { enrolledRouters } from '../model-files/cluster/read-routers.js';
import { clean } from '../presentation/text.js';
import type { RolloutState } from '../rollout/plan-write.js';
import type { ClientSettings } from '../session/session.js';
import { type CommandContext, followUp } from '../terminal/context.js';

/** The cluster has no register of static keys, so with such a key, every deleted router may have one. */
export async function warnOfValidKeys(
  context: CommandContext,
  { client, leader }: RolloutState,
  { nkeySeedFile }: ClientSettings,
  writes: readonly { readonly type: string; readonly kind: string; readonly id: string }[],
): Promise<void> {
  const deleted = writes.filter(({ type, kind }) => type === 'deleted' && kind === 'router').map(({ id }) => id);
  if (deleted.length === 0) return;
  const enrolled = nkeySeedFile === undefined ? await enrolledRouters(client, leader) : undefined;
  const routers = deleted.filter((id) => enrolled?.has(id) ?? true);
  if (routers.length === 0) return;
  context.out.warn(
    clean(
      `any key of ${namesText(routers, routers.length)} stays valid after the deletion. Before an id is used again, an administrator must run \`${followUp(context, 'routers retire ID')}\`.`,
    ),
  );
}
