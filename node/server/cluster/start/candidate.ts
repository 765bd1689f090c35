/**
 * The candidate's side of a join: it answers the leader's probe with facts about itself, and accepts the invitation.
 */
import { closeSync, fdatasyncSync, openSync, unlinkSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { freeBytesAt } from '../../../../messaging/files/free-space.js';
import { shellWord } from '../../../../messaging/util/shell-word.js';
import { QuorateError } from '../../../../messaging/wire/errors.js';
import type { Invitation, MembershipAnswer, Probe } from '../../../member/transport/peer-messages.js';
import { unknownLogEnd } from '../../../raft/index.js';
import type { Context } from '../../context/index.js';
import type { LocalReplica } from '../replica/local-replica.js';
import type { CredentialTrial } from '../watch/credentials.js';

/** A disk measurement is reused for this long, because each one writes to the disk and waits for it. */
const diskMeasuredMs = 1_000;

export interface CandidateDeps {
  readonly credentials: CredentialTrial;
  readonly replica: LocalReplica;
  readonly services: { stop(): void };
}

export class Candidate {
  readonly #context: Context;
  readonly #deps: CandidateDeps;
  #disk: { readonly atMs: number; readonly found: ReturnType<typeof measureDisk> } | undefined;

  constructor(context: Context, deps: CandidateDeps) {
    this.#context = context;
    this.#deps = deps;
  }

  async probe(from: string): Promise<Probe> {
    const { config, version, connections, state, protocol } = this.#context;
    return {
      node: config.nodeId,
      name: config.name,
      state: state.now,
      cluster: config.cluster,
      clusterId: state.clusterId(),
      version,
      protocol,
      addresses: [...config.advertise],
      notAdvertised: [...(config.notAdvertised ?? [])],
      ...this.#measureDisk(),
      maxPayloadBytes: connections.service.info?.max_payload ?? 0,
      deniedSubjects: await this.#deps.credentials.run(from),
    };
  }

  #measureDisk(): ReturnType<typeof measureDisk> {
    const now = this.#context.clock.monotonicMs();
    if (this.#disk === undefined || now - this.#disk.atMs > diskMeasuredMs)
      this.#disk = { atMs: now, found: measureUnlessFull(this.#context.config.dataDirectory) };
    return this.#disk.found;
  }

  membership(): MembershipAnswer {
    const { storage, clock, state } = this.#context;
    return {
      state: state.now,
      clusterId: state.clusterId(),
      position: storage.model.meta()?.position ?? null,
      now: clock.now(),
    };
  }

  /**
   * Starts to join the cluster, whose leader then sends the model and the log.
   * @throws QuorateError if this controller is not blank
   */
  prepare(invitation: Invitation, from: string): void {
    const { clusterId, generation } = invitation;
    const { state, log, signals } = this.#context;
    this.#refuseUnlessBlank();
    if (this.#isJoining(invitation)) return;
    this.#release();
    state.preparedFor = clusterId;
    state.preparedGeneration = generation;
    log.info('joining', { clusterId, generation, invitedBy: from });
    this.#deps.replica.createMember().start();
    signals.emit('statusChanged');
  }

  /**
   * Rejoins as a member that has lost its data. The member does not vote until it has all entries that it may have
   * acknowledged before.
   */
  comeBack(invitation: Invitation, from: string): void {
    this.#refuseUnlessBlank();
    // The controller is already joining this cluster, or was already called back.
    if (this.#isJoining(invitation)) return;
    this.#context.storage.raft.persist({ requiredLogEnd: unknownLogEnd });
    this.prepare(invitation, from);
  }

  /** Cancels the invitation from this cluster. */
  release(clusterId: string): void {
    if (this.#context.state.preparedFor === clusterId) this.#release();
  }

  /**
   * Whether this controller is already joining the cluster, with this generation or a later one. An invitation for an
   * earlier generation comes from a deposed leader, and must not replace the current one.
   */
  #isJoining({ clusterId, generation = 0 }: Invitation): boolean {
    const { preparedFor, preparedGeneration = 0 } = this.#context.state;
    return preparedFor === clusterId && preparedGeneration >= generation && this.#deps.replica.member !== undefined;
  }

  #refuseUnlessBlank(): void {
    const { config, state } = this.#context;
    if (state.now !== 'blank') {
      throw new QuorateError('check-failed', `${config.nodeId} is not blank: it is ${state.now}`, {
        remedy: `Join another controller. If the data of this one is no longer needed, make it blank instead: stop it, then \`quorate reset --data-dir ${shellWord(config.dataDirectory)}\`.`,
      });
    }
  }

  #release(): void {
    const { state, signals } = this.#context;
    if (state.now !== 'blank') return;
    state.preparedFor = null;
    state.preparedGeneration = undefined;
    this.#deps.services.stop();
    this.#deps.replica.stop();
    signals.emit('statusChanged');
  }
}

const syncSamples = 5;

/** A full disk is an answer. Without one, the leader would take the candidate for unreachable. */
function measureUnlessFull(directory: string): ReturnType<typeof measureDisk> {
  try {
    return measureDisk(directory);
  } catch (error) {
    if (!['ENOSPC', 'EDQUOT'].includes((error as NodeJS.ErrnoException).code ?? '')) throw error;
    return { diskFreeBytes: 0, syncLatencyMs: 0 };
  }
}

function measureDisk(directory: string): { readonly diskFreeBytes: number; readonly syncLatencyMs: number } {
  const path = join(directory, `.probe-${process.pid}`);
  const file = openSync(path, 'w', 0o600);
  const durations: number[] = [];
  try {
    for (let sample = 0; sample < syncSamples; sample += 1) {
      const began = performance.now();
      writeSync(file, new Uint8Array(4096));
      fdatasyncSync(file);
      durations.push(performance.now() - began);
    }
  } finally {
    closeSync(file);
    unlinkSync(path);
  }
  durations.sort((a, b) => a - b);
  return { diskFreeBytes: freeBytesAt(directory), syncLatencyMs: durations[Math.floor(durations.length / 2)] ?? 0 };
}
