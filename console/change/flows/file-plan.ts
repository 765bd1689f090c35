/** Reads the files of `apply` and `diff`, and plans the steps that make the model match them. */

import type { ApiClient } from '../../../messaging/clients/api/client.js';
import { referencesOf } from '../../../messaging/contents/references.js';
import { namesText } from '../../../messaging/rules/rollout/reports.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { entityKey, nameKey } from '../../../messaging/wire/model/entity-key.js';
import type { Entity } from '../../../messaging/wire/schemas/model.js';
import { rulesConfigType } from '../../agent/rules/rules-config.js';
import type { WholeModel } from '../../client/read-model.js';
import { loadFiles } from '../../contents/download.js';
import { entityRules } from '../../model-files/entity-rules.js';
import { plural } from '../../presentation/format.js';
import { clean } from '../../presentation/text.js';
import type { ClientSettings } from '../../session/session.js';
import { type CommandContext, inTarget, usageError } from '../../terminal/context.js';
import { type Manifest, manifestOf } from '../input/apply/manifests.js';
import {
  type ApplyPlan,
  isSelectedByOnly,
  onlyStoresSelector,
  type ApplyOptions as PlanOptions,
  planApply,
} from '../reconcile/apply-plan.js';
import { type DescribedConfigs, describedConfigs } from '../reconcile/described-configs.js';
import { type PlainReaders, readersByConfig, readPlainReaders } from '../reconcile/plain-readers.js';
import { PlanView } from '../rollout/flows/plan-view.js';
import { isRulesConfig } from '../rollout/plan/delivered-rules.js';
import type { WantedModel } from '../rollout/plan/left-to-rollouts.js';
import { planJson, stageLines } from '../rollout/plan/plan-text.js';
import type { WritePlan } from '../write/plan.js';
import { type GivenFiles, readFiles } from './input.js';

export interface Input extends ClientSettings {
  readonly files: readonly string[];
  readonly kind: string | undefined;
  readonly set: string | undefined;
  readonly prune: boolean;
  readonly only?: readonly string[] | undefined;
  readonly allowEmpty: boolean;
}
export type Manifests = Pick<GivenFiles, 'notes' | 'firstGap' | 'wholeModel' | 'isCopy'> & {
  readonly entities: readonly Manifest[];
  readonly only?: Input['only'];
};

const planned = { created: 'to create', updated: 'to update', deleted: 'to delete' } as const;

export function configsOfFiles({ plan: { after } }: PlanView, { entities, only }: Manifests): DescribedConfigs {
  const named = new Set(entities.map(nameKey));
  return describedConfigs(after, (entity) => named.has(nameKey(entity)) && isSelectedByOnly(only, entity));
}

export function unchangedEntities({ plan: { steps, after } }: PlanView, { entities, only }: Manifests) {
  const changed = new Set(steps.map(({ entity }) => entityKey(entity)));
  const named = new Set(entities.filter((each) => each.kind === 'router' || isSelectedByOnly(only, each)).map(nameKey));
  return after.filter((entity) => named.has(nameKey(entity)) && !changed.has(entityKey(entity)));
}

export function wantedModel(view: PlanView, manifests: Manifests, held: readonly Entity[]): WantedModel {
  const { steps, after } = view.plan;
  const described = new Set(
    [...unchangedEntities(view, manifests), ...steps.map(({ entity }) => entity)].map(entityKey),
  );
  const own = new Set(
    [...held, ...after].flatMap((each) =>
      each.kind === 'config' && isSelectedByOnly(manifests.only, each) ? each.id : [],
    ),
  );
  return { held, after, described, isOwnConfig: manifests.only && ((id) => own.has(id)) };
}

export async function readAll({ files, kind, set, prune, only, allowEmpty }: Input): Promise<Manifests> {
  if (files.length === 0) throw usageError('--file is missing', 'Give a file or a folder: -f fleet/');
  if (prune && set === undefined)
    throw usageError(
      '--prune needs the name of a set',
      'Give --applyset NAME. Only entities that were applied with that name are deleted.',
    );
  const { documents, ...remarks } = await readFiles(files, { kind, allowEmpty, emptyRemedy });
  return { entities: documents.map((each) => manifestOf(each, { kind, set })), only, ...remarks };
}

const emptyRemedy =
  'Check the path, and the program that wrote the file. If it is meant to be empty, for example to delete all entities of a set, give --allow-empty.';

