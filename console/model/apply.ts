/** Makes the model match a set of files, or shows where it differs from them. */

import type { ApiClient, RequestOptions } from '../../messaging/clients/api/client.js';
import { isUncertain, remedyOfCause } from '../../messaging/clients/api/may-be-done.js';
import { patchBetween } from '../../messaging/rules/model/patch.js';
import { isRetryable, QuorateError, toQuorateError } from '../../messaging/wire/errors.js';
import { usesConfigs, withoutStagedData } from '../../messaging/wire/kinds/config.js';
import { entityKey, nameKey } from '../../messaging/wire/model/entity-key.js';
import { formatPosition, type Position } from '../../messaging/wire/position.js';
import type { Entity } from '../../messaging/wire/schemas/model.js';
import { commandOfApply, prefixOf } from '../model-files/apply/apply-command.js';
import { type ApplyOptions as PlanOptions, phasesOf, planApply, type Step } from '../model-files/apply/apply-plan.js';
import { type Manifest, manifestOf } from '../model-files/apply/manifests.js';
import { atPlace, closedGate, entityRules } from '../model-files/cluster/entity-rules.js';
import { onlyInModelNote, onlyInModelOf } from '../model-files/cluster/only-in-model.js';
import type { WholeModel } from '../model-files/cluster/read-model.js';
import { enrolledRouters } from '../model-files/cluster/read-routers.js';
import { type WriteCommand, Writes } from '../model-files/cluster/run-writes.js';
import { formatCount, plural } from '../presentation/format.js';
import { clean } from '../presentation/text.js';
import { continueRollout, printCompleted } from '../rollout/flows/follow.js';
import {
  abortForOverride,
  abortNotice,
  contradiction,
  rolloutInTheWay,
  subjectsOfSteps,
} from '../rollout/flows/override.js';
import { runAndPrint } from '../rollout/flows/parts.js';
import { checkedPlan, planJson, type StageFlags, stageLines, stagingOf } from '../rollout/flows/plan.js';
import { PlanView } from '../rollout/flows/plan-view.js';
import { isWaiting, prepareWait, takeBack, type WaitSettings, waitForRouters } from '../rollout/flows/wait.js';
import { lossText, lostServices } from '../rollout/lost-services.js';
import { pendingEntities } from '../rollout/pending-entities.js';
import { readRolloutState, type WritePlan } from '../rollout/plan-write.js';
import { replacementWarnings, replacing } from '../rollout/replace.js';
import { hasLaterParts, unfinishedRollout } from '../rollout/start.js';
import { requireAccess } from '../session/access.js';
import { type ClientSettings, type Session, withSession } from '../session/session.js';
import { type ConfirmFlags, confirm } from '../terminal/confirm.js';
import { type CommandContext, type ExitCode, followUp, inTarget, usageError } from '../terminal/context.js';
import { ProgressLine } from '../terminal/progress.js';
import { refuseAdminWrites } from './admin-writes.js';
import { type GivenFiles, readFiles } from './input.js';
import { readWhole } from './read.js';
import { warnOfValidKeys } from './router-keys.js';

export interface Input extends ClientSettings {
  readonly files: readonly string[];
  readonly kind: string | undefined;
  readonly set: string | undefined;
  readonly prune: boolean;
  readonly allowEmpty: boolean;
}
type Manifests = Pick<GivenFiles, 'notes' | 'empty' | 'brokenLinks' | 'wholeModel'> & {
  readonly entities: readonly Manifest[];
};

const done = { created: 'created', updated: 'updated', deleted: 'deleted' } as const;
const planned = { created: 'to create', updated: 'to update', deleted: 'to delete' } as const;
/** Maximum number of steps that `apply` lists. If it asks for confirmation, it lists all steps. */
const shownMax = 50;

type ApplyOptions = Input & StageFlags & WaitSettings & ConfirmFlags & { readonly overwrite: boolean };

