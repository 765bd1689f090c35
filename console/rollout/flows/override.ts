/**
 * A command with `--i-understand` aborts a rollout that is in its way. Writing past the rollout would not last, because
 * a later stage or the undo would overwrite the change.
 */

import { referencesOf } from '../../../messaging/rules/model/rules.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { newRequestId } from '../../../messaging/wire/identifiers.js';
import { configIdsOf } from '../../../messaging/wire/kinds/config.js';
import { entityKey } from '../../../messaging/wire/model/entity-key.js';
import type { Entity } from '../../../messaging/wire/schemas/model.js';
import type { StagedRollout } from '../../../messaging/wire/schemas/stages.js';
import type { Step } from '../../model-files/apply/apply-plan.js';
import { readModel } from '../../model-files/cluster/read-model.js';
import { plural } from '../../presentation/format.js';
import { undoneText } from '../../presentation/stages.js';
import { clean } from '../../presentation/text.js';
import type { CommandContext } from '../../terminal/context.js';
import { type Edit, inputOfEdits, stepsOfEdits } from '../edit-plan.js';
import type { RolloutState } from '../plan-write.js';
import { withRetryFlag } from '../refusal-text.js';
import type { UnfinishedRollout } from '../start.js';
import { rolloutCommand } from './follow.js';

interface Given {
  readonly overridePolicy?: string | undefined;
  readonly stages?: unknown;
}
type Subject = Pick<Entity, 'kind' | 'id'>;

/** Returns the rollout that an override has to abort: it holds one of these entities, or the command has stages too. */
export function rolloutInTheWay(
  unfinished: UnfinishedRollout | null,
  given: Given,
  subjects: readonly Subject[],
): StagedRollout | null {
  if (unfinished === null || given.overridePolicy === undefined) return null;
  const locked = new Set(unfinished.details.entities);
  return subjects.some((each) => given.stages != null || locked.has(entityKey(each))) ? unfinished.rollout : null;
}

/** The entities that the steps write, and the configs that they assign. A router's first config never conflicts. */
export function subjectsOfSteps(steps: readonly Step[]): readonly Subject[] {
  return steps.flatMap(({ kind, entity, before }) => {
    const held = configIdsOf(before ?? { spec: {} });
    const added = kind === 'router' && held.length === 0 ? [] : configIdsOf(entity).filter((id) => !held.includes(id));
    return [entity, ...added.map((id) => ({ kind: 'config', id }))];
  });
}

const nameOf = ({ title, startedBy }: StagedRollout): string => `the rollout of ${clean(title)} by ${startedBy}`;

export const abortNotice = (rollout: StagedRollout): string =>
  `This first aborts ${nameOf(rollout)}, and undoes all its changes.`;

export async function abortForOverride(
  { out }: CommandContext,
  { client, leader }: RolloutState,
  { id }: StagedRollout,
): Promise<void> {
  const ending = client.request('rollout.end', { id, as: 'undone' }, { requestId: newRequestId() });
  const ended = await out.during('Aborting the rollout', ending);
  out.warn(
    ended.state === 'completed'
      ? `${nameOf(ended)} was completed in the meantime`
      : `${nameOf(ended)} was aborted and ${undoneText(ended)}; if you still need it, start it again${withRetryFlag(leader)}`,
  );
  for (const cause of ended.kept ?? []) out.warn(`not undone: ${clean(cause)}`);
}

/**
 * Checks the edits, and then aborts a rollout that is in their way. Returns true if it did. The undo gives the entities
 * new versions, so the caller must no longer expect those that were checked here.
 */
export async function abortForEdits(
  context: CommandContext,
  state: RolloutState,
  given: Given,
  readEdits: () => Promise<readonly Edit[]>,
): Promise<boolean> {
  const { client, unfinished, isOverride } = state;
  if (unfinished === null || !isOverride) return false;
  const edits = await readEdits();
  if (given.stages != null && unfinished.rollout.input === inputOfEdits(edits)) return false;
  const { steps } = await stepsOfEdits(client, edits, context.signal);
  const rollout = rolloutInTheWay(unfinished, given, [...edits, ...subjectsOfSteps(steps)]);
  if (rollout !== null) await abortForOverride(context, state, rollout);
  return rollout !== null;
}

/** Returns null also if the entity is in use, because its deletion would be refused after the abort. */
export async function rolloutBlockingDeletion(
  { signal }: CommandContext,
  { client, unfinished }: RolloutState,
  given: Given,
  entity: Subject,
): Promise<StagedRollout | null> {
  const rollout = rolloutInTheWay(unfinished, given, [entity]);
  if (rollout === null) return null;
  const { entities } = await readModel({ client, kinds: [], signal });
  const used = entities.flatMap(({ kind, spec }) => referencesOf(kind, spec).map(entityKey));
  return used.includes(entityKey(entity)) ? null : rollout;
}

/** The refusal of files that an unfinished rollout is about to depart from. */
export function contradiction(
  context: CommandContext,
  unfinished: UnfinishedRollout | null,
  [first, ...others]: readonly Entity[],
): QuorateError | null {
  if (unfinished === null || first === undefined) return null;
  const { title, startedBy } = unfinished.rollout;
  const more = others.length === 0 ? '' : ` and ${plural(others.length, 'other entity')}`;
  return new QuorateError(
    'rollout-running',
    `the unfinished rollout of ${title} by ${startedBy} is still changing the ${first.kind} ${first.name}${more} of these files`,
    `Nothing was changed. To take that rollout back, run \`${rolloutCommand(context, 'abort')}\`, and repeat this command.`,
  );
}
