/** Finds the routers that have stopped serving because a rollout replaced a config with one that they do not handle. */
import { nthRequestId } from '../../../messaging/identifiers.js';
import { configIdsOf, typeOfConfig } from '../../../messaging/kinds/config.js';
import { unintendedStop } from '../../../messaging/rollout/router-effects.js';
import type { ReportSummary } from '../../../messaging/schemas/rollout.js';
import type { RolloutPlan, StagedRollout } from '../../../messaging/schemas/stages.js';
import { contentBefore, type ModelStore } from '../../model/index.js';
import type { Progress } from '../routers/index.js';

interface Written {
  readonly rollout: StagedRollout;
  readonly plan: RolloutPlan;
  readonly model: Pick<ModelStore, 'get' | 'outcomeOf'>;
}

/** Returns a final rejection for each. The former configs come from the history, so a new leader finds the same. */
export function stoppedAmong(
  routers: readonly Progress[],
  { rollout, plan, model }: Written,
): ReportSummary['rejections'] {
  const original = (kind: string, id: string) => {
    const at = plan.writes.findIndex(
      (write) =>
        write.kind === kind &&
        write.id === id &&
        (write.type === 'deleted' || write.patch.spec?.['configs'] !== undefined),
    );
    const done = at < 0 ? undefined : model.outcomeOf(nthRequestId(rollout.id, at + 1));
    return done && done.type !== 'refused' ? contentBefore(done) : model.get(kind, id);
  };
  return routers.flatMap(({ id, applied }) => {
    const router = applied?.notServing?.length ? model.get('router', id) : undefined;
    if (applied === undefined || router === undefined) return [];
    const had = configIdsOf(original('router', id) ?? { spec: {} }).flatMap((each) => original('config', each) ?? []);
    const held = configIdsOf(router).flatMap((each) => model.get('config', each) ?? []);
    const types = { before: had.map(typeOfConfig), after: held.map(typeOfConfig) };
    const reason = unintendedStop(types, applied, rollout.reservation !== undefined);
    return reason === undefined ? [] : { router: id, kind: 'router', id, name: router.name, reason, final: true };
  });
}
