/** Performs the writes of an `apply` that has no stages. */
import type { ApiClient, RequestOptions } from '../../../messaging/clients/api/client.js';
import { isUncertain, remedyOfCause } from '../../../messaging/clients/api/may-be-done.js';
import { patchBetween } from '../../../messaging/rules/model/patch.js';
import { formatCount, plural } from '../../../messaging/util/words.js';
import { isRetryable, QuorateError, toQuorateError } from '../../../messaging/wire/errors.js';
import type { Position } from '../../../messaging/wire/position.js';
import type { CommandContext } from '../../terminal/context.js';
import { ProgressLine } from '../../terminal/progress.js';
import type { ApplyCommand } from '../reconcile/apply-command.js';
import { Writes } from '../reconcile/run-writes.js';
import type { Step } from '../reconcile/step.js';
import { phasesOf } from '../reconcile/write-order.js';
import { undoAdvice } from '../rollout/flows/wait.js';

/** Writes the steps of the plan, and returns the position of the last write. */
export async function carryOut(
  context: CommandContext,
  client: ApiClient,
  steps: readonly Step[],
  command: ApplyCommand,
): Promise<Position | null> {
  const { out, signal } = context;
  if (command.written > 0)
    out.note(
      `Continuing an interrupted apply after ${plural(command.written, 'change')}; one undo reverts the whole apply.`,
    );
  const progress = new ProgressLine(out, 'Writing');
  const writes = new Writes({ signal, onProgress: (count) => progress.show(count, steps.length) }, command);
  // Report the interruption immediately, because the process exits soon after a signal, possibly before the in-flight
  // requests finish.
  const onAbort = (): void => {
    progress.end();
    out.error(stopped(context, writes, steps.length, new QuorateError('stopping', 'it was interrupted')));
  };
  signal.throwIfAborted();
  signal.addEventListener('abort', onAbort);
  await writes.run<Step>(phasesOf(steps), (step, options) => write(client, step, options));
  signal.removeEventListener('abort', onAbort);
  progress.end();
  signal.throwIfAborted();
  if (writes.failure !== null) throw stopped(context, writes, steps.length, writes.failure);
  return writes.position;
}

/**
 * Writes one step. An update or a deletion succeeds only if the entity still has the version on which the plan is
 * based.
 */
async function write(
  client: ApiClient,
  { type, entity, before, version }: Step,
  options: RequestOptions,
): Promise<Position> {
  const { kind, id, name, tags, spec } = entity;
  if (before === null) return (await client.request('model.create', { kind, id, name, tags, spec }, options)).position;
  if (type === 'deleted') return (await client.request('model.delete', { kind, id, version }, options)).position;
  return (await client.request('model.update', { kind, id, version, patch: patchBetween(before, entity) }, options))
    .position;
}

function stopped(
  context: CommandContext,
  { done: count, position }: Writes,
  total: number,
  cause: unknown,
): QuorateError {
  const { code, message, remedy, details } = toQuorateError(cause);
  const isOpen = isUncertain({ code, details });
  const isRace = ['version-mismatch', 'already-exists', 'name-taken', 'not-found'].includes(code);
  const first =
    isOpen || isRetryable(cause)
      ? remedyOfCause(code, cause)
      : `${isRace ? 'The model was changed in the meantime: see `quorate diff`.' : remedy} `;
  const failure = QuorateError.fromWire({
    code,
    message: `the apply stopped after ${isOpen ? 'at least ' : ''}${formatCount(count)} of ${plural(total, 'change')}: ${message}`,
    remedy: `${first}An apply is not atomic, so what was written stays. Run the same command again to finish it.${position === null ? '' : `\n${undoAdvice(context, position)}`}`,
    details: { done: count, total, position, ...(isOpen && { mayBeDone: true }) },
  });
  return Object.assign(failure, { cause });
}