export async function applyFiles(context: CommandContext, given: ApplyOptions): Promise<void> {
  const manifests = await readAll(given);
  const input = { manifests: manifests.entities, set: given.set, prune: given.prune };
  const apply = async ({ client, connection }: Session, hasAborted = false): Promise<void> => {
    const { out } = context;
    const held = await readWhole(context, client);
    const state = await readRolloutState(client, given, held.status);
    const { leader, unfinished } = state;
    const staging = stagingOf(given, state.policy);
    const continues = unfinished !== null && staging !== null && unfinished.rollout.input === prefixOf(input);
    const stable = { ...held, entities: unfinished?.stalled ? held.entities.map(withoutStagedData) : held.entities };
    const view = await plan(context, stable, manifests, {
      ...given,
      overwrite: given.overwrite || continues || hasAborted,
      enrolled: given.prune ? await enrolledRouters(client, leader) : undefined,
    });
    const { steps, writes, after } = view.plan;
    if (continues && given.dryRun)
      return showOnly(context, view, ' The unfinished rollout would continue (--dry-run).');
    if (continues) {
      const ended = await continueRollout(context, client, unfinished, staging);
      const goesOn = ended.rollout.state === 'completed' && hasLaterParts(ended.rollout);
      return goesOn ? apply({ client, connection }) : printCompleted(context, ended, view.json());
    }
    const inTheWay = unfinished && rolloutInTheWay(unfinished, given, subjectsOf(view, manifests));
    if (inTheWay !== null && !hasAborted) {
      if (given.dryRun) return showOnly(context, view, ` ${abortNotice(inTheWay)} Nothing was changed (--dry-run).`);
      const yes = given.yes || steps.every(({ type }) => type !== 'deleted');
      if (!yes) showOnly(context, view, ` ${abortNotice(inTheWay)}`);
      await confirm(context, { action: 'apply', word: given.cluster, purpose: 'abort the rollout', yes });
      await abortForOverride(context, state, inTheWay);
      return apply({ client, connection }, true);
    }
    const change = { steps: writes, before: stable.entities, after, input: prefixOf(input) };
    const replacement = unfinished && replacing(unfinished, change, held.entities, subjectsOf(view, manifests));
    const pending = replacement ? [] : pendingEntities(unfinished, held.entities, unchangedOf(view, manifests));
    const refusal = contradiction(context, unfinished, pending);
    if (refusal !== null) throw refusal;
    const writePlan = await checkedPlan(context, state, replacement ?? change, {
      // Only a rollout can replace another.
      staging: replacement ? (staging ?? { sizes: [], bakeMs: 0, timeoutMs: given.waitTimeoutMs }) : staging,
      retry: given.retry,
      guardsServices: true,
      inPartsAs: change.input,
    });
    if (unfinished && replacement)
      for (const warning of replacementWarnings(unfinished, writePlan.staged?.planned)) out.warn(clean(warning));
    const routerWrites = steps
      .filter(({ kind }) => kind === 'router')
      .map(({ type, kind, entity, before }) => ({
        type,
        kind,
        id: entity.id,
        patch: before ? patchBetween(before, entity) : entity,
      }));
    await refuseAdminWrites({ client, connection }, leader, given, routerWrites);
    await warnOfValidKeys(context, state, given, routerWrites);
    const { staged, stopping = [], lostServices: lost } = writePlan;
    // A rerun with stages has nothing to write, and must not succeed while routers reject what the files say.
    const waiting = staging !== null && writes.length === 0 ? { ...given, wait: true } : given;
    if (staged === undefined) await prepareWait(client, waiting);
    if (given.dryRun) return showOnly(context, view, ' Nothing was changed (--dry-run).', writePlan);
    const deletions = steps.filter(({ type }) => type === 'deleted').length;
    const asks = deletions > 0 && !given.yes;
    if (!out.json && (steps.length > 0 || staged))
      out.print([...view.lines(out, asks ? undefined : shownMax), ...stageLines(writePlan)].join('\n'));
    if (asks) await requireAccess('deploy', connection, given);
    const purpose = `apply this, and delete ${plural(deletions, 'entity')}${inTarget(context)}`;
    await confirm(context, { action: 'apply', word: given.cluster, purpose, yes: !asks });
    if (staged !== undefined)
      return runAndPrint(
        context,
        state,
        { ...writePlan, staged },
        {
          ...view.json(),
          lostServices: lost,
        },
      );
    const command = await commandOfApply(client, leader, { ...input, writes: writes.length });
    if (command.written > 0)
      out.note(
        `Continuing an interrupted apply after ${plural(command.written, 'change')}; one undo reverts the whole apply.`,
      );
    const position = await carryOut(context, client, writes, command);
    if (!out.json) out.print(outcomeLine(context, view, position, isWaiting(waiting)));
    const routers = await waitForRouters(context, client, { ...waiting, stopping }, position);
    if (out.json)
      out.printJson(
        Object.assign(
          view.json(),
          { position, routers, lostServices: lost },
          stopping.length > 0 && { stopped: stopping },
        ),
      );
    else if (position !== null) out.print(out.style('dim', `  ${takeBack(context, position)}`));
  };
  return withSession(context, given, apply);
}

