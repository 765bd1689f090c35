/** Complete tasks of an operator, performed with keys in a real terminal against real controllers. */
import test from 'ava';
import { findTool } from '../../../support/checkout.js';
import { startCluster, type TestCluster } from '../../../support/cluster.js';
import type { Terminal } from '../../../support/tmux.js';
import { command, confirm, consoleOn, verified, waitMs } from '../operator.js';

/** Edits an entity in the operator's editor, while another client changes it too. */
async function editByKeys(terminal: Terminal, cluster: TestCluster): Promise<void> {
  const entity = { kind: 'service', id: 'billing' };
  await cluster.api.request('model.create', { ...entity, name: 'billing', tags: { zone: 'old' } });
  await terminal.sendKeys('Escape', '4', 'Tab');
  await terminal.waitForText('zone=old', waitMs);
  await terminal.sendKeys('e');
  await terminal.waitForText('Type "update billing" to change it', waitMs);
  await cluster.api.request('model.update', { ...entity, patch: { tags: { team: 'theirs' } } });
  await terminal.type('update billing');
  await terminal.sendKeys('Enter');
  await terminal.waitForText('was not saved', waitMs);
  await terminal.sendKeys('r');
  await terminal.waitForText('Type "update billing" to change it', waitMs);
  await terminal.type('update billing');
  await terminal.sendKeys('Enter');
  await terminal.waitForText('service billing changed in', waitMs);
}

/** Creates a snapshot from the palette, and restores it with keys. */
async function restoreByKeys(terminal: Terminal, cluster: TestCluster): Promise<void> {
  const leader = await cluster.leader();
  await terminal.sendKeys('9');
  await terminal.waitForText('Schedules', waitMs);
  await command(terminal, `snapshot ${leader}`);
  await terminal.waitForText(/▸ \d{4}-/u, waitMs);
  await cluster.api.request('model.delete', { kind: 'service', id: 'billing' });
  await terminal.sendKeys('a');
  await terminal.waitForText(/Restore \S+\.snapshot \.\.\./u, waitMs);
  await terminal.sendKeys('2');
  await terminal.waitForText(`Type "restore ${cluster.name}" to confirm`, waitMs);
  await cluster.transfer();
  await confirmRestore(terminal, cluster);
  await terminal.sendKeys('Escape');
  await terminal.waitForText('Healthy: 4 of 4 voters', waitMs);
}

/**
 * Confirms the restore. The file is staged on the leader that ran the checks, so the restore is refused after a change
 * of leader. Pressing `r` then stages it on the new leader.
 */
async function confirmRestore(terminal: Terminal, cluster: TestCluster): Promise<void> {
  await confirm(terminal, `restore ${cluster.name}`);
  const ended = await terminal.waitForText(/Done in cluster|was refused/u, waitMs);
  if (!ended.includes('was refused')) return;
  await terminal.sendKeys('r');
  await confirmRestore(terminal, cluster);
}

