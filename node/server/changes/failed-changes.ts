/**
 * Finds the failed changes that an undo would bring back. A change has failed if it was reverted automatically, or if a
 * router has rejected it. Values are compared, so it does not matter how many undos lie in between.
 */
import { isDeepStrictEqual } from 'node:util';
import { type Content, ownValue } from '../../../messaging/rules/model/patch.js';
import { stopText } from '../../../messaging/rules/rollout/events.js';
import { plural } from '../../../messaging/util/words.js';
import { isRevertId, revertIdOf, revertIdPrefix } from '../../../messaging/wire/identifiers.js';
import { nextOfConfig } from '../../../messaging/wire/kinds/config.js';
import { isJsonMap, shortened } from '../../../messaging/wire/kinds/document.js';
import { withoutField } from '../../../messaging/wire/kinds/kind.js';
import { entityKey } from '../../../messaging/wire/model/entity-key.js';
import { formatPosition } from '../../../messaging/wire/position.js';
import type { UndoPlan, UndoStep } from '../../../messaging/wire/schemas/changes.js';
import { requireMeta } from '../../member/callers/requests.js';
import { contentAfter } from '../../model/entity-history.js';
import { commandIdOf, contentBefore, type ModelStore, positionOfRow, rolloutKey } from '../../model/index.js';
import type { Progress } from '../fleet/routers/index.js';
import type { PastRejection } from '../history/past-rejections.js';
import { changesBack, changesOf } from './past-changes.js';

type Change = Pick<UndoStep, 'before' | 'after'>;
type Failure = Change & Pick<UndoStep, 'kind' | 'id'> & { readonly cause: string };
type Reports = Iterable<Pick<Progress, 'id' | 'applied'>>;

/** Limit on the failures in a plan, and on the rejected entities for which the journal is searched. */
const failuresMax = 20;
const causeCharactersMax = 400;

/** Whether the step gives an entity all values that the failed change set, and the entity does not have them now. */
export function bringsBack(step: Change, failed: Change): boolean {
  const has = (content: Content | null): boolean => hasValues(failed.before, failed.after, content);
  return has(step.after) && !has(step.before);
}

function hasValues(before: unknown, after: unknown, value: unknown): boolean {
  if (isDeepStrictEqual(before, after)) return true;
  if (!isJsonMap(after) || !isJsonMap(value)) return isDeepStrictEqual(after, value);
  const was = isJsonMap(before) ? before : {};
  return Object.keys({ ...was, ...after }).every((key) =>
    hasValues(ownValue(was, key), ownValue(after, key), ownValue(value, key)),
  );
}

export async function failedBefore(
  model: ModelStore,
  steps: readonly UndoStep[],
  reports: Reports,
  past: readonly PastRejection[] = [],
): Promise<UndoPlan['failedBefore']> {
  const open = new Map(steps.map((step) => [entityKey(step), step]));
  const found: NonNullable<UndoPlan['failedBefore']> = [];
  const rejections = [...past, ...reported(reports)].filter((each) => open.has(entityKey(each)));
  for (const failures of [reverted(model), rejected(model, rejections)])
    for await (const failure of failures) {
      const step = open.get(entityKey(failure));
      if (step === undefined || !bringsBack(unstaged(step), unstaged(failure))) continue;
      const { kind, id, before, after } = step;
      const cause = shortened(failure.cause, causeCharactersMax);
      found.push({ kind, id, message: `This brings back a change of the ${kind} ${(after ?? before)?.name} ${cause}` });
      open.delete(entityKey(step));
      if (open.size === 0 || found.length === failuresMax) return found;
    }
  return found.length === 0 ? undefined : found;
}

/** The change as a router in the current stage of a rollout sees it: the staged data replaces the stable data. */
function unstaged({ kind, before, after }: Change & { readonly kind: string }): Change {
  if (kind !== 'config') return { before, after };
  const next = after?.spec['next'];
  return {
    before: before && { ...before, spec: withoutField(before.spec, 'next') },
    after: after && {
      ...after,
      spec: { ...withoutField(after.spec, 'next'), ...(isJsonMap(next) && { data: next['data'] }) },
    },
  };
}

async function* reverted(model: ModelStore): AsyncGenerator<Failure> {
  const rollouts = [
    ...(model.record('endedRollouts', rolloutKey) ?? []),
    ...model.records('rollout').map(({ value }) => value),
  ];
  for await (const row of changesBack(model, { requestText: revertIdPrefix })) {
    const command = commandIdOf(row);
    const failed = contentBefore(row);
    if (!isRevertId(command) || failed === undefined) continue;
    const rollout = rollouts.find(({ id }) => command === revertIdOf(id));
    const cause =
      rollout !== undefined
        ? `whose rollout ${stopText(rollout)}`
        : `that failed or was aborted, and was reverted at ${formatPosition(positionOfRow(requireMeta(model), row.index))}`;
    yield { kind: row.entity.kind, id: row.entity.id, before: contentAfter(row), after: failed, cause };
  }
}

function reported(reports: Reports): readonly PastRejection[] {
  return [...reports].flatMap(({ id: router, applied }) =>
    [...(applied?.rejected ?? []), ...(applied?.replaced ?? [])].flatMap(({ kind, id, version, reason }) =>
      reason === undefined ? [] : { kind, id, version, reason, router, at: Number.POSITIVE_INFINITY },
    ),
  );
}

async function* rejected(model: ModelStore, rejections: readonly PastRejection[]): AsyncGenerator<Failure> {
  for (const ofEntity of [...Map.groupBy(rejections, entityKey).values()].slice(0, failuresMax)) {
    if (ofEntity[0] === undefined) continue;
    const { kind, id } = ofEntity[0];
    const byVersion = Map.groupBy(ofEntity, ({ version }) => version);
    for await (const row of changesOf(model, kind, id)) {
      // Versions are used again after a deletion or a restore, so an earlier rejection concerns other values.
      const later = byVersion.get(row.entity.version)?.filter(({ at }) => at >= row.at) ?? [];
      // A router outside the stages of a rollout still rejects the stable data, and says nothing about the staged data.
      const staged = nextOfConfig(row.entity)?.routers;
      const found = later.filter(({ router }) => staged?.includes(router) !== false);
      const first = found[0];
      const before = contentBefore(row);
      // A deletion has the version of the change before it.
      if (first === undefined || before === undefined || row.type === 'deleted') continue;
      const others = new Set(found.map(({ router }) => router)).size - 1;
      const where = others === 0 ? first.router : `${first.router} and ${plural(others, 'other router')}`;
      yield { kind, id, before, after: contentAfter(row), cause: `that failed on ${where}: ${first.reason}` };
      byVersion.delete(first.version);
      if (byVersion.size === 0) break;
    }
  }
}
