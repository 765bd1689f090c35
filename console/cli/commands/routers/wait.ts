/** `--wait` and `--undo-on-reject`: after a write, follows the change through the routers. */
import { createHash } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ApiClient } from '../../../../messaging/api-client.js';
import { QuorateError, toQuorateError } from '../../../../messaging/errors.js';
import { newRequestId } from '../../../../messaging/identifiers.js';
import { formatPosition, type Position } from '../../../../messaging/position.js';
import { rolloutText } from '../../../../messaging/rollout.js';
import type { Rollout } from '../../../../messaging/schemas/rollout.js';
import { plural } from '../../../../messaging/util/words.js';
import { clean } from '../../../presentation/text.js';
import { setting } from '../../config/common.js';
import { durationMs, formatDuration, onOff, type SettingTable, type SettingValues } from '../../config/setting.js';
import type { CommandContext } from '../command.js';
import { takeBack } from '../model/take-back.js';
import { RolloutLine } from './wait-progress.js';

const waitDefaultMs = 60_000;

export const waitSettings = {
  wait: setting({
    flag: 'wait',
    group: 'Options',
    describe: 'Wait until every online router has applied the change; fail if one rejects it',
    schema: onOff,
  }),
  waitTimeoutMs: setting({
    flag: 'wait-timeout',
    placeholder: 'TIME',
    group: 'Options',
    describe: 'Wait for the routers, and fail after this time',
    defaultText: formatDuration(waitDefaultMs),
    schema: durationMs(1, 86_400_000).optional(),
  }),
  undoOnReject: setting({
    flag: 'undo-on-reject',
    group: 'Options',
    describe: 'Wait for the routers, and undo the change if one rejects it',
    schema: onOff,
  }),
} as const satisfies SettingTable;

export type WaitSettings = SettingValues<typeof waitSettings> & { readonly requestId?: string | undefined };
type Context = Pick<CommandContext, 'out' | 'signal' | 'target'>;

const pollMinMs = 25;
const pollMaxMs = 500;
/**
 * Routers normally report without being asked. After this time, the leader is asked to prompt those that have not
 * reported yet.
 */
const promptAfterMs = 400;
/**
 * How much longer to wait for the other routers once one has rejected the change, since the outcome is then certain.
 */
const afterRejectionMs = 2_000;

export function isWaiting({ wait, waitTimeoutMs, undoOnReject }: WaitSettings): boolean {
  return wait || undoOnReject || waitTimeoutMs !== undefined;
}

/**
 * Checks that the command will be able to wait for the routers. Must be called before the first write.
 * @throws QuorateError if the leader is too old to report on routers, or if this request was already rejected and
 * undone.
 */
export async function prepareWait(client: ApiClient, given: WaitSettings): Promise<void> {
  if (!isWaiting(given)) return;
  await client.request('routers.rollout', { allRejections: true }).catch((error: unknown) => {
    if (toQuorateError(error).code !== 'unknown-verb') throw error;
    throw new QuorateError('unknown-verb', 'the leader is too old to report on routers; nothing was changed', {
      remedy: 'Upgrade the controllers, or repeat the command without waiting for the routers.',
    });
  });
  if (given.requestId === undefined) return;
  // Fail if an earlier run with this request id was undone. The retry would get the first run's answer and find no
  // rejection, because the undo has cleared it.
  const change = undoIdOf(given.requestId);
  const undo = await client.request('model.plan-undo', { change, only: true }).catch((error: unknown) => {
    if (toQuorateError(error).code !== 'not-found') throw error;
  });
  if (undo !== undefined)
    throw new QuorateError(
      'change-rejected',
      `the request ${given.requestId} was rejected by a router, and undone at ${formatPosition(undo.change.position)}`,
      { remedy: 'To try the change again, give another --request-id.' },
    );
}

/**
 * Waits until no online router is pending, and prints the outcome. Returns undefined at once unless a flag asks for the wait.
 * @param position of the command's last write; null if it wrote nothing, in which case the whole model is awaited
 * @throws QuorateError `change-rejected` or `timeout`, with `position`, `routers` and `undone` in its details
 */
