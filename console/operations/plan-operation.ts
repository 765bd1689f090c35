/** Asks the leader for the plan of an operation that an operator has chosen. */
import type { ApiClient, RequestOptions } from '../../messaging/clients/api/client.js';
import { earlierMembers } from '../../messaging/rules/health/judge/earlier-members.js';
import { shellOperands } from '../../messaging/util/shell-word.js';
import { inOrder } from '../../messaging/util/words.js';
import { QuorateError } from '../../messaging/wire/errors.js';
import { peerReleaseMin } from '../../messaging/wire/protocol.js';
import type { ApiParams } from '../../messaging/wire/schemas/api.js';
import type { OperationPlan } from '../../messaging/wire/schemas/operations.js';

/**
 * Also refuses an upgrade while another member is too old for this release, which would then accept no changes. A leader of the
 * previous release tolerates such a member and has no check for it.
 * @throws QuorateError `check-failed`
 */
export async function planOperation(
  client: ApiClient,
  parameters: ApiParams<'operation.plan'>,
  options: RequestOptions,
): Promise<OperationPlan> {
  const plan = await client.request('operation.plan', parameters, options);
  if (parameters.workflow !== 'upgrade') return plan;
  const leader = await client.request('status.get', {}, { ...options, node: 'leader' });
  const others = earlierMembers([leader]).filter((id) => id !== parameters.node);
  const [first] = others;
  if (first === undefined) return plan;
  throw new QuorateError(
    'check-failed',
    `after this upgrade, the cluster could accept no changes, because ${inOrder(others)} last ran a release before ${peerReleaseMin}; nothing was changed`,
    `Install ${peerReleaseMin} on ${first}, and start it. If it is gone for good: \`quorate members remove ${shellOperands(first)}\`.`,
  );
}
