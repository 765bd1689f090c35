/** Maps each reason that needs attention to the command that repairs it, or shows more about it. */

import { mayStartNow, repairPlan, runsOperation } from '../../../../messaging/rules/health/advise/repair-plan.js';
import { wordsOfStep } from '../../../../messaging/rules/health/advise/workflow-step.js';
import { worstFirst } from '../../../../messaging/rules/health/judge/judge.js';
import type { Reason } from '../../../../messaging/rules/health/word/reasons.js';
import { wallTime } from '../../../../messaging/util/steady-time.js';
import { withOperation } from '../../../presentation/operation-reasons.js';
import { withRouterReasons } from '../../../presentation/rejections.js';
import { commandHint, keyFor } from '../../key-bindings.js';
import { routerName } from '../data/router-entities.js';
import { healthOf } from '../health.js';
import { operationsOf } from '../lists/tables.js';
import { findProcess, stoppedIds } from '../processes.js';
import { withConsoleRemedy } from '../remedies.js';
import type { State } from '../state.js';
import { advisedIn } from './advised.js';
import { type WaysOut, waysOutOf } from './ways-out.js';

export interface QuickFix {
  readonly reason: Reason;
  /** Id of the command; null if the console has no command for this reason. */
  readonly command: string | null;
  /** The further commands that the advice names. They follow `command` in the menu. */
  readonly others: readonly string[];
  /** The short form of a reason with several ways out, for the overview. */
  readonly waysOut: WaysOut | undefined;
  /** The number of the fix in the menu that `m` opens. Several reasons may share one command. */
  readonly number: number | null;
  /** How to run the command, such as `press m then 1`; empty if it has no number. */
  readonly hint: string;
}

/** Number of commands that get a digit key in the menu. */
export const quickFixesMax = 9;

/** Reasons from the cluster's health, changes that routers reject, and operations that are running or have failed. */
export function reasonsOf(state: State): readonly Reason[] {
  const paletteKey = keyFor(state.keymap, 'palette');
  const { reasons } = healthOf(state, paletteKey);
  if (!state.connection.up) return reasons;
  const found = withRouterReasons(reasons, state, state.rejections.entities, {
    rollout: (verb) =>
      verb === 'status'
        ? commandHint(paletteKey, 'rollout')
        : `${commandHint(paletteKey, `rollout ${verb}`)} on the Rollout screen`,
    retry: (id) => commandHint(paletteKey, `retry ${id}`),
    inspect: (id) => commandHint(paletteKey, `inspect ${id}`),
    nameOf: (id) => routerName(state, id),
    undo: (operands) => commandHint(paletteKey, `undo ${operands.join(' ')}`),
    list: commandHint(paletteKey, 'routers'),
  });
  const [newest] = operationsOf(state);
  const all = withOperation(found, newest, wallTime(state)).map((reason) =>
    withConsoleRemedy(reason, paletteKey, state.origin.aim, newest?.id),
  );
  // Offline routers come before the other notes, because their users are affected now.
  const rank = ({ code }: Reason): number => (code === 'routers-offline' ? 0 : 1);
  return worstFirst(all.toSorted((a, b) => rank(a) - rank(b)));
}

/** Remedies in the order of the reasons, worst first. */
export function quickFixesOf(state: State): readonly QuickFix[] {
  const numbers = new Map<string, number>();
  return reasonsOf(state).map((reason) => {
    const all = commandsFor(state, reason);
    const [command = null, ...others] = all;
    for (const id of all) if (!numbers.has(id) && numbers.size < quickFixesMax) numbers.set(id, numbers.size + 1);
    // A workflow that gives a member up is never first in the menu, but it is the fix.
    const fix = processCommandFor(state, reason) ?? commandOfStep(reason) ?? command;
    const number = fix === null ? null : (numbers.get(fix) ?? null);
    const hint = number === null ? '' : `press ${keyFor(state.keymap, 'mend')} then ${number}`;
    return { reason, command, others, waysOut: waysOutOf(state, reason), number, hint };
  });
}

