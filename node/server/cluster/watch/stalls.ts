/** Reports in the status and the log when writes stall on a leader, and when they resume. */

import type { Context } from '../../context/index.js';

const code = 'writes-stalled';

export function tellOfStall(stalled: boolean, { nodeId, alarms, log }: Context): void {
  if (!stalled) {
    log.info('writes are no longer stalled on this controller: commits resumed, or it is no longer the leader');
    return alarms.clear(code);
  }
  const message = `${nodeId} leads, but no majority acknowledges its entries: writes wait`;
  const remedy = `${nodeId} reconnects and transfers leadership automatically. If this continues, check the disks, and the NATS server of ${nodeId}.`;
  const summary = 'writes are stalled: no entries are being committed';
  alarms.raise(code, { code, severity: 'error', message, remedy, summary, fields: { found: message } });
}
