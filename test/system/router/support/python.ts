/** Runs deploy/router.py, which prints the hash of its model after each change. */
import { spawnSync } from 'node:child_process';
import path from 'node:path';
import { checkoutRoot } from '../../../support/checkout.js';
import type { TestCluster } from '../../../support/cluster.js';
import { startProcess } from '../../../support/process.js';
import { temporaryDirectory } from '../../../support/temporary-directory.js';

export const hasPython = spawnSync('python3', ['--version']).status === 0;

export async function startPythonRouter(cluster: TestCluster, directory = temporaryDirectory('python')) {
  const process = await startProcess('python3', [
    ...[path.join(checkoutRoot, 'deploy', 'router.py'), '--cluster', cluster.name, '--id', 'snake'],
    ...['--nats', cluster.natsUrl, '--data-dir', directory],
  ]);
  return {
    process,
    directory,
    /** Waits until the router holds the leader's present model. */
    async holdsTheModel(): Promise<void> {
      const { entitiesSha256 } = await cluster.api.request('model.hash', {}, { node: 'leader' });
      await process.waitForLog(() => process.stdout().endsWith(` ${entitiesSha256}\n`), 60_000);
    },
  };
}
