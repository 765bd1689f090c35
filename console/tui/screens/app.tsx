/**
 * Runs the interactive console. `runConsole` draws the screens on the terminal's alternate screen, follows the cluster over NATS,
 * and returns when the operator quits. Changes need a typed confirmation. The console needs only an API client and its
 * connection, and never imports the controller's code.
 */

import { randomUUID } from 'node:crypto';
import type { ApiClient } from '../../../messaging/clients/api/client.js';
import type { NatsConnection } from '../../../messaging/nats/connection.js';
import { SerialQueue } from '../../../messaging/util/serial-queue.js';
import { currentMoment } from '../../../messaging/util/steady-time.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { aimedText } from '../../presentation/aimed-commands.js';
import { keptEditText } from '../../presentation/kept-edit.js';
import { usesUtf8 } from '../ascii-marks.js';
import { readHistory, saveFile, writeHistory } from '../files.js';
import { defaultKeymap, type Keymap } from '../key-bindings.js';
import type { Clusters, Origin, OwnCluster } from '../state/clusters.js';
import { firstFrameWaitMs } from '../state/limits.js';
import type { ProcessControl } from '../state/processes.js';
import { initialState, type StageDefaults } from '../state/state.js';
import type { ColorDepth, ThemeName } from '../theme.js';
import { EditFiles } from './shell/edit-files.js';
import { type Shell, startShell } from './shell/shell.js';
import { inForeground, runTyped } from './terminal/foreground.js';

export interface ConsoleOptions {
  readonly client: ApiClient;
  /** The connection that `client` uses. The console watches it for disconnects, but does not close it. */
  readonly connection: NatsConnection;
  readonly cluster: string;
  readonly stageDefaults?: StageDefaults;
  /** Name of the operator, as in the client's `from`. It is displayed, and recorded with operations. */
  readonly operator: string;
  /**
   * Starts the console locked, so that nothing can be changed until `:unlock`. The operator's NATS permissions apply
   * regardless.
   */
  readonly readOnly: boolean;
  /** Default: dark; none where NO_COLOR is set. */
  readonly theme?: ThemeName;
  /** Version of this program. */
  readonly version?: string;
  /**
   * Whether to handle clicks and the wheel. If so, the terminal selects text only while Shift is held. Default: true.
   */
  readonly mouse?: boolean;
  /** Default: the built-in keys. */
  readonly keymap?: Keymap | undefined;
  /** Clusters that the operator can switch to. Default: none. */
  readonly clusters?: Clusters | undefined;
  /** Lets the console follow its context, and run commands of the command line. Default: it does neither. */
  readonly own?: OwnCluster | undefined;
  /** Processes that the operator can kill and start. Default: none. */
  readonly processControl?: ProcessControl | undefined;
  /** Source of the cluster's name, and the cluster's label and colour. */
  readonly origin?: Origin | undefined;
  /** File for the palette's history. Default: the history is not saved. */
  readonly historyPath?: string | undefined;
}

/**
 * Resolves when the operator leaves, after the terminal has been restored. Needs a terminal on stdin and stdout. Returns the
 * context to switch to, or null if the operator quit.
 */
