/**
 * Decides which log of the cluster is valid, as one controller sees it. Recovery begins a new log on one survivor. Other
 * members may return with the old log, alone or as a majority that can elect a leader. A controller that hears of a log with
 * a higher epoch is left behind: it records that durably and stops serving. A controller that hears of a log with a lower
 * epoch tells the sender. Two logs of the same epoch with different ids come from two operators who did not know of each
 * other: only a person can choose, and all controllers that hear of both raise an alarm.
 *
 * The sources are statuses (once a second, on change, and at each start) and Raft messages. A controller that was left
 * behind also passes on the timeline that replaced its own.
 */
import { relateTimelines, type Timeline } from '../../../messaging/position.js';
import type { NodeStatus } from '../../../messaging/schemas/status.js';
import { type OtherLog, otherLogOf } from '../../member/transport/other-log.js';
import { isRemoved } from '../../raft/index.js';
import type { Context } from '../context/index.js';

/** A controller that was left behind is told at most this often by each of the others. */
const tellEveryMs = 100;
/** Bound on controllers remembered as told or in conflict. */
const rememberedMax = 128;
/** An alarm about a controller ends after this silence. */
const conflictForgottenMs = 60_000;

export class TimelineWatch {
  readonly #context: Context;
  readonly #toldAtMs = new Map<string, number>();
  readonly #conflictHeardAtMs = new Map<string, number>();

  constructor(context: Context) {
    this.#context = context;
    context.signals.on('otherLog', (from, timeline, relation) => this.otherLog(from, timeline, relation));
  }

  /** Takes every status that is heard, including this controller's own. */
  heard(status: NodeStatus): void {
    const { nodeId, storage, state: own } = this.#context;
    this.#forgetSilent();
    if (status.node === nodeId) return;
    const held = own.logTimeline();
    if (held === null || status.clusterId === null || status.clusterId !== own.clusterId())
      return this.#agrees(status.node);
    const relation = otherLogOf(held, status.logTimeline);
    if (relation !== undefined && status.logTimeline !== null)
      return this.otherLog(status.node, status.logTimeline, relation, status.state === 'removed');
    // The model here belongs to the old log, whose removals and timelines do not hold in the new one.
    if (own.isLeftBehind) return this.#agrees(status.node);
    // A learner never sends the first message: if it was removed while it was away, it would wait for a leader for ever.
    const { node, state, generation = 0 } = status;
    const configuration = storage.model.meta()?.configuration;
    if (state === 'member' && configuration !== undefined && isRemoved(configuration, node, generation))
      this.#sendRemoved(node, generation);
    // Timelines in one log follow each other. Two with the same epoch could only come from two leaders at once.
    const mine = own.timeline();
    const theirs = status.position?.timeline;
    if (mine !== null && theirs !== undefined && relateTimelines(mine, theirs) === 'conflict')
      return this.#conflict(status.node, mine, theirs);
    this.#agrees(status.node);
  }

  /** Handles a Raft message or a status of another log of this cluster. */
  otherLog(from: string, theirs: Timeline, relation: OtherLog, knowsOfRemoval = false): void {
    const held = this.#context.state.logTimeline();
    if (held === null) return;
    switch (relation) {
      case 'newer':
        this.#agrees(from);
        this.#context.signals.emit('leftBehind', from, theirs);
        return;
      case 'older':
        this.#agrees(from);
        if (!knowsOfRemoval) this.#tell(from);
        return;
      case 'conflict':
        this.#conflict(from, held, theirs);
        return;
    }
  }

  #tell(node: string): void {
    const { clock, state, events } = this.#context;
    const now = clock.monotonicMs();
    const before = this.#toldAtMs.get(node);
    if (before !== undefined && now - before < tellEveryMs) return;
    this.#toldAtMs.delete(node);
    this.#toldAtMs.set(node, now);
    if (this.#toldAtMs.size > rememberedMax) this.#toldAtMs.delete(this.#toldAtMs.keys().next().value ?? '');
    if (before === undefined && state.isLeading)
      events.cluster('member.left-behind', {
        peers: [{ id: node }],
        message: `${node} has returned with data from before the recovery; it is told that it was removed`,
      });
    // The timeline in the envelope tells the old directory. A new member of that id has a later generation, and ignores this.
    this.#sendRemoved(node, 0);
  }

  /** Tells a controller that it was removed, or that this log is newer than its own. */
  #sendRemoved(to: string, toGeneration: number): void {
    const { nodeId, state, transport } = this.#context;
    const generation = state.generation() ?? 0;
    transport.send({ type: 'removed', from: nodeId, to, term: 0, index: 0, generation, toGeneration });
  }

  #conflict(node: string, mine: Timeline, theirs: Timeline): void {
    const { alarms, clock, state } = this.#context;
    this.#conflictHeardAtMs.delete(node);
    this.#conflictHeardAtMs.set(node, clock.monotonicMs());
    if (this.#conflictHeardAtMs.size > rememberedMax) this.#agrees(this.#conflictHeardAtMs.keys().next().value ?? '');
    const message = `${node} is on the timeline ${theirs.id}, this controller on ${mine.id}, both of epoch ${mine.epoch}: two histories of one cluster`;
    alarms.raise(`timeline-conflict.${node}`, {
      code: 'timeline-conflict',
      severity: 'error',
      message,
      remedy: `Decide which history to keep. Stop the controllers of the other one, make them blank with \`quorate reset --data-dir DIR\` (a backup is kept), and join them again.`,
      event: state.isLeading ? { type: 'timeline.conflict', about: node } : undefined,
    });
  }

  #agrees(node: string): void {
    if (this.#conflictHeardAtMs.delete(node)) this.#context.alarms.clear(`timeline-conflict.${node}`);
  }

  #forgetSilent(): void {
    const now = this.#context.clock.monotonicMs();
    for (const [node, heardAtMs] of this.#conflictHeardAtMs)
      if (now - heardAtMs > conflictForgottenMs) this.#agrees(node);
  }
}
