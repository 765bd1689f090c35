/** The installed package runs at both ends of the supported versions. It needs the npm registry. */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { checkoutRoot, findTool } from '../../support/checkout.js';
import { startNatsServer } from '../../support/nats.js';
import { supportedVersions } from '../../support/versions.js';
import { installPackage } from './installed.js';
import { runCluster, runMigration } from './life-cycle.js';

const { node, 'nats-server': natsServer } = supportedVersions;

test('the table has the first Node of the promised range, and the Node of the checkout', (t) => {
  const { engines, devDependencies } = JSON.parse(readFileSync(path.join(checkoutRoot, 'package.json'), 'utf8'));
  const short = (version: string) => version.replace(/(\.0)+$/, '');
  t.is(engines.node, `>=${short(node.oldest)}`);
  t.is(devDependencies.node, node.default);
  t.is(JSON.parse(readFileSync(path.join(checkoutRoot, 'scripts/archive/node.json'), 'utf8')).version, node.default);
});

for (const [end, nodeVersion, nodeProgram, serverTool] of [
  ['oldest', node.oldest, findTool('node-oldest'), 'nats-server-2.9'],
  ['newest', node.default, process.execPath, 'nats-server-newest'],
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
