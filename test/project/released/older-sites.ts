/** Real sites, with the agents of 0.12.0. */
import path from 'node:path';
import type { ExecutionContext } from 'ava';
import { startCluster } from '../../support/cluster.js';
import { startSites } from '../../system/agent/support/signalled-sites.js';
import { releaseRefused } from '../hosts/packages.js';
import { olderBuildOf } from './older-build.js';
import { commits } from './sources.js';

const commit = commits['0.12.0'];
export const isRefused = releaseRefused(commit) !== null;

export async function startWithOlder(t: ExecutionContext) {
  // Includes the first build of the release.
  t.timeout(900_000);
  const main = path.join(olderBuildOf(commit), 'packed', 'quorate.js');
  const cluster = await startCluster({ controllers: 1 });
  t.teardown(() => cluster.end());
  const sites = await startSites(cluster, main);
  t.teardown(sites.stop);
  return sites;
}
