/** Turns the problems of routers into health reasons, for the console and `quorate status`. Pure. */

import { worstFirst } from '../../messaging/rules/health/judge/judge.js';
import { type ClusterFacts, isFresh, leaderOf } from '../../messaging/rules/health/judge/members.js';
import type { Reason } from '../../messaging/rules/health/word/reasons.js';
import { driftText } from '../../messaging/rules/rollout/programs.js';
import {
  heldRemedy,
  isHeld,
  namesText,
  type RouterReason,
  reasonsText,
} from '../../messaging/rules/rollout/reports.js';
import { awaitedText, waitingText } from '../../messaging/rules/rollout/windows.js';
import { formatPosition } from '../../messaging/wire/position.js';
import type { Rejections, SuggestedUndo } from '../../messaging/wire/schemas/rollout.js';
import type { RolloutSummary } from '../../messaging/wire/schemas/stages.js';
import type { NodeStatus } from '../../messaging/wire/schemas/status.js';
import { rolloutsOf } from '../../messaging/wire/schemas/status.js';
import { plural } from './format.js';
import { pausedText, stageText } from './stages.js';

/** The status of the leader, or of the standalone controller. */
export function servingStatus(facts: ClusterFacts): NodeStatus | undefined {
  const isAlone = (record: Parameters<typeof isFresh>[1]) =>
    record.status.state === 'standalone' && isFresh(facts, record);
  return (leaderOf(facts)?.record ?? [...facts.nodes.values()].find(isAlone))?.status;
}

/** Number of online routers that reject an entity. */
export function rejectingRouters(facts: ClusterFacts): number {
  return servingStatus(facts)?.routers.rejecting ?? 0;
}

/** The commands in remedies, in the syntax of the command line or of the palette. */
export interface RouterCommands {
  /** @param operands see {@link undoOperands} */
  readonly undo: (operands: readonly string[]) => string;
  readonly inspect: (router: string) => string;
  readonly list: string;
  /** The name that a sentence uses for a router. Default: its id. */
  readonly nameOf?: (router: string) => string;
  /** Always names a router, because the command would otherwise replace the edits by hand on all of them. */
  readonly retry: (router: string) => string;
  /** The command that shows, continues or undoes a staged rollout. */
  readonly rollout: (verb: 'status' | 'resume' | 'abort', name?: string) => string;
}

/**
 * Adds an unfinished rollout, and the routers that are stuck or report a problem, to `reasons`.
 * @param entities the rejected entities. The leader's status is newer, and decides whether they are shown.
 */
