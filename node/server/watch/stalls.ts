/** Reports in the status and the log when writes stall on a leader, and when they resume. */

import type { Context } from '../context/index.js';

const code = 'writes-stalled';

export function tellOfStall(stalled: boolean, { nodeId, alarms, log }: Context): void {
  if (!stalled) {
    log.info('writes are committed again, or somebody else leads');
    return alarms.clear(code);
  }
  const message = `${nodeId} leads, but no majority acknowledges its entries: writes wait`;
  const remedy = `${nodeId} reconnects and hands leadership over by itself. If this continues, check the disks, and the NATS server of ${nodeId}.`;
  const summary = 'writes wait, and nothing is committed';
  alarms.raise(code, { code, severity: 'error', message, remedy, summary, fields: { found: message } });
}
