/** Warns if the stages of a plan cannot protect most of the fleet. Pure. */
import { isMostOfFleet } from '../../../../messaging/rules/rollout/fleet-share.js';
import { heartbeatsMissedMax, type RouterView } from '../../../../messaging/wire/schemas/router.js';
import { formatDuration, plural } from '../../../presentation/format.js';

/** @param asked the number of stages that the operator or the policy gave, and their bake time */
export function blindSpotWarnings(
  stages: readonly (readonly string[])[],
  asked: { readonly stages: number; readonly bakeMs: number },
  routers: readonly Pick<RouterView, 'id' | 'online' | 'keepaliveMs'>[],
): readonly string[] {
  const planned = new Set(stages.flat());
  const last = new Set(stages.at(-1));
  const online = routers.filter((each) => each.online);
  const away = routers.filter((each) => !each.online && last.has(each.id));
  const unwatched = online.filter(
    ({ id, keepaliveMs = 0 }) => !planned.has(id) && keepaliveMs * heartbeatsMissedMax > asked.bakeMs * stages.length,
  );
  const warnings: string[] = [];
  if (stages.length < asked.stages && isMostOfFleet(away.length, planned.size))
    warnings.push(
      `${plural(away.length, 'router')} are offline, so the plan has fewer stages; they get the change together with the last one, even if they return earlier`,
    );
  if (isMostOfFleet(unwatched.length, online.length))
    warnings.push(
      `${plural(unwatched.length, 'router')} without the change have a long keepalive interval; a bake time of ${formatDuration(asked.bakeMs)} cannot show if the change cuts them off`,
    );
  return warnings;
}