export async function diffFiles(context: CommandContext, given: Input): Promise<ExitCode> {
  try {
    const manifests = await readAll(given);
    const { held, unfinished, enrolled } = await withSession(context, given, async ({ client }) => {
      const model = await readWhole(context, client);
      return {
        held: model,
        unfinished: await unfinishedRollout(client, model.status),
        enrolled: given.prune ? await enrolledRouters(client, model.status) : undefined,
      };
    });
    const options = { overwrite: true, ...given, enrolled };
    const isSnapshot = manifests.wholeModel === 'snapshot';
    const absent = manifests.wholeModel === undefined ? [] : undescribed(held.entities, manifests);
    const view = await plan(context, isSnapshot ? withoutNamesakes(held, absent, manifests) : held, manifests, options);
    const pruned = new Set(view.plan.steps.map(({ entity }) => entityKey(entity)));
    const onlyInModel = absent.filter((entity) => !pruned.has(entityKey(entity))).map(onlyInModelOf);
    const pending = pendingEntities(unfinished, held.entities, unchangedOf(view, manifests));
    const refusal = contradiction(context, unfinished, pending);
    const lost = lostServices(held.entities, view.plan.after);
    showOnly(context, view, '', { lostServices: lost, warnings: [] }, onlyInModel.length > 0 ? { onlyInModel } : {});
    if (onlyInModel.length > 0)
      context.out.warn(clean(onlyInModelNote(onlyInModel, followUp(context, 'model delete KIND NAME'))));
    if (lost !== undefined) context.out.warn(clean(lossText(lost)));
    if (refusal !== null) context.out.warn(clean(`${refusal.message}. ${refusal.remedy}`));
    // Scripts rely on the exit code for an export, which has never counted the entities that the file lacks.
    return view.plan.steps.length + pending.length + (isSnapshot ? onlyInModel.length : 0) === 0 ? 0 : 1;
  } catch (error) {
    if (!context.signal.aborted) context.out.error(error);
    return 2;
  }
}

/** The entities of the model that no manifest describes, by its id or, if it gives none, by its name. */
function undescribed(held: readonly Entity[], { entities }: Manifests): readonly Entity[] {
  const ids = new Set(entities.flatMap(({ kind, id }) => (id === undefined ? [] : entityKey({ kind, id }))));
  const names = new Set(entities.filter(({ id }) => id === undefined).map(nameKey));
  return held.filter((entity) => !ids.has(entityKey(entity)) && !names.has(nameKey(entity)));
}

/** A lost entity may have been created again with another id. Its name must not keep a copy from being compared. */
function withoutNamesakes(held: WholeModel, absent: readonly Entity[], { entities }: Manifests): WholeModel {
  const names = new Set(entities.map(nameKey));
  const namesakes = new Set(absent.filter((entity) => names.has(nameKey(entity))));
  return { ...held, entities: held.entities.filter((entity) => !namesakes.has(entity)) };
}

/** Includes the entities that already match their files, because a rollout may be about to change them. */
function subjectsOf(view: PlanView, manifests: Manifests) {
  return [...subjectsOfSteps(view.plan.steps), ...unchangedOf(view, manifests)];
}

function unchangedOf({ plan: { steps, after } }: PlanView, { entities }: Manifests) {
  const changed = new Set(steps.map(({ entity }) => entityKey(entity)));
  const named = new Set(entities.map(nameKey));
  return after.filter((entity) => named.has(nameKey(entity)) && !changed.has(entityKey(entity)));
}

async function readAll({ files, kind, set, prune, allowEmpty }: Input): Promise<Manifests> {
  if (files.length === 0) throw usageError('--file is missing', 'Give a file or a folder: -f fleet/');
  if (prune && set === undefined)
    throw usageError(
      '--prune needs the name of a set',
      'Give --applyset NAME. Only entities that were applied with that name are deleted.',
    );
  const { documents, ...remarks } = await readFiles(files, { kind, allowEmpty, emptyRemedy });
  return { entities: documents.map((each) => manifestOf(each, { kind, set })), ...remarks };
}

const emptyRemedy =
  'Check the path, and the program that wrote the file. If it is meant to be empty, for example to delete all entities of a set, give --allow-empty.';

