/** Decides whether an upgrade or a renewal may begin, and in which order it takes the hosts. All functions are pure. */

import { X509Certificate } from 'node:crypto';
import { fail, ok, warn } from '../../../messaging/rules/operations/finding.js';
import { shellOperands, shellOption } from '../../../messaging/util/shell-word.js';
import { tryOr } from '../../../messaging/util/try-or.js';
import { inOrder } from '../../../messaging/util/words.js';
import { featureGateNames, understandsGate } from '../../../messaging/wire/feature-gates.js';
import type { Finding } from '../../../messaging/wire/schemas/operations.js';
import type { NodeStatus } from '../../../messaging/wire/schemas/status.js';
import type { HostsPlan } from '../../auth/folder/plan-file.js';
import { type PackageKind, upgradeRefusal } from '../remote/archive.js';
import type { RemoteHost } from '../remote/remote-host.js';
import type { Members } from './restart.js';

export const staleFolderRemedy =
  'This copy of the folder is probably out of date. Give --dir with the copy that was last used to change the deployment.';

/** Bundles list all hosts, so the bundles of an outdated plan would cut the hosts off from each other. */
export function planFinding({ hosts }: HostsPlan, members: readonly string[]): Finding {
  const check = 'plan-current';
  const unknown = members.filter((id) => !hosts.some((host) => host.id === id));
  if (unknown.length > 0)
    return fail(check, `the cluster has ${inOrder(unknown)}, but the plan does not`, staleFolderRemedy);
  const absent = hosts.find(({ id }) => !members.includes(id));
  if (absent === undefined) return ok(check, 'the plan lists exactly the members of the cluster');
  return fail(
    check,
    `the plan has ${absent.id} on ${absent.address}, which is not a member`,
    `Finish its \`quorate deploy add\`, or take it out of the plan with \`quorate deploy remove ${shellOperands(absent.id)}\`.`,
  );
}

export interface Expected {
  readonly account: string;
  readonly authority: string;
  /** Null in a renewal. */
  readonly target: PackageKind | null;
  /** True if the operator has named the host, which may then be down. */
  readonly isNamed: boolean;
}

export function hostFinding(
  { planned: { id, address }, facts }: Pick<RemoteHost, 'planned' | 'facts'>,
  { healthy, withoutNats, untrusted }: Readonly<Record<'healthy' | 'withoutNats' | 'untrusted', readonly string[]>>,
  expected: Expected,
): Finding {
  const check = 'host-ready';
  if (facts.installed.account !== expected.account)
    return fail(check, `${address} has the keys of another deployment`, staleFolderRemedy);
  if (facts.installed.id !== id)
    return fail(check, `${address} has ${facts.installed.id}, not ${id}`, staleFolderRemedy);
  if (lastExpiryOf(facts.authority ?? '') > lastExpiryOf(expected.authority))
    return fail(check, `${address} has a later certificate authority than this folder`, staleFolderRemedy);
  const refusal = expected.target && upgradeRefusal(address, facts, expected.target);
  if (refusal !== null) return refusal;
  const isHealthy = healthy.includes(id);
  if ((isHealthy && facts.isNatsActive && !withoutNats.includes(id)) || facts.isUnfinished || expected.isNamed)
    return ok(check, `${address} is reachable through ssh, and is the host of ${id}`);
  if (untrusted.includes(id)) {
    const sentence = `the NATS server on ${address} has no valid certificate`;
    // A restarted server has no route to a second unusable one, so the cluster might not recover between the hosts.
    return withoutNats.length === 1
      ? ok(check, `${sentence}, and gets a new one first`)
      : fail(
          check,
          `${sentence}, and another server is not usable either`,
          'Run `quorate deploy plan`, and install each bundle with `quorate deploy install`, beginning with that host.',
        );
  }
  return fail(
    check,
    isHealthy ? `the NATS server on ${address} is not usable` : `${id} on ${address} is not a healthy member`,
    `Run \`systemctl start quorate-nats quorate-controller\` there, and check \`quorate status\`. To change that host as it is, give ${shellOption('node', id)}.`,
  );
}

/** With --node, no other host is checked, so the named one may have the only NATS server that works. */
export function lastServerFindings(
  { hosts }: HostsPlan,
  id: string,
  withoutNats: readonly string[],
): readonly Finding[] {
  const others = hosts.map((host) => host.id).filter((other) => other !== id);
  if (others.length === 0 || withoutNats.includes(id) || !others.every((other) => withoutNats.includes(other)))
    return [];
  const sentence = `${id} has the only NATS server that works, so writes stop while that server restarts`;
  return [warn('last-nats-server', sentence, `To avoid that, repair the server of ${inOrder(others)} first.`)];
}

function lastExpiryOf(certificates: string): number {
  const expiryOf = (pem: string): number => tryOr(() => Date.parse(new X509Certificate(pem).validTo), 0);
  return Math.max(...certificates.split(/(?=-----BEGIN )/).map(expiryOf));
}

/** A controller refuses to start on a log that uses a feature that it does not know. */
export function gatesFinding(version: string, protocol: NodeStatus['protocol'], raised: readonly string[]): Finding {
  const check = 'package-features';
  const missing = featureGateNames.filter((gate) => raised.includes(gate) && !understandsGate(protocol, gate));
  if (missing.length === 0) return ok(check, `version ${version} supports all features that the cluster uses`);
  return fail(
    check,
    `version ${version} does not support ${inOrder(missing)}, which the cluster has enabled`,
    'To return to that version, create a new cluster from an earlier snapshot; see docs/guides/upgrades.md.',
  );
}

/**
 * Hosts that are down come first, because they cost no vote, and then those whose restart costs no NATS server. Of the
 * others, the leader comes last, so that leadership moves once.
 */
export function inRollingOrder<Host extends { readonly id: string }>(
  hosts: readonly Host[],
  { healthy, withoutNats, leader }: Pick<Members, 'healthy' | 'withoutNats' | 'leader'>,
): readonly Host[] {
  const rankOf = ({ id }: Host): number => {
    if (!healthy.includes(id)) return 0;
    return withoutNats.includes(id) ? 1 : 2 + Number(id === leader);
  };
  return hosts.toSorted((one, other) => rankOf(one) - rankOf(other));
}
