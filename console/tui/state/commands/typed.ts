/**
 * Runs the text of the palette. Commands take their targets from lists that the console has to fetch, so a command first waits
 * for its list. It reports that a target does not exist only if that list is complete.
 */

import { listenMs } from '../../../../messaging/rules/health/judge/limits.js';
import { membersOf } from '../../../../messaging/rules/health/judge/members.js';
import type { Action } from '../../key-bindings.js';
import { withheldBy } from '../actions/offers.js';
import { isRolloutTab } from '../actions/stages.js';
import { snapshotsCompleteness, withOutdatedSnapshots } from '../data/snapshots.js';
import { flashed, goTo } from '../input/navigation.js';
import { inputOf } from '../input/text-input.js';
import { expectingConfirmation } from '../input/typed-ahead.js';
import { historyMax, listWaitMaxMs } from '../limits.js';
import type { Step } from '../messages.js';
import type { WaitingOverlay } from '../overlays.js';
import { type Completeness, completenessOf } from '../poll.js';
import { paletteHint, placeOf, type State, withView } from '../state.js';
import { type Command, verbOf } from './command.js';
import { runCommand } from './index.js';
import { fileVerbs, isLocalPath, paletteCommands } from './palette.js';
import { routerVerbs } from './routers.js';

type Source = Completeness & { readonly list: string };

const lacksTarget = (command: Command | undefined): boolean => command === undefined || command.needs !== undefined;

/** The list on which the meaning of `query` depends. `best` is its meaning by what has arrived so far. */
function sourceOf(state: State, query: string, best: Command | undefined): Source | undefined {
  const [typed = '', operand = ''] = query.trim().split(/\s+/u);
  const verb = verbOf(best?.id ?? typed);
  const needsFiles = fileVerbs.some((each) => each === verb) && !isLocalPath(operand);
  const isInDoubt =
    lacksTarget(best) ||
    (best?.changes && best.blocked !== null && withheldBy(state) === null) ||
    (needsFiles && membersOf(state).some(({ silent }) => silent));
  if (isInDoubt && state.now - state.startedAt < listenMs) return { list: 'the controllers', state: 'pending' };
  if (needsFiles) return { list: 'the snapshots', ...snapshotsCompleteness(state) };
  if (['watch', 'cancel', 'resume'].includes(verb) && (lacksTarget(best) || operand === ''))
    return { list: 'the operations', ...completenessOf(state.operations) };
  if (!lacksTarget(best)) return undefined;
  if (routerVerbs.includes(verb))
    return {
      list: 'the routers',
      ...completenessOf(state.routers.views.length > 0 ? state.routerEntities : state.routers),
    };
  if (verb === 'rollout') return { list: 'the rollout', ...completenessOf(state.rollout) };
  const { screen } = placeOf(state);
  const isOfRow = ['edit', 'delete', 'undo', 'changes', 'column'].includes(verb);
  if (isOfRow && (screen === 'model' || screen === 'entity' || screen === 'changes' || screen === 'history'))
    return { list: `the ${screen}`, ...completenessOf(state[screen]) };
  return undefined;
}

export function runTyped(given: State, query: string): Step<State> {
  const [best] = paletteCommands(given, query);
  // A rollout is read only while its screen is open.
  const opensRollout = best?.id === 'rollout' && lacksTarget(best) && !isRolloutTab(given);
  const [state, effects] = opensRollout ? goTo(given, 'rollout') : [given, []];
  const hasOldFiles =
    fileVerbs.some((verb) => verb === verbOf(best?.id ?? '')) && (state.snapshots.readAt ?? state.now) < state.now;
  const [next, more] = proceed(hasOldFiles ? withOutdatedSnapshots(state) : state, { query, since: state.now });
  return [next, [...effects, ...more]];
}

export function pollWaiting(state: State): Step<State> {
  const { overlay } = state.view;
  return overlay?.kind === 'waiting' && overlay.problem === null ? proceed(state, overlay) : [state, []];
}

export function inWaiting(state: State, { query, problem }: WaitingOverlay, action: Action | null): Step<State> {
  if (action === 'back') return [withView(state, { overlay: null }), []];
  return action === 'again' && problem !== null ? runTyped(state, query) : [state, []];
}

function proceed(state: State, { query, since }: Pick<WaitingOverlay, 'query' | 'since'>): Step<State> {
  const [best] = paletteCommands(state, query);
  const source = sourceOf(state, query, best);
  if (source !== undefined && source.state !== 'complete') {
    const show = (problem: string | null): Step<State> => [
      withView(state, {
        overlay: { kind: 'waiting', query, list: source.list, since, problem, similar: best?.similar },
      }),
      [],
    ];
    if (source.state === 'pending' && state.now - since < listWaitMaxMs) return show(null);
    if (source.list === 'the snapshots' && state.snapshots.writing) return show('one is still being written');
    if (lacksTarget(best)) return show(source.state === 'partial' ? source.cause : 'no answer in time');
  }
  if (best !== undefined) return runChosen(state, best);
  const palette = withView(state, { overlay: { kind: 'palette', input: inputOf(query), index: 0, recall: 0 } });
  return flashed(palette, 'info', noCommand(state, query));
}

/** Runs a command of the palette, and adds it to the palette's history. */
export function runChosen(state: State, chosen: Command): Step<State> {
  const history = [...state.view.history.filter((each) => each !== chosen.id), chosen.id].slice(-historyMax);
  const [done, effects] = runCommand(withView(state, { history }), chosen);
  const isRefused = chosen.blocked !== null || chosen.needs !== undefined;
  return [
    isRefused ? expectingConfirmation(done, verbOf(chosen.id)) : done,
    [{ type: 'remember', history }, ...effects],
  ];
}

function noCommand(state: State, text: string): string {
  return /^\s*changes\b/iu.test(text)
    ? `Select the entity first: ${paletteHint(state, 'model')} lists them.`
    : `There is no command "${text}".`;
}
