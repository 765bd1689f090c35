/** Asks routers for another attempt at rejected changes and drifted files, and reports the outcome. */

import type { ApiClient } from '../../messaging/clients/api/client.js';
import { judgeCommand } from '../../messaging/rules/rollout/command-verdict.js';
import { driftText, reportOf } from '../../messaging/rules/rollout/programs.js';
import {
  applyStateOf,
  healthReasonOf,
  heldRemedy,
  isHeld,
  isUnhealthyAgent,
  namesText,
  needsRetry,
  reasonsText,
} from '../../messaging/rules/rollout/reports.js';
import { shellOperands } from '../../messaging/util/shell-word.js';
import { exactDuration, plural } from '../../messaging/util/words.js';
import { QuorateError } from '../../messaging/wire/errors.js';
import { retriedAtOnceMax } from '../../messaging/wire/schemas/rollout.js';
import type { RouterView } from '../../messaging/wire/schemas/router.js';
import { pollReports } from '../change/rollout/drive/poll-reports.js';
import { waitDefaultMs } from '../change/rollout/flows/wait.js';
import { allRouters } from '../client/read-routers.js';
import { editsText, hurriedText, onlyWaits } from '../presentation/retry-checks.js';
import { clean } from '../presentation/text.js';
import type { Session } from '../session/session.js';
import type { CommandContext } from '../terminal/context.js';
import { done } from '../terminal/output.js';

/** Each attempt lists all routers. */
const pauseMinMs = 250;

interface Outcome {
  readonly applied: string[];
  readonly rejected: { readonly router: string; readonly reason: string; readonly reverted?: boolean | undefined }[];
  readonly pending: string[];
  /** The pending routers that still report drift. The reason names the files. */
  readonly drifted: { readonly router: string; readonly reason: string }[];
  /** The agents that were asked only to reload, and have not reported that reload yet. */
  readonly reloading: string[];
  /** The agents that were asked only to reload, and are still unhealthy. */
  readonly unrepaired: { readonly router: string; readonly reason: string }[];
  readonly unhealthy: { readonly router: string; readonly reason: string }[];
}

export async function retryRouters(
  { out, signal }: CommandContext,
  given: { readonly id?: string; readonly waitTimeoutMs?: number },
  { client }: Session,
): Promise<void> {
  const { applied, unhealthy, edits } = await out.during(
    'Waiting for the routers',
    retry(client, {
      ...given,
      signal,
      warn: (sentence) => out.warn(clean(sentence)),
    }),
  );
  for (const { router, reason } of unhealthy) out.warn(clean(`${router} is still unhealthy: ${reason}`));
  const repaired = edits.length > 0 ? '; the drift is gone' : '';
  out.result({ applied, ...(edits.length > 0 && { edits }) }, () =>
    applied.length > 0
      ? done(out, `applied by ${namesText(applied, applied.length)}${repaired}`)
      : given.id === undefined
        ? 'No online router rejects a change or reports drift.'
        : `${given.id} rejects nothing and reports no drift.`,
  );
}

interface Retry {
  readonly id?: string | undefined;
  readonly waitTimeoutMs?: number | undefined;
  readonly signal: AbortSignal;
  /** Called before the routers are asked, with each effect that the operator may not expect. */
  readonly warn?: (sentence: string) => void;
}

/** @throws QuorateError unless the routers report that the retry has succeeded */
export async function retry(client: ApiClient, { id, waitTimeoutMs: timeoutMs = waitDefaultMs, signal, warn }: Retry) {
  const named = namedRouters(await allRouters(client), id);
  const before = named.filter(
    (view) => needsRetry(reportOf(view)) || (id !== undefined && (isUnhealthyAgent(reportOf(view)) || onlyWaits(view))),
  );
  const edits = editsOf(before);
  for (const edit of edits) warn?.(`${edit.router} ${editsText(edit)}`);
  for (const view of before) {
    const hurried = !onlyWaits(view) && hurriedText(view);
    if (hurried) warn?.(`${view.id} ${hurried}`);
  }
  await ask(client, before);
  const outcome = await pollReports<Outcome>(
    async (elapsedMs) => {
      const result = outcomeOf(before, await allRouters(client));
      const dueInMs = timeoutMs - elapsedMs();
      return result.pending.length + result.reloading.length === 0 || dueInMs <= 0 ? { result } : { dueInMs };
    },
    { signal, pauseMinMs },
  );
  refuseFailure(outcome, timeoutMs);
  refuseHolds(named);
  return { applied: outcome.applied, unhealthy: outcome.unhealthy, edits };
}

function editsOf(routers: readonly RouterView[]) {
  return routers.flatMap((view) => {
    const drift = view.online ? reportOf(view)?.drift : undefined;
    return drift === undefined ? [] : { router: view.id, ...drift };
  });
}

function namedRouters(routers: readonly RouterView[], id: string | undefined): readonly RouterView[] {
  const named = routers.filter((each) => each.online && (id === undefined || each.id === id));
  if (id !== undefined && named.length === 0)
    throw new QuorateError('not-found', `no router with the id ${id} is online`, { remedy: 'See `quorate routers`.' });
  return named;
}

