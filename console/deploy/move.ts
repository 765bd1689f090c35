/** The rules for hosts that get new addresses, and keep their ids, keys and data. All functions are pure. */

import { shellOption, shellWord } from '../../messaging/util/shell-word.js';
import { inOrder, plural } from '../../messaging/util/words.js';
import { FolderError } from '../auth/folder-flags.js';
import { type HostsPlan, stayingHosts } from '../auth/plan-file.js';

/** For each address at which a NATS server of the cluster answers, the address for which that server was installed. */
export type Answers = ReadonlyMap<string, string>;

export interface Move {
  /** The addresses of all hosts, in the order of the plan. */
  readonly hosts: readonly string[];
  readonly sshUser?: string | undefined;
}

export const sshFlag = (user: string | undefined): string => (user === undefined ? '' : ` ${shellOption('ssh', user)}`);

/** Puts each address in the place of the host that answers there, or else of the host that has it already. */
function inPlanOrder(plan: HostsPlan, addresses: readonly string[], answers: Answers): readonly string[] {
  const known = stayingHosts(plan).map(({ address }) =>
    addresses.find((each) => (answers.get(each) ?? each) === address),
  );
  const others = addresses.filter((each) => !known.includes(each));
  return known.map((address) => address ?? others.shift() ?? '');
}

/** The command that moves the hosts to these addresses, which may be in any order. */
export function moveCommand(plan: HostsPlan, { hosts, sshUser }: Move, answers: Answers = new Map()): string {
  const isComplete = hosts.length === stayingHosts(plan).length;
  const list = isComplete ? shellWord(inPlanOrder(plan, hosts, answers).join(',')) : 'HOST,...';
  return `quorate deploy plan --move --hosts ${list}${sshFlag(sshUser)}`;
}

/** Disks are often cloned, and two machines with the same id would vote twice. */
export function moveRefusal(plan: HostsPlan, move: Move, answers: Answers): FolderError | null {
  const planned = stayingHosts(plan);
  const order = `Give the addresses of all hosts, also of those that stay, in this order: ${planned.map(({ id, address }) => `${id} (now ${address})`).join(', ')}.`;
  if (move.hosts.length !== planned.length) {
    const sentence = `the plan has ${plural(planned.length, 'host')}, but --hosts names ${move.hosts.length}`;
    return new FolderError('usage', sentence, () => order);
  }
  const alive = planned.filter(({ address }, at) => address !== move.hosts[at] && answers.get(address) === address);
  if (alive.length > 0)
    return new FolderError(
      'check-failed',
      inOrder(alive.map(({ id, address }) => `${id} still answers at ${address}`)),
      () =>
        `Switch each old machine off, or run \`systemctl disable --now quorate-controller quorate-nats\` on it. The old machines must stay off, because two copies of a controller can lose writes. ${order}`,
    );
  for (const [at, address] of move.hosts.entries()) {
    const found = planned.find((host) => host.address === answers.get(address));
    const isGivenUp =
      plan.restoreOn !== undefined && planned[at]?.movedAt === undefined && found === undefined && answers.has(address);
    if (isGivenUp)
      return new FolderError(
        'check-failed',
        `${address} is a host that the plan for lost hosts has given up; it was at ${answers.get(address)}`,
        () =>
          'Its data is still there. If no new cluster has begun, copy plan.json and auth.json from earlier-plans/TIME/ back into the key folder, and repeat this command. Otherwise, run `quorate deploy uninstall --set-aside` on that host, and import its model.',
      );
    if (found === undefined || found === planned[at]) continue;
    const sentence = `${address} is the host of ${found.id}, not of ${planned[at]?.id}`;
    return new FolderError('check-failed', sentence, ({ dir }) => `Run \`${moveCommand(plan, move, answers)}${dir}\`.`);
  }
  return null;
}

export function movedPlan(plan: HostsPlan, addresses: readonly string[], now: number): HostsPlan {
  const staying = stayingHosts(plan);
  const hosts = plan.hosts.map((host) => {
    const address = addresses[staying.indexOf(host)] ?? host.address;
    return address === host.address ? host : { ...host, address, movedAt: Math.max(now, (host.movedAt ?? 0) + 1) };
  });
  return { ...plan, hosts };
}
