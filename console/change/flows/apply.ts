/** Makes the model match a set of files. */

import type { ApiClient } from '../../../messaging/clients/api/client.js';
import { withoutStagedData } from '../../../messaging/wire/kinds/config.js';
import { formatPosition, type Position } from '../../../messaging/wire/position.js';
import { readWhole } from '../../client/read-entities.js';
import { enrolledRouters } from '../../client/read-routers.js';
import { plural } from '../../presentation/format.js';
import { withSession } from '../../session/session.js';
import type { ConfirmFlags } from '../../terminal/confirm.js';
import { type CommandContext, type ExitCode, inTarget } from '../../terminal/context.js';
import { rolloutNotices, runWrite, type Write } from '../index.js';
import { commandOfApply, prefixOf } from '../reconcile/apply-command.js';
import type { UnfinishedRollout } from '../rollout/drive/unfinished.js';
import type { PlanView } from '../rollout/flows/plan-view.js';
import { undoAdvice, type WaitSettings } from '../rollout/flows/wait.js';
import { stageLines } from '../rollout/plan/plan-text.js';
import { readRolloutState } from '../rollout/plan/rollout-state.js';
import { type StageFlags, stagingOf } from '../rollout/plan/stage-flags.js';
import { writeOfStep } from '../write/intent.js';
import { abortNotice } from '../write/override.js';
import { ownRollout } from '../write/plan.js';
import { carryOut } from './apply-writes.js';
import { planAroundRollouts } from './beside-rollouts.js';
import {
  configsOfFiles,
  type Input,
  type Manifests,
  planFiles,
  prepareFiles,
  readAll,
  showOnly,
  unchangedEntities,
} from './file-plan.js';

const done = { created: 'created', updated: 'updated', deleted: 'deleted' } as const;
/** Maximum number of steps that `apply` lists. If it asks for confirmation, it lists all steps. */
const shownMax = 50;

type ApplyOptions = Input & StageFlags & WaitSettings & ConfirmFlags & { readonly overwrite: boolean };

export async function applyFiles(context: CommandContext, given: ApplyOptions): Promise<ExitCode> {
  const manifests = await readAll(given);
  return withSession(context, given, (session) =>
    runWrite(context, session, given, (hasAborted, aborted) =>
      prepareApply(context, session.client, { ...given, overwrite: given.overwrite || hasAborted }, manifests, aborted),
    ),
  );
}

async function prepareApply(
  context: CommandContext,
  client: ApiClient,
  given: ApplyOptions,
  manifests: Manifests,
  aborted: readonly UnfinishedRollout[],
): Promise<Write> {
  const { out } = context;
  const held = await readWhole(context, client);
  const state = await readRolloutState(client, given, held.status);
  const staging = stagingOf(given, state);
  const identity = { input: prefixOf({ ...given, manifests: manifests.entities }), mayContinue: staging !== null };
  const before = state.unfinished.some(({ stalled }) => stalled) ? held.entities.map(withoutStagedData) : held.entities;
  const whole = await planFiles(context, { ...held, entities: before }, manifests, {
    ...given,
    overwrite: given.overwrite || ownRollout(state, identity) !== undefined,
    readers: await prepareFiles(client, held, manifests),
    enrolled: given.prune ? await enrolledRouters(client) : undefined,
  });
  const { view, shown, leftTo, ...files } = await planAroundRollouts(context, state, {
    whole,
    manifests,
    held: held.entities,
    before,
    aborted,
    now: given.now,
  });
  const { steps, writes, after } = view.plan;
  const deletions = steps.filter(({ type }) => type === 'deleted').length;
  const asks = deletions > 0 && !given.yes;
  return {
    state,
    intent: {
      writes: steps.map(writeOfStep),
      change: { steps: writes, before, after },
      files: { held: held.entities, position: held.position, unchanged: unchangedEntities(whole, manifests), ...files },
      described: configsOfFiles(view, manifests),
      ...identity,
      staging,
      retry: given.retry,
      isCopy: manifests.isCopy,
    },
    preview: (writePlan) =>
      showOnly(
        context,
        shown,
        ['', ...rolloutNotices(writePlan), 'Nothing was changed (--dry-run).'].join(' '),
        writePlan,
        { leftTo },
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
    reportRollout: (print) => print({ ...view.json(), leftTo }),
    async writeAtOnce({ stopping = [], lostServices: lost }, awaitRouters, waits) {
      const command = await commandOfApply(client, { ...given, manifests: manifests.entities, writes });
      const position = await carryOut(context, client, writes, command);
      if (!out.json) out.print(outcomeLine(context, view, position, waits));
      const routers = await awaitRouters(position);
      if (given.now && position === null && routers?.counts.waiting)
        out.warn(
          '--now has no effect, because the files change nothing. `quorate routers retry ID` applies all waiting changes on one router',
        );
      if (out.json)
        out.printJson({
          ...view.json(),
          leftTo,
          position,
          routers,
          lostServices: lost,
          ...(stopping.length > 0 && { stopped: stopping }),
        });
      else if (position !== null) out.print(out.style('dim', `  ${undoAdvice(context, position)}`));
    },
  };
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
