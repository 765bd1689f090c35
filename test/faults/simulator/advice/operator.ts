/**
 * An operator who does what the console says, and nothing else. If the console has a fix for a reason, the operator runs
 * it. Otherwise, the operator reads the remedy, and carries out the first instruction that is possible. Machines that are
 * away count as permanently lost, so the advice for that case is tried too.
 */

import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { begin, planBeginning } from '../../../../console/operations/leaderless.js';
import { offersOf, successorHost } from '../../../../console/tui/state/actions/offers.js';
import { quickFixesOf } from '../../../../console/tui/state/actions/quick-fixes.js';
import { takeStatus } from '../../../../console/tui/state/data/store.js';
import type { State } from '../../../../console/tui/state/state.js';
import { keptByRecovery, viewOfRecovery } from '../../../../messaging/rules/operations/recovery.js';
import { toQuorateError } from '../../../../messaging/wire/errors.js';
import { newRequestId } from '../../../../messaging/wire/identifiers.js';
import { uploadChunkBytesMax } from '../../../../messaging/wire/schemas/api.js';
import { isAsked } from '../../../../messaging/wire/schemas/operations.js';
import { freshState } from '../../../ui/console/fixtures.js';
import type { Machine } from '../fleet/machine.js';
import type { Estate } from './estate.js';

/** Returns false if the instruction cannot be carried out. `named` are the reachable machines that it refers to. */
type Act = (named: readonly Machine[], words: string) => boolean | Promise<boolean>;

/** A new controller is on the console after this time. */
const startMs = 3_000;

export class Operator {
  /** What the operator has done, for the report of a failure. */
  readonly done: string[] = [];
  readonly #estate: Estate;
  #console = freshState();

