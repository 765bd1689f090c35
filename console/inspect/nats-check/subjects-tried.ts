/**
 * Subjects for testing the permissions of a role without side effects. They are derived from the table of permissions.
 * If a rule has a wildcard, the test fills in an unused name, so that no client receives its messages. If a rule allows
 * a single subject, another client may be subscribed to it and misread an empty message, so such subjects are reported
 * as not tested.
 */
import { type Permissions, type Principal, permissionsOf } from '../../../messaging/nats/credentials/permissions.js';
import { subjectsOf } from '../../../messaging/wire/subjects.js';
import type { Role } from './facts.js';

export interface Tried {
  readonly publish: readonly string[];
  readonly subscribe: readonly { readonly subject: string; readonly queue?: string }[];
  readonly notTried: readonly string[];
}

export const nobody = 'quorate-check';

export function principalOf(role: Role, name: string): Principal {
  if (role === 'controller' || role === 'router') return { role, name };
  return { role: 'operator', name, access: role === 'operator' ? 'admin' : role };
}

export function subjectsTriedOf(role: Role, cluster: string, name: string, hasOwnScope = false): Tried {
  const needed = permissionsOf(
    cluster,
    role === 'router' && hasOwnScope ? { role, name, scope: 'own' } : principalOf(role, name),
  );
  // A router works without the broadcasts, which the permissions of earlier releases do not allow.
  const subscribed = needed.subscribe.filter((each) => each !== subjectsOf(cluster).routerBroadcast());
  return { ...publishingTried(needed), subscribe: subscribed.map(subscriptionOf) };
}

function publishingTried({ publish }: Permissions): Pick<Tried, 'publish' | 'notTried'> {
  const isOpen = (pattern: string): boolean => pattern.split('.').some((token) => token === '*' || token === '>');
  const named = (pattern: string): string =>
    pattern
      .split('.')
      .map((token) => (token === '*' || token === '>' ? nobody : token))
      .join('.');
  return {
    publish: publish.filter(isOpen).map(named),
    notTried: publish.filter((pattern) => !isOpen(pattern)),
  };
}

/** A space separates the subject from its queue group. */
function subscriptionOf(pattern: string): Tried['subscribe'][number] {
  const [subject = '', queue] = pattern.split(' ');
  return queue === undefined ? { subject } : { subject, queue };
}
