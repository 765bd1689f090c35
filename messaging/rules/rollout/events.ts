/** Derives the events and the outcome of a staged rollout from its record. Pure. */

import { formatDuration, plural } from '../../util/words.js';
import { shortened } from '../../wire/kinds/document.js';
import type { clusterEventTypes } from '../../wire/schemas/events.js';
import { rolloutListedMax } from '../../wire/schemas/rollout.js';
import {
  type EndedRollout,
  hasStagePassed,
  isMoving,
  isPaused,
  isUnfinished,
  type StagedRollout,
} from '../../wire/schemas/stages.js';
import { excusedText } from './report-verdict.js';
import { awaitedText, waitingText } from './windows.js';

interface RolloutEvent {
  readonly type: (typeof clusterEventTypes)[number];
  readonly message: string;
}

/** The outcome is part of every status of the leader. The event has the whole cause. */
const outcomeCharactersMax = 400;

/** The event for a write of the record; null if the write neither began a stage nor changed the state. */
export function rolloutEventOf(before: StagedRollout | undefined, now: StagedRollout): RolloutEvent | null {
  const event = (type: RolloutEvent['type'], text: string) => ({ type, message: `rollout of ${now.title} ${text}` });
  if (before?.id !== now.id) {
    const plan = `${plural(now.stages.length, 'stage')}, bake time ${formatDuration(now.bakeMs)}`;
    const replacing = now.replaced === undefined ? '' : `; it replaces the rollout of ${now.replaced.title}`;
    return event('rollout.started', `started by ${now.startedBy}: ${plan}${replacing}`);
  }
  const isInterrupted = isMoving(before) && !isMoving(now) && now.state === 'running' && !now.halted;
  if (isInterrupted || (isPaused(now) && !isPaused(before))) return event('rollout.paused', `is ${pauseText(now)}`);
  if (now.waiting && !before.waiting)
    return event(
      'rollout.waiting',
      `waits for ${awaitedText(now.waiting)} in ${stageOf(now)}: ${waitingText(now.waiting)}`,
    );
  if (now.halted && !before.halted) return event('rollout.failed', `stands still in ${stageOf(now)}: ${now.halted}`);
  if (before.state === now.state && before.stage === now.stage) return null;
  switch (now.state) {
    case 'running': {
      const added = now.stages.slice(before.stage, now.stage).reduce((sum, count) => sum + count, 0);
      return event('rollout.stage', `began ${stageOf(now)}: ${plural(added, 'router')}`);
    }
    case 'completed':
      return event('rollout.completed', completionText(now));
    case 'undoing':
      return event(now.reason === undefined ? 'rollout.aborted' : 'rollout.failed', stopText(now));
    case 'undone':
      return event('rollout.undone', now.kept ? `was only partly undone: ${now.kept.join('; ')}` : 'was undone');
  }
}

/** `failed in stage 2 of 3: edge-7: went offline`, or `was aborted by alice in stage 2 of 3` */
export function stopText(rollout: StagedRollout): string {
  const { reason, endedBy } = rollout;
  return reason === undefined
    ? `was aborted by ${endedBy} in ${stageOf(rollout)}`
    : `failed in ${stageOf(rollout)}: ${reason}`;
}

/** `paused after stage 1 of 3`, or `paused by alice in stage 2 of 3` */
export function pauseText(rollout: StagedRollout): string {
  const by = rollout.pausedBy === undefined ? '' : ` by ${rollout.pausedBy}`;
  return `paused${by} ${rollout.stage > 0 && hasStagePassed(rollout) ? 'after' : 'in'} ${stageOf(rollout)}`;
}

/** `was completed, but 2 routers do not run the change` */
export function completionText({ excused, verdict }: StagedRollout): string {
  const done = excused === undefined ? 'was completed' : `was completed with ${excusedText(excused)}`;
  return verdict?.outcome === 'failed'
    ? `${done}, but the change does not run on ${plural(verdict.faulty, 'router')}`
    : done;
}

function stageOf({ stage, stages }: StagedRollout): string {
  return `stage ${Math.max(1, stage)} of ${stages.length}`;
}

/** Undefined while the rollout is unfinished. */
export function endOfRollout(rollout: StagedRollout): EndedRollout | undefined {
  if (isUnfinished(rollout)) return undefined;
  const { id, title, startedBy, startedAt, stages, stage, position, reason, kept } = rollout;
  const { message: changeMessage, failedOn = [] } = rollout;
  const facts = {
    ...{ id, title, startedBy, startedAt, stages, stage, position },
    ...(changeMessage !== undefined && { changeMessage }),
    ...(failedOn.length > 0 && { failedOn: failedOn.slice(0, rolloutListedMax) }),
  };
  if (rollout.state === 'completed')
    return {
      ...facts,
      outcome: 'completed',
      message: shortened(`The rollout ${completionText(rollout)}.`, outcomeCharactersMax),
    };
  const message = `${kept ? 'Only partly undone.' : 'Undone.'} The rollout ${stopText(rollout)}`;
  const outcome = reason === undefined && kept === undefined ? 'aborted' : 'failed';
  return { ...facts, outcome, message: shortened(message, outcomeCharactersMax) };
}