  readonly #instructions: readonly (readonly [RegExp, Act])[] = [
    [
      /Start (the controllers that hold|the members of|the unreachable)|that the controllers are running/,
      () => this.#start(this.#estate.reachable),
    ],
    [/Start (it|[nx]\d[^.(]*)/, (named) => this.#start(named)],
    [/(?<!without )--bootstrap(?!-)/, () => this.#beginCluster({ bootstrap: true })],
    [/[Ss]top [^.]*?, (and )?make (it|them) blank|make the directory blank/, (named) => this.#reset(named)],
    [/:(join|remove|replace|migrate)( [nx]\d)+/, (_, words) => this.#runFix(words.slice(1))],
    [/start a blank controller: :replace n\d NEW/, (_, words) => this.#replaceByNew(words.replace(/.*:/, ''))],
    [/:recover|`quorate recover`/, () => this.#recover()],
    [/quorate restore --from/, () => this.#beginCluster({ restoreFrom: this.#estate.backup })],
    [/:restore|bootstrap --recover-from/, () => this.#beginSuccessor()],
    [/quorate verify --acknowledge/, (named) => this.#acknowledge(named)],
  ];

  constructor(estate: Estate) {
    this.#estate = estate;
  }

  openConsole(): void {
    this.#console = { ...this.#console, startedAt: Date.now(), connection: { ...this.#console.connection, up: true } };
    this.#estate.clients.api.watchStatus((status) => {
      this.#console = takeStatus({ ...this.#console, now: Date.now() }, status);
    });
  }

  get console(): State {
    const processes = this.#estate.reachable.map(
      ({ id, isRunning }) => ({ id, kind: 'controller', isRunning, logFile: '' }) as const,
    );
    return { ...this.#console, now: Date.now(), processes };
  }

  /** Carries out the first remedy that is possible. Returns false if there is none. */
  async obey(): Promise<boolean> {
    const { exits, site } = this.#estate;
    for (const [machine, { remedy }] of exits) {
      exits.delete(machine);
      const hasActed = await this.follow(remedy, machine.id);
      this.#estate.start(machine);
      if (hasActed) return true;
    }
    for (const { reason, command } of quickFixesOf(this.console)) {
      site.trace?.(`advice: ${reason.sentence} → ${reason.remedy} [${command}]`);
      if (command !== null && (await this.#attempt(command, () => this.#runFix(command)))) return true;
      if (await this.follow(reason.remedy, reason.node)) return true;
    }
    return false;
  }

  async follow(remedy: string, subject: string | null): Promise<boolean> {
    const found = this.#instructions.flatMap(([pattern, act]) => {
      const match = pattern.exec(remedy);
      return match === null ? [] : [{ at: match.index, words: match[0], act }];
    });
    for (const { words, act } of found.sort((one, other) => one.at - other.at)) {
      const ids: readonly unknown[] = words.match(/\b[nx]\d\b/g) ?? [subject];
      const named = this.#estate.reachable.filter(({ id }) => ids.includes(id));
      if (await this.#attempt(words, () => act(named, words))) return true;
    }
    return false;
  }

  async #attempt(words: string, act: () => ReturnType<Act>): Promise<boolean> {
    const { trace } = this.#estate.site;
    try {
      if (!(await act())) return false;
    } catch (error) {
      trace?.(`refused: ${words}: ${toQuorateError(error).message}`);
      return false;
    }
    trace?.(`done: ${words}`);
    this.done.push(words);
    return true;
  }

  async #runFix(command: string): Promise<boolean> {
    const { reachable, clients, site } = this.#estate;
    const [verb, node] = command.split(' ');
    const named = reachable.filter(({ id }) => id === node);
    if (verb === 'start') return this.#start(named);
    if (verb === 'reset') return this.#reset(named);
    const offer = offersOf(this.console).find(({ id, blocked }) => id === command && blocked === null);
    if (offer === undefined || !isAsked(offer.parameters)) return false;
    const { id } = await clients.api.request('operation.start', offer.parameters, { timeoutMs: 10_000 });
    while ((await clients.api.request('operation.get', { id })).finishedAt === null) await site.time.sleep(500);
    return true;
  }

  async #replaceByNew(command: string): Promise<boolean> {
    const estate = this.#estate;
    if (!estate.addSpare()) return false;
    await estate.site.time.sleep(startMs);
    return this.#runFix(command.replace('NEW', estate.spare.id));
  }

  #start(machines: readonly Machine[]): boolean {
    const stopped = machines.filter(({ isRunning }) => !isRunning);
    for (const machine of stopped) this.#estate.start(machine);
    return stopped.length > 0;
  }

  async #reset(machines: readonly Machine[]): Promise<boolean> {
    const used = machines.filter(({ facts }) => facts?.status.state !== 'blank');
    for (const machine of used) await this.#estate.reset(machine);
    return used.length > 0;
  }

  async #beginCluster(settings: { bootstrap: true } | { restoreFrom: string }): Promise<boolean> {
    const estate = this.#estate;
    const blank = estate.reachable.find(({ facts }) => facts?.status.state === 'blank');
    if (blank === undefined) return false;
    // The advice to restore names the loss: it applies if all data is lost.
    if ('restoreFrom' in settings) estate.keepOnly(estate.early);
    await estate.reset(blank, settings);
    return true;
  }

  async #recover(): Promise<boolean> {
    const estate = this.#estate;
    const offer = offersOf(this.console).find(({ id, blocked }) => id === 'recover' && blocked === null);
    if (offer === undefined || isAsked(offer.parameters)) return false;
    const view = viewOfRecovery(await estate.clients.api.collectStatus(500));
    const { parameters, mayRun, losses } = await planBeginning(estate.clients.api, offer.parameters);
    const chosen = view.survivors.find(({ node }) => node === parameters.node);
    const machine = estate.machines.find(({ id }) => id === parameters.node);
    if (chosen === undefined || machine === undefined || !mayRun) return false;
    const held = estate.heldBy(machine);
    await begin(estate.clients.api, parameters, newRequestId(), { losses });
    if (!keptByRecovery(view, chosen).everything) estate.keepOnly(held);
    return true;
  }

  /** Sends the backup to a controller; by default, to the leader. */
  async upload(node?: string): Promise<{ readonly sha256: string; readonly sizeBytes: number }> {
    const { clients, backup, site } = this.#estate;
    const bytes = readFileSync(backup);
    const file = { sha256: createHash('sha256').update(bytes).digest('hex'), sizeBytes: bytes.length };
    for (let answer = await clients.api.request('restore.stage', file, { node }); answer.state !== 'ready';) {
      const offset = answer.receivedBytes;
      const chunk = { offset, data: bytes.subarray(offset, offset + uploadChunkBytesMax).toString('base64') };
      await site.time.sleep(10);
      answer = await clients.api.request('restore.stage', { ...file, chunk }, { node });
    }
    return file;
  }

  async #beginSuccessor(): Promise<boolean> {
    const { clients, early } = this.#estate;
    const node = successorHost(this.console);
    if (node === undefined) return false;
    const file = await this.upload(node);
    await begin(clients.api, { workflow: 'new-cluster', node, name: 'backup', ...file }, newRequestId());
    // The advice to restore names the loss: it applies if all data is lost.
    this.#estate.keepOnly(early);
    return true;
  }

  async #acknowledge(machines: readonly Machine[]): Promise<boolean> {
    for (const { id } of machines) await this.#estate.clients.api.request('loss.acknowledge', {}, { node: id });
    return machines.length > 0;
  }
}
