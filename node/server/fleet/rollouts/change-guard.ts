/**
 * Judges each change as a whole, before the leader proposes it. This enforces the default rollout policy, and keeps a change from
 * taking all services from more routers than a stored policy allows. The state machine enforces the rest of a stored policy.
 */

import { mayTakeServices } from '../../../../messaging/rules/rollout/lost-services.js';
import { reportOf } from '../../../../messaging/rules/rollout/programs.js';
import type { AllowedChange, Models } from '../../../../messaging/rules/rollout/targets.js';
import { idsOf } from '../../../../messaging/rules/rollout-policy/admission.js';
import type { AffectedRouters } from '../../../../messaging/rules/rollout-policy/allowance.js';
import { allowanceRefusal, limitedRouters } from '../../../../messaging/rules/rollout-policy/allowance.js';
import { defaultPolicyRefusal, workingRoutersIn } from '../../../../messaging/rules/rollout-policy/default-policy.js';
import type { PendingWrite } from '../../../../messaging/rules/rollout-policy/pending-writes.js';
import { afterWrites } from '../../../../messaging/rules/rollout-policy/pending-writes.js';
import type { Cache } from '../../../../messaging/util/caches.js';
import { boundedCache } from '../../../../messaging/util/caches.js';
import { cached } from '../../../../messaging/util/memoize.js';
import type { QuorateError } from '../../../../messaging/wire/errors.js';
import { isAutomaticUndo, nthRequestId } from '../../../../messaging/wire/identifiers.js';
import type { RouterView } from '../../../../messaging/wire/schemas/router.js';
import type { RolloutPlan } from '../../../../messaging/wire/schemas/stages.js';
import type { RequestContext } from '../../../member/callers/requests.js';
import { readBarrier, requireMeta } from '../../../member/callers/requests.js';
import type { Replica } from '../../../member/replica.js';
import type { ChangeRow, EntityCommand, ModelStore } from '../../../model/index.js';
import {
  commandIdOf,
  configsOf,
  isDefaultPolicyOff,
  isGateRaised,
  mayChangeRouters,
  pendingWriteOf,
  policyOf,
  routersOf,
} from '../../../model/index.js';
import type { PolicyGuard } from './policy-guard.js';
import { ServiceAccess } from './service-access.js';

interface Deps {
  readonly model: ModelStore;
  readonly replica: () => Replica;
  readonly policy: Pick<PolicyGuard, 'current'>;
  readonly viewsOf: (routers: readonly string[]) => Iterable<RouterView>;
}

type Request = Pick<RequestContext, 'requestId' | 'partOf' | 'stages' | 'overridePolicy'>;

const commandsKeptMax = 1_000;

export class ChangeGuard {
  readonly #deps: Deps;
  readonly #services: ServiceAccess;
  /** The working routers that each recent command has reached, and the last index before this leader began to count. */
  #counted: { readonly term: number; readonly since: number; readonly reached: Cache<string, Set<string>> } | undefined;

  constructor(deps: Deps) {
    this.#deps = deps;
    this.#services = new ServiceAccess(deps.model);
  }

