/** `quorate recover` over NATS, on a directory, and when two survivors of one cluster were recovered separately. */
import path from 'node:path';
import test, { type ExecutionContext } from 'ava';
import Database from 'better-sqlite3';
import type { QuorateEvent } from '../../../messaging/wire/schemas/events.js';
import { type Operation, type OperationView, operationSchema } from '../../../messaging/wire/schemas/operations.js';
import { callQuorate, quorateOn } from '../../support/cli.js';
import { startCluster, type TestCluster } from '../../support/cluster.js';
import { quorateMain } from '../../support/process.js';
import { once, scenario } from '../../support/shared-setup.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { findTool, startTerminal } from '../../support/tmux.js';
import { eventually } from '../../support/wait.js';
import { bytesOf, copyOf, writeEntities } from './directories.js';

const withTerminal = findTool('tmux') === undefined ? test.serial.skip : test.serial;

let cluster: TestCluster;
const step = scenario();

/** Kills n1 and n2, and returns a copy of the directory that n2 left. */
const loseQuorum = once(async () => {
  await Promise.all([cluster.kill('n1'), cluster.kill('n2')]);
  return copyOf(cluster.node('n2').dataDirectory);
});

test.before(async () => {
  cluster = await startCluster({ timing: 'shipped' });
  await writeEntities(cluster, 10);
  await cluster.agrees();
});

const recover = async (...args: readonly string[]) => {
  const { code, stdout, stderr } = await quorateOn(cluster, { timeoutMs: 90_000 })('recover', ...args, '--json');
  return {
    code,
    told: stdout === '' ? undefined : JSON.parse(stdout),
    error: stderr === '' ? undefined : JSON.parse(stderr).error,
  };
};

/** Reads the operation records from the directory of a stopped controller. */
function recordsIn(directory: string): readonly Operation[] {
  const database = new Database(path.join(directory, 'model.db'), { readonly: true });
  try {
    const rows = database.prepare("SELECT value FROM records WHERE bucket = 'operation'").pluck().all();
    return rows.map((row) => operationSchema.parse(JSON.parse(String(row)).operation));
  } finally {
    database.close();
  }
}

/** The record names the operator, the origin, the time, the action and each answer. */
function assertRecord(
  t: ExecutionContext,
  record: OperationView | undefined,
  parameters: Partial<OperationView['parameters']>,
) {
  t.like(record?.parameters, parameters);
  t.regex(record?.requestedBy ?? '', /./);
  t.regex(record?.origin ?? '', /@/);
  t.true((record?.startedAt ?? 0) > Date.now() - 3_600_000);
  t.deepEqual(
    record?.findings.map(({ check }) => check),
    ['quorum-is-lost', 'is-a-voter', 'holds-the-newest', 'others-promise', 'acknowledged-kept'],
  );
  t.deepEqual(
    record?.steps.map(({ step, state }) => [step, state]),
    [
      ['back-up', 'done'],
      ['apply-log', 'done'],
      ['begin-timeline', 'done'],
    ],
  );
}

test.serial('recover is refused while the cluster has a quorum', async (t) => {
  const { code, error } = await recover('--dry-run');
  t.is(code, 1);
  t.is(error.code, 'quorum-present');
});

step("recover shows the survivor's log and the possible loss, and recovers only after confirmation", async (t) => {
  t.timeout(240_000);
  await loseQuorum();
  await cluster.waitUntil((all) => all.get('n3')?.raft?.leader === null, 'n3 to hear no leader', 60_000);
  const { code, told } = await recover('--dry-run');
  t.is(code, 0);
  t.like(told, { node: 'n3', recovered: false, missing: ['n1', 'n2'], position: null });
  t.like(told.survivors[0], { node: 'n3', membership: 'voter' });
  t.true(told.survivors[0].lastIndex > 10);
  t.regex(told.mayBeLost[0], /only on n1 and n2 are lost/);
  t.is((await recover('--yes')).error.code, 'not-confirmed');
  t.is((await recover('--yes', '--i-understand', 'n1')).error.code, 'not-confirmed');
  t.is((await recover()).error.code, 'not-confirmed');
  t.is((await recover('n1', '--yes', '--i-understand', 'n1')).error.code, 'not-found');
  t.is(cluster.statuses().get('n3')?.position?.timeline.epoch, 1);

  const done = await recover('--yes', '--i-understand', 'n3');
  t.is(done.code, 0);
  t.like(done.told, { node: 'n3', recovered: true, removed: ['n1', 'n2'] });
  t.is(done.told.position.timeline.epoch, 1_001);
  const [record] = (await cluster.api.request('operation.list', {})).operations;
  assertRecord(t, record, { workflow: 'recover', node: 'n3' });
  t.is(record?.state, 'done');
  t.deepEqual(record?.before, { voters: 3, healthyVoters: 1, quorum: 2, failuresSurvived: 0 });
  t.like(record?.findings.at(-1), { check: 'acknowledged-kept', outcome: 'warn' });
  t.deepEqual(
    record?.verifications.map(({ step, state }) => [step, state]),
    [['leads-alone', 'done']],
  );
  const shown = await callQuorate(['operations', '--nats', cluster.natsUrl, '--cluster', cluster.name]);
  t.regex(shown.stdout, /Continue with n3 alone/);
  // A recovery cannot be resumed, even after a failed verification.
  const again = await t.throwsAsync(cluster.api.request('operation.resume', { id: record?.id ?? '' }));
  t.like(again, { code: 'not-resumable' });
  await writeEntities(cluster, 3, 'after');
  t.is((await recover('--dry-run')).error.code, 'quorum-present');
});

