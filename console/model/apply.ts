/** Makes the model match a set of files, or shows where it differs from them. */

import type { ApiClient } from '../../messaging/clients/api/client.js';
import { namesText } from '../../messaging/rules/rollout/reports.js';
import { QuorateError } from '../../messaging/wire/errors.js';
import { withoutStagedData } from '../../messaging/wire/kinds/config.js';
import { entityKey, nameKey } from '../../messaging/wire/model/entity-key.js';
import { formatPosition, type Position } from '../../messaging/wire/position.js';
import type { Entity } from '../../messaging/wire/schemas/model.js';
import { entityRules } from '../entity-rules.js';
import { onlyInModelNote, onlyInModelOf } from '../model-access/only-in-model.js';
import type { WholeModel } from '../model-access/read-model.js';
import { enrolledRouters } from '../model-access/read-routers.js';
import { allRunningConfigs } from '../model-access/read-running.js';
import { type Manifest, manifestOf } from '../model-files/apply/manifests.js';
import { plural } from '../presentation/format.js';
import { clean } from '../presentation/text.js';
import { commandOfApply, prefixOf } from '../reconcile/apply-command.js';
import { type ApplyOptions as PlanOptions, planApply } from '../reconcile/apply-plan.js';
import { type DescribedConfigs, describedConfigs } from '../reconcile/described-configs.js';
import { withSelectedConfigs } from '../reconcile/selected-configs.js';
import { unfinishedRollout } from '../rollout/drive/start.js';
import { PlanView } from '../rollout/flows/plan-view.js';
import { isWaiting, undoAdvice, type WaitSettings } from '../rollout/flows/wait.js';
import { lossText, lostServices } from '../rollout/plan/lost-services.js';
import { withoutForeignRejections } from '../rollout/plan/own-routers.js';
import { pendingEntities, pendingRolloutRefusal } from '../rollout/plan/pending-entities.js';
import { readRolloutState } from '../rollout/plan/plan-delivery.js';
import { planJson, stageLines } from '../rollout/plan/plan-text.js';
import { type StageFlags, stagingOf } from '../rollout/plan/stage-flags.js';
import { type ClientSettings, withSession } from '../session/session.js';
import type { ConfirmFlags } from '../terminal/confirm.js';
import { type CommandContext, type ExitCode, followUp, inTarget, usageError } from '../terminal/context.js';
import { writeOfStep } from '../write/intent.js';
import { privateKeyWarnings } from '../write/key-warnings.js';
import { abortNotice } from '../write/override.js';
import { ownRollout, type WritePlan } from '../write/plan.js';
import { rolloutNotices, runWrite, type Write } from '../write/run.js';
import { carryOut } from './apply-writes.js';
import { areAllCurrent, compareRouters, comparisonLines } from './compare-routers.js';
import { type GivenFiles, readFiles } from './input.js';
import { readWhole } from './read.js';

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

export async function applyFiles(context: CommandContext, given: ApplyOptions): Promise<ExitCode> {
  const manifests = await readAll(given);
  return withSession(context, given, (session) =>
    runWrite(context, session, given, (hasAborted) =>
      prepareApply(context, session.client, { ...given, overwrite: given.overwrite || hasAborted }, manifests),
    ),
  );
}

async function prepareApply(
  context: CommandContext,
  client: ApiClient,
  given: ApplyOptions,
  manifests: Manifests,
): Promise<Write> {
  const { out } = context;
  const held = await readWhole(context, client);
  const state = await readRolloutState(client, given, held.status);
  const staging = stagingOf(given, state.policy);
  const identity = { input: prefixOf({ ...given, manifests: manifests.entities }), mayContinue: staging !== null };
  const before = state.unfinished?.stalled ? held.entities.map(withoutStagedData) : held.entities;
  const view = await plan(context, { ...held, entities: before }, manifests, {
    ...given,
    overwrite: given.overwrite || ownRollout(state, identity) !== undefined,
    enrolled: given.prune ? await enrolledRouters(client) : undefined,
  });
  const { steps, writes, after } = view.plan;
  const deletions = steps.filter(({ type }) => type === 'deleted').length;
  const asks = deletions > 0 && !given.yes;
  return {
    state,
    intent: {
      writes: steps.map(writeOfStep),
      change: { steps: writes, before, after },
      files: { held: held.entities, unchanged: unchangedOf(view, manifests) },
      described: configsOfFiles(view, manifests),
      ...identity,
      series: {},
      staging,
      retry: given.retry,
      guardsServices: true,
    },
    preview: (writePlan) =>
      showOnly(
        context,
        view,
        ['', ...rolloutNotices(writePlan), 'Nothing was changed (--dry-run).'].join(' '),
        writePlan,
      ),
    announce(writePlan) {
      const lines = [...view.lines(out, asks ? undefined : shownMax), ...stageLines(writePlan)];
      if (writePlan.aborts && asks) showOnly(context, view, ` ${abortNotice(writePlan.aborts)}`);
      if (!writePlan.aborts && !out.json && lines.length > 0) out.print(lines.join('\n'));
      const purpose = writePlan.aborts
        ? 'abort the rollout'
        : `apply this, and delete ${plural(deletions, 'entity')}${inTarget(context)}`;
      return asks ? { action: 'apply', word: given.cluster, purpose } : undefined;
    },
    reportRollout: (print) => print(view.json()),
    async writeAtOnce({ stopping = [], lostServices: lost }, awaitRouters) {
      const command = await commandOfApply(client, { ...given, manifests: manifests.entities, writes });
      const position = await carryOut(context, client, writes, command);
      const waits = isWaiting(given) || (staging !== null && position === null);
      if (!out.json) out.print(outcomeLine(context, view, position, waits));
      const awaited = waits && position === null ? await routersOfFiles(context, client, view, manifests) : undefined;
      const routers = await awaitRouters(position, awaited);
      if (out.json)
        out.printJson({
          ...view.json(),
          position,
          routers,
          lostServices: lost,
          ...(stopping.length > 0 && { stopped: stopping }),
        });
      else if (position !== null) out.print(out.style('dim', `  ${undoAdvice(context, position)}`));
    },
  };
}

