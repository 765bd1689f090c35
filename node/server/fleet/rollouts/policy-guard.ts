/** The leader's part of the rollout policy: it supplies what the rules need to know about the routers. */

import { expectingRules } from '../../../../messaging/rules/rollout/delivered-rules.js';
import { hasReached } from '../../../../messaging/rules/rollout/reports.js';
import { inChange } from '../../../../messaging/rules/rollout/rule-health.js';
import { countOf, parseStages } from '../../../../messaging/rules/rollout/stage-sizes.js';
import { type Models, targetsOf } from '../../../../messaging/rules/rollout/targets.js';
import { type ReportingFleet, trialsIn, uncheckedRefusal } from '../../../../messaging/rules/rollout/unchecked.js';
import {
  admitRollout,
  type Fleet,
  isWellIn,
  type ProposedRollout,
  spreadConflict,
} from '../../../../messaging/rules/rollout-policy/admission.js';
import { allowanceRefusal, isInService } from '../../../../messaging/rules/rollout-policy/allowance.js';
import { repeatedChange, repetitionRefusal } from '../../../../messaging/rules/rollout-policy/failed-changes.js';
import { afterWrites } from '../../../../messaging/rules/rollout-policy/pending-writes.js';
import { checkPolicy, policyChangeText } from '../../../../messaging/rules/rollout-policy/settings.js';
import { QuorateError } from '../../../../messaging/wire/errors.js';
import { withoutStagedData } from '../../../../messaging/wire/kinds/config.js';
import { windowsOf } from '../../../../messaging/wire/kinds/window.js';
import type { Entity } from '../../../../messaging/wire/schemas/model.js';
import type { CurrentPolicy, PolicyView, RolloutPolicy } from '../../../../messaging/wire/schemas/rollout-policy.js';
import type { RolloutStart } from '../../../../messaging/wire/schemas/stages.js';
import { failedChangeSchema, type RolloutPlan, type StagedRollout } from '../../../../messaging/wire/schemas/stages.js';
import { unlessPaused } from '../../../member/callers/pause.js';
import { propose, type RequestContext, readBarrier, requireMeta } from '../../../member/callers/requests.js';
import type { Clock } from '../../../member/clock.js';
import type { Replica } from '../../../member/replica.js';
import {
  allowanceAt,
  configsOf,
  type EntityCommand,
  isGateRaised,
  limitedBy,
  type ModelStore,
  mayChangeRouters,
  policyChanges,
  policyOf,
  recentlyChanged,
  routersOf,
  subjectOf,
  waitingWrites,
} from '../../../model/index.js';
import { lastChangeOf } from '../../../model/transition.js';
import type { EventPublisher } from '../../publish/events.js';
import type { Progress, RouterReports } from '../routers/index.js';

interface Deps {
  readonly cluster: string;
  readonly model: ModelStore;
  readonly clock: Pick<Clock, 'now' | 'monotonicMs'>;
  readonly events: Pick<EventPublisher, 'cluster'>;
  readonly reports: () => Pick<RouterReports, 'presence' | 'progress' | 'isInService'>;
}

/** Keeps a log entry within its limit. Further routers of one config count as being in service. */
const offlineListedMax = 2_000;
/** A selector has to read all routers, so a batch of writes shares one result. */
const selectedKeptMs = 1_000;