export async function waitForRouters(
  context: Context,
  client: ApiClient,
  given: WaitSettings,
  position: Position | null,
): Promise<Rollout | undefined> {
  if (!isWaiting(given)) return undefined;
  const timeoutMs = given.waitTimeoutMs ?? waitDefaultMs;
  const routers = await follow(context, client, position, timeoutMs);
  const { rejected, pending } = routers.counts;
  if (rejected === 0 && pending === 0) return routers;
  const details = { position, routers, undone: null };
  if (rejected === 0)
    throw new QuorateError(
      'timeout',
      `${plural(pending, 'router')} did not confirm the change within ${formatDuration(timeoutMs)}`,
      {
        remedy: `The change stays in the model. See \`quorate routers\`.${position === null ? '' : `\n${takeBack(context, position)}`}`,
        details,
      },
    );
  if (position === null) {
    const named = routers.rejections.map(({ kind, name }) => `the ${kind} ${name}`)[0];
    throw new QuorateError('change-rejected', `${plural(rejected, 'router')} rejected an earlier change of ${named}`, {
      remedy: 'Remove the cause on the router, or find the change with `quorate model history` and undo it.',
      details,
    });
  }
  const message = `${plural(rejected, 'router')} rejected the change`;
  if (!given.undoOnReject)
    throw new QuorateError('change-rejected', message, { remedy: takeBack(context, position), details });
  const undone = await undo(client, given, position).catch((error: unknown) => {
    const { message: why, remedy } = toQuorateError(error);
    throw new QuorateError('change-rejected', `${message}, and the undo failed: ${why}`, {
      remedy: `${remedy}\n${takeBack(context, position)}`,
      details,
    });
  });
  if (!context.out.json) context.out.print(`  Undone at ${formatPosition(undone)}:`);
  await follow(context, client, undone, timeoutMs);
  throw new QuorateError('change-rejected', `${message}, so it was undone`, {
    remedy: 'Remove the cause, and make the change again.',
    details: { position, routers, undone },
  });
}

/**
 * Undoes the change under a separate request id. If the undo were part of the original command, the two would cancel
 * out in the history.
 */
async function undo(client: ApiClient, given: WaitSettings, position: Position): Promise<Position> {
  const requestId = given.requestId === undefined ? newRequestId() : undoIdOf(given.requestId);
  return (await client.request('model.undo', { change: formatPosition(position) }, { requestId })).position;
}

function undoIdOf(requestId: string): string {
  return `undo_${createHash('sha256').update(requestId).digest('hex').slice(0, 32)}`;
}

/** Polls until the outcome is certain or the time is over, prints the last state, and returns it. */
async function follow(
  { out, signal }: Context,
  client: ApiClient,
  written: Position | null,
  timeoutMs: number,
): Promise<Rollout> {
  const line = new RolloutLine(out);
  const startedAtMs = performance.now();
  let [position, endMs] = [written ?? undefined, timeoutMs];
  try {
    for (;;) {
      const prompt = performance.now() - startedAtMs >= promptAfterMs;
      const asking = client.request(
        'routers.rollout',
        { position, allRejections: written === null, prompt },
        { signal },
      );
      const rollout = await asking.catch((error: unknown) => {
        throw signal.aborted || written === null ? error : notFollowed(error, written);
      });
      const elapsedMs = performance.now() - startedAtMs;
      position = rollout.position;
      if (rollout.counts.rejected > 0) endMs = Math.min(endMs, elapsedMs + afterRejectionMs);
      if (rollout.counts.pending === 0 || elapsedMs >= endMs) {
        line.end();
        if (!out.json) out.print(`  ${clean(rolloutText(rollout))}`);
        return rollout;
      }
      line.show(rollout);
      await sleep(Math.min(endMs - elapsedMs, pollMaxMs, Math.max(pollMinMs, elapsedMs / 10)));
      signal.throwIfAborted();
    }
  } finally {
    line.end();
  }
}

/**
 * Returns the error for a failure to read the routers' reports. It states that the change was written, so that the
 * operator does not conclude that the write failed.
 */
function notFollowed(error: unknown, position: Position): QuorateError {
  const { code, message } = toQuorateError(error);
  return QuorateError.fromWire({
    code,
    message: `the change was written at ${formatPosition(position)}, but the routers' reports cannot be read: ${message}`,
    remedy: 'Check `quorate status` and `quorate routers`.',
    details: { position },
  });
}
