/** Commands and advice that depend on how a cluster was deployed. */

import { shellOption, shellWord } from '../../../util/shell-word.js';
import { inOrder } from '../../../util/words.js';
import type { Place } from '../../../wire/schemas/hosts.js';
import { kubectl } from './pods.js';

export type ServiceAction = 'start' | 'stop' | 'restart' | 'log';
type Service = 'controller' | 'nats';

/** The command that acts on a service. Null if the service was set up by hand, or the platform has no such command. */
export function serviceCommand(
  place: Place | null,
  action: ServiceAction,
  service: Service = 'controller',
): string | null {
  if (place?.isUninstalled && (action === 'start' || action === 'restart')) return 'quorate deploy install BUNDLE';
  if (place?.platform === 'systemd')
    return action === 'log' ? `journalctl --unit quorate-${service}` : `systemctl ${action} quorate-${service}`;
  if (place?.platform !== 'kubernetes' || action === 'stop') return null;
  // Kubernetes starts pods itself, so the operator can only find out why it does not.
  const verb = { start: 'describe pod', restart: 'delete pod', log: 'logs' }[action];
  return kubectl(place, `${verb} ${shellWord(place.name)}`);
}

/** The command and its machine in parentheses, to follow advice such as "Start it". Empty if there is no command. */
export function howTo(
  places: readonly (Place | null)[],
  action: ServiceAction,
  service: Service = 'controller',
): string {
  const hints = [...Map.groupBy(places, (place) => serviceCommand(place, action, service))].flatMap(
    ([command, group]) => {
      const hosts = group.flatMap((place) => (place?.platform === 'systemd' ? place.name : []));
      return command === null ? [] : `${hosts.length === 0 ? '' : `on ${inOrder(hosts)}: `}\`${command}\``;
    },
  );
  return hints.length === 0 ? '' : ` (${hints.join('; ')})`;
}

/** The command that replaces a deployed host, revokes its key and updates the plan. Null for any other controller. */
export function replaceCommand(place: Place | null, id: string): string | null {
  return place?.platform === 'systemd' ? `quorate deploy add ADDRESS ${shellOption('replaces', id)} --ssh USER` : null;
}

export const moveTemplate = 'quorate deploy plan --move --hosts HOST,... --ssh USER';

/** How to renew the certificates of the NATS servers, or their authority as well. */
export function renewalRemedy(platform: Place['platform'], what: 'certificate' | 'authority'): string {
  const create = `\`quorate auth certificate${what === 'authority' ? ' --authority' : ''}\``;
  const first = what === 'authority' ? `${create}, then ` : '';
  if (platform === 'systemd') return `Run ${first}\`quorate deploy renew --ssh USER\`.`;
  if (platform === 'kubernetes') return `Run ${first}\`quorate deploy plan\`, and apply kubernetes.yaml again.`;
  const copy = what === 'authority' ? " Replace the controllers' --tls-ca file too." : '';
  return `Renew with ${create} or your own authority, and reload the NATS servers.${copy}`;
}
