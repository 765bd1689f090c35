/**
 * Decides, from one controller's point of view, which log of the cluster is valid. A recovery starts a new log on one
 * survivor. Other members may later return with the old log, either alone or as a majority that can elect a leader.
 * When a controller learns of another log, there are three cases:
 * - The other log has a higher epoch. This controller is *left behind*: it records that durably and stops serving.
 * - The other log has a lower epoch. This controller notifies the sender.
 * - The logs have the same epoch but different ids, because two operators ran a recovery independently. Only an
 *   operator can choose between them, so every controller that sees both raises an alarm.
 *
 * Controllers learn of other logs from Raft messages and from statuses, which are published once a second, on every
 * change and at each start. A controller that was left behind also passes on the timeline that replaced its own.
 */

import { boundedCache } from '../../../../messaging/util/caches.js';
import { shellOption } from '../../../../messaging/util/shell-word.js';
import { relateTimelines, type Timeline } from '../../../../messaging/wire/position.js';
import type { NodeStatus } from '../../../../messaging/wire/schemas/status.js';
import { type OtherLog, otherLogOf } from '../../../member/transport/other-log.js';
import { isRemoved } from '../../../raft/index.js';
import type { Context } from '../../context/index.js';

/** Minimum interval at which this controller notifies a controller that was left behind. */
const tellEveryMs = 100;
/** Maximum number of controllers that are tracked as notified, or as in conflict. */
const rememberedMax = 128;
/** The alarm about a conflict is cleared if the other controller has been silent for this long. */
const conflictForgottenMs = 60_000;

export class TimelineWatch {
  readonly #context: Context;
  readonly #toldAtMs = boundedCache<string, number>(rememberedMax);
  readonly #conflictHeardAtMs = boundedCache<string, number>(rememberedMax, (node) =>
    this.#context.alarms.clear(`timeline-conflict.${node}`),
  );

  constructor(context: Context) {
    this.#context = context;
    context.signals.on('otherLog', (from, timeline, relation) => this.otherLog(from, timeline, relation));
  }

  /** Called for every received status, including this controller's own. */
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
    // This controller's model belongs to the old log, so its removals and timelines do not apply to the new log.
    if (own.isLeftBehind) return this.#agrees(status.node);
    // Notify a member that was removed while it was away. A learner never sends the first message, so it would
    // otherwise wait for a leader forever.
    const { node, state, generation = 0 } = status;
    const configuration = storage.model.meta()?.configuration;
    if (state === 'member' && configuration !== undefined && isRemoved(configuration, node, generation))
      this.#sendRemoved(node, generation);
    // The timelines of one log form a sequence. Two with the same epoch could only come from two simultaneous leaders.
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
    this.#toldAtMs.set(node, now);
    if (before === undefined && state.isLeading)
      events.cluster('member.left-behind', {
        peers: [{ id: node }],
        message: `${node} has returned with data from before the recovery; it is being notified that it was removed`,
      });
    // The controller with the old directory learns from the timeline in the envelope that it was left behind. A new
    // member with the same id has a later generation, and ignores this message.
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
    this.#conflictHeardAtMs.set(node, clock.monotonicMs());
    const message = `${node} is on the timeline ${theirs.id}, this controller on ${mine.id}, both of epoch ${mine.epoch}: two histories of one cluster`;
    alarms.raise(`timeline-conflict.${node}`, {
      code: 'timeline-conflict',
      severity: 'error',
      message,
      remedy: `Save both histories: \`quorate snapshot save FILE ${shellOption('node', node)}\`, and the same for ${this.#context.nodeId}. Then decide which one to keep. Stop the controllers of the other one, make them blank with \`quorate reset --data-dir DIR\` (a backup is kept), and join them again.`,
      event: state.isLeading ? { type: 'timeline.conflict', peers: [{ id: node }] } : undefined,
    });
  }

  #agrees(node: string): void {
    if (this.#conflictHeardAtMs.delete(node)) this.#context.alarms.clear(`timeline-conflict.${node}`);
  }

  #forgetSilent(): void {
    const now = this.#context.clock.monotonicMs();
    for (const [node, heardAtMs] of [...this.#conflictHeardAtMs])
      if (now - heardAtMs > conflictForgottenMs) this.#agrees(node);
  }
}
