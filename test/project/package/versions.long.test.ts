/** The installed package runs at both ends of the supported versions. It needs the npm registry. */
import test from 'ava';
import { findTool } from '../../support/checkout.js';
import { startNatsServer } from '../../support/nats.js';
import { supportedVersions } from '../../support/versions.js';
import { installPackage } from './installed.js';
import { runCluster, runMigration } from './life-cycle.js';

const { node, 'nats-server': natsServer } = supportedVersions;

for (const [end, nodeVersion, nodeProgram, serverTool] of [
  ['oldest', `${node.conda} of conda-forge`, findTool('node-conda'), 'nats-server-2.9'],
  ['newest', process.versions.node, process.execPath, 'nats-server-newest'],
] as const) {
  const program = findTool(serverTool);
  const pinned = `nats-server ${natsServer[end].version}`;
  // Without the pinned server, the journey still tests this Node.
  if (program === undefined) test.serial.skip(`the installed package on ${pinned} (not available)`, (t) => t.fail());
  const server = program === undefined ? 'the default nats-server' : pinned;
  const declare = nodeProgram === undefined || findTool('tmux') === undefined ? test.serial.skip : test.serial;

  declare(`the installed package runs the main workflows on Node ${nodeVersion} and ${server}`, async (t) => {
    t.timeout(900_000);
    const installed = await installPackage('registry', nodeProgram);
    const nats = await startNatsServer({ program });
    await t.notThrowsAsync(Promise.all([runCluster(installed, nats.url), runMigration(installed, nats.url)]));
  });
}
