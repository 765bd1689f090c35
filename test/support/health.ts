/** The health of a test cluster, as a fresh `quorate status` would judge it. */
import { readCluster } from '../../console/session/cluster-view.js';
import type { Health } from '../../messaging/rules/health/judge/judge.js';
import type { TestCluster } from './cluster.js';
import { eventually } from './wait.js';

export async function healthOf({ api, name }: TestCluster): Promise<Health> {
  return (await readCluster(api, name)).health;
}

export async function untilHealth(
  cluster: TestCluster,
  what: string,
  condition: (health: Health) => boolean,
): Promise<Health> {
  const { health } = await eventually(
    async () => {
      const seen = await healthOf(cluster);
      return condition(seen) ? { health: seen } : Promise.reject(new Error(JSON.stringify(seen)));
    },
    { what, timeoutMs: 60_000 },
  );
  return health;
}

/** Returns the controllers for which `Health.reasons` has this code, sorted and separated by spaces. */
export const nodesWith = ({ reasons }: Health, code: string): string =>
  reasons
    .flatMap((reason) => (reason.code === code ? [reason.node ?? ''] : []))
    .sort((a, b) => (a < b ? -1 : 1))
    .join(' ');
