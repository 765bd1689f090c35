/**
 * The controller is killed with SIGKILL at each step of a migration and of a rollback, while clients write and a router
 * follows. It must restart intact in its old or its new mode, and the operation must finish.
 */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { type ApiClient, createApiClient } from '../../../messaging/clients/api/client.js';
import { openConnection } from '../../../messaging/nats/connection.js';
import { newRequestId } from '../../../messaging/wire/identifiers.js';
import { checkoutRoot } from '../../support/checkout.js';
import { creationsIn, startLoad } from '../../support/load.js';
import { startNatsServer } from '../../support/nats.js';
import { type RunningProcess, startProcess, startQuorate } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';

/**
 * `QUORATE_MIGRATION_STEPS=all` tests every step. By default, only the steps inside the model swap are tested, which
 * the operation's record does not show. `npm run faults workflows` covers the other steps.
 */
const all = process.env['QUORATE_MIGRATION_STEPS'] === 'all';
/** The controller starts in its old mode before the commit, and in its new mode after it. */
const stepsBefore = all ? ['back-up', 'pause-writes', 'last-INDEX', 'copy'] : ['copy'];
const stepsAfter = all
  ? ['commit', 'exchange', 'done', 'resume-writes', 'routers-follow', 'routers-arrived']
  : ['commit', 'exchange'];

const stepFile = path.join(temporaryDirectory('step'), 'step');

/** Starts the controller. It does not kill itself until the test writes a step to `stepFile`. */
function startController(url: string, directory: string): Promise<RunningProcess> {
  writeFileSync(stepFile, '');
  const child = `${checkoutRoot}/dist/test/system/migration/migration-child.js`;
  return startProcess(process.execPath, [child, url, directory, stepFile], { name: 'n1' });
}

/**
 * Retries the request until the operation starts. A controller that has just started may refuse it, because it does not
 * know yet which other controllers exist. All attempts use one request id, so that the operation is not started twice
 * if the controller dies before it answers.
 */
function startUntilItEnds(
  api: ApiClient,
  workflow: 'migrate' | 'rollback',
  controller: RunningProcess,
): { readonly answer: string; stop(): void } {
  const requestId = newRequestId();
  const asked = {
    answer: 'no answer',
    stopped: false,
    stop: () => {
      asked.stopped = true;
    },
  };
  void (async () => {
    while (!asked.stopped && controller.isRunning()) {
      try {
        await api.request('operation.start', { workflow }, { requestId, timeoutMs: 10_000 });
        asked.answer = 'begun';
        return;
      } catch (error) {
        asked.answer = String(error);
        await new Promise((resolve) => setTimeout(resolve, 200));
      }
    }
  })();
  return asked;
}

async function operationEnds(api: ApiClient, workflow: string): Promise<void> {
  await eventually(
    async () => {
      const { operations } = await api.request('operation.list', { limit: 1 });
      const [newest] = operations;
      if (newest?.parameters.workflow !== workflow || newest.finishedAt === null) return false;
      if (newest.state !== 'done') throw new Error(JSON.stringify(newest, null, 1));
      return true;
    },
    { what: `the end of ${workflow}`, timeoutMs: 60_000 },
  );
}

test('a controller killed during a migration or rollback finishes it, and no write is lost or applied twice', async (t) => {
  t.timeout(600_000);
  const { url } = await startNatsServer();
  const connection = await openConnection({ servers: [url], name: 'test' });
  const api = createApiClient({ connection, cluster: 'test', from: 'test', timeoutMs: 60_000 });
  const directory = temporaryDirectory('n1');
  const router = await startQuorate(
    ['router', '--cluster', 'test', '--id', 'r1', '--nats', url, '--data-dir', temporaryDirectory('r1')],
    { name: 'r1' },
  );
  let controller = await startController(url, directory);
  await controller.waitForLog('"how":"begin-standalone"');
  const load = startLoad(api, 1);
  let epoch = 1;
  for (const [place, step] of [...stepsBefore, ...stepsAfter].entries()) {
    for (const workflow of ['migrate', 'rollback'] as const) {
      const last = step.replace('INDEX', workflow === 'migrate' ? 'legacy-index' : 'raft-index');
      writeFileSync(stepFile, last);
      const asked = startUntilItEnds(api, workflow, controller);
      const { signal } = await controller.waitForExit(60_000).catch((error: unknown) => {
        throw new Error(`${workflow} did not come to ${last}; asked for it: ${asked.answer}`, { cause: error });
      });
      asked.stop();
      t.is(signal, 'SIGKILL', `${workflow} came to ${last}`);

      controller = await startController(url, directory);
      await controller.waitForLog('"message":"started"');
      const isBefore = place < stepsBefore.length;
      const how = (workflow === 'migrate') === isBefore ? '"how":"start-standalone"' : '"how":"member"';
      t.true(controller.logs().includes(how), `${workflow} killed at ${last}: ${controller.logs().slice(-600)}`);
      await operationEnds(api, workflow);
      epoch += 1;
      const status = await api.request('status.get', {}, { node: 'n1' });
      t.is(status.state, workflow === 'migrate' ? 'member' : 'standalone');
      t.is(status.position?.timeline.epoch, epoch, `one timeline for each change of mode, after ${last}`);
      await load.progress(5);
    }
  }
  await load.stop();
  t.deepEqual(load.failures, []);
  const held: string[] = [];
  for (let more = true; more;) {
    const page = await api.request('model.list', { kind: 'service', after: held.at(-1), limit: 1_000 });
    held.push(...page.entities.map(({ id }) => id));
    more = page.more;
  }
  const acknowledged = load.acknowledged.map(({ id }) => id);
  t.deepEqual(
    acknowledged.filter((id) => !held.includes(id)),
    [],
    'all that was acknowledged is there',
  );
  const view = await eventually(
    async () => (await api.request('routers.list', {})).routers.find(({ inSync }) => inSync),
    { what: 'the router to be in sync' },
  );
  const created = await creationsIn(router, held.length);
  t.is(new Set(created).size, held.length, 'the router has seen everything');
  t.is(created.length, held.length, 'and applied nothing twice');
  t.is(view.counters['conflicts'], 0);
  t.is(view.counters['badReplies'], 0);
  t.log(`${acknowledged.length} acknowledged writes over ${epoch - 1} changes of mode, each killed once`);
  await controller.stop();
  await router.stop();
});