if (findTool('tmux') === undefined) {
  test.skip('journeys through the console need tmux', () => undefined);
} else {
  const cluster = await startCluster({ controllers: 3, routers: 1 });
  test.after.always(() => cluster.end());

  test.serial(
    "an operator joins, transfers leadership, edits, restores and removes with the console's keys",
    async (t) => {
      t.timeout(180_000);
      await cluster.startBlank('n4');
      const terminal = await consoleOn(cluster);
      await terminal.waitForText('Healthy: 3 of 3 voters', waitMs);
      await terminal.waitForText('n4 is blank and can join the cluster', waitMs);
      await terminal.waitForText('1 of 1 online', waitMs);

      // Use the keys that are shown next to the item that needs attention.
      await terminal.waitForText(/n4 is blank and can join the cluster\. +press m then 1/u, waitMs);
      await terminal.sendKeys('m');
      await terminal.waitForText('Join n4 to the cluster', waitMs);
      await terminal.sendKeys('1');
      const plan = await terminal.waitForText('Type "join n4" to confirm', waitMs);
      t.regex(plan, /Voters +3 → 4/u);
      await terminal.type('n3');
      await terminal.sendKeys('Enter');
      await terminal.waitForText('Type "join n4" to confirm.', waitMs);
      t.is((await cluster.api.request('operation.list', {})).operations.length, 0, 'nothing ran yet');
      await terminal.sendKeys('C-u');
      await confirm(terminal, 'join n4');
      await terminal.waitForText(verified, waitMs);
      await terminal.waitForText('Healthy: 4 of 4 voters', waitMs);
      const joined = await cluster.api.request('members.list', {});
      t.deepEqual(
        joined.members.map(({ id, role }) => `${id} ${role}`),
        ['n1 voter', 'n2 voter', 'n3 voter', 'n4 voter'],
      );

      await terminal.sendKeys('Escape');
      await command(terminal, 'transfer n4');
      await confirm(terminal, 'transfer n4');
      await terminal.waitForText(verified, waitMs);
      await terminal.waitForText('Healthy: 4 of 4 voters, leader n4', waitMs);
      t.is(await cluster.leader(), 'n4');

      await editByKeys(terminal, cluster);
      await restoreByKeys(terminal, cluster);

      await terminal.sendKeys('1');
      await command(terminal, 'remove n2');
      await confirm(terminal, 'remove n2');
      await terminal.waitForText(verified, waitMs);
      await terminal.waitForText('Healthy: 3 of 3 voters', waitMs);
      t.deepEqual((await cluster.api.request('members.list', {})).removed, ['n2']);
      await cluster.waitUntil((statuses) => statuses.get('n2')?.state === 'removed', 'n2 knows that it was removed');

      const { entity } = await cluster.api.request('model.get', { kind: 'service', id: 'billing' });
      t.deepEqual(entity.tags, { zone: 'new', team: 'theirs' }, 'both changes, back from the snapshot');

      await terminal.sendKeys('Escape');
      await terminal.type('q');
      t.is(await terminal.waitForExit(), 0);
      await cluster.stop('n2');
    },
  );

  test.serial('the console reports its lock, a killed leader, a failed check and a lost nats-server', async (t) => {
    const terminal = await consoleOn(cluster, '--read-only');
    await terminal.waitForText('Healthy: 3 of 3 voters', waitMs);
    await terminal.waitForText('locked', waitMs);
    await command(terminal, 'remove n3');
    await terminal.waitForText('the console is locked', waitMs);
    await command(terminal, 'unlock');
    await terminal.waitForText('Unlocked', waitMs);

    const leader = await cluster.leader();
    await cluster.kill(leader);
    const degraded = await terminal.waitForText(/DEGRADED: 2 of 3 voters, leader n\d, survives no failure/u, waitMs);
    t.notRegex(degraded, new RegExp(`leader ${leader}`, 'u'));
    await terminal.waitForText(`${leader} (voter) has been silent`, waitMs);

    // Removing one of the two running members would lose the quorum, so it is refused before the confirmation.
    const [other = ''] = await cluster.followers();
    await command(terminal, `remove ${other}`);
    const refused = await terminal.waitForText('A check failed', waitMs);
    t.notRegex(refused, /to confirm in/u);
    await terminal.sendKeys('Escape');

    await cluster.restart(leader);
    await terminal.waitForText('Healthy: 3 of 3 voters', waitMs);
    await cluster.nats.kill();
    await terminal.waitForText('Console disconnected from NATS for', waitMs);
    await cluster.nats.restart();
    await terminal.waitForText('Healthy: 3 of 3 voters', waitMs);
    await terminal.resize(50, 10);
    await terminal.waitForText('Quorate needs a terminal of', waitMs);
    await terminal.resize(80, 24);
    await terminal.waitForText('Healthy: 3 of 3 voters', waitMs);
    await terminal.type('q');
    t.is(await terminal.waitForExit(), 0);
  });
}