export class PolicyGuard {
  readonly #deps: Deps;
  #selected: { readonly text: string; readonly atMs: number; readonly count: number } | undefined;
  readonly #isOnline = (router: string): boolean => this.#deps.reports().presence.mayBeOnline(router);
  readonly #isInService = (router: string): boolean =>
    this.#deps.reports().isInService(router) || this.#isInherited(router);
  #restored: { readonly clusterId: string | undefined; readonly at: number } | undefined;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  view(): PolicyView {
    return { current: this.current(), changes: [...policyChanges(this.#deps.model)] };
  }

  /** @throws QuorateError `usage` | `paused` | `gate-closed` */
  async set(replica: Replica, given: RolloutPolicy | null, { requestId, from }: RequestContext): Promise<PolicyView> {
    const { model, clock, events } = this.#deps;
    const isOff = given !== null && parseStages(given.stages) === null;
    const policy = isOff ? null : given;
    if (policy !== null) checkPolicy(policy);
    await readBarrier(replica);
    if (isOff && !isGateRaised(model, 'default-policy'))
      throw new QuorateError(
        'gate-closed',
        'the default rollout policy can be turned off only after all controllers run 0.14.0, and their upgrade is final',
        'Nothing was changed. Until then, the leader does not enforce it.',
      );
    if (policyChanges(model).some((change) => change.requestId === requestId)) return this.view();
    const change = { requestId, at: clock.now(), by: from, policy, ...(isOff && { isOff }) };
    const { index } = await propose(unlessPaused(replica, model), { type: 'policy.put', change });
    events.cluster('rollout.policy.changed', { index, message: `${from} ${policyChangeText(change)}` });
    return this.view();
  }

  /** @throws QuorateError `not-confirmed` if the request names another cluster */
  isOverridden({ overridePolicy }: Pick<RequestContext, 'overridePolicy'>): boolean {
    const { cluster } = this.#deps;
    if (overridePolicy === undefined) return false;
    if (overridePolicy === cluster) return true;
    throw new QuorateError(
      'not-confirmed',
      `the override is for ${overridePolicy}, but this is the cluster ${cluster}`,
      {
        remedy: 'Nothing was changed. Check that you are connected to the intended cluster, and give its name.',
      },
    );
  }

  /** Adds what the state machine needs to judge a write outside a rollout. */
  withFleet(command: EntityCommand): EntityCommand {
    const { model } = this.#deps;
    const policy = isJudged(command) ? policyOf(model) : null;
    if (policy === null) return command;
    const offline = routersOf(model, subjectOf(command)).filter((id) => !this.#isInService(id));
    return { ...command, fleet: { limit: this.#limitOf(policy), offline: offline.slice(0, offlineListedMax) } };
  }

  /** Judges several writes together, so that they are not cut off halfway. */
  refusalOfAll(commands: readonly EntityCommand[]): QuorateError | null {
    const policy = commands.some(isJudged) ? this.current() : null;
    return policy && allowanceRefusal(policy.allowance, limitedBy(this.#deps.model, commands, this.#isInService));
  }

  /**
   * Returns the fields that the record of a new rollout gets from the policy, and from earlier failures.
   * @throws QuorateError `policy-violation`; `check-failed` if no stage could pass, with or without a policy
   */
  admit(
    rollout: RolloutStart & Pick<ProposedRollout, 'holders' | 'openStage'>,
    failures: StagedRollout['failures'],
    isOverridden: boolean,
  ): Pick<StagedRollout, 'reservation' | 'overridesPolicy' | 'failures' | 'repeats'> {
    const policy = this.current();
    const change = this.changeOf(rollout.plan);
    const repeated = repeatedChange(failures ?? [], change, rollout.input);
    const remembered = { failures, repeats: repeated && failedChangeSchema.parse(repeated) };
    const fleet = this.#fleetIn(change);
    const withoutStages = `To give the change to all routers at once, write it without stages (\`--stages none${policy ? ' --i-understand CLUSTER' : ''}\`).`;
    const unchecked = uncheckedRefusal(trialsIn(change, fleet), withoutStages);
    if (unchecked !== null) throw unchecked;
    if (policy === null) return remembered;
    if (isOverridden) return { ...remembered, overridesPolicy: true };
    const refusal = repetitionRefusal(repeated, {
      policy,
      retry: rollout.retry,
      stages: rollout.plan.stages,
      holders: rollout.holders,
      isWell: isWellIn(fleet),
    });
    if (refusal !== null) throw refusal;
    return { ...remembered, reservation: admitRollout(policy, rollout, fleet) };
  }

  #fleetIn(change: Models): Fleet & ReportingFleet {
    const reportIn = inChange(() => change);
    const expected = ({ id, applied }: Pick<Progress, 'id' | 'applied'>) =>
      expectingRules(applied, targetsOf(change).touchedTypesOf(id));
    const reports = new Map(
      Array.from(this.#deps.reports().progress(), (each) => [each.id, reportIn(each.id, expected(each))]),
    );
    const newest = lastChangeOf(requireMeta(this.#deps.model));
    return {
      model: change.before,
      isOnline: this.#isOnline,
      isInService: this.#isInService,
      appliedOf: (id) => reports.get(id),
      isCurrent: (id) => reports.get(id)?.rejectedCount === 0 && hasReached(reports.get(id)?.position ?? null, newest),
    };
  }

  /**
   * What a plan would do to the routers and their configs, apart from staged data.
   * @param originalOf needed if some of its writes are in the model
   */
  changeOf({ writes }: RolloutPlan, originalOf?: (kind: string, id: string) => Entity | undefined): Models {
    const held = [...this.#routers(), ...configsOf(this.#deps.model, writes)];
    const before = (originalOf ? held.flatMap(({ kind, id }) => originalOf(kind, id) ?? []) : held).map(
      withoutStagedData,
    );
    return { before, after: afterWrites(before, writes) };
  }

  /** Begins the bake time of the routers with windows that have applied their writes, or no longer count. */
  async noteApplied(replica: Replica): Promise<void> {
    const { model, clock, reports } = this.#deps;
    const waiting = waitingWrites(model);
    if (waiting.length === 0) return;
    const newest = lastChangeOf(requireMeta(model));
    const ids = new Set(waiting.map(([router]) => router));
    const seen = new Map(Array.from(reports().progress(ids), (each) => [each.id, each]));
    const routers = waiting.filter(([router, index]) => {
      const { applied } = seen.get(router) ?? {};
      const written = { ...newest, index: Math.min(index, newest.index) };
      const positions = [
        applied?.position ?? null,
        ...(applied?.window?.waiting ?? []).map(({ position }) => position),
      ];
      const isGone = !windowsOf(model.get('router', router)) || !(this.#isInService(router) || this.#isOnline(router));
      return isGone || positions.every((position) => hasReached(position, written));
    });
    if (routers.length > 0)
      await propose(unlessPaused(replica, model), { type: 'policy.applied', routers, at: clock.now() });
  }

  /** See {@link spreadConflict}. */
  spreadConflict(stage: readonly string[], tested: Pick<ReadonlySet<string>, 'has'>): string | undefined {
    const tag = policyOf(this.#deps.model)?.spread;
    const online = () => this.#routers().filter(({ id }) => this.#isOnline(id));
    return tag && spreadConflict(new Set(stage), tested, online(), tag);
  }

  /** Whether one of these routers was changed or stopped within the policy's bake time. */
  hasJustChanged(routers: readonly string[]): boolean {
    const { model, clock } = this.#deps;
    const policy = policyOf(model);
    return policy !== null && recentlyChanged(model, policy, clock.now()).some(([router]) => routers.includes(router));
  }

  /** A cluster that was started from a snapshot cannot know when its routers were last heard, and assumes the worst. */
  #isInherited(router: string): boolean {
    const { model, clock } = this.#deps;
    const clusterId = model.meta()?.clusterId;
    if (this.#restored === undefined || this.#restored.clusterId !== clusterId) {
      const start = model
        .records('operation')
        .find(({ value }) => value.operation.parameters.workflow === 'new-cluster');
      this.#restored = { clusterId, at: start?.value.operation.startedAt ?? -Infinity };
    }
    const { at } = this.#restored;
    return (
      isInService({ online: false, lastContactMs: clock.now() - at }) &&
      (model.get('router', router)?.createdAt ?? at) < at
    );
  }

  current(): CurrentPolicy | null {
    const { model, clock } = this.#deps;
    const policy = policyOf(model);
    return policy && { ...policy, allowance: allowanceAt(model, policy, this.#limitOf(policy), clock.now()) };
  }

  /** The size of the first stage. One router can always be changed. */
  #limitOf({ stages }: RolloutPolicy): number {
    const [size] = parseStages(stages) ?? [];
    if (size?.type !== 'selector') return Math.max(1, countOf(size, [], this.#deps.reports().presence.online));
    const atMs = this.#deps.clock.monotonicMs();
    if (this.#selected?.text !== size.text || atMs - this.#selected.atMs > selectedKeptMs) {
      const online = this.#routers().filter(({ id }) => this.#isOnline(id));
      this.#selected = { text: size.text, atMs, count: countOf(size, online) };
    }
    return Math.max(1, this.#selected.count);
  }

  #routers(): readonly Entity[] {
    return this.#deps.model.list('router', { limit: Number.MAX_SAFE_INTEGER });
  }
}

function isJudged(command: EntityCommand): boolean {
  return command.rollout === undefined && command.overridesPolicy === undefined && mayChangeRouters(command);
}
