/** Connects the console to the terminal through Ink: drawing, keys and size. */
import {
  type DOMElement,
  type Instance,
  render,
  useApp,
  useInput,
  useIsScreenReaderEnabled,
  usePaste,
  useWindowSize,
} from 'ink';
import {
  createRef,
  type ReactNode,
  type Ref,
  useCallback,
  useEffect,
  useImperativeHandle,
  useLayoutEffect,
  useSyncExternalStore,
} from 'react';
import { withAsciiMarks } from '../../ascii-marks.js';
import { contextsOf } from '../../state/input/keys.js';
import type { KeyPress } from '../../state/messages.js';
import { isAnswerDue } from '../../terminal-background.js';
import { Canvas, rowsOf } from '../components/canvas.js';
import { SpokenInAscii } from '../components/line.js';
import { Screens } from '../index.js';
import { TextDrawn, type TextMessage } from '../pages/text.js';
import type { Shell } from '../shell/shell.js';
import { keysOf, mouseOf } from './ink-keys.js';
import { controlJob, type JobControl, type Suspend } from './job-control.js';
import { keyboardOf } from './keyboard.js';
import { RowWriter } from './row-writer.js';
import { enterModes, leaveModes, renewInputModes, stopReading } from './terminal-modes.js';

/** Effectively no limit, because the shell limits the frames. Ink's own limit would delay a frame after a key. */
const framesPerSecondMax = 1_000;
/** The console is not told when another program writes to the terminal, so it rewrites all rows at this interval. */
const repaintEveryMs = 5_000;

export interface DrawingOptions {
  readonly mouse: boolean;
  /** Whether to replace the marks with ASCII. */
  readonly ascii: boolean;
}

export class Drawing {
  /** Resolves when the screens are closed and the terminal has been restored. */
  readonly ended: Promise<unknown>;
  readonly #shell: Shell;
  readonly #mouse: boolean;
  readonly #app: ReactNode;
  readonly #ink: Instance;
  readonly #job: JobControl;
  readonly #writer: RowWriter;
  /** Empty after the screens are closed, and with a screen reader, for which Ink writes the text. */
  readonly #canvas = createRef<DOMElement>();
  readonly #suspendInk = createRef<Suspend>();
  #isReleased = false;

  constructor(shell: Shell, options: DrawingOptions) {
    this.#shell = shell;
    this.#mouse = options.mouse;
    this.#writer = new RowWriter((text) => process.stdout.write(options.ascii ? withAsciiMarks(text) : text));
    this.#job = controlJob(this.#release, this.#retake);
    this.#app = <App {...options} shell={shell} canvas={this.#canvas} suspend={this.#suspendInk} onKey={this.#press} />;
    // Erase any keys that were echoed so far. In raw mode, further keys are buffered until the screens read them.
    process.stdin.setRawMode(true);
    process.stdout.write('\r\u001b[K');
    this.#ink = render(this.#app, {
      stdin: keyboardOf(process.stdin, isAnswerDue()),
      alternateScreen: true,
      // The console always runs on a terminal, even if an environment variable indicates CI.
      interactive: true,
      maxFps: framesPerSecondMax,
      exitOnCtrlC: true,
      // React attaches the texts to the canvas only after Ink has computed the layout.
      onRender: () => queueMicrotask(() => this.#draw()),
    });
    const repainting = setInterval(() => {
      this.#writer.invalidate();
      this.#draw();
    }, repaintEveryMs).unref();
    process.stdout.prependListener('resize', this.#resize);
    process.on('SIGWINCH', this.#repaint);
    this.ended = this.#ink.waitUntilExit().finally(() => {
      clearInterval(repainting);
      this.#job.close();
      process.stdout.off('resize', this.#resize);
      process.off('SIGWINCH', this.#repaint);
    });
  }

  readonly quit = (): void => this.#ink.unmount();

  /** Hands the terminal to another program while `work` runs, and then redraws everything. */
  readonly suspend: Suspend = (work) => this.#job.suspend(work);

  #draw(): void {
    const canvas = this.#canvas.current;
    if (canvas !== null && !this.#isReleased) this.#writer.draw(rowsOf(canvas), this.#shell.state().size);
  }

  readonly #repaint = (): void => {
    if (this.#isReleased) return;
    this.#writer.invalidate();
    if (this.#canvas.current === null) this.#ink.clear();
    this.#ink.rerender(this.#app);
    this.#draw();
  };

  /** Updates the layout before Ink handles the new size: Ink would otherwise draw the old layout once more. */
  readonly #resize = (): void => {
    this.#shell.act({ type: 'resize', columns: process.stdout.columns, rows: process.stdout.rows });
    this.#ink.rerender(this.#app);
  };

  /** A key map may bind the terminal's keys too. Ctrl-L then does both, and Ctrl-Z only what it is bound to. */
  readonly #press = (press: KeyPress): void => {
    // Keys may have arrived together with the one that has released the terminal.
    if (this.#isReleased) return;
    const state = this.#shell.state();
    if (press.name === 'ctrl-l') this.#repaint();
    if (press.name === 'ctrl-z' && state.keymap.actionOf(press.name, contextsOf(state)) === null) this.#job.stopJob();
    else this.#shell.act({ type: 'key', ...press });
  };

  readonly #release: Suspend = async (work) => {
    const suspendInk: Suspend = this.#suspendInk.current ?? ((run) => run());
    this.#isReleased = true;
    leaveModes(this.#mouse);
    try {
      await suspendInk(() => stopReading().then(work));
    } finally {
      this.#isReleased = false;
      this.#retake();
    }
  };

  readonly #retake = (): void => {
    const isClosed = this.#suspendInk.current === null;
    if (isClosed) return;
    renewInputModes();
    enterModes(this.#mouse);
    // A stopped job is not told of a resize. This signal makes Node read the size again, and repaints the screen.
    process.kill(process.pid, 'SIGWINCH');
  };
}

interface AppProps extends DrawingOptions {
  readonly shell: Shell;
  readonly canvas: Ref<DOMElement>;
  readonly suspend: Ref<Suspend>;
  readonly onKey: (press: KeyPress) => void;
}

function App({ shell, canvas, suspend, onKey, mouse, ascii }: AppProps) {
  const { suspendTerminal } = useApp();
  useImperativeHandle(suspend, () => suspendTerminal, [suspendTerminal]);
  useLayoutEffect(() => {
    enterModes(mouse);
    return () => leaveModes(mouse);
  }, [mouse]);
  const state = useSyncExternalStore(shell.subscribe, shell.state);
  const { columns, rows } = useWindowSize();
  useEffect(() => shell.act({ type: 'resize', columns, rows }), [shell, columns, rows]);
  useInput((input, key) => {
    const clicked = mouseOf(input);
    if (clicked !== null) {
      if (clicked !== 'ignored') shell.act({ type: 'mouse', ...clicked });
      return;
    }
    for (const press of keysOf(input, key)) onKey(press);
  });
  usePaste((text) => shell.act({ type: 'paste', text }));
  const textDrawn = useCallback(
    (message: TextMessage) => {
      if (message.type !== 'text-drawn' || message.lastPageTop !== shell.state().lastPageTop) shell.act(message);
    },
    [shell],
  );
  const screens = (
    <TextDrawn.Provider value={textDrawn}>
      <Screens state={state} />
    </TextDrawn.Provider>
  );
  return useIsScreenReaderEnabled() ? (
    <SpokenInAscii.Provider value={ascii}>{screens}</SpokenInAscii.Provider>
  ) : (
    <Canvas ref={canvas}>{screens}</Canvas>
  );
}
