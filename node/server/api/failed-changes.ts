/**
 * Finds the failed changes that an undo would bring back. A change has failed if it was reverted automatically, or if a
 * router reports that it rejected it. Values are compared, so it does not matter how many undos lie in between.
 */
import { isDeepStrictEqual } from 'node:util';
import { revertIdPrefix } from '../../../messaging/identifiers.js';
import { isJsonMap, shortened } from '../../../messaging/kinds/document.js';
import { withoutField } from '../../../messaging/kinds/kind.js';
import { entityKey } from '../../../messaging/model/entity-key.js';
import { type Content, ownValue } from '../../../messaging/model/patch.js';
import { formatPosition } from '../../../messaging/position.js';
import { stopText } from '../../../messaging/rollout-events.js';
import type { UndoPlan, UndoStep } from '../../../messaging/schemas/changes.js';
import { contentAfter } from '../../model/entity-history.js';
import { commandIdOf, contentBefore, type ModelStore, positionOfRow, rolloutKey } from '../../model/index.js';
import type { Progress } from '../routers/index.js';
import { changesBack, changesOf, metaOf } from './past-changes.js';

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
): Promise<UndoPlan['failedBefore']> {
  const open = new Map(steps.map((step) => [entityKey(step), step]));
  const found: NonNullable<UndoPlan['failedBefore']> = [];
  for (const failures of [reverted(model), rejected(model, reports, (key) => open.has(key))])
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
  const rollout = model.record('rollout', rolloutKey);
  for await (const row of changesBack(model, { requestText: revertIdPrefix })) {
    const [command, failed] = [commandIdOf(row), contentBefore(row)];
    if (!command.startsWith(revertIdPrefix) || failed === undefined) continue;
    const cause =
      rollout !== undefined && command === `${revertIdPrefix}${rollout.id}`
        ? `whose rollout ${stopText(rollout)}`
        : `that failed or was aborted, and was reverted at ${formatPosition(positionOfRow(metaOf(model), row.index))}`;
    yield { kind: row.entity.kind, id: row.entity.id, before: contentAfter(row), after: failed, cause };
  }
}

async function* rejected(
  model: ModelStore,
  reports: Reports,
  isWanted: (key: string) => boolean,
): AsyncGenerator<Failure> {
  const all = [...reports].flatMap(({ id: router, applied }) =>
    [...(applied?.rejected ?? []), ...(applied?.replaced ?? [])]
      .filter((each) => each.reason !== undefined && isWanted(entityKey(each)))
      .map((each) => ({ ...each, router })),
  );
  for (const ofEntity of [...Map.groupBy(all, entityKey).values()].slice(0, failuresMax)) {
    if (ofEntity[0] === undefined) continue;
    const { kind, id } = ofEntity[0];
    const byVersion = new Map(ofEntity.map((each) => [each.version, each]));
    for await (const row of changesOf(model, kind, id)) {
      const [report, before] = [byVersion.get(row.entity.version), contentBefore(row)];
      // A deletion has the version of the change before it.
      if (report === undefined || before === undefined || row.type === 'deleted') continue;
      yield { kind, id, before, after: contentAfter(row), cause: `that failed on ${report.router}: ${report.reason}` };
      byVersion.delete(report.version);
      if (byVersion.size === 0) break;
    }
  }
}
