/**
 * Enforces the rollout policy. The rule is applied with the log, so it holds for writes that are in flight together, and
 * across a change of leader. Only the leader knows which routers are in service, and adds that to each command.
 */

import { admissionRefusal, allowanceRefusal, limitedRouters } from '../../messaging/rules/rollout-policy/allowance.js';
import { afterWrites, type PendingWrite } from '../../messaging/rules/rollout-policy/pending-writes.js';
import type { QuorateError } from '../../messaging/wire/errors.js';
import { configIdsOf } from '../../messaging/wire/kinds/config.js';
import { windowsOf } from '../../messaging/wire/kinds/window.js';
import type { Entity } from '../../messaging/wire/schemas/model.js';
import type { Allowance, PolicyChange, RolloutPolicy } from '../../messaging/wire/schemas/rollout-policy.js';
import { type EntityCommand, type PolicyAppliedCommand, type RolloutPutCommand, subjectOf } from './commands.js';
import { commandIdOf } from './entity-history.js';
import { isGateRaised } from './gates.js';
import { replaces, rolloutKey, rolloutWithId, unfinishedRollouts } from './rollout.js';
import type { ModelStore } from './store.js';

const changesKeptMax = 50;
const overridesKeptMax = 1_000;

type Records = Pick<ModelStore, 'record' | 'records'>;
type Entities = Pick<ModelStore, 'get' | 'referrers'>;

export function policyChanges(store: Records): readonly PolicyChange[] {
  return store.record('policyChanges', rolloutKey) ?? [];
}

export function policyOf(store: Records): RolloutPolicy | null {
  return store.record('rolloutPolicy', rolloutKey) ?? null;
}

export const isDefaultPolicyOff = (store: Records): boolean => policyChanges(store)[0]?.isOff === true;

export function putPolicy(store: ModelStore, change: PolicyChange): void {
  const changes = policyChanges(store);
  if (changes.some(({ requestId }) => requestId === change.requestId)) return;
  store.putRecord('policyChanges', rolloutKey, [change, ...changes].slice(0, changesKeptMax));
  if (change.policy === null) store.deleteRecord('rolloutPolicy', rolloutKey);
  else store.putRecord('rolloutPolicy', rolloutKey, change.policy);
}

/** Whether the write can change what a router runs. */
export function mayChangeRouters(command: EntityCommand): boolean {
  const { kind, spec = {} } = subjectOf(command);
  if (kind === 'config') return command.type === 'update' && spec['data'] !== undefined;
  return (
    kind === 'router' && (command.type === 'delete' || spec['configs'] !== undefined || spec['disabled'] !== undefined)
  );
}

/** The router that is written, or the routers that refer to the config. */
export function routersOf(store: Entities, { kind, id }: Pick<Entity, 'kind' | 'id'>): readonly string[] {
  const users = kind === 'config' ? store.referrers(kind, id, Number.MAX_SAFE_INTEGER) : [{ kind, id }];
  return users.filter((user) => user.kind === 'router').map((user) => user.id);
}

/** The configs that the writes change, give to a router or take from it. */
export function configsOf(store: Entities, writes: readonly PendingWrite[]): readonly Entity[] {
  const ids = writes.flatMap(({ kind, id, patch: { spec = {} } }) => {
    if (kind === 'router') return [{ spec }, store.get(kind, id) ?? { spec }].flatMap((each) => configIdsOf(each));
    return kind === 'config' ? id : [];
  });
  return [...new Set(ids)].flatMap((id) => store.get('config', id) ?? []);
}

/** The routers in service that count against the allowance if these commands are applied. */
export function limitedBy(
  store: Entities,
  commands: readonly EntityCommand[],
  isInService: (id: string) => boolean,
): readonly string[] {
  const writes = commands.map(pendingWriteOf);
  const ids = new Set(writes.flatMap((write) => routersOf(store, write)).filter(isInService));
  const before = [...[...ids].flatMap((id) => store.get('router', id) ?? []), ...configsOf(store, writes)];
  return limitedRouters({ before, after: afterWrites(before, writes) })
    .filter(isInService)
    .sort();
}

export function pendingWriteOf(command: EntityCommand): PendingWrite {
  const { kind, id } = subjectOf(command);
  if (command.type === 'update')
    return {
      type: 'updated',
      kind,
      id,
      patch: command.patch,
      version: command.version ?? undefined,
      changedConfigs: command.changedConfigs?.slice(),
    };
  if (command.type === 'delete') return { type: 'deleted', kind, id, patch: {}, version: command.version ?? undefined };
  const { name, tags, spec } = command.type === 'import' ? command.entity : command;
  return { type: 'created', kind, id, patch: { name, tags, spec } };
}

