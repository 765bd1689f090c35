/** The console's editor reads unquoted words as the commands do. Uses a real terminal and a real controller. */
import ava from 'ava';
import { findTool } from '../../../support/checkout.js';
import { startCluster } from '../../../support/cluster.js';
import { command, consoleWithEditor, waitMs } from '../operator.js';

const test = findTool('tmux') ? ava : ava.skip;

test('an edit stores False as a boolean, and a new off is refused', async (t) => {
  const cluster = await startCluster({ controllers: 1 });
  await cluster.waitUntil((all) => [...all.values()].some(({ gates }) => gates.includes('typed-config')), 'gates');
  await cluster.api.request('model.create', { kind: 'configType', name: 't', spec: { schema: {} } });
  const web = { kind: 'config', name: 'web' };
  await cluster.api.request('model.create', { ...web, spec: { type: 't', data: { tls: 'False' } } });
  const terminal = await consoleWithEditor(cluster, `sed -i 's/tls: false/tls: off/; s/"False"/False/'`);
  await terminal.waitForText('n1', waitMs);
  await command(terminal, 'model config');
  await terminal.waitForText('▸ web', waitMs);
  await terminal.sendKeys('e');
  await terminal.waitForText('Type "update web"', waitMs);
  await terminal.type('update web');
  await terminal.sendKeys('Enter');
  await terminal.waitForText('config web changed', waitMs);
  t.deepEqual((await cluster.api.request('model.get', web)).entity.spec['data'], { tls: false });
  await terminal.waitForText(/tls\W+false/u, waitMs);
  await terminal.sendKeys('e');
  await terminal.waitForText(/this cannot be saved[\s\S]*unquoted off/u, waitMs);
});
