/**
 * Detects members that have no protocol version in common, and therefore drop each other's messages. The cause is an
 * upgrade that skipped intermediate versions, which only an operator can correct. Both controllers raise an alarm for
 * as long as the condition lasts.
 */

import { boundedCache } from '../../../../messaging/util/caches.js';
import {
  agreeVersion,
  peerReleaseMin,
  peerVersionMin,
  peerVersions,
  type VersionRange,
} from '../../../../messaging/wire/protocol.js';
import type { NodeStatus } from '../../../../messaging/wire/schemas/status.js';
import type { Context } from '../../context/index.js';

/** Maximum number of members that are tracked as incompatible. */
const rememberedMax = 128;
/** The alarm is cleared if the incompatible controller has been silent for this long. */
const forgottenMs = 60_000;

export class VersionWatch {
  readonly #context: Context;
  readonly #refusedAtMs = boundedCache<string, number>(rememberedMax, (node) =>
    this.#context.alarms.clear(`unsupported-version.${node}`),
  );

  constructor(context: Context) {
    this.#context = context;
    context.signals.on('otherVersion', (from, theirs) => this.refused(from, theirs));
  }

  /**
   * Raises the alarm for `node`, a member of this cluster whose message was dropped for lack of a common protocol
   * version.
   */
  refused(node: string, theirs: VersionRange): void {
    const { alarms, clock, nodeId, version } = this.#context;
    const ours = peerVersions(this.#context.protocol);
    this.#refusedAtMs.set(node, clock.monotonicMs());
    const [older, needed] = theirs.max < ours.min ? [node, ours.min] : [nodeId, theirs.min];
    alarms.raise(`unsupported-version.${node}`, {
      code: 'unsupported-version',
      severity: 'error',
      message: `${node} supports protocol versions ${inWords(theirs)}, and ${nodeId} supports ${inWords(ours)}: they have no version in common, so messages from ${node} are ignored`,
      remedy:
        theirs.max < peerVersionMin
          ? `If ${node} is the last member of a release before ${peerReleaseMin}, install ${version} on it. Otherwise, stop no other member: install ${peerReleaseMin} on ${nodeId}, and then on the others, one at a time.`
          : `Install a version on ${older} that understands protocol version ${needed}; if there are versions in between, install each of them on all members first.`,
    });
  }

  /** Called for every received status, including this controller's own. */
  heard({ node, clusterId, protocol, state }: NodeStatus): void {
    this.#forgetSilent();
    if (node === this.#context.nodeId) return;
    const isOurs = clusterId !== null && clusterId === this.#context.state.clusterId() && state === 'member';
    if (isOurs && agreeVersion(peerVersions(this.#context.protocol), protocol) === null) this.refused(node, protocol);
    else this.#understood(node);
  }

  #understood(node: string): void {
    if (this.#refusedAtMs.delete(node)) this.#context.alarms.clear(`unsupported-version.${node}`);
  }

  #forgetSilent(): void {
    const now = this.#context.clock.monotonicMs();
    for (const [node, atMs] of [...this.#refusedAtMs]) if (now - atMs > forgottenMs) this.#understood(node);
  }
}

function inWords({ min, max }: VersionRange): string {
  return min === max ? String(min) : `${min} to ${max}`;
}
