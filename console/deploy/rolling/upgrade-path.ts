/**
 * Decides whether members may be restarted one at a time. Controllers of this release do not replicate with those before
 * `peerReleaseMin`, so the second restart would cost the quorum. They also accept no change until the baseline of feature gates
 * is raised, and a pending upgrade blocks those gates. All functions are pure.
 */

import { fail, ok } from '../../../messaging/rules/operations/finding.js';
import { inOrder } from '../../../messaging/util/words.js';
import { hasBaseline } from '../../../messaging/wire/feature-gates.js';
import { peerReleaseMin } from '../../../messaging/wire/protocol.js';
import type { Finding } from '../../../messaging/wire/schemas/operations.js';
import type { NodeStatus } from '../../../messaging/wire/schemas/status.js';
import { isNewer } from '../../presentation/versions.js';

export interface HostVersions {
  readonly id: string;
  /** The version that the controller runs or, if it is down, last ran. */
  readonly running: string | undefined;
  /** The version of its package, if the host was asked and has one. */
  readonly installed: string | undefined;
  /** Whether the host has an upgrade that is not final. */
  readonly isPending: boolean;
}

export interface UpgradePath {
  readonly hosts: readonly HostVersions[];
  /** The version of the package to install; null in a renewal, which changes no version. */
  readonly target: string | null;
  readonly raised: readonly string[];
  /** The command that makes an upgrade final. */
  readonly finalizeCommand: string;
}

const check = 'upgrade-path';
const waysForward = `A cluster of an earlier release has two ways forward: one host at a time through ${peerReleaseMin}, with the command and the package of that release, or directly, with all controllers stopped. See "From an earlier release" in docs/guides/upgrades.md.`;

const isEarlier = (version: string): boolean => isNewer(peerReleaseMin, version);

/** Ignores any value that is not a version number. */
const versionsOf = ({ running, installed }: Pick<HostVersions, 'running' | 'installed'>): readonly string[] =>
  [running ?? '', installed ?? ''].filter((version) => /^\d+\.\d+\.\d+/.test(version));

export function upgradePathFinding({ hosts, target, raised, finalizeCommand }: UpgradePath): Finding {
  if (target !== null && isEarlier(target))
    return fail(
      check,
      `the package has version ${target}, but this command installs only ${peerReleaseMin} or later`,
      `Give a later package. ${waysForward}`,
    );
  const earlier = earlierReleaseFinding(hosts);
  if (earlier !== undefined) return earlier;
  const unknown = hosts.filter((host) => versionsOf(host).length === 0).map(({ id }) => id);
  if (unknown.length > 0)
    return fail(
      check,
      `the version of ${inOrder(unknown)} is not known, and must be ${peerReleaseMin} or later`,
      `Start each of these controllers, or replace its host. ${waysForward}`,
    );
  if (target === null || hasBaseline(raised)) return ok(check, `the hosts run ${peerReleaseMin} or later`);
  return hosts.some(({ isPending }) => isPending)
    ? fail(
        check,
        `the features of ${peerReleaseMin} are not enabled, because the last upgrade is not final`,
        `Run \`${finalizeCommand}\`, and then the same command again.`,
      )
    : fail(
        check,
        `the features of ${peerReleaseMin} are not enabled yet`,
        'They are enabled when all members run, and no operation does. Check `quorate status`, and run the same command again.',
      );
}

function earlierReleaseFinding(hosts: readonly Omit<HostVersions, 'isPending'>[]): Finding | undefined {
  const earlier = hosts.flatMap((host) => {
    const version = versionsOf(host).find(isEarlier);
    return version === undefined ? [] : `${host.id} has version ${version}`;
  });
  if (earlier.length === 0) return undefined;
  const sentence = `members restart one at a time only from ${peerReleaseMin} or later, but ${inOrder(earlier)}`;
  return fail(check, sentence, waysForward);
}

/**
 * Checks the releases of the controllers that answer, for a command that cannot query their hosts. Undefined if none is too
 * old.
 */
export function earlierMembersFinding(
  statuses: readonly Pick<NodeStatus, 'node' | 'version' | 'state'>[],
): Finding | undefined {
  return earlierReleaseFinding(
    statuses
      .filter(({ state }) => state === 'member')
      .map(({ node, version }) => ({ id: node, running: version, installed: undefined })),
  );
}
