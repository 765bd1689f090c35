/** How commands with a key folder reach NATS servers that run in Kubernetes. */

import { lookup } from 'node:dns/promises';
import { isLoopback } from '../../messaging/nats/credentials/security.js';
import { tryOr } from '../../messaging/util/try-or.js';
import type { Access } from './access.js';
import { type ServerEffect, serversIn } from './effect.js';
import { serversOf } from './folder/deployment.js';
import { type KubernetesPlan, outsideHostsOf, readPlan } from './folder/plan-file.js';

/** A damaged plan must not prevent a revocation. */
export function kubernetesPlanOf({ store }: Pick<Access, 'store'>): KubernetesPlan | null {
  const plan = tryOr(() => readPlan(store), null);
  return plan?.platform === 'kubernetes' ? plan : null;
}

/** Outside Kubernetes, where the names of the pods do not exist, uses the address that the plan gave the context. */
export async function withOutsideServers(access: Access): Promise<Access> {
  const { deployment, servers } = access;
  const plan = kubernetesPlanOf(access);
  if (plan === null || servers.join() !== serversOf(deployment).join()) return access;
  const isInside = await Promise.any(deployment.hosts.map((host) => lookup(host))).catch(() => false);
  return isInside ? access : { ...access, servers: serversOf({ ...deployment, hosts: outsideHostsOf(plan) }) };
}

export const isPortForward = (access: Access, server: string): boolean =>
  isLoopback(server) && kubernetesPlanOf(access) !== null;

interface PortForward {
  readonly address: string;
  /** The name of the server behind it, if one has answered. */
  readonly name: string | undefined;
}

/** A test can end a port-forward, which is worth the risk only if it leaves no server untested. Returns their addresses. Pure. */
export function forwardsToTest(
  servers: readonly ServerEffect[],
  forwards: readonly PortForward[],
  acceptsUntested: boolean,
): readonly string[] {
  const untested = acceptsUntested ? [] : serversIn({ servers }, 'untested');
  const addresses = untested.flatMap((server) => forwards.find(({ name }) => name === server)?.address ?? []);
  return addresses.length === untested.length ? addresses : [];
}
