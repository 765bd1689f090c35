/** The leader raises an alarm for a member that runs with an address from which it has moved: that may be an old machine. */

import { howTo, moveTemplate } from '../../../../messaging/rules/health/word/remedies.js';
import { lastMoveOf } from '../../../../messaging/rules/registers/host-register.js';
import { tryOr } from '../../../../messaging/util/try-or.js';
import type { HostEntry, HostRegister } from '../../../../messaging/wire/schemas/hosts.js';
import type { NodeStatus } from '../../../../messaging/wire/schemas/status.js';
import type { Context } from '../../context/index.js';
import type { Alarms } from '../../publish/alarms.js';
import type { StatusBoard } from './status-board.js';

const code = 'old-address';

type Running = Pick<NodeStatus, 'node' | 'host'>;

function problemOf({ node, host }: Running, running: readonly Running[], entries: readonly HostEntry[]) {
  if (host?.platform !== 'systemd') return null;
  const runs = `${node} runs with the address ${host.name}`;
  const repeat = `If the move is unfinished, repeat \`${moveTemplate}\`.`;
  const address = lastMoveOf(entries, node)?.address ?? host.name;
  if (address.toLowerCase() !== host.name.toLowerCase())
    return {
      message: `${runs}, but has moved to ${address}; two copies of a controller can lose writes`,
      remedy: `${repeat} If that is an old machine, run \`systemctl disable --now quorate-controller quorate-nats\` on it, and start the new one${howTo([{ ...host, name: address }], 'restart')}.`,
    };
  // The cluster learns of a move only at its end.
  const other = running.find(
    (each) => each.node < node && each.host?.platform === 'systemd' && each.host.name === host.name,
  );
  return other
    ? {
        message: `${runs}, and so does ${other.node}; clients reject the certificate of one of these hosts`,
        remedy: repeat,
      }
    : null;
}

export class OldAddressWatch {
  readonly #alarms: Pick<Alarms, 'raise' | 'clear'>;
  #raised: readonly string[] = [];

  constructor(alarms: Pick<Alarms, 'raise' | 'clear'>) {
    this.#alarms = alarms;
  }

  look(running: readonly Running[], entries: readonly HostEntry[]): void {
    const raised: string[] = [];
    for (const status of running) {
      const [key, problem] = [`${code} ${status.node}`, problemOf(status, running, entries)];
      if (problem === null) continue;
      raised.push(key);
      this.#alarms.raise(key, { code, severity: 'warning', ...problem });
    }
    for (const key of this.#raised) if (!raised.includes(key)) this.#alarms.clear(key);
    this.#raised = raised;
  }
}

export function watchOldAddresses(
  { alarms, state, nodeId }: Context,
  board: StatusBoard,
  register: { hosts(): HostRegister },
): void {
  const watch = new OldAddressWatch(alarms);
  board.onStatus(({ node }) => {
    if (node !== nodeId) return;
    // The key file may be in the middle of being replaced. The next status tries again.
    const entries = state.isLeading && state.hasModel ? tryOr(() => register.hosts().entries, undefined) : [];
    if (entries !== undefined) watch.look(board.running(), entries);
  });
}