/**
 * Fetches the stored files of the described configs, except for the blocks that the given files already contain. Returns the
 * readers that need plain data, or undefined if none of these configs refers to a stored file.
 */
export async function prepareFiles(
  client: ApiClient,
  held: WholeModel,
  { entities, only }: Manifests,
): Promise<PlainReaders | undefined> {
  const configs = entities.filter((each) => each.kind === 'config' && isSelectedByOnly(only, each));
  const named = new Set(configs.flatMap(({ id, name }) => [id, name]));
  const described = held.entities.filter(
    ({ kind, id, name }) => kind === 'config' && (named.has(id) || named.has(name)),
  );
  const specs = [...described, ...configs].filter((config) => referencesOf(config).length > 0).map(({ spec }) => spec);
  if (specs.length === 0) return undefined;
  await loadFiles(client, specs);
  return readPlainReaders(client);
}

/**
 * Plans a second time if some configs must be stored as plain data. Selectors decide which routers get a config, so those
 * configs are known only after the first plan.
 */
function planForReaders(
  plan: (options: Pick<PlanOptions, 'plainReadersOf'>) => ApplyPlan,
  readers: PlainReaders | undefined,
): ApplyPlan {
  const first = plan({});
  const byId = readers && readersByConfig(first.after, readers);
  const configs = first.after.filter((entity) => byId?.has(entity.id) && referencesOf(entity).length > 0);
  const byName = new Map(configs.map(({ id, name }) => [name, byId?.get(id)]));
  return configs.length === 0 ? first : plan({ plainReadersOf: (name) => byName.get(name) });
}

/**
 * Adds the config type of delivered rules if it is needed and missing. The type is built in, so the files need not define it,
 * and it is never pruned.
 */
function withRulesType(given: readonly Manifest[], held: readonly Entity[]): readonly Manifest[] {
  const config = given.find(isRulesConfig);
  const isKnown = [given, held].some((all) => all.some((each) => nameKey(each) === nameKey(rulesConfigType)));
  return config === undefined || isKnown
    ? given
    : [manifestOf({ ...rulesConfigType, placeOf: config.placeOf }), ...given];
}

export async function planFiles(
  { out }: CommandContext,
  held: WholeModel,
  { entities: given, notes, firstGap }: Manifests,
  options: Input &
    Pick<PlanOptions, 'overwrite' | 'enrolled'> & {
      readonly isComparison?: true;
      readonly readers: PlainReaders | undefined;
    },
): Promise<PlanView> {
  const entities = withRulesType(given, held.entities);
  const types = new Set(
    [...entities, ...held.entities].flatMap(({ kind, name }) => (kind === 'configType' ? name : [])),
  );
  const unknown = options.only?.find((type) => !types.has(type));
  if (unknown !== undefined)
    throw usageError(
      `--only: there is no config type ${unknown}`,
      `The files and the cluster have: ${[...types].join(', ') || 'none'}.`,
    );
  const rules = await entityRules(held.status, new Set(entities.map(({ kind }) => kind)));
  const whole = planForReaders(
    (more) => planApply(entities, held.entities, rules, { ...options, ...more }),
    options.readers,
  );
  const made = options.isComparison ? asComparison(whole) : whole;
  const deletions = made.steps.filter(({ type }) => type === 'deleted').length;
  const gap = deletions > 0 ? firstGap() : undefined;
  if (gap !== undefined) {
    const message = `${gap.sentence}, and --prune would delete ${plural(deletions, 'entity')}; nothing was changed`;
    throw new QuorateError('invalid-config', message, gap.remedy);
  }
  const allNotes = [...notes, ...made.notes];
  for (const note of allNotes) out.warn(clean(note));
  return new PlanView(Object.assign({}, made, { notes: allNotes }), held.entities);
}

/**
 * For `diff`: drops the steps if they only store selectors. The routers already have the selected configs, so the model counts
 * as equal to the files.
 */
function asComparison(plan: ApplyPlan): ApplyPlan {
  const { steps, unchanged, notes } = plan;
  if (steps.length === 0 || !steps.every((step) => step.type === 'updated' && onlyStoresSelector(step))) return plan;
  const names = namesText(
    steps.map(({ entity }) => entity.name),
    steps.length,
  );
  const note = `the selector of ${names} is in effect, but not stored; \`quorate apply\` with these files stores it`;
  return { ...plan, steps: [], writes: [], unchanged: unchanged + steps.length, notes: [...notes, note] };
}

export function showOnly(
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
