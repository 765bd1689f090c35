/** The worst day, with keys in a real terminal: two voters are lost, and then all. */
import path from 'node:path';
import test from 'ava';
import { findTool } from '../../../support/checkout.js';
import { callQuorate } from '../../../support/cli.js';
import { startCluster } from '../../../support/cluster.js';
import { temporaryDirectory } from '../../../support/temporary-directory.js';
import { eventually } from '../../../support/wait.js';
import { command, confirm, consoleOn, verified, waitMs } from '../operator.js';

(findTool('tmux') === undefined ? test.skip : test)(
  'the console recovers a survivor, and restores on a blank controller',
  async (t) => {
    t.timeout(240_000);
    const cluster = await startCluster({ controllers: 3, routers: 1 });
    const file = path.join(temporaryDirectory('backup'), 'night.snapshot');
    await cluster.api.request('model.create', { kind: 'service', id: 'web', name: 'web' });
    await callQuorate(['snapshot', 'save', file, '--cluster', cluster.name, '--nats', cluster.natsUrl]);
    const [survivor = '', follower = ''] = await cluster.followers();
    const terminal = await consoleOn(cluster);
    t.teardown(() => terminal.kill());
    await terminal.waitForText('3 of 3 voters', waitMs);
    await Promise.all([await cluster.leader(), follower].map((id) => cluster.kill(id)));
    await terminal.waitForText(':recover', waitMs);
    await terminal.waitForText('NO QUORUM: 1 of 3 voters reachable', waitMs);
    await eventually(
      async () => (await cluster.api.request('status.get', {}, { node: survivor })).raft?.leader === null,
      { what: 'no leader' },
    );
    await command(terminal, 'recover');
    t.regex(await terminal.waitForText(`Type "recover ${survivor}"`, waitMs), /are lost[\s\S]*unknown[\s\S]*router/u);
    await confirm(terminal, `recover ${survivor}`);
    await terminal.waitForText(verified, waitMs);
    await terminal.sendKeys('Escape');
    await terminal.waitForText('1 of 1 voter', waitMs);

    await cluster.kill(survivor);
    await Promise.all([cluster.startBlank('n8'), cluster.startBlank('n9')]);
    await terminal.waitForText(':restore', waitMs);
    await command(terminal, `restore ${file}`);
    t.regex(
      await terminal.waitForText(`Type "restore ${cluster.name}"`, waitMs),
      /still\s+accept\s+writes.*keep\s+the\s+old\s+hosts\s+off/su,
    );
    await confirm(terminal, `restore ${cluster.name}`);
    await terminal.waitForText(verified, waitMs);
    await terminal.sendKeys('Escape');
    await terminal.waitForText(':join n9', waitMs);
    t.like(await cluster.api.request('model.get', { kind: 'service', id: 'web' }), { entity: { name: 'web' } });
    await cluster.end();
  },
);
