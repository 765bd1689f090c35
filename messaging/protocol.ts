/**
 * Protocol versions. A peer states a range, and both sides use the highest version that they share.
 *
 * So that old and new versions work side by side, a message carries the lowest version that understands it, and additions to the
 * model stay behind a feature gate (`feature-gates.ts`) until every member understands them.
 */
import * as z from 'zod';
import { QuorateError } from './errors.js';

/** Version carried by JSON messages that have not changed since the first release (API, status, events, router messages). */
export const protocolVersion = 1;
/** The versions that this build understands. */
export const supportedVersions: VersionRange = { min: 1, max: 7 };

export const versionRangeSchema = z
  .object({ min: z.int().min(1), max: z.int().min(1) })
  .refine((range) => range.min <= range.max, { error: 'min is greater than max' });
export type VersionRange = { readonly min: number; readonly max: number };

/** `v` of a message. A message with an unknown version is refused: see `validate`. */
export const messageVersionSchema = z.int().refine((v) => v >= supportedVersions.min && v <= supportedVersions.max, {
  error: ({ input }) =>
    `is ${String(input)}; versions ${supportedVersions.min} to ${supportedVersions.max} are supported`,
});

/** The highest version that both sides understand, or null. */
export function agreeVersion(ours: VersionRange, theirs: VersionRange): number | null {
  const version = Math.min(ours.max, theirs.max);
  return version >= Math.max(ours.min, theirs.min) ? version : null;
}

/** Environment variable that makes a controller or router act like a build which knew versions only up to this one. */
export const protocolMaxVariable = 'QUORATE_PROTOCOL_MAX';

/**
 * The version range that a process speaks: the range of this build, or less where {@link protocolMaxVariable} limits it. The
 * variable exists for tests of mixed versions; no flag or configuration file sets it, and a process that obeys it says so in its
 * log and status.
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
