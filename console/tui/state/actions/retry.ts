/** Asks one router for another attempt, after its checks and a typed confirmation. */
import { type Confirmation, confirmationFor } from '../../../presentation/confirmation.js';
import { type RetryCheck, retryChecks } from '../../../presentation/retry-checks.js';
import type { Action } from '../../key-bindings.js';
import { routerName } from '../data/router-entities.js';
import { inDialog } from '../input/moves.js';
import { flash, flashed, unconfirmed } from '../input/navigation.js';
import { emptyInput } from '../input/text-input.js';
import type { MessageOf, Step } from '../messages.js';
import type { RetryOverlay } from '../overlays.js';
import { type State, withDialog, withView } from '../state.js';
import { barredBy } from './offers.js';

export const retryConfirmation = ({ name }: RetryOverlay): Confirmation => confirmationFor('retry', name);

export const mayTypeRetry = ({ phase }: RetryOverlay): boolean =>
  phase.step === 'shown' && phase.checks.every(({ level }) => level !== 'bad');

const checksOf = (state: State, router: string): readonly RetryCheck[] =>
  retryChecks(state.routers.views.find(({ id }) => id === router));

export function beginRetry(state: State, router: string): Step<State> {
  const number = state.count + 1;
  const phase = { step: 'shown', checks: checksOf(state, router) } as const;
  const overlay: RetryOverlay = {
    kind: 'retry',
    router,
    name: routerName(state, router),
    number,
    input: emptyInput,
    top: 0,
    phase,
  };
  return [withView({ ...state, count: number }, { overlay, prompt: null }), []];
}

export function inRetry(state: State, dialog: RetryOverlay, action: Action | null, text: string): Step<State> {
  const { phase, router, number } = dialog;
  const closed = withView(state, { overlay: null });
  if (action === 'back')
    return phase.step === 'waiting'
      ? flashed(closed, 'info', `${dialog.name} was asked. Its outcome will be shown here.`)
      : [closed, []];
  if (phase.step === 'waiting') return [state, []];
  if (action === 'again') return beginRetry(state, router);
  if (action !== 'enter') return [inDialog(state, dialog, action, text, mayTypeRetry(dialog)), []];
  if (phase.step !== 'shown' || !mayTypeRetry(dialog)) return [closed, []];
  const hint = unconfirmed(state, barredBy(state, 'deploy'), dialog.input.text, retryConfirmation(dialog));
  if (hint !== null) return hint;
  // The router may have reported a manual edit since the checks were shown.
  const effectsOf = (checks: readonly RetryCheck[]) => checks.map(({ effect }) => effect).join();
  if (effectsOf(checksOf(state, router)) !== effectsOf(phase.checks))
    return beginRetry(
      flash(state, 'warn', 'Nothing was done, because the router has reported something else since.'),
      router,
    );
  return [
    withDialog(state, dialog, { phase: { step: 'waiting', since: state.now } }),
    [{ type: 'retry-router', router, number }],
  ];
}

export function takeRetried(given: State, { router, number, outcome }: MessageOf<'retried'>): State {
  const state = { ...given, routers: { ...given.routers, notBefore: 0 }, site: { ...given.site, notBefore: 0 } };
  const { overlay } = state.view;
  const dialog = overlay?.kind === 'retry' && overlay.number === number ? overlay : undefined;
  if (!outcome.ok)
    return dialog
      ? withDialog(state, dialog, { phase: { step: 'failed', error: outcome.error } })
      : flash(state, 'bad', outcome.error.message, outcome.error.remedy);
  const closed = dialog ? withView(state, { overlay: null }) : state;
  const [name, { applied, unhealthy }] = [routerName(state, router), outcome.value];
  if (unhealthy[0] !== undefined) return flash(closed, 'warn', `${name} is still unhealthy: ${unhealthy[0].reason}`);
  return flash(
    closed,
    'ok',
    applied.length > 0
      ? `${name} has applied its configs, and reports no trouble.`
      : `${name} needs no retry any more.`,
  );
}
