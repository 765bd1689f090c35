/** The leader raises an alarm for a member that runs with an address from which it has moved: that may be an old machine. */

import { howTo, moveTemplate } from '../../../messaging/rules/health/remedies.js';
import { lastMoveOf } from '../../../messaging/rules/registers/host-register.js';
import { tryOr } from '../../../messaging/util/try-or.js';
import type { HostEntry } from '../../../messaging/wire/schemas/hosts.js';
import type { NodeStatus } from '../../../messaging/wire/schemas/status.js';
import type { Context } from '../context/index.js';
import type { KeyRegister } from '../enrolment/register.js';
import type { Alarms } from '../publish/alarms.js';
import type { StatusBoard } from './status-board.js';

const code = 'old-address';

export class OldAddressWatch {
  readonly #alarms: Pick<Alarms, 'raise' | 'clear'>;
  #raised: readonly string[] = [];

  constructor(alarms: Pick<Alarms, 'raise' | 'clear'>) {
    this.#alarms = alarms;
  }

  look(running: readonly Pick<NodeStatus, 'node' | 'host'>[], entries: readonly HostEntry[]): void {
    const raised: string[] = [];
    for (const { node, host } of running) {
      const address = lastMoveOf(entries, node)?.address;
      if (host?.platform !== 'systemd' || address === undefined || address.toLowerCase() === host.name.toLowerCase())
        continue;
      raised.push(`${code} ${node}`);
      this.#alarms.raise(`${code} ${node}`, {
        code,
        severity: 'warning',
        message: `${node} runs with the address ${host.name}, but has moved to ${address}; two copies of a controller can lose writes`,
        remedy: `If the move is unfinished, repeat \`${moveTemplate}\`. If that is an old machine, run \`systemctl disable --now quorate-controller quorate-nats\` on it, and start the new one${howTo([{ ...host, name: address }], 'restart')}.`,
      });
    }
    for (const key of this.#raised) if (!raised.includes(key)) this.#alarms.clear(key);
    this.#raised = raised;
  }
}

export function watchOldAddresses({ alarms, state, nodeId }: Context, board: StatusBoard, register: KeyRegister): void {
  const watch = new OldAddressWatch(alarms);
  board.onStatus(({ node }) => {
    if (node !== nodeId) return;
    // The key file may be in the middle of being replaced. The next status tries again.
    const entries = state.isLeading && state.hasModel ? tryOr(() => register.hosts().entries, undefined) : [];
    if (entries !== undefined) watch.look(board.running(), entries);
  });
}
