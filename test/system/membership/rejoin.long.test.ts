/** A blank directory joins under the id of a removed member, and the old directory comes back. Real processes. */
import { cpSync, rmSync } from 'node:fs';
import test from 'ava';
import { startCluster, type TestCluster } from '../../support/cluster.js';
import { quorateMain, type RunningProcess, startProcess } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';

const patienceMs = 60_000;

async function write(cluster: TestCluster, id: string): Promise<void> {
  await cluster.api.request('model.create', { kind: 'service', id, name: id, spec: {} });
}

/** Moves the directory of a stopped controller away, and returns its new place. */
function takeDirectory(cluster: TestCluster, id: string): string {
  const { dataDirectory } = cluster.node(id);
  const old = temporaryDirectory(`old-${id}`);
  cpSync(dataDirectory, old, { recursive: true });
  rmSync(dataDirectory, { recursive: true });
  return old;
}

async function restartBlank(cluster: TestCluster, id: string): Promise<void> {
  await cluster.restart(id);
  await cluster.waitUntil((all) => all.get(id)?.state === 'blank', `${id} to be blank`, patienceMs);
}

function startOld(cluster: TestCluster, id: string, directory: string): Promise<RunningProcess> {
  const where = ['--cluster', cluster.name, '--id', id, '--nats', cluster.natsUrl, '--data-dir', directory];
  return startProcess(process.execPath, [quorateMain, 'node', ...where], { name: `old ${id}` });
}

async function endsAsTakenOver(old: RunningProcess): Promise<boolean> {
  await eventually(() => !old.isRunning(), { what: 'the old directory to end', timeoutMs: patienceMs });
  return /another controller has since joined as/.test(old.logs());
}

async function isNeededVoter(cluster: TestCluster, id: string, other: string): Promise<void> {
  if ((await cluster.leader()) !== id) await cluster.transfer(id);
  await cluster.kill(other);
  await write(cluster, `without-${other}`);
  await cluster.restart(other);
  await cluster.agrees(patienceMs);
}

test.serial('after a removal an operator joins the id again, and the old directory does no harm', async (t) => {
  t.timeout(240_000);
  const cluster = await startCluster({ timing: 'shipped' });
  t.teardown(() => cluster.end());
  await write(cluster, 'before');
  await cluster.kill('n3');
  await cluster.leader();
  await eventually(() => cluster.remove('n3').catch(() => false), { what: 'the removal', timeoutMs: patienceMs });
  const oldDirectory = takeDirectory(cluster, 'n3');
  await restartBlank(cluster, 'n3');
  await cluster.join('n3');
  await cluster.agrees();
  t.is(cluster.statuses().get('n3')?.generation, 1);

  // While the new member runs, the old directory does not start.
  t.true(await endsAsTakenOver(await startOld(cluster, 'n3', oldDirectory)));

  // While the new member is down, the old directory starts, and learns of its removal.
  await cluster.stop('n3');
  const old = await startOld(cluster, 'n3', oldDirectory);
  t.teardown(() => old.kill());
  await eventually(() => /removed from the cluster/.test(old.logs()), { what: 'it to learn', timeoutMs: patienceMs });
  await write(cluster, 'meanwhile');

  // The new member starts anyway, and the old process exits.
  await cluster.restart('n3');
  t.true(await endsAsTakenOver(old));
  await cluster.agrees(patienceMs);
  await isNeededVoter(cluster, 'n3', 'n1');
  t.notRegex(cluster.node('n3').logs(), /id-in-use|past-lost/);

  // A member that loses its directory is called back, and keeps its generation.
  await cluster.kill('n3');
  takeDirectory(cluster, 'n3');
  await cluster.restart('n3');
  await cluster.waitUntil((all) => all.get('n3')?.state === 'member', 'n3 to be called back', patienceMs);
  await cluster.agrees(patienceMs);
  t.is(cluster.statuses().get('n3')?.generation, 1);
  t.is((await cluster.modelOf('n3')).length, 3);
});

test.serial('after a recovery the lost ids can be joined again, and a process on an old directory exits', async (t) => {
  t.timeout(240_000);
  const cluster = await startCluster({ timing: 'shipped' });
  t.teardown(() => cluster.end());
  await write(cluster, 'before');
  await cluster.agrees();
  await Promise.all(['n2', 'n3'].map((id) => cluster.kill(id)));
  await cluster.waitUntil((all) => all.get('n1')?.raft?.leader === null, 'n1 to hear no leader', patienceMs);
  await cluster.api.request('recovery.begin', {}, { node: 'n1', timeoutMs: patienceMs });
  await cluster.leader(patienceMs);
  takeDirectory(cluster, 'n2');
  const oldDirectory = takeDirectory(cluster, 'n3');
  await Promise.all(['n2', 'n3'].map((id) => restartBlank(cluster, id)));
  for (const id of ['n2', 'n3']) await cluster.join(id);
  await cluster.agrees();

  // A paused member does not answer, so the old directory starts beside it.
  cluster.pause('n3');
  const old = await startOld(cluster, 'n3', oldDirectory);
  t.teardown(() => old.kill());
  await eventually(() => /left behind/.test(old.logs()), { what: 'it to be left behind', timeoutMs: patienceMs });
  cluster.resume('n3');
  t.true(await endsAsTakenOver(old));
  await cluster.agrees(patienceMs);
  await isNeededVoter(cluster, 'n3', 'n1');
  t.deepEqual(cluster.statuses().get('n3')?.raft?.configuration.voters, ['n1', 'n2', 'n3']);
  t.notRegex(cluster.node('n3').logs(), /id-in-use|past-lost/);
});