export function withRouterReasons(
  reasons: readonly Reason[],
  facts: ClusterFacts,
  entities: Rejections['entities'],
  commands: RouterCommands,
): readonly Reason[] {
  const leader = servingStatus(facts);
  const { rejecting = 0, stalled, stuck, unhealthy, notServing, drifted, duplicated, missing } = leader?.routers ?? {};
  const found: Reason[] = rejecting === 0 ? [] : entities.map((entity) => rejectionReason(entity, commands));
  const add = (code: string, sentence: string, remedy: string) =>
    found.push({ code, level: 'warn', node: null, sentence, remedy });
  if (rejecting > 0 && found.length === 0)
    add('change-rejected', `${who(rejecting, 'rejects', 'reject')} a change.`, 'The list of routers shows why.');
  if (stalled !== undefined)
    add(
      'routers-stalled',
      `${who(stalled.count, 'has', 'have')} made no progress with the model for more than a minute (${causesOf(stalled, commands)}).`,
      `Read the router's log. If the cause is its link, check the bandwidth and the MTU. See ${commands.list}.`,
    );
  if (stuck !== undefined)
    add(
      'routers-stuck',
      `${who(stuck.count, 'has', 'have')} been pending for more than a minute (${namesOf(stuck, commands)}).`,
      `Read the router's log: its program has neither applied nor rejected a change. See ${commands.list}.`,
    );
  if (unhealthy !== undefined)
    add(
      'routers-unhealthy',
      `${who(unhealthy.count, 'is', 'are')} unhealthy (${causesOf(unhealthy, commands)}).`,
      `See why with ${commands.inspect(unhealthy.routers[0]?.router ?? 'ID')}. If a program is down, its agent reloads it with ${retryText(commands, unhealthy.count, unhealthy.routers[0]?.router)}.`,
    );
  if (duplicated !== undefined)
    add(
      'routers-duplicated',
      `${who(duplicated.count, 'has', 'have')} a second process with the same id, which is refused (${namesOf(duplicated, commands)}).`,
      'Stop one of the two. If one machine is a copy of the other, give it its own id, key and directory.',
    );
  if (leader?.routers.offWindow !== undefined)
    add(
      'routers-off-window',
      `${who(leader.routers.offWindow.count, 'does', 'do')} not take changes in the window as intended (${causesOf(leader.routers.offWindow, commands)}).`,
      "Check the router's clock and its version. Time zones come from the ICU data of its Node, not from the system's tzdata, so an unknown zone needs a newer archive, Node or ICU library. If it is switched off during its window, give it another window.",
    );
  if (missing !== undefined) found.push(missingReason(missing, commands));
  if (notServing !== undefined) found.push(notServingReason(notServing, commands));
  if (drifted !== undefined) found.push(driftReason(drifted, commands));
  const rollouts = rolloutsOf(leader);
  const naming = ({ name }: RolloutSummary): Pick<RouterCommands, 'rollout'> => ({
    rollout: (verb) => commands.rollout(verb, rollouts.length > 1 ? name : undefined),
  });
  found.unshift(...rollouts.map((each) => rolloutReason(each, leader?.at ?? 0, naming(each))));
  const { risks = [], others = [] } = Object.groupBy(reasons, ({ code }) =>
    standingRisks.includes(code) ? 'risks' : 'others',
  );
  return found.length === 0 ? reasons : worstFirst([...others, ...found, ...risks]);
}

/** These risks come from the cluster's setup, so they rank below a current problem of a site with the same severity. */
const standingRisks = ['single-voter', 'even-voters', 'standalone', 'few-nats-servers'];

type RouterTroubles = NodeStatus['routers'];

function missingReason({ count, routers }: NonNullable<RouterTroubles['missing']>, commands: RouterCommands): Reason {
  return {
    code: 'routers-missing',
    level: 'info',
    node: null,
    sentence: `${plural(count, 'router')} of the model ${count === 1 ? 'is' : 'are'} missing: not heard by this cluster (${namesOf({ routers, count }, commands)}).`,
    remedy: `Start them, and check their NATS addresses. Disable or delete those that are gone. See ${commands.list}.`,
  };
}

function notServingReason(
  { count, routers }: NonNullable<RouterTroubles['notServing']>,
  commands: RouterCommands,
): Reason {
  const causes = routers.map(({ router, types }) => ({ router, reason: `no config of type ${types.join(' or ')}` }));
  return {
    code: 'routers-not-serving',
    level: 'bad',
    node: null,
    sentence: `${who(count, 'is', 'are')} not serving (${causesOf({ routers: causes, count }, commands)}).`,
    remedy: `Assign a config of that type again, or disable a router that should serve nothing. See ${commands.list}.`,
  };
}

function driftReason({ count, routers }: NonNullable<RouterTroubles['drifted']>, commands: RouterCommands): Reason {
  const causes = routers.map((each) => ({ router: each.router, reason: driftText(each) }));
  return {
    code: 'routers-drifted',
    level: 'warn',
    node: null,
    sentence: `${who(count, 'has', 'have')} files that were changed or deleted outside the agent (${causesOf({ routers: causes, count }, commands)}).`,
    remedy: `See the edits with ${commands.inspect(routers[0]?.router ?? 'ID')}. Copy any that you need into the config, then overwrite the files with ${retryText(commands, count, routers[0]?.router)}.`,
  };
}

