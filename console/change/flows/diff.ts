/** Shows where the model, and what the routers run, differ from a set of files. */

import { lossText, lostServices } from '../../../messaging/rules/rollout/lost-services.js';
import { entityKey, nameKey } from '../../../messaging/wire/model/entity-key.js';
import type { Entity } from '../../../messaging/wire/schemas/model.js';
import { readWhole } from '../../client/read-entities.js';
import type { WholeModel } from '../../client/read-model.js';
import { allRouters, enrolledRouters } from '../../client/read-routers.js';
import { allRunningConfigs } from '../../client/read-running.js';
import { clean } from '../../presentation/text.js';
import { withSession } from '../../session/session.js';
import { type CommandContext, type ExitCode, followUp } from '../../terminal/context.js';
import { isSelectedByOnly } from '../reconcile/apply-plan.js';
import { onlyInModelNote, onlyInModelOf } from '../reconcile/only-in-model.js';
import { unfinishedRollouts } from '../rollout/drive/unfinished.js';
import { compareWithRollout, stillChangingWarning } from '../rollout/plan/left-to-rollouts.js';
import { handEditWarnings } from '../write/hand-edits.js';
import { privateKeyFindings } from '../write/private-keys.js';
import { rulesRefusals } from '../write/rules-checks.js';
import { areAllCurrent, compareRouters, comparisonLines } from './compare-routers.js';
import {
  configsOfFiles,
  type Input,
  type Manifests,
  planFiles,
  prepareFiles,
  readAll,
  showOnly,
  wantedModel,
} from './file-plan.js';

export async function diffFiles(
  context: CommandContext,
  given: Input & { readonly routers: boolean },
): Promise<ExitCode> {
  try {
    const manifests = await readAll(given);
    const { held, readers, unfinished, enrolled, rows, routers } = await withSession(
      context,
      given,
      async ({ client }) => {
        const model = await readWhole(context, client);
        return {
          held: model,
          readers: await prepareFiles(client, model, manifests),
          unfinished: await unfinishedRollouts(client, model.status),
          enrolled: given.prune ? await enrolledRouters(client) : undefined,
          routers: model.status.routers.drifted ? await allRouters(client) : [],
          rows: given.routers ? await allRunningConfigs(client, {}) : undefined,
        };
      },
    );
    const options = { overwrite: true, ...given, enrolled, readers, isComparison: true } as const;
    const isSnapshot = manifests.wholeModel === 'snapshot';
    const absent =
      manifests.wholeModel === undefined
        ? []
        : undescribed(held.entities, manifests).filter((each) => isSelectedByOnly(given.only, each));
    const view = await planFiles(
      context,
      isSnapshot ? withoutNamesakes(held, absent, manifests) : held,
      manifests,
      options,
    );
    const pruned = new Set(view.plan.steps.map(({ entity }) => entityKey(entity)));
    const onlyInModel = absent.filter((entity) => !pruned.has(entityKey(entity))).map(onlyInModelOf);
    const wanted = wantedModel(view, manifests, held.entities);
    const pending = unfinished.flatMap((each) => stillChangingWarning(compareWithRollout(each, wanted)));
    const lost = lostServices({ before: held.entities, after: view.plan.after });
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
    const written = view.plan.steps.flatMap(({ type, before, entity }) =>
      type === 'deleted' ? [] : { before, after: entity },
    );
    for (const found of privateKeyFindings(written, manifests.isCopy))
      context.out.warn(
        clean(typeof found === 'string' ? found : `\`apply\` will refuse this: ${found.message}. ${found.remedy}`),
      );
    for (const each of handEditWarnings(routers, { before: held.entities, after: view.plan.after }))
      context.out.warn(clean(each));
    if (lost !== undefined) context.out.warn(clean(lossText(lost)));
    for (const warning of pending) context.out.warn(clean(warning));
    const [refusal] = manifests.isCopy ? [] : await rulesRefusals(written.map(({ after }) => after));
    if (refusal !== undefined) throw refusal;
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

/**
 * Removes from the model each `absent` entity whose name the files also use. A lost entity may have been created again with
 * another id, and the conflict of names would prevent the comparison.
 */
function withoutNamesakes(held: WholeModel, absent: readonly Entity[], { entities }: Manifests): WholeModel {
  const names = new Set(entities.map(nameKey));
  const namesakes = new Set(absent.filter((entity) => names.has(nameKey(entity))));
  return { ...held, entities: held.entities.filter((entity) => !namesakes.has(entity)) };
}
