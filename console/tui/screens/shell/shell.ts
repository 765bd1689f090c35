/**
 * The console's connection to the outside world. The shell collects messages from the cluster, passes them to the
 * reducer, performs the resulting effects, and triggers redraws. Messages from the cluster are queued until the next
 * frame (frames.ts), while keys are handled at once.
 */

import type { ApiClient } from '../../../../messaging/clients/api/client.js';
import { type NatsConnection, NatsEvents } from '../../../../messaging/nats/connection.js';
import { currentMoment } from '../../../../messaging/util/steady-time.js';
import { toQuorateError } from '../../../../messaging/wire/errors.js';
import type { QuorateEvent } from '../../../../messaging/wire/schemas/events.js';
import {
  checkEdit,
  type Planning,
  prepareEdit,
  resumeAndFollow,
  startPrepared,
} from '../../../change/write/dialogs.js';
import { authorOf } from '../../../change/write/intent.js';
import type { SessionClient } from '../../../client/leader-search/search.js';
import { homeFolder } from '../../../local/user-folders.js';
import { retry } from '../../../operations/retry-routers.js';
import { readLocal, upload } from '../../../operations/snapshot-upload.js';
import { accessOf } from '../../../session/access.js';
import { loginRefusalOf } from '../../../session/cluster-view.js';
import type { Clusters, OwnCluster } from '../../state/clusters.js';
import { preparingOf } from '../../state/data/snapshots.js';
import { eventsMax, tickMs } from '../../state/limits.js';
import type { Answer, Effect, Message } from '../../state/messages.js';
import type { ProcessControl } from '../../state/processes.js';
import { reduceAll } from '../../state/reduce.js';
import type { State } from '../../state/state.js';
import { needsFrame, paceFrames } from '../terminal/frames.js';
import type { EditFiles } from './edit-files.js';
import { followContext } from './follow-context.js';
import { ask, outcomeOf } from './requests.js';

export interface Shell {
  readonly state: () => State;
  /** Handles an action of the operator at once. */
  readonly act: (message: Message) => void;
  readonly subscribe: (listener: () => void) => () => void;
  readonly stop: () => void;
}

export interface ShellOptions {
  /** Access to the other clusters; null if the console cannot switch clusters. */
  readonly clusters: Clusters | null;
  /** Closes the screens to switch to the cluster of this context. */
  readonly leaveFor: (name: string) => void;
  readonly processControl?: ProcessControl | undefined;
  readonly own?: OwnCluster | undefined;
  readonly initial: State;
  readonly client: SessionClient;
  readonly connection: NatsConnection;
  readonly quit: () => void;
  readonly copy: (text: string) => void;
  /** Returns the text from the operator's editor; rejects if there is no editor or it failed. */
  readonly edit: (fileName: string, text: string, dialog: number) => Promise<string>;
  readonly editFiles?: Pick<EditFiles, 'pathOf' | 'discard'>;
  /** Runs a command of the command line, and returns its exit code; rejects if it was not started. */
  readonly run: (line: string) => Promise<number>;
  /** Writes a new file and returns its path. */
  readonly save: (fileName: string, text: string) => Promise<string>;
  /** Writes the whole model to a new file and returns its path. */
  readonly exportModel: (fileName: string) => Promise<string>;
  /** Saves the palette's history. */
  readonly remember: (history: readonly string[]) => void;
}

/**
 * How long to accept answers to the initial status request. On a busy machine, loading the screens may take most of
 * this time, during which no answers are read.
 */
const collectMs = 2_000;

export function startShell(options: ShellOptions): Shell {
  const stepper = new Stepper(options.initial, (effect) => perform(effect, options, stepper));
  const stopListening = listen(options, stepper);
  return {
    state: () => stepper.state,
    act: (message) => stepper.act(message),
    subscribe: (listener) => stepper.subscribe(listener),
    stop: () => {
      stopListening();
      stepper.stop();
    },
  };
}