/** The commands in the menu that `m` opens, ordered by number. */
export function quickFixCommands(state: State): readonly string[] {
  const commands = quickFixesOf(state).flatMap(({ command, others }) => (command === null ? [] : [command, ...others]));
  return [...new Set(commands)].slice(0, quickFixesMax);
}

/** No return of a member cures these reasons, so their advice has no gentler step before its command. */
const directCodes = ['damaged', 'single-voter', 'even-voters'];
/** For other reasons, a command that may give something up never comes first. */
const harmlessVerbs = ['start', 'join', 'migrate', 'resume', 'watch', 'routers', 'inspect', 'deploy renew'];

const commandOfStep = ({ step }: Reason): string | undefined => step && wordsOfStep(step);

function commandsFor(state: State, reason: Reason): readonly string[] {
  const advised = [...new Set([commandOfStep(reason) ?? [], advisedIn(state, reason.remedy)].flat())];
  const mayLead = (id: string) =>
    !(id.startsWith('join') && runsOperation(state)) &&
    (directCodes.includes(reason.code) || harmlessVerbs.some((verb) => id.startsWith(verb)));
  const first = processCommandFor(state, reason) ?? advised.slice(0, 1).find(mayLead) ?? commandFor(state, reason);
  return first === null ? [] : [...new Set([first, ...advised])];
}

/** The fix for a process that the console can start or reset. */
function processCommandFor({ processes }: State, { code, node, shellOnly }: Reason): string | undefined {
  const start = ([id]: readonly string[]): string | undefined => id && `start ${id}`;
  const stopped = stoppedIds(processes, 'controller');
  if (code === 'member-silent' || code === 'no-quorum') return start(stopped.filter((id) => id === node));
  if (code === 'all-silent' || code === 'nobody-heard' || code === 'no-cluster') return start(stopped);
  if (code === 'routers-offline') return start(stoppedIds(processes, 'router'));
  return code === 'removed-runs' && shellOnly !== true ? findProcess(processes, node) && `reset ${node}` : undefined;
}

/** The blank controllers that no lost member needs. */
const joinable = (state: State) =>
  repairPlan(state).flatMap((step) => (step.kind === 'join' && mayStartNow(state, step) ? step.node : []));

function commandFor(state: State, { code, node, operation, resumable, change, shellOnly }: Reason): string | null {
  switch (code) {
    case 'change-rejected':
      return change === undefined ? 'routers' : `undo ${change}`;
    case 'rollout-running':
    case 'rollout-stopped':
      return 'rollout';
    case 'operation-running':
      return `watch ${operation}`;
    case 'operation-failed':
      return resumable === true ? `resume ${operation}` : null;
    case 'console-cut-off':
    case 'nobody-heard':
    case 'all-silent':
      return null;
    case 'waits-to-join':
      return joinable(state).some((id) => id === node) ? `join ${node}` : `member ${node}`;
    case 'single-voter':
    case 'even-voters': {
      const [blank] = joinable(state);
      return blank === undefined ? 'add controller' : `join ${blank}`;
    }
    case 'standalone':
      return `migrate ${node}`;
    // Adopting discards what the routers hold, and their cluster may only be silent.
    case 'routers-not-following':
      return 'routers';
    case 'few-nats-servers':
    case 'nats-server-missing':
    case 'nats-scattered':
    case 'nats-route-lost':
    case 'certificate-expires':
    case 'authority-expires':
      return 'hosts';
    case 'member-silent':
    case 'no-quorum':
      return node === null ? 'members' : `member ${node}`;
    // The leader raises this alarm, but about another member.
    case 'gate-closed':
      return 'members';
    case 'no-cluster':
      return 'attention';
    case 'joint':
      return 'operations';
    default:
      if (code.startsWith('backup')) return 'backups';
      if (code === 'routers-offline') return 'routers offline';
      if (code.startsWith('router')) return 'routers';
      if (node === null) return 'members';
      // The workflows of the menu would leave the plan of a deployment, and its keys, as they are.
      return shellOnly === true ? `member ${node}` : `actions ${node}`;
  }
}