function refuseHolds(routers: readonly RouterView[]): void {
  const ids = routers.filter((view) => reportOf(view)?.rejected.some(isHeld)).map(({ id }) => id);
  if (ids.length > 0)
    throw new QuorateError(
      'change-rejected',
      `a retry does not replace the data that the cluster has lost, which stays on ${namesText(ids, ids.length)}`,
      heldRemedy,
    );
}

async function ask(client: ApiClient, routers: readonly RouterView[]): Promise<void> {
  const ids = routers.map(({ id }) => id);
  for (let from = 0; from < ids.length; from += retriedAtOnceMax)
    await client.request('routers.retry', { routers: ids.slice(from, from + retriedAtOnceMax) });
}

/** A router keeps a rejection in its report during the attempt, and then removes it or counts the attempt. */
function outcomeOf(asked: readonly RouterView[], routers: readonly RouterView[]): Outcome {
  const online = routers.filter((view) => view.online);
  const reports = new Map(online.map((view) => [view.id, reportOf(view)]));
  const states = new Map(online.map((view) => [view.id, applyStateOf(view)]));
  const outcome: Outcome = {
    applied: [],
    rejected: [],
    pending: [],
    drifted: [],
    reloading: [],
    unrepaired: [],
    unhealthy: [],
  };
  for (const view of asked) {
    const { id: router } = view;
    const before = reportOf(view);
    const report = reports.get(router);
    const again = report?.rejected.find(
      ({ kind, id, attempts }) =>
        !before?.rejected.some((each) => each.kind === kind && each.id === id && each.attempts === attempts),
    );
    if ((report ?? before)?.health?.healthy === false)
      outcome.unhealthy.push({ router, reason: healthReasonOf(report ?? before) });
    if (again !== undefined) outcome.rejected.push({ router, reason: again.reason, reverted: again.reverted });
    else if (onlyWaits(view)) outcome[states.get(router) === 'applied' ? 'applied' : 'pending'].push(router);
    else if (!needsRetry(before) && report?.health?.healthy !== true) {
      if (report?.retries === before?.retries) outcome.reloading.push(router);
      outcome.unrepaired.push({ router, reason: healthReasonOf(report ?? before) });
    }
    // The drift of one program may be gone while the agent still reloads the others.
    else if (isUnhealthyAgent(report) && before?.retries !== undefined && report?.retries === before.retries) {
      outcome.reloading.push(router);
      outcome.unrepaired.push({ router, reason: healthReasonOf(report) });
    }
    // One program may have recovered while the others still apply the changes that the retry has hurried.
    else if (hurriedText(view) && states.get(router) === 'pending') outcome.pending.push(router);
    // A process that has just started reports no rejections until it has handled its model.
    else if (report?.position != null && !needsRetry(report)) outcome.applied.push(router);
    else {
      outcome.pending.push(router);
      if (report?.drift) outcome.drifted.push({ router, reason: driftText(report.drift) });
    }
  }
  return outcome;
}

const inspecting = ([first]: readonly { readonly router: string }[]): string =>
  `\`quorate routers inspect ${shellOperands(first?.router ?? 'ID')}\``;

function refuseFailure(outcome: Outcome, timeoutMs: number): void {
  const { applied, rejected, pending, drifted, reloading, unrepaired } = outcome;
  const counts = {
    applied: applied.length,
    rejected: rejected.length,
    pending: pending.length,
    received: 0,
    offline: 0,
  };
  const hasFailed = judgeCommand({ summary: { counts, rejections: rejected, pending } }).outcome === 'failed';
  const details = { applied, rejected, pending, drifted };
  if (hasFailed && rejected.length > 0)
    throw new QuorateError(
      'change-rejected',
      clean(
        `${plural(rejected.length, 'router')} rejected the change again (${reasonsText(rejected, rejected.length)})`,
      ),
      { remedy: `Remove the cause, or correct the change. See ${inspecting(rejected)}.`, details },
    );
  if (hasFailed && drifted.length > 0)
    throw new QuorateError(
      'timeout',
      clean(
        `${plural(drifted.length, 'router')} still reported drift after ${exactDuration(timeoutMs)} (${reasonsText(drifted, drifted.length)})`,
      ),
      {
        remedy: `Check that no other program writes these files. See the agent's log with ${inspecting(drifted)}.`,
        details,
      },
    );
  if (hasFailed)
    throw new QuorateError(
      'timeout',
      `no new attempt was reported within ${exactDuration(timeoutMs)} by ${namesText(pending, pending.length)}`,
      {
        remedy: 'See `quorate routers`.',
        details,
      },
    );
  if (unrepaired.length === 0) return;
  const isLate = reloading.length > 0;
  const cause = isLate ? `no reload was reported within ${exactDuration(timeoutMs)}` : 'the reload has not helped';
  throw new QuorateError(
    isLate ? 'timeout' : 'operation-failed',
    clean(`${cause}; still unhealthy: ${reasonsText(unrepaired, unrepaired.length)}`),
    {
      remedy: `A program that starts slowly may still recover. See the output of its commands with ${inspecting(unrepaired)}.`,
      details: { ...details, unhealthy: unrepaired },
    },
  );
}
