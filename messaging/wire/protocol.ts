/**
 * Protocol versions. Each peer announces a range, and both sides use the highest version that they share.
 *
 * Two rules let old and new versions work side by side. A message carries the lowest version that can understand it.
 * Additions to the model stay behind a feature gate (`feature-gates.ts`) until every member understands them.
 */
import * as z from 'zod';
import { QuorateError } from './errors.js';

/** Version carried by JSON messages that need no later one (API, status, events, router messages). */
export const protocolVersion = 1;
/** The versions that this build understands. */
export const supportedVersions: VersionRange = { min: 1, max: 16 };

/**
 * The oldest protocol version that a member accepts of other members, and a command of a controller. It is not
 * `supportedVersions.min`, because routers of every version are served, and most messages carry version 1.
 */
export const peerVersionMin = 15;
/** The first release that speaks {@link peerVersionMin}. */
export const peerReleaseMin = '0.13.0';

/**
 * The range that a member offers to other members. A process that {@link protocolMaxVariable} limits to an earlier
 * version offers only that one.
 */
export function peerVersions({ min, max }: VersionRange): VersionRange {
  return { min: Math.max(min, Math.min(peerVersionMin, max)), max };
}

export const versionRangeSchema = z
  .object({ min: z.int().min(1), max: z.int().min(1) })
  .refine((range) => range.min <= range.max, { error: 'min is greater than max' });
export type VersionRange = { readonly min: number; readonly max: number };

/** The field `v` of a message. A message with an unsupported version is rejected (see `validate`). */
export const messageVersionSchema = z.int().refine((v) => v >= supportedVersions.min && v <= supportedVersions.max, {
  error: ({ input }) =>
    `is ${String(input)}; versions ${supportedVersions.min} to ${supportedVersions.max} are supported`,
});

/** The highest version that both sides understand, or null. */
export function agreeVersion(ours: VersionRange, theirs: VersionRange): number | null {
  const version = Math.min(ours.max, theirs.max);
  return version >= Math.max(ours.min, theirs.min) ? version : null;
}

/**
 * Environment variable that makes a controller or router act like an older build, which supports protocol versions only
 * up to the given one.
 */
export const protocolMaxVariable = 'QUORATE_PROTOCOL_MAX';

/**
 * Returns the range of protocol versions that this process uses: that of the build, unless {@link protocolMaxVariable}
 * limits it. The variable exists for tests with mixed versions, and has no flag or configuration key. A process that is
 * limited by it reports that in its log and status.
 * @throws QuorateError `invalid-config`
 */
export function spokenVersions(env: Readonly<Record<string, string | undefined>>): VersionRange {
  const given = env[protocolMaxVariable];
  if (given === undefined) return supportedVersions;
  const max = Number(given);
  const { min } = supportedVersions;
  if (!Number.isSafeInteger(max) || max < min || max > supportedVersions.max) {
    throw new QuorateError(
      'invalid-config',
      `${protocolMaxVariable} is ${JSON.stringify(given)}; this build understands ${min} to ${supportedVersions.max}`,
      { remedy: `Unset ${protocolMaxVariable}: it is only for tests.` },
    );
  }
  return { min, max };
}