async function plan(
  { out }: CommandContext,
  held: WholeModel,
  { entities, notes, empty, brokenLinks }: Manifests,
  options: Input & Pick<PlanOptions, 'overwrite' | 'enrolled'>,
): Promise<PlanView> {
  const rules = await entityRules(held.status, new Set(entities.map(({ kind }) => kind)));
  const made = planApply(entities, held.entities, rules, options);
  const deletions = made.steps.filter(({ type }) => type === 'deleted').length;
  const [gap] = [...brokenLinks, ...empty];
  if (deletions > 0 && gap !== undefined) {
    const remedy =
      brokenLinks.length > 0
        ? 'Correct the link, or remove it.'
        : 'If you removed these entities on purpose, delete that file, or give --allow-empty.';
    const message = `${gap}, and --prune would delete ${plural(deletions, 'entity')}; nothing was changed`;
    throw new QuorateError('invalid-config', message, { remedy });
  }
  const config = made.steps.find(({ kind, entity }) => usesConfigs(kind, entity.spec));
  const closed = config === undefined ? null : closedGate('typed-config', held.status);
  if (closed !== null) throw atPlace(`the ${config?.kind} ${config?.entity.name}`, closed);
  const allNotes = [...notes, ...made.notes];
  for (const note of allNotes) out.warn(clean(note));
  return new PlanView(Object.assign({}, made, { notes: allNotes }), held.entities);
}

function showOnly(
  context: CommandContext,
  view: PlanView,
  ending: string,
  writePlan: WritePlan = { warnings: [] },
  moreJson: object = {},
): void {
  const { out } = context;
  if (out.json) out.printJson({ ...view.json(), ...planJson(writePlan), ...moreJson });
  else if (view.plan.steps.length > 0 || writePlan.staged)
    out.print([...view.lines(out), ...stageLines(writePlan)].join('\n'));
  out.note(`${view.counts(planned)}${inTarget(context)}.${ending}`);
}

/**
 * Formats the result line. It has no check mark if the command waits for the routers, because they may still reject the
 * change.
 */
function outcomeLine(context: CommandContext, view: PlanView, position: Position | null, waits: boolean): string {
  const { out } = context;
  const where = position === null ? '' : `  ${out.style('dim', `position ${formatPosition(position)}`)}`;
  return `${waits ? ' ' : out.style('good', '✔')} ${view.counts(done)}${inTarget(context)}${where}`;
}

/** Writes the steps of the plan, and returns the position of the last write. */
async function carryOut(
  context: CommandContext,
  client: ApiClient,
  steps: readonly Step[],
  command: WriteCommand,
): Promise<Position | null> {
  const { out, signal } = context;
  const progress = new ProgressLine(out, 'Writing');
  const writes = new Writes({ signal, onProgress: (count) => progress.show(count, steps.length) }, command);
  // Report the interruption immediately, because the process exits soon after a signal, possibly before the in-flight
  // requests finish.
  const onAbort = (): void => {
    progress.end();
    out.error(stopped(context, writes, steps.length, new QuorateError('stopping', 'it was interrupted')));
  };
  signal.throwIfAborted();
  signal.addEventListener('abort', onAbort);
  await writes.run<Step>(phasesOf(steps), (step, options) => write(client, step, options));
  signal.removeEventListener('abort', onAbort);
  progress.end();
  signal.throwIfAborted();
  if (writes.failure !== null) throw stopped(context, writes, steps.length, writes.failure);
  return writes.position;
}

/**
 * Writes one step. An update or a deletion succeeds only if the entity still has the version on which the plan is
 * based.
 */
async function write(
  client: ApiClient,
  { type, entity, before, version }: Step,
  options: RequestOptions,
): Promise<Position> {
  const { kind, id, name, tags, spec } = entity;
  if (before === null) return (await client.request('model.create', { kind, id, name, tags, spec }, options)).position;
  if (type === 'deleted') return (await client.request('model.delete', { kind, id, version }, options)).position;
  return (await client.request('model.update', { kind, id, version, patch: patchBetween(before, entity) }, options))
    .position;
}

function stopped(
  context: CommandContext,
  { done: count, position }: Writes,
  total: number,
  cause: unknown,
): QuorateError {
  const { code, message, remedy, details } = toQuorateError(cause);
  const isOpen = isUncertain({ code, details });
  const isRace = ['version-mismatch', 'already-exists', 'name-taken', 'not-found'].includes(code);
  const first =
    isOpen || isRetryable(cause)
      ? remedyOfCause(code, cause)
      : `${isRace ? 'The model was changed in the meantime: see `quorate diff`.' : remedy} `;
  const failure = QuorateError.fromWire({
    code,
    message: `the apply stopped after ${isOpen ? 'at least ' : ''}${formatCount(count)} of ${plural(total, 'change')}: ${message}`,
    remedy: `${first}An apply is not atomic, so what was written stays. Run the same command again to finish it.${position === null ? '' : `\n${takeBack(context, position)}`}`,
    details: { done: count, total, position, ...(isOpen && { mayBeDone: true }) },
  });
  return Object.assign(failure, { cause });
}
