/** The warning, shown on every screen, that others on the network could read or impersonate the cluster's traffic. */
import { type Lack, lackSentence, lacks } from '../../../nats/credentials/security.js';
import type { ClusterFacts } from '../judge/members.js';
import type { Reason } from './reasons.js';

/** Returns the warning, or null if every controller's connection to NATS is secure or local. */
export function insecurityOf({ nodes }: Pick<ClusterFacts, 'nodes'>): string | null {
  const open = [...nodes.values()].filter(({ status }) => status.insecure.length > 0);
  if (open.length === 0) return null;
  const missing = lacks.filter((lack: Lack) => open.some(({ status }) => status.insecure.includes(lack)));
  const names = open.map(({ status }) => status.node).sort((a, b) => (a < b ? -1 : 1));
  return `INSECURE: ${names.join(', ')} ${names.length === 1 ? 'uses' : 'use'} NATS ${lackSentence(missing)}`;
}

export function insecureReasons(facts: ClusterFacts): readonly Reason[] {
  const sentence = insecurityOf(facts);
  if (sentence === null) return [];
  return [
    {
      code: 'insecure',
      level: 'warn',
      sentence: `${sentence}: anyone who can reach the NATS servers can read and change everything.`,
      remedy: 'Create keys and a configuration with `quorate auth init`, and start the controllers without --insecure.',
      node: null,
    },
  ];
}