step(
  'recover works offline on a directory, and two separately recovered survivors both raise timeline-conflict',
  async (t) => {
    t.timeout(240_000);
    const n2 = cluster.node('n2').dataDirectory;
    const before = bytesOf(n2, (path) => path.endsWith('-shm'));
    const dry = await recover('--data-dir', n2, '--dry-run');
    t.like(dry.told, { node: 'n2', recovered: false, missing: ['n1', 'n3'] });
    t.deepEqual(
      bytesOf(n2, (path) => path.endsWith('-shm')),
      before,
    );
    t.is((await recover('--data-dir', cluster.node('n3').dataDirectory, '--dry-run')).error.code, 'data-dir-locked');
    const done = await recover('--data-dir', n2, '--yes', '--i-understand', 'n2');
    t.is(done.code, 0);
    t.like(done.told, { node: 'n2', recovered: true, removed: ['n1', 'n3'] });
    const [record] = recordsIn(n2).filter(({ parameters }) => parameters.workflow === 'recover');
    assertRecord(t, record, { workflow: 'recover', node: 'n2' });
    t.is(record?.state, 'running', 'when it leads it says whether it does so alone');
    t.like(record?.findings[0], { check: 'quorum-is-lost', outcome: 'warn' });

    const events: QuorateEvent[] = [];
    const stop = cluster.api.watchEvents((event) => events.push(event), 'cluster.timeline.conflict');
    await cluster.connection.flush();
    await cluster.restart('n2');
    const alarmed = (id: string): boolean =>
      cluster
        .statuses()
        .get(id)
        ?.alarms.some((alarm) => alarm.code === 'timeline-conflict') ?? false;
    await cluster.waitUntil(() => alarmed('n2') && alarmed('n3'), 'both to raise the alarm', 60_000);
    await eventually(() => events.length > 0, { what: 'the event', timeoutMs: 60_000 });
    stop();
    t.is(cluster.statuses().get('n3')?.raft?.role, 'leader');
    // Retry, because the status leaves out a controller that takes over half a second, and then shows only one history.
    const stdout = await eventually(
      async () => {
        const asked = await callQuorate(['status', '--nats', cluster.natsUrl, '--cluster', 'test', '--json'], {
          timeoutMs: 60_000,
        });
        return asked.code === 1 && asked.stdout;
      },
      { what: 'the status to tell of both', timeoutMs: 60_000 },
    );
    const { health } = JSON.parse(stdout);
    t.true(
      health.reasons.some((reason: { sentence: string }) => reason.sentence.includes('two histories')),
      stdout,
    );

    // The operator chooses n3 and resets n2, which clears the alarm.
    await cluster.stop('n2');
    t.is(
      (await callQuorate(['reset', '--data-dir', n2, '--yes', '--i-understand', 'n2'], { timeoutMs: 60_000 })).code,
      0,
    );
    await cluster.restart('n2');
    await cluster.waitUntil(
      (all) => all.get('n2')?.state === 'blank' && !alarmed('n3'),
      'the alarm to be taken back',
      60_000,
    );
  },
);

step(
  'recover refuses a directory that was left behind, has no model or does not exist, each with a remedy',
  async (t) => {
    t.timeout(120_000);
    await cluster.restart('n1');
    await cluster.waitUntil((all) => all.get('n1')?.state === 'removed', 'n1 to know that it is removed', 60_000);
    await cluster.stop('n1');
    const { error } = await recover('--data-dir', cluster.node('n1').dataDirectory, '--dry-run');
    t.is(error.code, 'removed');
    t.regex(error.message, /A recovery left n1 behind/);
    t.regex(error.remedy, /^If `quorate status` shows a leader.*Otherwise, keep the directory/);
    t.regex(error.remedy, /make it blank with `quorate reset --data-dir .+`, and join it again/);
    const { error: noModel } = await recover('--data-dir', temporaryDirectory(), '--dry-run');
    t.is(noModel.code, 'ambiguous-state');
    t.regex(noModel.message, /contains no model to recover/);
    t.regex(noModel.remedy, /^Recover on a surviving member\./);
    const { error: missing } = await recover('--data-dir', '/does/not/exist', '--dry-run');
    t.is(missing.code, 'invalid-config');
    t.is(missing.remedy, 'Name the data directory of a controller with --data-dir.');
  },
);

withTerminal('on a terminal, recover asks for the id to be typed, and any other answer changes nothing', async (t) => {
  t.timeout(120_000);
  const directory = copyOf(await loseQuorum());
  const start = () =>
    startTerminal([process.execPath, quorateMain, 'recover', '--data-dir', directory], { columns: 150 });
  const wrong = await start();
  await wrong.waitForText('Type "recover n2" to continue with n2 alone');
  await wrong.type('n2');
  await wrong.sendKeys('Enter');
  t.is(await wrong.waitForExit(), 1);
  await wrong.kill();
  t.is((await recover('--data-dir', directory, '--dry-run')).told.position, null);
  const right = await start();
  await right.waitForText('Type "recover n2" to continue with n2 alone');
  await right.type('recover n2');
  await right.sendKeys('Enter');
  t.is(await right.waitForExit(), 0);
  await right.kill();
  t.is((await recover('--data-dir', directory, '--dry-run')).told.survivors[0].timeline.epoch, 1_001);
});
