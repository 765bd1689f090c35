import { setTimeout as sleep } from 'node:timers/promises';
import type { ConnectionOptions, NatsConnection } from '../../../../messaging/nats/connection.js';
import { openPastLeafNodes } from '../../../../messaging/nats/search/past-leaf-nodes.js';
import { saveFromDisk } from '../../../../messaging/rules/health/advise/copies.js';
import { QuorateError, toQuorateError } from '../../../../messaging/wire/errors.js';

const refusedWaitMs = 5_000;
const refusalsPerWarning = 60;

/** A deployed controller waits while NATS refuses it, because its service manager would give up after a few starts. */
export async function openWhenAccepted(options: ConnectionOptions): Promise<NatsConnection> {
  const remedy = `If the NATS servers have lost their state, run \`quorate auth push\`. If \`quorate auth list\` shows this key as revoked, replace the controller. To keep its data, stop it, and run ${saveFromDisk}.`;
  for (let refusals = 0; ; refusals += 1) {
    try {
      return await openPastLeafNodes(options);
    } catch (error) {
      const { code, message } = toQuorateError(error);
      if (code !== 'nats-refused') throw error;
      if (refusals % refusalsPerWarning === 0)
        options.onConnectFailure?.(new QuorateError('nats-refused', message, { remedy }));
      await sleep(refusedWaitMs);
    }
  }
}
