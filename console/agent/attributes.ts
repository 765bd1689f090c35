/** Carries the ACL and the extended attributes of a file over to its replacement. Node has no calls for them, but GNU cp has. */
import { spawnSync } from 'node:child_process';

const flags = ['--attributes-only', '--preserve=all', '--no-preserve=timestamps,ownership,links'];
const timeout = 10_000;

/** Undefined if this machine can keep the attributes. */
export function attributesWarning(): string | undefined {
  return spawnSync('cp', [...flags, '--version'], { timeout }).status === 0
    ? undefined
    : 'a replaced file loses its ACL and extended attributes, such as an SELinux label; install GNU coreutils to keep them';
}

/** Returns why it has failed, if it has. cp gets a descriptor, because another user might swap a path for a link. */
export function copyAttributes(from: string, descriptor: number): string | undefined {
  const { status, stderr } = spawnSync('cp', [...flags, '--', from, '/dev/fd/3'], {
    stdio: ['ignore', 'ignore', 'pipe', descriptor],
    timeout,
  });
  return status === 0 || attributesWarning() !== undefined ? undefined : String(stderr).trim();
}