async function routersOfFiles({ out }: CommandContext, client: ApiClient, view: PlanView, manifests: Manifests) {
  const described = new Set(unchangedOf(view, manifests).map(entityKey));
  const { awaited, foreign } = await withoutForeignRejections(client, view.plan.after, described);
  if (foreign.length > 0)
    out.warn(
      `not waiting for routers that reject what these files do not describe: ${namesText(foreign, foreign.length)}`,
    );
  return awaited;
}

export async function diffFiles(
  context: CommandContext,
  given: Input & { readonly routers: boolean },
): Promise<ExitCode> {
  try {
    const manifests = await readAll(given);
    const { held, unfinished, enrolled, rows } = await withSession(context, given, async ({ client }) => {
      const model = await readWhole(context, client);
      return {
        held: model,
        unfinished: await unfinishedRollout(client, model.status),
        enrolled: given.prune ? await enrolledRouters(client) : undefined,
        rows: given.routers ? await allRunningConfigs(client, {}) : undefined,
      };
    });
    const options = { overwrite: true, ...given, enrolled };
    const isSnapshot = manifests.wholeModel === 'snapshot';
    const absent = manifests.wholeModel === undefined ? [] : undescribed(held.entities, manifests);
    const view = await plan(context, isSnapshot ? withoutNamesakes(held, absent, manifests) : held, manifests, options);
    const pruned = new Set(view.plan.steps.map(({ entity }) => entityKey(entity)));
    const onlyInModel = absent.filter((entity) => !pruned.has(entityKey(entity))).map(onlyInModelOf);
    const pending = pendingEntities(unfinished, held.entities, unchangedOf(view, manifests));
    const refusal = pendingRolloutRefusal(unfinished, pending);
    const lost = lostServices(held.entities, view.plan.after);
    const described = configsOfFiles(view, manifests);
    const running =
      rows && compareRouters({ held: held.entities, position: held.position, after: view.plan.after, described, rows });
    showOnly(
      context,
      view,
      '',
      { lostServices: lost, warnings: [] },
      { ...(onlyInModel.length > 0 && { onlyInModel }), running },
    );
    if (running !== undefined && !context.out.json) context.out.print(comparisonLines(running).join('\n'));
    if (onlyInModel.length > 0)
      context.out.warn(clean(onlyInModelNote(onlyInModel, followUp(context, 'model delete KIND NAME'))));
    const written = view.plan.steps.map(writeOfStep).map(({ kind, patch }) => ({ ...patch, kind }));
    const replaced = view.plan.steps.flatMap(({ type, before }) => (type === 'updated' && before) || []);
    for (const warning of privateKeyWarnings(written, replaced)) context.out.warn(warning);
    if (lost !== undefined) context.out.warn(clean(lossText(lost)));
    if (refusal !== null) context.out.warn(clean(`${refusal.message}. ${refusal.remedy}`));
    if (running !== undefined && !areAllCurrent(running)) return 1;
    return view.plan.steps.length + pending.length + onlyInModel.length === 0 ? 0 : 1;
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

function configsOfFiles({ plan: { after } }: PlanView, { entities }: Manifests): DescribedConfigs {
  const named = new Set(entities.map(nameKey));
  return describedConfigs(after, (entity) => named.has(nameKey(entity)));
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
  const selected = withSelectedConfigs(entities, held.entities);
  const made = planApply(selected.manifests, held.entities, rules, options);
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
  const allNotes = [...notes, ...selected.notes, ...made.notes];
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
