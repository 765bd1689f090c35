/** The rules for hosts that get new addresses, and keep their ids, keys and data. All functions are pure. */

import { fail, warn } from '../../../messaging/rules/operations/finding.js';
import { shellOption, shellWord } from '../../../messaging/util/shell-word.js';
import { inOrder, plural } from '../../../messaging/util/words.js';
import type { Finding } from '../../../messaging/wire/schemas/operations.js';
import { FolderError } from '../../auth/folder/folder-flags.js';
import { type HostsPlan, type PlannedHost, stayingHosts } from '../../auth/folder/plan-file.js';
import { type Answers, type Heard, type Sightings, servesAt } from './sightings.js';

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

/** A controller, and an address that its host has left. */
export type OldHost = Pick<PlannedHost, 'id' | 'address'>;

const switchOff =
  'Switch each old machine off, or run `systemctl disable --now quorate-controller quorate-nats` on it. The old machines must stay off, because two copies of a controller can lose writes.';
const stillAnswer = (hosts: readonly OldHost[]): string =>
  inOrder(hosts.map(({ id, address }) => `${id} still answers at ${address}`));

/** Only an answer refuses. If nobody could look, that is a warning. */
export function oldHostFindings(hosts: readonly OldHost[], sightings: Sightings): readonly Finding[] {
  const check = 'old-hosts-off';
  const { yes, unknown } = Object.groupBy(hosts, ({ address }) => servesAt(address, sightings));
  if (yes !== undefined) return [fail(check, stillAnswer(yes), switchOff)];
  if (unknown === undefined) return [];
  const named = inOrder(unknown.map(({ id, address }) => `${id} at ${address}`));
  const cause =
    sightings.fromHosts.length === 0 || sightings.fromOperator.size === 0
      ? 'this machine does not reach'
      : 'neither this machine nor a new host reaches';
  const sentence = `could not check whether ${named} still ${unknown.length === 1 ? 'runs' : 'run'}: ${cause} the port of NATS there`;
  return [warn(check, sentence, switchOff)];
}

/**
 * The addresses that these hosts are leaving. The plan of an interrupted move no longer has them, but the hosts do.
 * An address that another host of the plan has taken is left out.
 */
export function addressesLeft(before: HostsPlan, after: HostsPlan, installedFor: Answers): readonly OldHost[] {
  const taken = stayingHosts(after).map(({ address }) => address);
  return stayingHosts(after).flatMap(({ id, address, movedAt }) => {
    const earlier = new Set([before.hosts.find((host) => host.id === id)?.address, installedFor.get(address)]);
    return [...earlier].flatMap((each) =>
      movedAt === undefined || each === undefined || taken.includes(each) ? [] : { id, address: each },
    );
  });
}

/**
 * A controller runs on without the NATS server of its host. If it is heard with its old address, it is either the
 * original, or the moved host itself.
 * @param runsAt whether a controller runs at this new address; undefined if that is unknown
 */
export function originalFindings(
  moved: readonly OldHost[],
  heard: Heard,
  runsAt: (address: string) => boolean | undefined,
): readonly Finding[] {
  return moved.flatMap(({ id, address }) => {
    const old = heard === 'unknown' ? undefined : heard.find(({ node }) => node === id)?.host?.name;
    if (old === undefined || old === address || runsAt(address) === true) return [];
    return runsAt(address) === false
      ? fail('old-hosts-off', stillAnswer([{ id, address: old }]), switchOff)
      : warn(
          'old-hosts-off',
          `${id} runs, and this machine could not check whether at ${old} or at ${address}`,
          switchOff,
        );
  });
}

/**
 * A moved host that knows only old addresses cannot check the quorum, so its installation needs --accept-downtime. It
 * keeps that check if the operator hears it, or if it hears a leader.
 */
export function isCutOff(id: string, byOperator: Heard, byHost: Heard): 'yes' | 'no' | 'unknown' {
  if (byOperator !== 'unknown' && byOperator.some(({ node }) => node === id)) return 'no';
  if (byHost !== 'unknown') return byHost.some(({ raft }) => raft?.role === 'leader') ? 'no' : 'yes';
  return byOperator === 'unknown' ? 'unknown' : 'yes';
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
  if (alive.length > 0) return new FolderError('check-failed', stillAnswer(alive), () => `${switchOff} ${order}`);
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
    // After an interrupted move, a server still has the name of its old address, which another host may have taken.
    const isUnderWay = planned[at]?.address === address && planned[at].movedAt !== undefined;
    if (found === undefined || found === planned[at] || isUnderWay) continue;
    const sentence = `${address} is the host of ${found.id}, not of ${planned[at]?.id}`;
    return new FolderError('check-failed', sentence, ({ dir }) => `Run \`${moveCommand(plan, move, answers)}${dir}\`.`);
  }
  return null;
}

export function movedPlan(plan: HostsPlan, addresses: readonly string[], now: number): HostsPlan {
  const staying = stayingHosts(plan);
  const hosts = plan.hosts.map((host) => {
    const address = addresses[staying.indexOf(host)] ?? host.address;
    return address === host.address
      ? host
      : { ...host, address, movedFrom: host.address, movedAt: Math.max(now, (host.movedAt ?? 0) + 1) };
  });
  return { ...plan, hosts };
}
