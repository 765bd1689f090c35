/** Carries the ACL and the extended attributes of a file over to its replacement. Node has no calls for them, but GNU cp has. */
import { spawnSync } from 'node:child_process';
import { realpathSync } from 'node:fs';
import { tryOr } from '../../../messaging/util/try-or.js';

// cp would set an SELinux context on the link in /dev/fd itself, and hide the failure. Without `context`, it copies the
// label like any other extended attribute.
const flags = ['--attributes-only', '--preserve=all', '--no-preserve=timestamps,ownership,links,context'];
const timeout = 10_000;

/** Undefined if this machine can keep the attributes. */
export function attributesWarning(): string | undefined {
  // The cp of uutils takes the same flags, but copies nothing to a link.
  const { status, stdout } = spawnSync('cp', [...flags, '--version'], { timeout });
  return status === 0 && stdout.includes('(GNU coreutils)')
    ? undefined
    : 'a replaced file loses its ACL and extended attributes, such as an SELinux label; install GNU coreutils to keep them';
}

/** Two file descriptors: the source of the attributes, and the file that gets them. */
export type AttributePair = readonly [from: number, to: number];

/**
 * Copies the attributes of each pair with one run of cp, and returns the reason if that fails. cp gets descriptors, because
 * another user might swap a path for a link. cp gives each copy the name of its source, so each target is passed under the
 * descriptor number that its source has in this process.
 */
export function copyAttributes(pairs: readonly AttributePair[]): string | undefined {
  if (pairs.length === 0) return undefined;
  const targets = new Map(pairs);
  const length = Math.max(...targets.keys()) + 1;
  const stdio = Array.from({ length }, (_, at) => (at === 2 ? 'pipe' : (targets.get(at) ?? 'ignore')));
  const own = tryOr(() => realpathSync('/proc/self'), '');
  const sources = pairs.map(([from]) => `${own}/fd/${from}`);
  const { status, signal, error, stderr } = spawnSync('cp', [...flags, '--', ...sources, '/dev/fd/'], {
    stdio,
    timeout,
  });
  const said =
    String(stderr ?? '')
      .trim()
      .split('\n')[0] || undefined;
  // cp exits with 0 even if it could not copy an attribute.
  if (status === 0) return said;
  // The agent has warned at its start about a cp that is missing, or refuses the flags.
  if (attributesWarning() !== undefined) return undefined;
  return said ?? error?.message ?? `cp ended with ${signal ?? status}`;
}
