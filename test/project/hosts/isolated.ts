/**
 * Runs a whole test in its own namespaces. A network namespace hides it from this machine and from other runs, and a
 * mount namespace gives it its own host names. An ordinary user is root inside, if the kernel allows that.
 */
import { spawnSync } from 'node:child_process';

/** The environment variable that is set for processes inside the namespaces. */
export const insideMark = 'QUORATE_HOSTS_INSIDE';

const script = 'mount -t tmpfs tmpfs /run && mkdir /run/netns && ip link set lo up && exec "$@"';

/** The command line that runs `command` inside the namespaces. */
export function isolated(command: readonly string[]): readonly [string, ...string[]] {
  const asRoot = process.getuid?.() === 0 ? [] : ['--user', '--map-root-user'];
  return ['unshare', ...asRoot, '--net', '--mount', 'sh', '-c', script, 'sh', ...command];
}

/** Returns the reason why this machine cannot create the namespaces, or null if it can. */
export function isolationRefused(): string | null {
  if (process.platform !== 'linux') return 'namespaces are Linux’s';
  const [program, ...args] = isolated(['true']);
  const { status, stderr, error } = spawnSync(program, args, { encoding: 'utf8' });
  if (error !== undefined) return `\`unshare\` is missing: ${error.message}`;
  return status === 0 ? null : `this machine gives no namespaces of the network: ${stderr.trim()}`;
}
