/** Prompts that stay open while another client writes, on a real terminal. */
import test from 'ava';
import { formatPosition } from '../../../messaging/wire/position.js';
import { startCluster, type TestCluster } from '../../support/cluster.js';
import { quorateMain } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { findTool, startTerminal, type Terminal } from '../../support/tmux.js';

const withTerminal = findTool('tmux') === undefined ? test.serial.skip : test.serial;
let cluster: TestCluster;
let written = 0;

test.before(async () => {
  if (findTool('tmux') !== undefined) cluster = await startCluster({ timing: 'shipped', controllers: 1 });
});

function start(...args: readonly string[]): Promise<Terminal> {
  const env = {
    QUORATE_NATS: cluster.natsUrl,
    QUORATE_CLUSTER: cluster.name,
    XDG_CONFIG_HOME: temporaryDirectory('xdg'),
  };
  return startTerminal([process.execPath, quorateMain, ...args], { env, columns: 120, rows: 70 });
}

async function enter(terminal: Terminal, text: string): Promise<void> {
  await terminal.type(text);
  await terminal.sendKeys('Enter');
}

async function write(count: number): Promise<void> {
  for (const end = written + count; written < end; written += 1)
    await cluster.api.request('model.create', { kind: 'service', id: `s${written}`, name: `s${written}`, spec: {} });
}

for (const place of ['command line', 'console'])
  withTerminal(`${place}: a restore of a local file asks again for another loss, but only once`, async (t) => {
    await write(1);
    const { path } = await cluster.api.request('snapshot.create', {}, { node: await cluster.leader() });
    await write(1);
    const terminal = await (place === 'console' ? start('console') : start('restore', path));
    if (place === 'console') {
      await terminal.waitForText('1 of 1 voter');
      await enter(terminal, `:restore ${path}`);
      await terminal.waitForText(/The snapshot is .* old/);
    }
    await terminal.waitForText('Type "restore');
    await cluster.api.request('model.delete', { kind: 'service', id: `s${written - 1}` });
    await write(1);
    await enter(terminal, `restore ${cluster.name}`);
    t.regex(
      await terminal.waitForText(/all further writes.*Type "restore/s),
      /the model has been written.*deletes 1 /s,
    );
    await write(11);
    await enter(terminal, `restore ${cluster.name}`);
    await terminal.waitForText(/Done in|To undo it/);
    await terminal.kill();
  });

withTerminal('a deletion asks again if the entity has changed', async (t) => {
  const id = `s${written}`;
  await write(1);
  const terminal = await start('model', 'delete', 'service', id);
  await terminal.waitForText('Type "delete');
  await cluster.api.request('model.update', { kind: 'service', id, patch: { tags: { a: 'b' } } });
  await enter(terminal, `delete ${id}`);
  await terminal.waitForText(/version 2 instead of 1.*Type "delete/s);
  await enter(terminal, `delete ${id}`);
  t.is(await terminal.waitForExit(), 0);
});

withTerminal('an undo with --overwrite asks again for a write that it has not shown', async (t) => {
  const id = `s${written}`;
  await write(1);
  const tag = (a: string) => cluster.api.request('model.update', { kind: 'service', id, patch: { tags: { a } } });
  const { position } = await tag('first');
  await tag('second');
  const terminal = await start('model', 'undo', formatPosition(position), '--overwrite');
  await terminal.waitForText('Type "undo');
  await tag('third');
  await enter(terminal, `undo ${cluster.name}`);
  await terminal.waitForText(/was updated after.*Type "undo/s);
  await enter(terminal, `undo ${cluster.name}`);
  t.is(await terminal.waitForExit(), 0);
});

withTerminal('an undo asks again if its command has written more', async (t) => {
  const create = (name: string, requestId: string, partOf?: string) =>
    cluster.api.request('model.create', { kind: 'service', name, spec: {} }, { requestId, partOf });
  const { position } = await create('first', 'one-command');
  const terminal = await start('model', 'undo', formatPosition(position));
  await terminal.waitForText('Type "undo');
  await create('second', 'one-command-2', 'one-command');
  await enter(terminal, `undo ${cluster.name}`);
  t.regex(await terminal.waitForText(/instead of.*Type "undo/s), /service second/);
  await terminal.kill();
});