  /** Whether {@link checkWrites} has to see this write. Other writes are proposed without a delay. */
  concerns(request: Request, command: EntityCommand): boolean {
    if (mayChangeRouters(command) && this.#isDefaultFor(request)) return true;
    return isWhole(request) && mayTakeServices(pendingWriteOf(command)) && this.#isJudged(request);
  }

  /**
   * @param isWholeChange false if later writes of the same change may give the services back
   * @throws QuorateError `policy-violation`
   */
  async checkWrites(request: Request, commands: readonly EntityCommand[], isWholeChange = isWhole(request)) {
    const { model, replica, policy } = this.#deps;
    if (!this.#isJudged(request)) return;
    await readBarrier(replica());
    // A retry gets the outcome of the first request.
    const writes = commands.filter(({ requestId }) => model.outcomeOf(requestId) === undefined).map(pendingWriteOf);
    const cutOff = isWholeChange ? await this.#services.cutOffBy(writes) : [];
    if (this.#isDefaultFor(request)) {
      const { changed, stopped } = this.#workingIn(this.#changeOf(writes), cutOff);
      if (changed.length + stopped.length === 0) return;
      const reached = this.#reachedBy(commandIdOf(request));
      refuse(defaultPolicyRefusal([...reached.union(new Set([...stopped, ...changed]))], 1));
      for (const id of [...stopped, ...changed]) reached.add(id);
    } else if (cutOff.length > 0) {
      const { stopped } = this.#workingIn({ before: [], after: [] }, cutOff);
      refuse(allowanceRefusal({ limit: policy.current()?.allowance.limit ?? Infinity, used: [] }, stopped));
    }
  }

  /**
   * A writer chooses its own stages. But the first stage must not reach more routers than it names, and no stage could notice the
   * harm to routers that the plan stops.
   * @throws QuorateError `policy-violation`
   */
  async checkPlan(request: Request, { stages, writes }: RolloutPlan, allowRemoval?: readonly string[]): Promise<void> {
    const { replica, policy } = this.#deps;
    if (!this.#isJudged(request)) return;
    await readBarrier(replica());
    const cutOff = await this.#services.cutOffBy(writes);
    const online = (routers: readonly string[]) => [...this.#deps.viewsOf(routers)].filter((each) => each.online);
    if (!this.#isDefaultFor(request))
      return refuse(
        allowanceRefusal({ limit: policy.current()?.allowance.limit ?? Infinity, used: [] }, idsOf(online(cutOff))),
      );
    const limit = Math.max(1, stages[0]?.length ?? 0);
    const routerWrites = writes.filter(({ kind }) => kind === 'router');
    const { stopped } = this.#workingIn({ ...this.#changeOf(routerWrites, writes), allowRemoval }, cutOff);
    const first = this.#changeOf(writes.filter(({ stage }) => stage === 1));
    const { changed } = this.#workingIn({ ...first, allowRemoval }, []);
    refuse(defaultPolicyRefusal(idsOf(online(stopped)), limit) ?? defaultPolicyRefusal(changed, limit));
  }

  /** An automatic undo only takes back what a policy has allowed. */
  #isJudged({ overridePolicy, requestId, stages }: Request): boolean {
    const { model } = this.#deps;
    if (overridePolicy !== undefined || isAutomaticUndo(requestId) || !isGateRaised(model, 'default-policy'))
      return false;
    return policyOf(model) !== null || (stages === undefined && !isDefaultPolicyOff(model));
  }

  #isDefaultFor(request: Request): boolean {
    return this.#isJudged(request) && policyOf(this.#deps.model) === null;
  }

  /** The routers of the writes `concerning` and their configs, before and after all writes. */
  #changeOf(concerning: readonly PendingWrite[], all = concerning): Models {
    const { model } = this.#deps;
    const ids = new Set(concerning.flatMap((write) => routersOf(model, write)));
    const before = [...[...ids].flatMap((id) => model.get('router', id) ?? []), ...configsOf(model, concerning)];
    return { before, after: afterWrites(before, all) };
  }

  #workingIn(change: AllowedChange, cutOff: readonly string[]): AffectedRouters {
    const ids = new Set([...limitedRouters(change), ...cutOff]);
    const routers = [...this.#deps.viewsOf([...ids])].filter(({ missing }) => !missing);
    return workingRoutersIn({ ...change, routers }, cutOff);
  }

  /** Of the writes that an earlier leader has accepted, all routers with a handler count. */
  #reachedBy(command: string): Set<string> {
    const { model, replica, viewsOf } = this.#deps;
    const { term } = replica().leadership();
    if (this.#counted?.term !== term)
      this.#counted = { term, since: requireMeta(model).position.index, reached: boundedCache(commandsKeptMax) };
    const { since, reached } = this.#counted;
    return cached(reached, command, () => {
      const ids = new Set<string>();
      for (let number = 1; ; number += 1) {
        const row = model.outcomeOf(nthRequestId(command, number));
        if (row === undefined || row.index > since) break;
        if (row.type !== 'refused' && hasChangedRouters(row))
          for (const id of routersOf(model, row.entity)) ids.add(id);
      }
      return new Set(idsOf([...viewsOf([...ids])].filter((view) => reportOf(view)?.programs.length)));
    });
  }
}

const isWhole = (request: Request): boolean =>
  request.partOf === undefined && commandIdOf(request) === request.requestId;

const hasChangedRouters = ({ type, replaced }: ChangeRow): boolean =>
  type === 'deleted' || ['data', 'configs', 'disabled'].some((field) => Object.hasOwn(replaced?.spec ?? {}, field));

function refuse(refusal: QuorateError | null): void {
  if (refusal !== null) throw refusal;
}
