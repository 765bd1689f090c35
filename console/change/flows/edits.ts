/** Builds the write of `quorate model update` and `quorate model edit`. */

import type { ApiClient } from '../../../messaging/clients/api/client.js';
import { targetsOf } from '../../../messaging/rules/rollout/targets.js';
import { ignoring } from '../../../messaging/wire/errors.js';
import { entityKey } from '../../../messaging/wire/model/entity-key.js';
import type { Entity } from '../../../messaging/wire/schemas/model.js';
import { readSite } from '../../client/read-site.js';
import { withFiles } from '../../contents/views.js';
import type { Session } from '../../session/session.js';
import { type CommandContext, type ExitCode, usageError } from '../../terminal/context.js';
import { type RunSettings, runWrite, type Write } from '../index.js';
import { rolloutCompletedByRequest } from '../rollout/drive/start.js';
import { judgeRollout, printCompleted } from '../rollout/flows/follow.js';
import { PlanView } from '../rollout/flows/plan-view.js';
import { type Change, type Edit, inputOfEdits, stepsOfEdits } from '../rollout/plan/edit-plan.js';
import { stageLines } from '../rollout/plan/plan-text.js';
import { type RolloutState, readRolloutState } from '../rollout/plan/rollout-state.js';
import type { Policies } from '../rollout/plan/stage-flags.js';
import { type GivenStaging, type StageFlags, stagingOf } from '../rollout/plan/stage-flags.js';
import type { StageInput } from '../rollout/plan/stage-plan.js';
import { ownRollout } from '../write/plan.js';
import { oneByOne } from './one-by-one.js';
import type { Update } from './precheck.js';

/**
 * Returns the stages for these updates, or null. Default stages apply only if they edit a config, or
 * assign configs to several routers, so that they never delay the disabling of a router.
 * @throws QuorateError `usage`
 */
export function stagingOfEdits(
  given: StageFlags,
  updates: readonly (Pick<Edit, 'kind'> & Partial<Pick<Edit, 'patch'>>)[],
  policies: Policies,
): GivenStaging | null {
  const staging = stagingOf(given, policies);
  const kinds = updates.map(({ kind }) => kind);
  const reassigned = updates.filter(({ kind, patch }) => kind === 'router' && patch?.spec?.['configs'] !== undefined);
  if (kinds.includes('config') || reassigned.length > (given.stages == null ? 1 : 0)) return staging;
  if (given.stages == null) return null;
  throw usageError(
    `an edit of a ${kinds[0]} cannot be staged`,
    'Give --undo-on-reject instead, or use `quorate apply`.',
  );
}

interface Updates {
  readonly updates: readonly Update[];
  /** Finds the entity of an update. `name` is its name before the update. */
  resolve(update: Update, place: number): Promise<Edit & { readonly name: string }>;
  readonly precheck?: (() => Promise<void>) | undefined;
}