function rolloutReason(summary: RolloutSummary, nowMs: number, { rollout }: Pick<RouterCommands, 'rollout'>): Reason {
  const { title, startedBy, undoing, stage, stages, driven, paused } = summary;
  const what = `The rollout of ${title} by ${startedBy}`;
  const about = { code: 'rollout-stopped', level: 'warn', node: null } as const;
  if (undoing)
    return { ...about, sentence: `${what} is being undone.`, remedy: `If that does not end: ${rollout('abort')}` };
  const at = stageText(stage, stages);
  const pause = `${what} is paused ${summary.passedAt === undefined ? 'in' : 'after'} ${at}${pausedText(summary, nowMs)}`;
  if (driven)
    return {
      code: 'rollout-running',
      level: 'info',
      node: null,
      sentence: paused
        ? `${pause}.`
        : `${what} is at ${at}${summary.waiting ? `, and waits for ${awaitedText(summary.waiting)} (${waitingText(summary.waiting)})` : ''}.`,
      remedy: paused ? `Continue it: ${rollout('resume')}` : `Follow it: ${rollout('status')}`,
    };
  return {
    ...about,
    sentence: paused ? `${pause}: its command was interrupted.` : `${what} stands still at ${at}, which has failed.`,
    remedy: `Continue it with ${rollout('resume')}, or undo its changes with ${rollout('abort')}.`,
  };
}

const reachVerbs = { created: 'restores', updated: 'reverts', deleted: 'deletes' } as const;

function rejectionReason(entity: Rejections['entities'][number], commands: RouterCommands): Reason {
  const { kind, name, routers, undo } = entity;
  const sentence = `${who(routers, 'rejects', 'reject')} ${kind} ${name} (${causesOf({ routers: [entity], count: 1 }, commands)})`;
  const about = { code: 'change-rejected', level: 'warn', node: null, sentence } as const;
  if (isHeld(entity)) return { ...about, remedy: heldRemedy };
  const retry =
    entity.final === true
      ? `If the cause is gone, try again with ${retryText(commands, routers, entity.router)}. `
      : '';
  if (undo === undefined)
    return {
      ...about,
      remedy: `${retry}Correct the ${kind}, or remove the cause on the router. See ${commands.inspect(entity.router)}.`,
    };
  const operands = undoOperands(entity, undo);
  const reach = `${reachVerbs[undo.effect]} 1 ${kind}`;
  const remedy = `${retry}Correct the ${kind}, or undo the change (${reach}): ${commands.undo(operands)}`;
  return { ...about, remedy, change: operands.join(' ') };
}

/**
 * The operands of the `undo` command for a rejected entity. As in the history, a change is identified by the last write of its
 * command. If the command has changed other entities too, `KIND/ID` follows. The leader sends no `command` for other kinds
 * than configs and routers.
 */
export function undoOperands(
  { kind, id }: { readonly kind: string; readonly id: string },
  { change, command, only }: SuggestedUndo,
): readonly string[] {
  if (!only) return [formatPosition(change)];
  return command === undefined ? [formatPosition(change), '--only'] : [formatPosition(command), `${kind}/${id}`];
}

function retryText({ retry }: RouterCommands, count: number, first = 'ID'): string {
  return `${retry(first)}${count === 1 ? '' : ', and likewise for the other routers'}`;
}

/** The first of `count` routers. */
type Some<Router> = { readonly routers: readonly Router[]; readonly count: number };

function namesOf({ routers, count }: Some<string>, { nameOf = String }: RouterCommands): string {
  return namesText(routers.map(nameOf), count);
}

function causesOf({ routers, count }: Some<RouterReason>, { nameOf = String }: RouterCommands): string {
  return reasonsText(
    routers.map((each) => ({ ...each, router: nameOf(each.router) })),
    count,
  );
}

function who(count: number, singular: string, several: string): string {
  return `${plural(count, 'router')} ${count === 1 ? singular : several}`;
}
