/** Carries the ACL and the extended attributes of a file over to its replacement. Node has no calls for them, but GNU cp has. */
import { spawnSync } from 'node:child_process';

// cp would set an SELinux context on the link /dev/fd/3 itself, and hide the failure. Without `context`, it copies the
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

/** Returns why it has failed, if it has. cp gets a descriptor, because another user might swap a path for a link. */
export function copyAttributes(from: string, descriptor: number): string | undefined {
  const { status, signal, error, stderr } = spawnSync('cp', [...flags, '--', from, '/dev/fd/3'], {
    stdio: ['ignore', 'ignore', 'pipe', descriptor],
    timeout,
  });
  const said = String(stderr ?? '').trim() || undefined;
  // cp exits with 0 even if it could not copy an attribute.
  if (status === 0) return said;
  // The agent has warned at its start about a cp that is missing, or refuses the flags.
  if (attributesWarning() !== undefined) return undefined;
  return said ?? error?.message ?? `cp ended with ${signal ?? status}`;
}