export function runUpdates(
  context: CommandContext,
  session: Session,
  given: RunSettings & StageFlags,
  wanted: Updates,
): Promise<ExitCode> {
  const { out } = context;
  const { client } = session;
  return runWrite(context, session, given, async (hasAborted) => {
    // The undo of the aborted rollout has given the entities new versions.
    const updates = wanted.updates.map((update) => (hasAborted ? { ...update, version: undefined } : update));
    const state = await readRolloutState(client, given);
    const staging = stagingOfEdits(given, updates, state);
    if (!hasAborted) await wanted.precheck?.();
    const needsSteps = staging !== null || (state.isOverride && state.unfinished.length > 0);
    // An update may name an entity that an earlier update renames. If possible, each is therefore resolved just before its
    // write.
    const edits = needsSteps || updates.length === 1 ? await Promise.all(updates.map(wanted.resolve)) : [];
    const identity = { input: inputOfEdits(edits), mayContinue: staging !== null };
    const earlier = staging && (await rolloutCompletedByRequest(client, state.leader, given.requestId));
    const isRepeated =
      ownRollout(state, identity) !== undefined || (earlier !== null && earlier.input === identity.input);
    const change = needsSteps && !isRepeated ? await changeOf(context, state, edits, given, staging) : undefined;
    const hasNewData = change ? changesField(change.steps, 'spec.data') : edits.some(({ kind }) => kind === 'config');
    const inLines = staging?.isImplied === true || (staging?.isDefault === true && !hasNewData);
    const reportRollout = rolloutReport(context, client, edits, inLines);
    if (earlier && isRepeated) {
      const ended = { rollout: earlier, routers: undefined };
      const judged = await judgeRollout(context, client, ended);
      await reportRollout((json) => printCompleted(context, judged, json), { warnings: [] }, ended);
      return 0;
    }
    const isStaged = staging !== null && (change ? needsStages(change, staging) : isRepeated);
    if (change && staging && !isStaged && !staging.isOptional)
      out.note('No stages: the change gives no router another config.');
    const writes = updates.map((update, at) => ({ type: 'updated' as const, id: update.ref, ...update, ...edits[at] }));
    return {
      state,
      intent: {
        writes,
        change,
        ...identity,
        claims: edits.map(entityKey),
        retry: given.retry,
        staging: isStaged ? staging : null,
      },
      announce(plan) {
        if (change !== undefined && plan.staged !== undefined && !out.json) {
          const view = new PlanView({ ...change, writes: change.steps, unchanged: 0, notes: [] }, change.before);
          out.print([...view.lines(out), ...stageLines(plan)].join('\n'));
        }
        return undefined;
      },
      reportRollout,
      writeAtOnce: oneByOne(context, 'updated', updates, async (update, place) => {
        const { name, ...edit } = (updates.length === 1 && edits[0]) || (await wanted.resolve(update, place));
        return out.during(`Updating ${edit.kind} ${name}`, client.request('model.update', edit));
      }),
    };
  });
}

/**
 * Converts the edits into steps. Returns undefined if a version mismatch may come from an earlier run with the same request id,
 * because only the individual writes can detect such a retry.
 */
function changeOf(
  { out, signal }: CommandContext,
  state: RolloutState,
  edits: readonly Edit[],
  { requestId }: RunSettings,
  staging: GivenStaging | null,
): Promise<Change | undefined> {
  const steps = siteOf(state, edits, staging).then((site) => stepsOfEdits(state.client, edits, signal, site));
  const reading = out.during('Reading the model', steps);
  return staging?.isImplied && requestId !== undefined ? reading.catch(ignoring('version-mismatch')) : reading;
}

/** With the default stages, new data of one site's own config is written at once, so the rest of the model does not matter. */
async function siteOf({ client, leader }: RolloutState, [edit, other]: readonly Edit[], staging: GivenStaging | null) {
  const { name, spec = {} } = edit?.patch ?? {};
  const isData = edit?.kind === 'config' && name === undefined && Object.keys(spec).every((field) => field === 'data');
  if (!isData || other !== undefined || !staging?.isImplied || !staging.isOptional) return undefined;
  const entities = await readSite(client, edit.id).catch(ignoring('not-found'));
  return entities && { entities, status: leader };
}

/** @param inLines whether to print one JSON line for each entity, as an update of several routers without stages does */
function rolloutReport(
  { out }: CommandContext,
  client: ApiClient,
  edits: readonly Edit[],
  inLines: boolean,
): NonNullable<Write['reportRollout']> {
  return async (print, { lostServices }, ended) => {
    const entities: Entity[] = [];
    for (const { kind, id } of out.json ? edits : [])
      entities.push(withFiles((await client.request('model.get', { kind, id })).entity));
    if (entities.length < 2 || !inLines)
      return print({ entity: entities[0], ...(entities.length > 1 && { entities }) });
    for (const entity of entities)
      out.printJsonLine({ entity, position: ended.rollout.position, ...ended, lostServices });
  };
}

export function needsStages(
  { steps, before, after }: Pick<StageInput, 'steps' | 'before' | 'after'>,
  { isDefault }: Pick<GivenStaging, 'isDefault'>,
): boolean {
  if (changesField(steps, 'spec.data')) return true;
  return targetsOf({ before, after }).routers.length > 0 && (!isDefault || changesField(steps, 'spec.configs'));
}

function changesField(steps: StageInput['steps'], name: string): boolean {
  return steps.some(({ fields }) => fields.some(({ field }) => field === name));
}
