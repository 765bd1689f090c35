/** Brings the file of a restore to the controller that checks it. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { ApiClient } from '../../messaging/clients/api/client.js';
import { QuorateError } from '../../messaging/wire/errors.js';
import { formatBytes } from '../presentation/format.js';
import { stagingOf, takeParams } from '../presentation/snapshots.js';
import { harmless } from '../presentation/text.js';
import type { CommandContext } from '../terminal/context.js';
import { ProgressLine } from '../terminal/progress.js';
import { askAgainMs, type RestoreParameters, readLocal, upload } from './snapshot-upload.js';

/** Time limit for a controller to read and hash one of its snapshots, on a busy machine. */
const takeMaxMs = 15 * 60_000;

type StagingContext = Pick<CommandContext, 'out' | 'signal'> & {
  readonly timeoutMs: number;
  /** The blank controller that gets the file instead of the leader. */
  readonly blank?: string;
  readonly dryRun: boolean;
};

/** Identifies a snapshot on this machine by its checksum, and shows the progress. */
export function hashFile(
  { out, signal }: Pick<CommandContext, 'out' | 'signal'>,
  file: string,
): Promise<RestoreParameters> {
  const progress = new ProgressLine(out, 'Reading the file', formatBytes);
  return readLocal(file, 'give --node ID', signal, progress.show).finally(() => progress.end());
}

export async function bringFile(
  context: StagingContext,
  client: ApiClient,
  parameters: RestoreParameters,
  path: string,
): Promise<RestoreParameters> {
  const { out, signal, blank, dryRun } = context;
  const progress = new ProgressLine(out, 'Sending the file', formatBytes);
  const answered = Promise.withResolvers<void>();
  const show = (sentBytes: number): void => {
    answered.resolve();
    progress.show(sentBytes, parameters.sizeBytes);
  };
  const sending = upload(client, { ...parameters, dryRun }, path, signal, show, blank).finally(() => progress.end());
  // There is no progress to show before the controller's first answer.
  await out.during(`Sending ${parameters.name} to ${blank ?? 'the leader'}`, Promise.race([answered.promise, sending]));
  await sending;
  await untilReady(context, client, parameters);
  return parameters;
}

export async function takeFrom(
  context: StagingContext,
  client: ApiClient,
  node: string,
  name: string,
): Promise<RestoreParameters> {
  const { out, dryRun } = context;
  const taken = await out.during(
    `Reading ${harmless(name)} on ${node}`,
    client.request('restore.take', { ...takeParams(name), dryRun }, { node, timeoutMs: takeMaxMs }),
  );
  const parameters: RestoreParameters = {
    workflow: 'restore',
    sha256: taken.sha256,
    sizeBytes: taken.sizeBytes,
    name: harmless(name),
  };
  await untilReady(context, client, parameters);
  return parameters;
}

async function untilReady(
  { out, signal, timeoutMs, blank, dryRun }: StagingContext,
  client: ApiClient,
  { sha256, sizeBytes, name }: RestoreParameters,
): Promise<void> {
  const wait = async (): Promise<void> => {
    let movedAt = performance.now();
    let last = '';
    for (;;) {
      signal.throwIfAborted();
      const answer = await client.request('restore.stage', { sha256, sizeBytes, dryRun }, { signal, node: blank });
      const staging = stagingOf(answer, { name, sizeBytes });
      if (staging.type === 'ready') return;
      if (staging.type === 'failed') throw staging.error;
      const seen = `${answer.node} ${answer.receivedBytes}`;
      if (seen !== last || staging.isWorking) [movedAt, last] = [performance.now(), seen];
      if (performance.now() - movedAt > timeoutMs)
        throw new QuorateError(
          'timeout',
          `the transfer of ${name} to ${blank ?? 'the leader'} has stalled: ${staging.progress}`,
        );
      await sleep(askAgainMs);
    }
  };
  await out.during(`Verifying the file on ${blank ?? 'the leader'}`, wait());
}