export async function runConsole(options: ConsoleOptions): Promise<string | null> {
  // React reads this variable when it is loaded. Its development build is several times slower.
  process.env.NODE_ENV ??= 'production';
  const { historyPath, own } = options;
  const colorDepth = colorDepthOf(process);
  const history = historyPath === undefined ? [] : readHistory(historyPath);
  const editFiles = new EditFiles();
  const shell = startShell({
    client: options.client,
    connection: options.connection,
    initial: initialState({
      ...currentMoment(),
      cluster: options.cluster,
      origin: options.origin,
      operator: options.operator,
      version: options.version ?? '',
      // Remove the dashes, because controllers treat the request ids `UUID-2`, `UUID-3` and so on as parts of one
      // command, and would undo them together.
      nonce: randomUUID().replaceAll('-', ''),
      locked: options.readOnly,
      stageDefaults: options.stageDefaults,
      theme: options.theme ?? 'dark',
      colorDepth,
      keymap: options.keymap ?? defaultKeymap,
      history,
      size: { columns: process.stdout.columns ?? 80, rows: process.stdout.rows ?? 24 },
    }),
    clusters: options.clusters ?? null,
    processControl: options.processControl,
    leaveFor: (name) => {
      next = name;
      quit();
    },
    quit: () => quit(),
    copy: (text) => process.stdout.write(clipboardSequence(text)),
    own,
    editFiles,
    edit: (fileName, text, dialog) => handOver(() => editFiles.edit(dialog, fileName, text)),
    run: async (line) => {
      if (own === undefined) throw new QuorateError('usage', 'this console runs no commands', 'Use a shell.');
      return handOver((interrupted) => runTyped(line, own, interrupted));
    },
    save: saveFile,
    exportModel: (fileName) => exportModel(options, fileName),
    remember: (typed) => {
      // Ignore errors, because the palette's history is only a convenience.
      if (historyPath !== undefined) historyWrites.run(() => writeHistory(historyPath, typed)).catch(() => undefined);
    },
  });
  let next: string | null = null;
  const historyWrites = new SerialQueue();
  let quit = (): void => {};
  let suspend = (work: () => Promise<void>): Promise<void> => work();
  async function handOver<T>(work: (interrupted: AbortSignal) => Promise<T>): Promise<T> {
    const result = Promise.withResolvers<T>();
    await suspend(() => inForeground(work).then(result.resolve));
    return result.promise;
  }
  try {
    // The shell has already requested the statuses. Load the screens meanwhile, because each of the two takes about 100
    // ms.
    const { Drawing } = await import('./terminal/draw.js');
    // Wait for the first answers. Drawing an empty frame first would only delay the useful one.
    await firstHeard(shell, firstFrameWaitMs);
    const drawing = new Drawing(shell, { mouse: options.mouse ?? true, ascii: !usesUtf8(process.env) });
    quit = drawing.quit;
    suspend = drawing.suspend;
    await drawing.ended;
  } finally {
    shell.stop();
    for (const path of editFiles.close())
      process.stderr.write(`${aimedText(keptEditText(path), options.origin?.aim)}\n`);
    await historyWrites.drained();
  }
  return next;
}

/** Resolves when the first controller's status has arrived, or after `waitMs`. */
function firstHeard(shell: Shell, waitMs: number): Promise<void> {
  const isHeard = (): boolean => shell.state().nodes.size > 0;
  if (isHeard()) return Promise.resolve();
  return new Promise((resolve) => {
    const timer = setTimeout(go, waitMs);
    const unsubscribe = shell.subscribe(() => {
      if (isHeard()) go();
    });
    function go(): void {
      clearTimeout(timer);
      unsubscribe();
      resolve();
    }
  });
}

/** Writes the model like `quorate export`. Loaded on demand, because the first screen does not need it. */
async function exportModel({ client, cluster, version = '' }: ConsoleOptions, fileName: string): Promise<string> {
  const [{ readModel }, { exportOf, writeExport }] = await Promise.all([
    import('../../client/read-model.js'),
    import('../../model-files/export-file.js'),
  ]);
  const made = exportOf(await readModel({ client, kinds: [] }), cluster, version);
  return saveFile(fileName, [...writeExport(made, 'json')].join(''));
}

/** Number of colours, as Node derives it from the terminal's variables. Any non-empty value of NO_COLOR turns colours off. */
function colorDepthOf({ stdout, env }: NodeJS.Process): ColorDepth {
  if ((env['NO_COLOR'] ?? '') !== '') return 'none';
  const bits = stdout.getColorDepth();
  return bits >= 24 ? 'all' : bits >= 8 ? '256' : bits >= 4 ? '16' : 'none';
}

/** OSC 52 asks the terminal to put text on its clipboard, which also works through ssh. */
function clipboardSequence(text: string): string {
  return `\u001b]52;c;${Buffer.from(text, 'utf8').toString('base64')}\u0007`;
}
