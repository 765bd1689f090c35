// Decides what to tell the user of a system on which set-up cannot provide nats-server itself.
import { existsSync, readFileSync } from 'node:fs';

/** Returns `{ id, version }`, from the text of os-release(5). A system without that file is named by its platform. */
export function systemOf(platform, osRelease) {
  const field = (name) => new RegExp(`^${name}=["']?([^"'\\n]*)`, 'm').exec(osRelease)?.[1];
  return { id: field('ID') ?? platform, version: Number.parseFloat(field('VERSION_ID')) };
}

export const thisSystem = () =>
  systemOf(process.platform, existsSync('/etc/os-release') ? readFileSync('/etc/os-release', 'utf8') : '');

/** A package manager comes first only on systems that are known to have the package. */
export function remedyForNatsServer({ id, version }) {
  const release = 'a release from https://github.com/nats-io/nats-server/releases on PATH, or name it in NATS_SERVER.';
  const command = {
    alpine: 'apk add nats-server',
    darwin: 'brew install nats-server',
    // The testing and unstable releases of Debian have no version number.
    debian: version < 12 ? undefined : 'apt-get install nats-server',
    ubuntu: version < 24.04 ? undefined : 'apt-get install nats-server',
  }[id];
  return command === undefined ? `Put ${release}` : `Run \`${command}\`, or put ${release}`;
}
