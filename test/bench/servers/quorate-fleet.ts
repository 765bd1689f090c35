/** Three controllers, one nats-server and a fleet of sites, all of one build and with default settings. */
import path from 'node:path';
import { olderBuildOf } from '../../project/released/older-build.js';
import { commits } from '../../project/released/sources.js';
import { startCluster } from '../../support/cluster.js';
import { createFleet } from '../../support/fleet.js';
import { routerIds, type Sizes } from '../sites/common.js';
import { createModel, leaderStatus } from '../sites/quorate-side.js';

const commitOfRelease: Readonly<Record<string, string>> = commits;

/**
 * Starts the servers, and creates the model. The caller starts the routers.
 * @param build `this`, the version of a release, or a commit
 */
export async function prepareFleet(build: string, sizes: Sizes & { readonly hasLowPriority?: boolean }) {
  const dist = build === 'this' ? undefined : olderBuildOf(commitOfRelease[build] ?? build);
  const cluster = await startCluster({
    timing: 'shipped',
    natsConfig: 'http: "127.0.0.1:-1"',
    launch: { main: dist && path.join(dist, 'packed', 'quorate.js') },
  });
  await createModel(cluster, sizes);
  const fleet = createFleet({
    ...sizes,
    cluster: cluster.name,
    servers: [cluster.natsUrl],
    scope: 'own',
    mix: dist === undefined ? undefined : { whole: [], released: routerIds(sizes), releasedDist: dist },
    execArgv: ['--max-semi-space-size=64'],
  });
  return {
    cluster,
    fleet,
    controllerPids: ['n1', 'n2', 'n3'].map((id) => cluster.node(id).process?.pid ?? Number.NaN),
    term: async (): Promise<number> => (await leaderStatus(cluster)).raft?.term ?? Number.NaN,
    async end(): Promise<void> {
      await fleet.end();
      await cluster.end();
    },
  };
}
