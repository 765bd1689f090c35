/**
 * Keeps a change that was undone from harming further routers when a pipeline repeats it. A change is recognised by its
 * config data, so other commands and further edits in the same files do not disguise it. Pure.
 */
import { hash } from 'node:crypto';
import { QuorateError } from '../../wire/errors.js';
import { configIdsOf } from '../../wire/kinds/config.js';
import { shortened } from '../../wire/kinds/document.js';
import { byIdOfKind } from '../../wire/model/entity-key.js';
import type { RolloutPolicy } from '../../wire/schemas/rollout-policy.js';
import type { FailedChange, RolloutPlan, StagedRollout } from '../../wire/schemas/stages.js';
import { stopText } from '../rollout/events.js';
import { namesText } from '../rollout/reports.js';
import { dataReader, type Models, targetsOf } from '../rollout/targets.js';
import { routersById } from './allowance.js';

/** These limits let the record of a rollout share a log entry with its plan. */
const failuresMax = 12;
const hashesMax = 16;
const routersMax = 8;
const messageCharactersMax = 240;

export interface RepeatedChange extends FailedChange {
  /** False if some of the suspected data has been edited since, which may be the correction. */
  readonly isWhole: boolean;
}

/** Returns the hashes of a router's new data. Data that is in use already is suspect only on the router that got it. */
function hashesIn(change: Models): (router: string) => readonly string[] {
  const used = new Set([...routersById(change.before).values()].flatMap((router) => configIdsOf(router)));
  const configs = byIdOfKind(change.before, 'config');
  const hashes = new Map<string, string>();
  const shortHash = (text: string): string => hash('sha256', text).slice(0, 12);
  return (router) =>
    targetsOf(change)
      .newDataOf(router)
      .map(({ config, type, to }) => {
        const ofData = hashes.getOrInsertComputed(config, () => shortHash(type + to));
        const proven = used.has(config) ? configs.get(config) : undefined;
        return proven && dataReader(proven)() === to ? shortHash(ofData + router) : ofData;
      });
}

/** The failures to remember once this rollout is undone. */
export function failuresWith(rollout: StagedRollout, { stages }: RolloutPlan, change: Models): FailedChange[] {
  const { failedOn = [], failures = [], offline, unhealthy = [] } = rollout;
  const hashesOf = hashesIn(change);
  const begun = stages.slice(0, Math.max(1, rollout.stage)).flat();
  const suspected = [...new Set((failedOn.length > 0 ? failedOn : begun).flatMap(hashesOf))];
  const hasSameData = (id: string) => failedOn.length === 0 || suspected.every((hash) => hashesOf(id).includes(hash));
  const others = new Set([...failedOn, ...offline, ...unhealthy]);
  const hashes = suspected.length > 0 ? suspected.slice(0, hashesMax) : [rollout.input];
  const earlier = failures.find((each) => each.hashes.join() === hashes.join());
  const merged = (ids: readonly string[], more: readonly string[] = []) =>
    [...new Set([...ids, ...more])].slice(0, routersMax);
  const failure = {
    hashes,
    message: shortened(stopText(rollout), messageCharactersMax),
    failedOn: merged(failedOn, earlier?.failedOn),
    reached: merged(
      begun.filter((id) => !others.has(id) && hasSameData(id)),
      earlier?.reached,
    ),
  };
  return [failure, ...failures.filter((each) => each !== earlier)].slice(0, failuresMax);
}

/** The failures that remain once this rollout is complete, and has proved its data. */
export function failuresAfter({ failures, repeats }: StagedRollout): FailedChange[] | undefined {
  return failures
    ?.map((each) => ({ ...each, hashes: each.hashes.filter((hash) => !repeats?.hashes.includes(hash)) }))
    .filter(({ hashes }) => hashes.length > 0);
}

/** Finds the failure that a change repeats, with those of its routers that would get the suspected data again. */
export function repeatedChange(
  failures: readonly FailedChange[],
  change: Models,
  input = '',
): RepeatedChange | undefined {
  if (failures.length === 0) return undefined;
  const hashesOf = hashesIn(change);
  const own = new Set(
    targetsOf(change)
      .routers.flatMap(hashesOf)
      .concat(input || []),
  );
  const repeated = failures.flatMap((failure) => {
    const hashes = failure.hashes.filter((hash) => own.has(hash));
    const getsIt = (id: string) => hashes.some((hash) => hash === input || hashesOf(id).includes(hash));
    const failedOn = failure.failedOn.filter(getsIt);
    const reached = failure.reached.filter(getsIt);
    const isWhole = hashes.length === failure.hashes.length;
    return hashes.length === 0 ? [] : { ...failure, hashes, failedOn, reached, isWhole };
  });
  return repeated.find(({ isWhole }) => isWhole) ?? repeated[0];
}

/** The routers that a repeated change cannot harm any more than it has, in the order in which they try it. */
export function exposedTo(change: FailedChange | undefined): readonly string[] {
  return change === undefined ? [] : [...new Set([...change.failedOn, ...change.reached])];
}

export function repetitionText({ isWhole, message }: RepeatedChange): string {
  return `${isWhole ? 'this change' : 'a part of this change'} was tried before, and its rollout ${message}`;
}

interface Attempt {
  readonly policy?: Pick<RolloutPolicy, 'retry'> | null;
  readonly retry?: boolean | undefined;
  /** Absent if the change is written at once. */
  readonly stages?: RolloutPlan['stages'];
  /** The routers that run staged data of a rollout that this attempt replaces. */
  readonly holders?: readonly string[] | undefined;
  /** Whether a router is online, and does not report that it is unhealthy. */
  readonly isWell?: (router: string) => boolean;
}

/** The routers that have not recovered from a change, if its next attempt begins with one that has not had it. */
export function skippedRouters(
  repeated: RepeatedChange | undefined,
  stages: RolloutPlan['stages'],
  isWell: Attempt['isWell'],
): readonly string[] {
  if (repeated === undefined || stages[0]?.every((id) => exposedTo(repeated).includes(id))) return [];
  return repeated.failedOn.filter((id) => !isWell?.(id) && stages.some((stage) => stage.includes(id)));
}

/** Under a policy, a repeated change must not skip the routers that it has harmed, and may need an operator. */
export function repetitionRefusal(
  repeated: RepeatedChange | undefined,
  { policy, retry, stages = [], holders = [], isWell }: Attempt,
): QuorateError | null {
  if (repeated === undefined || !policy) return null;
  const correct = repeated.failedOn.length > 0 ? 'the change' : 'the data for every router that would still get it';
  const refusal = (rule: string, remedy: string) =>
    new QuorateError('policy-violation', `${repetitionText(repeated)}; ${rule}`, {
      remedy: `Nothing was changed. Correct ${correct}. ${remedy}`,
    });
  if (policy.retry === 'manual' && repeated.isWhole && retry !== true)
    return refusal(
      'the rollout policy lets only an operator retry it',
      'If the cause was elsewhere, run the command once with `--retry-failed`.',
    );
  const harmed = skippedRouters({ ...repeated, reached: [...repeated.reached, ...holders] }, stages, isWell);
  if (harmed.length === 0) return null;
  return refusal(
    `it must first pass on ${namesText(harmed, harmed.length)}, now offline or unhealthy`,
    'If the cause was elsewhere, repair or retire those routers. To risk another router, add `--stages LIST --i-understand CLUSTER`.',
  );
}
