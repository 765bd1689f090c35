/**
 * The leader compares the members' models on a schedule, and immediately when it suspects a difference. A difference
 * raises an alarm, which is cleared only by a comparison that includes all members. Neither a restart nor an election
 * may make the cluster look healthy, so the alarm is persisted, a former leader keeps it until the next leader has
 * raised it too, and followers remember it in case the leader dies.
 */

import { replaceCommand } from '../../../../messaging/rules/health/word/remedies.js';
import { type ModelComparison, minorityOf } from '../../../../messaging/rules/model/comparison.js';
import { shellOperands, shellOption } from '../../../../messaging/util/shell-word.js';
import type { Position } from '../../../../messaging/wire/position.js';
import type { Alarm, NodeStatus } from '../../../../messaging/wire/schemas/status.js';
import type { Context } from '../../context/index.js';
import { UnverifiedMembers } from './unverified-members.js';

export interface ModelWatchDeps {
  readonly compare: (members: readonly string[]) => Promise<ModelComparison>;
}

const compareEveryMsDefault = 600_000;
/** Delay before a new leader's first comparison, and between comparisons while a difference is known or suspected. */
const soonMaxMs = 30_000;
const alarmKey = 'model-differs';

export class ModelWatch {
  readonly #context: Context;
  readonly #deps: ModelWatchDeps;
  #cancel: (() => void) | undefined;
  #isClosed = false;
  /** The alarm in the last status of the leader, while this controller follows. */
  #alarmOfLeader: Alarm | undefined;
  #comparing = false;
  /** Whether a comparison was requested while another was running. */
  #isAskedAgain = false;
  /** Members whose alarm `voted-after-loss` has already triggered a comparison. */
  readonly #suspects = new Set<string>();
  readonly #unverified: UnverifiedMembers;

  constructor(context: Context, deps: ModelWatchDeps) {
    this.#context = context;
    this.#deps = deps;
    this.#unverified = new UnverifiedMembers(context.clock, this.#soonMs);
    const { modelsDiffer } = context.storage.raft.notes();
    if (modelsDiffer !== undefined) this.#raise(modelsDiffer);
  }