/** Holds the state, and decides when messages are handled and when the screens are drawn. */
class Stepper {
  #state: State;
  #drawn: State;
  #heard: Message[] = [];
  #events: QuorateEvent[] = [];
  readonly #stopping = new AbortController();
  readonly #listeners = new Set<() => void>();
  readonly #perform: (effect: Effect) => void;
  readonly #frames = paceFrames((why) => {
    if (why === 'heard') this.#takeHeard();
    if (why === 'heard' && !needsFrame(this.#drawn, this.#state)) return;
    this.#drawn = this.#state;
    for (const listener of this.#listeners) listener();
  });

  constructor(initial: State, perform: (effect: Effect) => void) {
    this.#state = initial;
    this.#drawn = initial;
    this.#perform = perform;
  }

  get state(): State {
    return this.#state;
  }

  get isStopped(): boolean {
    return this.signal.aborted;
  }

  /** Aborted when the console closes. */
  get signal(): AbortSignal {
    return this.#stopping.signal;
  }

  /** Handles an action of the operator, and draws it at once. */
  act(message: Message): void {
    this.#step([message]);
    this.#frames.acted();
  }

  /**
   * Handles an answer at once, because the request for the next page of a long list depends on it. It is drawn with the
   * next frame.
   */
  answer(message: Answer): void {
    this.#step([message]);
    this.#frames.heard();
  }

  /** Queues a message from the cluster, which is handled and drawn with the next frame. */
  hear(message: Message): void {
    this.#heard.push(message);
    this.#frames.heard();
  }

  hearEvent(event: QuorateEvent): void {
    // Drop the oldest event, because the reducer keeps no more than `eventsMax` anyway.
    if (this.#events.length >= eventsMax) this.#events.shift();
    this.#events.push(event);
    this.#frames.heard();
  }

  /** Schedules a frame, so that the time advances even if no message arrives. */
  tick(): void {
    this.#frames.heard();
  }

  subscribe(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  stop(): void {
    this.#stopping.abort();
    this.#frames.stop();
  }

  /** Handles all waiting messages in one step, for one frame. */
  #takeHeard(): void {
    const events = this.#events.length === 0 ? [] : [{ type: 'events' as const, events: this.#events }];
    const batch = [...this.#heard, ...events];
    this.#heard = [];
    this.#events = [];
    this.#step(batch);
  }

  #step(messages: readonly Message[]): void {
    if (this.isStopped) return;
    const [next, effects] = reduceAll(this.#state, [{ type: 'tick', ...currentMoment() }, ...messages]);
    this.#state = next;
    for (const effect of effects) this.#perform(effect);
  }
}

/**
 * Subscribes to everything that controllers publish, and to changes of the connection. Returns a function that
 * unsubscribes.
 */
function listen(options: ShellOptions, stepper: Stepper): () => void {
  const { client, connection, clusters, own } = options;
  const stops = [
    client.watchStatus((status) => stepper.hear({ type: 'status', status })),
    client.watchEvents((event) => stepper.hearEvent(event)),
    client.watchOperations((operation) => stepper.hear({ type: 'operation', operation })),
    options.processControl?.watch((processes) => stepper.hear({ type: 'processes', processes })),
    own && followContext(own, connection, (message) => stepper.act(message)),
  ];
  options.processControl?.setup?.catch((error) =>
    stepper.hear({ type: 'problem', error: toQuorateError(error).toWire() }),
  );
  const ticking = setInterval(() => {
    const names = client.search?.serversViewed ?? [];
    if (names.join() !== (stepper.state.connection.serversViewed ?? []).join())
      stepper.hear({ type: 'servers-viewed', names });
    stepper.tick();
  }, tickMs);
  // Load the names of the contexts now, so that they can be typed in the palette. Their health is checked only when
  // they are shown.
  if (clusters !== null) stepper.hear({ type: 'contexts', views: clusters.list() });
  void collect(options, stepper);
  void followConnection(connection, stepper);
  return () => {
    clearInterval(ticking);
    for (const stop of stops) stop?.();
  };
}

async function followConnection(connection: NatsConnection, stepper: Stepper): Promise<void> {
  for await (const status of connection.status()) {
    if (stepper.isStopped) return;
    if (status.type === NatsEvents.Disconnect) stepper.hear({ type: 'connection', up: false, server: status.server });
    if (status.type === NatsEvents.Reconnect) stepper.hear({ type: 'connection', up: true });
    const refusal = status.type === NatsEvents.Error ? loginRefusalOf(status.error) : undefined;
    if (refusal !== undefined) stepper.hear({ type: 'login-refused', cause: refusal });
  }
}

/**
 * Requests all statuses and checks the operator's access. It runs at the start and after each reconnect, because the
 * permissions may have changed.
 */
async function collect({ client, connection, initial }: ShellOptions, stepper: Stepper): Promise<void> {
  const statuses = client
    .collectStatus(collectMs, (status) => stepper.hear({ type: 'status', status }))
    .catch(() => []);
  const access = await accessOf(connection, { cluster: initial.cluster, as: initial.operator });
  if (access !== stepper.state.access) stepper.hear({ type: 'access', access });
  await statuses;
}

function perform(effect: Effect, options: ShellOptions, stepper: Stepper): void {
  const saved = async (write: () => Promise<string>): Promise<void> =>
    stepper.act({ type: 'saved', outcome: await outcomeOf(write) });
  switch (effect.type) {
    case 'request':
      void ask(effect, planningOf(options, stepper), options.initial).then((answer) => stepper.answer(answer));
      return;
    case 'plan-stages':
    case 'start-rollout':
    case 'drive-rollout':
      void performStaged(effect, planningOf(options, stepper)).then((message) => stepper.hear(message));
      return;
    case 'check-write':
      void outcomeOf(() => checkEdit(planningOf(options, stepper), effect)).then((outcome) =>
        stepper.act({ type: 'write-checked', number: effect.number, outcome }),
      );
      return;
    case 'retry-router':
      void outcomeOf(() => retry(options.client, { id: effect.router, signal: stepper.signal })).then((outcome) =>
        stepper.act({ ...effect, type: 'retried', outcome }),
      );
      return;
    case 'control-process':
      void outcomeOf(async () => options.processControl?.run(effect)).then((outcome) =>
        stepper.hear({ ...effect, type: 'process-controlled', outcome }),
      );
      return;
    case 'upload':
      void sendSnapshot(effect, options.client, stepper);
      return;
    case 'collect':
      void collect(options, stepper);
      return;
    case 'copy':
      options.copy(effect.text);
      return;
    case 'edit':
      void outcomeOf(() => options.edit(effect.fileName, effect.text, effect.number)).then((outcome) =>
        stepper.act({
          type: 'edited',
          number: effect.number,
          outcome,
          keptIn: options.editFiles?.pathOf(effect.number),
        }),
      );
      return;
    case 'discard-edit':
      options.editFiles?.discard(effect.path);
      return;
    case 'run':
      void outcomeOf(() => options.run(effect.line)).then((outcome) =>
        stepper.act({ ...effect, type: 'ran', outcome }),
      );
      return;
    case 'save':
      void saved(() => options.save(effect.fileName, effect.text));
      return;
    case 'export':
      void saved(() => options.exportModel(effect.fileName));
      return;
    case 'remember':
      options.remember(effect.history);
      return;
    case 'look':
      lookAround(options, stepper);
      return;
    case 'switch':
      void leaveFor(effect.name, options, stepper);
      return;
    case 'quit':
      options.quit();
      return;
  }
}

/** Closing the dialog ends the upload. */
async function sendSnapshot(
  { number, path: typed, blank }: Extract<Effect, { type: 'upload' }>,
  client: ApiClient,
  stepper: Stepper,
): Promise<void> {
  const path = typed.startsWith('~/') ? `${homeFolder()}${typed.slice(1)}` : typed;
  const closed = new AbortController();
  const signal = AbortSignal.any([stepper.signal, closed.signal]);
  const report = (phase: 'read' | 'sent', doneBytes: number, sizeBytes: number): void => {
    if (preparingOf(stepper.state)?.number !== number) closed.abort();
    stepper.hear({ type: 'uploading', number, phase, doneBytes, sizeBytes });
  };
  const outcome = await outcomeOf(async () => {
    const file = await readLocal(path, 'open Backups', signal, (bytes, sizeBytes) => report('read', bytes, sizeBytes));
    await upload(client, file, path, signal, (bytes) => report('sent', bytes, file.sizeBytes), blank);
    return file;
  });
  stepper.hear({ type: 'uploaded', number, outcome });
}

async function performStaged(
  effect: Extract<Effect, { type: 'plan-stages' | 'start-rollout' | 'drive-rollout' }>,
  planning: Planning,
): Promise<Message> {
  switch (effect.type) {
    case 'plan-stages':
      return {
        type: 'stages-planned',
        number: effect.number,
        outcome: await outcomeOf(() => prepareEdit(planning, effect)),
      };
    case 'start-rollout': {
      const { number, prepared } = effect;
      const outcome = await outcomeOf(() => startPrepared(planning.client, prepared));
      return { type: 'rollout-started', number, outcome };
    }
    case 'drive-rollout': {
      const outcome = await outcomeOf(() => resumeAndFollow(planning, effect.rollout));
      return { type: 'rollout-driven', outcome, keptIn: effect.keptIn };
    }
  }
}

function planningOf({ client, connection, initial }: ShellOptions, { signal }: Stepper): Planning {
  const author = authorOf(connection, { cluster: initial.cluster, as: initial.operator });
  return { client, signal, author, defaultStages: initial.stageDefaults?.sizes };
}

/** Reports each cluster as soon as it answers, so that an unreachable one does not delay the others. */
function lookAround({ clusters }: ShellOptions, stepper: Stepper): void {
  if (clusters === null) return;
  const views = clusters.list();
  stepper.hear({ type: 'contexts', views });
  for (const { name } of views) void clusters.look(name).then((look) => stepper.hear({ type: 'looked', name, look }));
}

async function leaveFor(name: string, options: ShellOptions, stepper: Stepper): Promise<void> {
  const look = await options.clusters?.look(name);
  if (look === undefined) return;
  if (look.isReached) options.leaveFor(name);
  else stepper.act({ type: 'not-switched', name, look });
}
