/**
 * The context that every screen needs besides its own data: the available space, the time, keys and names.
 */

import { createContext, useContext } from 'react';
import type { Moment } from '../../../../messaging/util/steady-time.js';
import { type Action, keysIn } from '../../key-bindings.js';
import { routerName } from '../../state/data/router-entities.js';
import { contextsOf, keyHere } from '../../state/input/keys.js';
import { bodyRows } from '../../state/layout.js';
import type { State, TextSearch } from '../../state/state.js';

export interface Viewport extends Moment {
  readonly width: number;
  /** Number of rows between the header and the footer. */
  readonly height: number;
  /** First visible line of a text screen. */
  readonly scroll: number;
  readonly search: TextSearch | null;
  /** The operator's key for an action. */
  readonly keyOf: (action: Action) => string;
  /** The keys for those of the given actions that are available on this screen. */
  readonly keysOf: (actions: readonly Action[]) => string;
  /** The name of the router with this id. */
  readonly routerName: (id: string) => string;
}

export function viewportOf(state: State): Viewport {
  return {
    width: state.size.columns,
    height: bodyRows(state),
    scroll: state.view.scroll,
    search: state.view.overlay === null ? state.view.search : null,
    now: state.now,
    wallOffsetMs: state.wallOffsetMs,
    keyOf: (action) => keyHere(state, action),
    keysOf: (actions) => keysIn(state.keymap, contextsOf(state), actions),
    routerName: (id) => routerName(state, id),
  };
}

export const ViewportContext = createContext<Viewport | null>(null);

export function useViewport(): Viewport {
  const viewport = useContext(ViewportContext);
  if (viewport === null) throw new Error('a screen is drawn outside of Screens');
  return viewport;
}