export function allowanceAt(
  store: Records,
  policy: RolloutPolicy,
  limit: number,
  now: number,
  rollouts = unfinishedRollouts(store),
): Allowance {
  const used = new Map<string, Allowance['used'][number]>();
  for (const [router, at] of recentlyChanged(store, policy, now))
    used.set(router, { router, forMs: at + policy.bakeMs - now });
  for (const [router] of waitingWrites(store)) used.set(router, { router, forMs: null, isWaiting: true });
  for (const { id: rollout, reservation, stage, passed = 0, waiting } of rollouts)
    for (const router of reservation?.canaries ?? []) {
      const counted = stage > 1 || passed > 0 || waiting ? used.get(router) : { router, forMs: null };
      if (counted !== undefined) used.set(router, { ...counted, rollout });
    }
  for (const { id: rollout, reservation } of rollouts)
    for (const router of reservation?.stopped ?? [])
      used.set(router, { router, forMs: null, rollout, isStopped: true });
  return { limit, used: [...used.values()] };
}

/** A time far in the future is from a clock that was wrong, and must not block writes until then. */
export function recentlyChanged(store: Records, { bakeMs }: RolloutPolicy, now: number) {
  return (store.record('changedRouters', rolloutKey) ?? []).filter(([, at]) => Math.abs(now - at) < bakeMs);
}

export interface PolicyVerdict {
  readonly refusal: QuorateError | null;
  /** To be called if the write succeeds. */
  readonly record?: () => void;
}

/** A command that was proposed before its leader knew the policy gets the strictest limit. */
export function judgeWrite(
  store: ModelStore,
  policy: RolloutPolicy,
  command: EntityCommand,
  index: number,
): PolicyVerdict {
  if (command.overridesPolicy)
    return { refusal: null, record: () => markCommand(store, 'policyOverride', commandIdOf(command), command.at) };
  const { limit, offline } = command.fleet ?? { limit: 1, offline: [] };
  const away = new Set(offline);
  const routers = limitedBy(store, [command], (id) => !away.has(id));
  if (routers.length === 0) return { refusal: null };
  // Until this gate is raised, the sentence is part of the hash that members of different versions compare.
  const noun = isGateRaised(store, 'whole-comparison') ? 'router' : 'online router';
  return {
    refusal: allowanceRefusal(allowanceAt(store, policy, limit, command.at), routers, noun),
    record() {
      recordChanged(store, policy, routers, command.at);
      const waiting = routers.filter((id) => windowsOf(store.get('router', id))).map((id) => [id, index] as const);
      if (waiting.length > 0)
        store.putRecord('waitingRouters', rolloutKey, [...new Map([...waitingWrites(store), ...waiting])]);
    },
  };
}

export function waitingWrites(store: Records): PolicyAppliedCommand['routers'] {
  return store.record('waitingRouters', rolloutKey) ?? [];
}

/** Records that routers have applied their waiting writes. A router that has received a newer write since keeps waiting. */
export function recordApplied(store: ModelStore, { routers, at }: PolicyAppliedCommand): void {
  const applied = new Map(routers);
  const waiting = waitingWrites(store).filter(([router, index]) => applied.get(router) !== index);
  store.putRecord('waitingRouters', rolloutKey, waiting);
  const policy = policyOf(store);
  if (policy !== null) recordChanged(store, policy, [...applied.keys()], at);
}

function recordChanged(store: ModelStore, policy: RolloutPolicy, routers: readonly string[], at: number): void {
  const times = new Map(recentlyChanged(store, policy, at));
  for (const router of routers) times.set(router, at);
  store.putRecord('changedRouters', rolloutKey, [...times]);
}

/** The leader has admitted the plan. This checks that the part of the allowance which it needs is still free. */
export function judgeRollout(store: ModelStore, { rollout, plan }: RolloutPutCommand): PolicyVerdict {
  const { id, startedAt, reservation } = rollout;
  if (rollout.overridesPolicy)
    return { refusal: null, record: () => markCommand(store, 'policyOverride', id, startedAt) };
  const policy = policyOf(store);
  if (plan === null || policy === null || reservation === undefined || rolloutWithId(store, id))
    return { refusal: null };
  const { limit, canaries } = reservation;
  const others = unfinishedRollouts(store).filter((each) => !replaces(rollout, each));
  return {
    refusal: admissionRefusal(allowanceAt(store, policy, limit, startedAt, others), reservation),
    // Otherwise a loop of failing rollouts could harm one router after another.
    record: () => recordChanged(store, policy, canaries, startedAt),
  };
}

/** Records for the history that a command has overridden the policy, or the windows. */
export function markCommand(
  store: ModelStore,
  bucket: 'policyOverride' | 'nowCommand',
  command: string,
  at: number,
): void {
  if (store.record(bucket, command) !== undefined) return;
  const earlier = store.records(bucket).toSorted((one, other) => other.value.at - one.value.at);
  for (const { key } of earlier.slice(overridesKeptMax - 1)) store.deleteRecord(bucket, key);
  store.putRecord(bucket, command, { at });
}
