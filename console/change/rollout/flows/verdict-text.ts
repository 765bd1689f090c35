/** Formats the verdict on a command: the causes of a failure with their remedies, and the warnings. */

import {
  type Fault,
  type FaultCause,
  faultCauses,
  type RouterConfig,
} from '../../../../messaging/rules/rollout/command-verdict.js';
import { probationWarning } from '../../../../messaging/rules/rollout/probation.js';
import { heldRemedy, isHeld, namesText, reasonsText } from '../../../../messaging/rules/rollout/reports.js';
import { byText, exactDuration, plural } from '../../../../messaging/util/words.js';
import { rulesType } from '../../../../messaging/wire/kinds/config.js';
import type { Position } from '../../../../messaging/wire/position.js';
import { runningName, shortfallText } from '../../../presentation/config-verdicts.js';
import { type CommandContext, followUp } from '../../../terminal/context.js';
import type { WriteOutcome } from '../drive/follow-write.js';

const codes = {
  rejected: 'change-rejected',
  lost: 'change-rejected',
  unverified: 'change-rejected',
  edited: 'change-not-running',
  'no-rule': 'change-not-running',
  unhealthy: 'change-not-running',
  clone: 'change-not-running',
  paused: 'change-not-running',
  pending: 'timeout',
} as const satisfies Record<FaultCause, string>;

/** Maximum number of warnings about earlier faults. */
const earlierShownMax = 5;

interface Circumstances {
  readonly timeoutMs: number;
  /** True if the command has written nothing. */
  readonly isEarlier: boolean;
}

const routersOf = (all: readonly { readonly router: string }[]): string[] =>
  [...new Set(all.map(({ router }) => router))].sort(byText);
const namesOf = (all: Parameters<typeof routersOf>[0]): string => namesText(routersOf(all), routersOf(all).length);
const typesOf = (faults: readonly Fault[]): string => [...new Set(faults.map(({ type }) => type))].join(', ');

export function failureOf(
  context: Pick<CommandContext, 'out' | 'target'>,
  outcome: WriteOutcome,
  circumstances: Circumstances,
) {
  const byCause = Map.groupBy(outcome.verdict.faults, ({ cause }) => cause);
  // After a certain failure, the other routers are awaited only briefly, so a missing report is not a fault.
  if (outcome.verdict.isDoomed) byCause.delete('pending');
  const causes = faultCauses.filter((cause) => byCause.has(cause));
  const faultsOf = (cause: FaultCause): readonly Fault[] => byCause.get(cause) ?? [];
  return {
    code: codes[causes[0] ?? 'pending'],
    message: causes.map((cause) => causeText(cause, faultsOf(cause), outcome, circumstances)).join('; '),
    remedies: [...new Set(causes.map((cause) => remedyOf(context, cause, faultsOf(cause))))],
  };
}

function causeText(
  cause: FaultCause,
  faults: readonly Fault[],
  { summary: { counts, rejections }, verdict }: WriteOutcome,
  { timeoutMs, isEarlier }: Circumstances,
): string {
  // Not all faults may be listed.
  const count = faults.length === verdict.faults.length ? verdict.faulty : routersOf(faults).length;
  const routers = (counted = 0): string => plural(Math.max(count, counted), 'router');
  // The summary, which is printed before the error, has the reasons of the other faults.
  const found = faults.flatMap(({ router, type, reason }) => (type ? { router, reason: reason ?? type } : []));
  const reasons = found.length === 0 ? '' : ` (${reasonsText(found, found.length)})`;
  switch (cause) {
    case 'rejected': {
      const [first] = rejections;
      const entity = first === undefined ? '' : ` of the ${first.kind} ${first.name}`;
      const counted = counts.rejected - rejections.filter(({ unverified }) => unverified).length;
      return `${routers(counted)} rejected ${isEarlier ? `an earlier change${entity}` : 'the change'}${reasons}`;
    }
    case 'lost':
      return `${routers(counts.lost)} went offline or restarted before confirming the change`;
    case 'unverified':
      return `the change is in place, but health still fails on ${routers()}${reasons}`;
    case 'edited':
      return `a file for ${typesOf(faults)} was changed by hand on ${routers()} (${namesOf(faults)})`;
    case 'no-rule':
      return `there is no rule for ${typesOf(faults)} on ${routers()} (${namesOf(faults)})`;
    case 'unhealthy':
      return `the health check for ${typesOf(faults)} fails on ${routers()} (${namesOf(faults)})`;
    case 'clone':
      return `a second process with the id of ${routers()} (${namesOf(faults)}) is refused, and lacks the change`;
    case 'paused':
      return `the data for ${typesOf(faults)} on ${routers()} (${namesOf(faults)}) is that of a paused rollout`;
    case 'pending':
      return `${routers(counts.pending)} did not confirm the change within ${exactDuration(timeoutMs)}`;
  }
}

