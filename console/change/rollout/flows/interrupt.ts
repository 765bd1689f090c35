/** Pauses a rollout when its command gets SIGINT or SIGTERM, and says in which state the command leaves the rollout. */

import type { ApiClient } from '../../../../messaging/clients/api/client.js';
import { pauseText } from '../../../../messaging/rules/rollout/events.js';
import { QuorateError, toQuorateError } from '../../../../messaging/wire/errors.js';
import { newRequestId } from '../../../../messaging/wire/identifiers.js';
import type { StagedRollout } from '../../../../messaging/wire/schemas/stages.js';
import type { CommandContext } from '../../../terminal/context.js';
import { rolloutCommand } from './rollout-command.js';

type Context = Pick<CommandContext, 'out' | 'signal' | 'target'>;

/** Job runners commonly kill a process 7.5 or 10 s after their first signal. */
const pauseTimeoutMs = 7_000;

export function printInterruption(out: Context['out'], state: string, remedy: string): void {
  if (out.io.stderr.isTTY === true && !out.json) out.io.stderr.write('\r\u001b[K');
  out.error(new QuorateError('stopping', `interrupted: ${state}`, { remedy }));
}

export function movingRemedy(context: Context, rollout: StagedRollout): string {
  const command = (verb: string): string => `\`${rolloutCommand(context, verb, rollout)}\``;
  return `Follow it with ${command('status --watch')}, pause it with ${command('pause')}, or undo it with ${command('abort')}.`;
}

/**
 * Returns the rollout unless the command was interrupted.
 * @param isGuest set if other files have started the rollout, which then goes on
 * @throws the reason of the signal
 */
export async function pausedIfInterrupted(
  context: Context,
  client: ApiClient,
  rollout: StagedRollout,
  isGuest = false,
): Promise<StagedRollout> {
  const { out, signal } = context;
  if (!signal.aborted) return rollout;
  // SIGHUP means that the terminal is lost, and not that the operator wants to stop the change.
  const [state, remedy] =
    isGuest || signal.reason?.cause === 'SIGHUP'
      ? ['the rollout continues on the leader', movingRemedy(context, rollout)]
      : await pause(context, client, rollout);
  printInterruption(out, state, remedy);
  throw signal.reason;
}

async function pause(context: Context, client: ApiClient, rollout: StagedRollout): Promise<[string, string]> {
  const command = (verb: string): string => `\`${rolloutCommand(context, verb, rollout)}\``;
  try {
    const signal = AbortSignal.timeout(pauseTimeoutMs);
    const options = { requestId: newRequestId(), timeoutMs: pauseTimeoutMs, signal };
    const paused = await client.request('rollout.pause', { id: rollout.id, interrupted: true }, options);
    if (paused.state !== 'running')
      return [
        `the rollout is already ${paused.state === 'undoing' ? 'being undone' : paused.state}`,
        `See ${command('status')}.`,
      ];
    return [
      `the rollout is ${pauseText(paused)}`,
      `Continue it with the same command or with ${command('resume')}, or undo it with ${command('abort')}.`,
    ];
  } catch (error) {
    const { message } = toQuorateError(error);
    return [
      `the rollout could not be paused, and may continue on the leader (${message})`,
      movingRemedy(context, rollout),
    ];
  }
}
