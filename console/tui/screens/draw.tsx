/** Connects the console to the terminal through Ink: drawing, keys and size. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { render, useApp, useInput, usePaste, useWindowSize } from 'ink';
import { useCallback, useEffect, useLayoutEffect, useSyncExternalStore } from 'react';
import { Screens } from './index.js';
import { keysOf, mouseOf } from './ink-keys.js';
import type { Shell } from './shell.js';
import { TextDrawn, type TextMessage } from './text.js';

/** Effectively no limit, because the shell limits the frames. Ink's own limit would delay a frame after a key. */
const framesPerSecondMax = 1_000;

export interface Drawing {
  readonly quit: () => void;
  /** Hands the terminal to another program while `work` runs, and then redraws everything. */
  readonly suspend: (work: () => Promise<void>) => Promise<void>;
  /** Resolves when the screens are closed and the terminal has been restored. */
  readonly ended: Promise<void>;
}

export function drawScreens(shell: Shell, { mouse }: { readonly mouse: boolean }): Drawing {
  let suspend: Drawing['suspend'] = (work) => work();
  const onReady: AppProps['onReady'] = (given) => {
    suspend = given;
  };
  const app = <App shell={shell} onReady={onReady} mouse={mouse} />;
  // Erase any keys that were echoed so far. In raw mode, further keys are buffered until the screens read them.
  process.stdin.setRawMode(true);
  process.stdout.write('\r\u001b[K');
  const instance = render(app, {
    alternateScreen: true,
    // The console always runs on a terminal, even if an environment variable indicates CI.
    interactive: true,
    incrementalRendering: true,
    maxFps: framesPerSecondMax,
    exitOnCtrlC: true,
  });
  // Update the layout before Ink handles the new size: Ink would otherwise draw the old layout once more.
  const resize = (): void => {
    shell.act({ type: 'resize', columns: process.stdout.columns, rows: process.stdout.rows });
    instance.rerender(app);
  };
  // Lines drawn before the new size was known have wrapped or were cut. Clear them, because Ink redraws only lines that differ.
  const redraw = (): void => {
    instance.clear();
    instance.rerender(app);
  };
  process.stdout.prependListener('resize', resize);
  process.on('SIGWINCH', redraw);
  return {
    quit: () => instance.unmount(),
    suspend: (work) => suspend(work),
    ended: instance.waitUntilExit().then(() => {
      process.stdout.off('resize', resize);
      process.off('SIGWINCH', redraw);
    }),
  };
}

interface AppProps {
  readonly mouse: boolean;
  readonly shell: Shell;
  readonly onReady: (suspend: Drawing['suspend']) => void;
}

/**
 * Turns the terminal's automatic line wrapping on or off. It is off while the screens are drawn, so that if the
 * terminal renders a name wider than calculated, only the end of that row is lost and the rows below do not move.
 */
function wrapRows(wraps: boolean): void {
  process.stdout.write(wraps ? '\u001b[?7h' : '\u001b[?7l');
}

/** Turns mouse reports on or off. They use the SGR format, which has no limit on the column number. */
function reportMouse(reports: boolean): void {
  const end = reports ? 'h' : 'l';
  process.stdout.write(`\u001b[?1000${end}\u001b[?1006${end}`);
}

/**
 * Releases the terminal for an editor while `work` runs. Node must stop reading stdin, or it would consume the editor's
 * keys.
 */
async function withTerminalReleased(mouse: boolean, work: () => Promise<void>): Promise<void> {
  wrapRows(true);
  if (mouse) reportMouse(false);
  // Ink has just removed its stdin listener. `pause` stops the reading only after Node has processed that, so wait a
  // turn.
  await nextTurn();
  process.stdin.pause();
  await nextTurn();
  await work().finally(() => {
    wrapRows(false);
    if (mouse) reportMouse(true);
  });
}

function App({ shell, onReady, mouse }: AppProps) {
  const { suspendTerminal } = useApp();
  useLayoutEffect(() => {
    wrapRows(false);
    if (mouse) reportMouse(true);
    return () => {
      wrapRows(true);
      if (mouse) reportMouse(false);
    };
  }, [mouse]);
  useEffect(() => {
    onReady((work) => suspendTerminal(() => withTerminalReleased(mouse, work)));
  }, [onReady, suspendTerminal, mouse]);
  const state = useSyncExternalStore(shell.subscribe, shell.state);
  const { columns, rows } = useWindowSize();
  useEffect(() => shell.act({ type: 'resize', columns, rows }), [shell, columns, rows]);
  useInput((input, key) => {
    const clicked = mouseOf(input);
    if (clicked !== null) {
      if (clicked !== 'ignored') shell.act({ type: 'mouse', ...clicked });
      return;
    }
    for (const press of keysOf(input, key)) shell.act({ type: 'key', ...press });
  });
  usePaste((text) => shell.act({ type: 'paste', text }));
  const textDrawn = useCallback(
    (message: TextMessage) => {
      if (message.type !== 'text-drawn' || message.lastPageTop !== shell.state().lastPageTop) shell.act(message);
    },
    [shell],
  );
  return (
    <TextDrawn.Provider value={textDrawn}>
      <Screens state={state} />
    </TextDrawn.Provider>
  );
}