  /** Starts the schedule. Call this when this controller becomes the leader. */
  start(): void {
    this.stop();
    this.#unverified.forgetOld();
    if (this.#alarmOfLeader !== undefined) this.#raise(this.#alarmOfLeader);
    this.#alarmOfLeader = undefined;
    this.#next(this.#isAlarmed ? 0 : this.#soonMs);
  }

  /** Compares now and restarts the schedule; does nothing unless this controller leads. */
  compareNow(): void {
    if (this.#cancel === undefined) return;
    this.#isAskedAgain = this.#comparing;
    if (this.#comparing) return;
    this.#cancel();
    this.#next(0);
  }

  /** Compares now at an operator's request. Members that the comparison misses are compared again soon. */
  requested(): void {
    for (const node of this.#members()) this.#unverified.add(node);
    this.compareNow();
  }

  membersChanged(): void {
    if (this.#isAlarmed) this.compareNow();
  }

  /** Called when a member that was away answers the leader again. */
  returned(node: string): void {
    this.#unverified.add(node);
  }

  /** Reports that the member has committed entries that this leader lacks. */
  diverged(node: string, position: Position): void {
    if (this.#isAlarmed || !this.#members().includes(node)) return;
    const message = `${node} has acknowledged writes that the leader lacks: another member's disk was rolled back`;
    this.#raise({ message, remedy: saveAndReplace(this.#context, node) }, { differing: [node], position });
  }

  /** Called for the status of every member, even while this controller is not the leader. */
  heard(status: NodeStatus): void {
    const { node, raft, alarms } = status;
    const leads = this.#cancel !== undefined;
    this.#unverified.heard(status);
    if (!this.#comparing && this.#unverified.isDue(status)) this.compareNow();
    const isOwn = node === this.#context.nodeId;
    const found = isOwn ? undefined : alarms.find(({ code }) => code === alarmKey);
    // Ignore a leader of an earlier term. Otherwise two former leaders could each leave the alarm to the other.
    if (!leads && !isOwn && raft?.role === 'leader' && raft.term >= this.#context.storage.raft.hardState().term) {
      this.#alarmOfLeader = found;
      if (found !== undefined) this.#clear();
    }
    if (found !== undefined && leads && !this.#isAlarmed) {
      this.#raise(found);
      this.compareNow();
    }
    if (!leads || !alarms.some(({ code }) => code === 'voted-after-loss')) return void this.#suspects.delete(node);
    if (!this.#suspects.has(node)) this.compareNow();
    this.#suspects.add(node);
  }

  stop(): void {
    this.#cancel?.();
    this.#cancel = undefined;
  }

  /** Call this before the storage is closed. The result of a running comparison is then dropped. */
  close(): void {
    this.stop();
    this.#isClosed = true;
  }

  get #isAlarmed(): boolean {
    return this.#context.storage.raft.notes().modelsDiffer !== undefined;
  }

  #members(): readonly string[] {
    const configuration = this.#context.storage.model.meta()?.configuration;
    return configuration === undefined ? [] : [...configuration.voters, ...configuration.learners];
  }

  get #everyMs(): number {
    return this.#context.config.compareEveryMs ?? compareEveryMsDefault;
  }

  get #soonMs(): number {
    return Math.min(soonMaxMs, this.#everyMs);
  }

  #next(delayMs: number): void {
    const cancel = this.#context.clock.after(delayMs, () => {
      const members = this.#members();
      this.#comparing = true;
      this.#isAskedAgain = false;
      const ended = this.#unverified.comparing();
      void this.#compare(members, cancel).then((missed) => {
        ended(missed);
        this.#comparing = false;
        if (this.#isAskedAgain) return this.compareNow();
        // Schedule nothing if the schedule was stopped or restarted during the comparison.
        if (this.#cancel !== cancel) return;
        const isInDoubt = this.#isAlarmed || this.#suspects.size > 0;
        this.#next(isInDoubt ? this.#soonMs : this.#everyMs);
      });
    });
    this.#cancel = cancel;
  }

  /** Runs one comparison, and returns the members that could not be compared. */
  async #compare(members: readonly string[], cancel: () => void): Promise<readonly string[]> {
    const { log } = this.#context;
    const { compare } = this.#deps;
    try {
      if (members.length < 2) {
        this.#clear();
        return [];
      }
      const comparison = await compare(members);
      // A difference counts even if leadership was lost meanwhile. The next leader takes the alarm over.
      const isMember = !this.#isClosed && this.#members().includes(this.#context.nodeId);
      if (this.#cancel === cancel || (isMember && comparison.groups.length > 1)) this.#judge(comparison);
      return comparison.missing.map(({ node }) => node);
    } catch (error) {
      log.warn('models-not-compared', 'the models of the members could not be compared', {
        error: error instanceof Error ? error.message : String(error),
      });
      return members;
    }
  }

  #judge(comparison: ModelComparison): void {
    const { log } = this.#context;
    const { position, groups, missing } = comparison;
    // No comparison was possible, so the last result still counts.
    if (position === null) return;
    if (groups.length < 2) {
      // Clear the alarm only if all members were compared, because a missing member may be the one that differs.
      if (missing.length === 0) this.#clear();
      return log.debug('the models agree', { index: position.index, members: groups[0]?.nodes });
    }
    const { agreeing, differing } = minorityOf(comparison);
    const message =
      agreeing.length === 0
        ? `${differing.join(' and ')} have different models, and no majority agrees on one`
        : `the model of ${differing.join(' and ')} differs from that of ${agreeing.join(' and ')}`;
    const remedy =
      agreeing.length === 0
        ? 'Find out which model is right: `quorate model list KIND` shows the model of the leader, and `quorate members transfer ID` changes the leader. Then remove the member with the wrong model.'
        : saveAndReplace(this.#context, differing[0] ?? '');
    this.#raise({ message, remedy }, { differing, position });
  }

  /** `found` is absent for an alarm that is taken over after a restart or an election, whose event was already published. */
  #raise(
    { message, remedy }: Pick<Alarm, 'message' | 'remedy'>,
    found?: { readonly differing: readonly string[]; readonly position: Position },
  ): void {
    const { storage, alarms } = this.#context;
    if (storage.raft.notes().modelsDiffer?.message !== message)
      storage.raft.note({ modelsDiffer: { message, remedy } });
    alarms.raise(alarmKey, {
      code: alarmKey,
      severity: 'error',
      message,
      remedy,
      logCode: 'models-differ',
      summary: 'members have different models',
      fields: { found: message, index: found?.position.index },
      event: found && { type: 'model.differs', position: found.position, peers: found.differing.map((id) => ({ id })) },
    });
  }

  #clear(): void {
    if (this.#isAlarmed) this.#context.storage.raft.note({ modelsDiffer: undefined });
    this.#context.alarms.clear(alarmKey);
  }
}

function saveAndReplace({ config }: Pick<Context, 'config'>, node: string): string {
  const deploy = replaceCommand(config.place ?? null, node);
  const replace =
    deploy === null
      ? `start a blank controller with a new id, NEW, and replace the member: \`quorate members replace ${shellOperands([node, 'NEW'])}\``
      : `replace its host: \`${deploy}\``;
  return `Save its model, which may contain writes that the others lost: \`quorate snapshot save FILE ${shellOption('node', node)}\`. Then ${replace}.`;
}