function remedyOf(
  context: Pick<CommandContext, 'out' | 'target'>,
  cause: FaultCause,
  faults: readonly Fault[],
): string {
  const [first = 'ID', ...others] = routersOf(faults);
  const retry = followUp(context, 'routers retry', ...(others.length === 0 ? [first] : []));
  switch (cause) {
    case 'rejected':
      return faults.every(isHeld)
        ? heldRemedy
        : `Correct the change. Or remove the cause, and ask for another attempt: ${retry}`;
    case 'unverified':
      return `It counts as applied as soon as the health check passes. To load it again${others.length > 0 ? ', one router at a time' : ''}: ${followUp(context, 'routers retry', first)}`;
    case 'unhealthy':
      return `See the cause with \`quorate routers\`. To load the config again${others.length > 0 ? ', one router at a time' : ''}: ${followUp(context, 'routers retry', first)}`;
    case 'edited':
      return `To keep an edit, copy it into the config. To write the files again, which keeps a copy of the edits: ${retry}`;
    case 'no-rule':
      return `Add a rule for ${typesOf(faults)} to the delivered rules. For a local one, add it to the agent's file, and install it on the router with \`quorate deploy router --agent FILE\`, or restart the agent. Or take the config off the router.`;
    case 'clone':
      return 'If one machine is a copy of the other, give it its own id, key and directory. A stopped process counts for another 90 s.';
    case 'paused':
      return `Continue that rollout with \`${followUp(context, 'rollout resume')}\`, or undo it with \`${followUp(context, 'rollout abort')}\`.`;
    case 'lost':
    case 'pending':
      return 'See `quorate routers --offline`, and the logs of those routers.';
  }
}

interface Exemptions {
  /** Null if the command has written nothing. */
  readonly position: Position | null;
  /** The excused routers. They get no warning here, because the output of the rollout already lists them. */
  readonly excused?: readonly string[] | undefined;
  /** The routers that reject only entities that are not in the command's files. */
  readonly foreign: readonly string[];
  readonly unadopted: readonly string[];
}

export function warningsOf(
  { verdict, summary, configs }: WriteOutcome,
  { position, excused = [], foreign, unadopted }: Exemptions,
): readonly string[] {
  const { outcome, faults, unproven, earlier } = verdict;
  const { superseded } = summary.counts;
  const tolerated = outcome === 'failed' ? [] : faults.filter(({ router }) => !excused.includes(router));
  const reasons = tolerated.map(({ router, cause, reason = cause }) => ({ router, reason }));
  const unhealthy = outcome === 'failed' ? undefined : summary.unhealthy;
  const unread = position === null ? [] : unreadConfigs(configs);
  return [
    ...(foreign.length > 0
      ? [`not waiting for routers that reject what these files do not describe: ${namesText(foreign, foreign.length)}`]
      : []),
    ...(unadopted.length > 0
      ? [
          `not waiting for routers that follow only after \`quorate routers adopt\`: ${namesText(unadopted, unadopted.length)}`,
        ]
      : []),
    ...notCurrentTexts(earlier).slice(0, earlierShownMax),
    ...(tolerated.length > 0
      ? [`within the tolerance, the change does not run on ${reasonsText(reasons, reasons.length)}`]
      : []),
    ...(unproven.length > 0
      ? [`no handler reports on the configs of ${namesOf(unproven)}, so it is unknown whether a program runs them`]
      : []),
    ...(summary.onProbation ? [probationWarning(summary.onProbation.routers, summary.onProbation.count)] : []),
    ...(superseded ? [`a later change replaced this one before ${plural(superseded, 'router')} had confirmed it`] : []),
    ...(unhealthy ? [`the health check fails on ${reasonsText(unhealthy.routers, unhealthy.count)}`] : []),
    ...(unread.length > 0
      ? [`the new data of ${unread.join(', ')} has changed no file on any online router; check that a rule reads it`]
      : []),
    ...(outcome === 'unconfirmed' ? [`nobody has confirmed the change: ${unconfirmedReason(summary, unadopted)}`] : []),
  ];
}

function unconfirmedReason({ counts, unconfirmed }: WriteOutcome['summary'], unadopted: readonly string[]): string {
  const { applied, received, superseded = 0, offline } = counts;
  if (counts.waiting)
    return 'its routers wait for their windows. `quorate routers retry ID` applies it on one router immediately';
  if (applied + received + superseded > 0 && !unconfirmed) return 'no router reports that it runs it';
  if (unadopted.length > 0) return 'the routers that are online have not been adopted yet';
  return offline > 0 ? 'none of the routers that it concerns is online' : 'it concerns no router';
}

function notCurrentTexts(configs: readonly RouterConfig[]): readonly string[] {
  const groups = Map.groupBy(configs, ({ row }) => `${runningName(row)} ${shortfallText(row)}`);
  return [...groups.values()].flatMap((same) =>
    same.slice(0, 1).map(({ row }) => {
      const name = row.config === null ? `${row.type} config` : `config ${row.config}`;
      return `the ${name} is not current on ${namesOf(same)}: ${shortfallText(row)}`;
    }),
  );
}

/** The changed configs whose new data changed no file on any agent, which suggests that no rule reads the data. */
function unreadConfigs(configs: readonly RouterConfig[]): readonly string[] {
  const own = configs.filter(({ isOwn, row }) => isOwn && row.type !== rulesType);
  return [...Map.groupBy(own, ({ row }) => runningName(row))].flatMap(([name, same]) =>
    same.every(({ row }) => row.unchanged) ? name : [],
  );
}
