/** Reports stalled writes on a leader, and their end, in status and log. */

import type { Log } from '../log/index.js';
import type { Alarms } from '../publish/alarms.js';

const code = 'writes-stalled';

export function tellOfStall(stalled: boolean, to: { nodeId: string; alarms: Alarms; log: Log }): void {
  const { nodeId, alarms, log } = to;
  if (!stalled) {
    log.info('writes are committed again, or somebody else leads');
    return alarms.clear(code);
  }
  const message = `${nodeId} leads, but no majority acknowledges its entries: writes wait`;
  const remedy = `${nodeId} reconnects and hands leadership over by itself. If this continues, check the disks, and the NATS server of ${nodeId}.`;
  log.error(code, 'writes wait, and nothing is committed', { found: message, remedy });
  alarms.raise(code, { code, severity: 'error', message, remedy });
}
