/** Compares what an operator has confirmed with the present, for the requests for which the leader does not. */
import type { ApiClient } from '../../messaging/clients/api/client.js';
import { refuseChanged } from '../../messaging/rules/operations/confirmed-plan.js';
import type { ApiParams } from '../../messaging/wire/schemas/api.js';
import type { UndoPlan } from '../../messaging/wire/schemas/changes.js';
import { countsText, undoWarnings } from '../presentation/past-changes.js';

/**
 * A leader before 0.6.0, whose plans have no `losses`, ignores `confirmed`. A failed check is left to that leader.
 * @throws QuorateError `plan-changed`
 */
export async function recheckForOlderLeader(
  client: ApiClient,
  { confirmed, ...params }: ApiParams<'operation.start'> | ApiParams<'operation.resume'>,
  timeoutMs: number,
): Promise<void> {
  if (confirmed === undefined || confirmed.losses !== undefined) return;
  const plan = await ('id' in params
    ? client.request('operation.plan-resume', params, { timeoutMs })
    : client.request('operation.plan', params, { timeoutMs }));
  if (plan.mayRun) refuseChanged(confirmed, plan);
}

/** An undo grows while its command is still writing, and may overwrite only the changes that were made before its plan. */
export function undoDifferences(shown: UndoPlan, now: UndoPlan): readonly string[] {
  const conflicts = now.obstacles.flatMap(({ later, error }) => (later ? error.message : []));
  if (conflicts.length > 0 || now.counts.length === 0) return conflicts;
  const before = countsText(shown.counts);
  const after = countsText(now.counts);
  return [
    ...(before === after ? [] : [`the result would be "${after}" instead of "${before}"`]),
    ...undoWarnings(now).filter((warning) => !undoWarnings(shown).includes(warning)),
  ];
}
