/** A controller without other voters starts on a copy of its directory, and commands read a copy on a read-only disk. */
import { cpSync, globSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { openReadOnly, withDatabase } from '../../../node/storage/database.js';
import { StateRows } from '../../../node/storage/log/state-rows.js';
import { callQuorate, callWorkflow, quorateOn } from '../../support/cli.js';
import { startCluster } from '../../support/cluster.js';
import { quorateMain, runProcess } from '../../support/process.js';
import { ownMounts } from '../../support/small-disk.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';

async function killedAfterWrites(standalone: boolean) {
  const cluster = await startCluster({ controllers: 1, standalone });
  const directory = cluster.node('n1').dataDirectory;
  await cluster.restart('n1');
  await cluster.api.request('model.create', { kind: 'service', name: 'late' }, { timeoutMs: 60_000 });
  const { position } = await cluster.api.request('status.get', {}, { node: 'n1' });
  const notes = () =>
    withDatabase(openReadOnly(join(directory, 'raft.db')), (database) => new StateRows(database).get('notes'));
  if (standalone) await eventually(() => notes()?.synced?.index === position?.index, { what: 'the note of the write' });
  await cluster.kill('n1');
  return { cluster, directory };
}

for (const [standalone, missing, end] of [
  [false, [], null],
  [true, [], null],
  [false, ['model.db-wal'], null],
  [false, ['*-wal'], 'restore'],
  [false, ['write-mark.*'], null],
  [false, ['*-wal', 'write-mark.*'], 'acknowledgement'],
  [true, ['*-wal'], 'acknowledgement'],
  [true, ['model.db-wal'], 'restore'],
] as const)
  test.serial(
    `the copy of a ${standalone ? 'standalone controller' : 'sole voter'} without [${missing}] has ${end ? `an alarm until the ${end}` : 'no alarm'}`,
    async (t) => {
      t.timeout(180_000);
      const { cluster, directory } = await killedAfterWrites(standalone);
      t.teardown(() => cluster.end());
      const original = `${directory}.original`;
      renameSync(directory, original);
      cpSync(original, directory, { recursive: true });
      for (const name of globSync([...missing], { cwd: directory })) rmSync(join(directory, name));
      const quorate = quorateOn(cluster, { call: callWorkflow });
      const reportsLoss = async (): Promise<readonly boolean[]> => {
        await cluster.stop('n1');
        const doctor = await callQuorate(['doctor', '--data-dir', directory]);
        await cluster.restart('n1');
        await cluster.api.request('model.list', { kind: 'service' }, { timeoutMs: 60_000 });
        return [
          /has lost writes/.test(doctor.stdout),
          /may have lost acknowledged/.test((await quorate('status')).stdout),
        ];
      };
      for (const start of ['first', 'second']) t.deepEqual(await reportsLoss(), [end !== null, end !== null], start);
      if (end === null) return;
      const file = `${original}.snapshot`;
      await callQuorate(['snapshot', 'save', file, '--data-dir', original]);
      const { code, stderr } = await (end === 'restore'
        ? quorate('restore', file, '--yes', '--i-understand', cluster.name)
        : quorate('verify', '--acknowledge'));
      t.is(code, 0, stderr);
      t.deepEqual(await reportsLoss(), [false, false]);
      t.is((await cluster.modelOf('n1')).length, end === 'restore' ? 1 : 0);
    },
  );

const namespace = ownMounts();
(namespace === undefined ? test.serial.skip : test.serial)(
  'commands that only read a directory work on a read-only disk',
  async (t) => {
    const { cluster, directory } = await killedAfterWrites(false);
    t.teardown(() => cluster.end());
    const mounted = [
      ...(namespace ?? []),
      'sh',
      '-c',
      'mount --bind -o ro "$0" "$0" && exec "$@" --data-dir "$0"',
      directory,
    ];
    for (const state of ['killed', 'stopped']) {
      for (const [line, expected] of [
        ['doctor', /^(?!.*remount).*last copy.*is undamaged/s],
        ['recover --dry-run', /Nothing was changed/],
        ['reset --dry-run', /is the only voter/],
        [`snapshot save ${join(temporaryDirectory('saved'), 'file')}`, /✔/],
      ] as const) {
        const { code, stdout, stderr } = await runProcess(
          'unshare',
          [...mounted, process.execPath, quorateMain, ...line.split(' ')],
          { timeoutMs: 60_000 },
        );
        t.is(code, 0, `${state}, ${line}: ${stderr}`);
        t.regex(stdout + stderr, expected);
      }
      await cluster.restart('n1');
      await cluster.stop('n1');
    }
  },
);
