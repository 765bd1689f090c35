/**
 * The Python router, which is written from docs/guides/routers.md with only the standard library, must hold the same model as
 * the controllers. promises-counted.long.test.ts also tests it with a killed leader and a restore.
 */

import { execFileSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { addPacked } from '../../../console/contents/known.js';
import { upload } from '../../../console/contents/upload.js';
import { rootsIn } from '../../../messaging/contents/references.js';
import { openConnection } from '../../../messaging/nats/connection.js';
import { rolloutText } from '../../../messaging/rules/rollout/reports.js';
import { createWhenReady } from '../../../messaging/testing/create-entities.js';
import { byCodeUnit } from '../../../messaging/wire/model/entity-hash.js';
import { subjectsOf } from '../../../messaging/wire/subjects.js';
import { checkoutRoot } from '../../support/checkout.js';
import { startCluster } from '../../support/cluster.js';
import { seededRandom } from '../../support/random.js';
import { link, randomText, storeTree } from '../../support/trees.js';
import { eventually, patiently } from '../../support/wait.js';
import { hasPython, startPythonRouter } from './support/python.js';

(hasPython ? test : test.skip)(
  'the Python router stays in sync through a pause, a migration and a lost connection',
  async (t) => {
    t.timeout(180_000);
    const cluster = await startCluster({ timing: 'shipped', standalone: true });
    const create = (id: string) =>
      cluster.api.request('model.create', {
        kind: 'service',
        id,
        name: `Türöffner "${id}" 東 \\`,
        tags: { site: 'Zürich' },
      });
    await create('before');
    const router = await startPythonRouter(cluster);
    const holdsTheSame = async (what: string): Promise<void> => {
      await router.holdsTheModel();
      t.pass(what);
    };
    await holdsTheSame('what was there');
    await create('event');
    await holdsTheSame('what came as an event');
    router.process.pause();
    for (let number = 0; number < 20; number += 1) await create(`paused-${number}`);
    router.process.resume();
    await holdsTheSame('what came while it hung');
    // The migration verifies the hash that each router reports of its model.
    const { startedAt, finishedAt } = await cluster.run({ workflow: 'migrate' });
    t.log(`migrated in ${(finishedAt ?? 0) - startedAt} ms`);
    await create('migrated');
    await holdsTheSame('the new history');

    // Numbers and keys that json.dumps writes or sorts differently from RFC 8785.
    const unusual = { numbers: [0.00001, 1e-6, 1.5e-7, -2e-10, 5e-324, 1e15 + 0.5, 2 ** 53 - 1], '😀': 1, ﬁ: null };
    const spec = (listen: number) => ({ type: 'proxy.v1', data: { listen, unusual } });
    await createWhenReady(cluster.api, { kind: 'configType', name: 'proxy.v1', spec: { schema: { type: 'object' } } });
    await cluster.api.request('model.create', { kind: 'config', name: 'proxy', spec: spec(8080) });
    await cluster.api.request('model.create', { kind: 'router', id: 'snake', name: 's', spec: { configs: ['proxy'] } });
    await holdsTheSame('a config');
    const outcomeOf = async (listen: number): Promise<string> => {
      const patch = { spec: spec(listen) };
      const { position } = await cluster.api.request('model.update', { kind: 'config', id: 'proxy', patch });
      const reported = async () => {
        const rollout = await cluster.api.request('routers.rollout', { position });
        return rollout.counts.pending === 0 && rolloutText(rollout);
      };
      return eventually(reported, { what: 'its report' });
    };
    t.is(await outcomeOf(80), '1 rejected (snake: port 80 is privileged)');
    t.is(await outcomeOf(8443), '1 applied');

    await cluster.nats.restart();
    await create('restarted');
    await holdsTheSame('what came after the connection was gone');
    const view = await eventually(
      async () =>
        (await cluster.api.request('routers.list', {})).routers.find(({ id, inSync }) => id === 'snake' && inSync),
      { what: 'the controllers to see it in sync' },
    );
    t.is(view.position?.indexType, 'raft');

    // A message of an unknown version and an invalid alert are each refused with the matching error.
    const subjects = subjectsOf(cluster.name);
    const other = await openConnection({
      servers: [cluster.natsUrl],
      name: 'other',
      inbox: subjects.inbox('router', 'other'),
    });
    const codeOf = async (verb: 'sync' | 'alert', body: object): Promise<unknown> => {
      const answer = await other.request(
        subjects.routerRequest('other', verb),
        JSON.stringify({ router: 'other', ...body }),
        patiently,
      );
      return (answer.json() as { readonly error?: { readonly code: string } }).error?.code;
    };
    const alert = { v: 1, id: '12345678', code: 'x', severity: 'info', message: '', details: [] };
    t.is(await codeOf('sync', { v: 99, want: { what: 'model', cursor: null } }), 'unsupported-version');
    t.is(await codeOf('alert', { ...alert, v: 99 }), 'unsupported-version');
    t.is(await codeOf('alert', { ...alert, id: '12345', severity: 'fatal' }), 'invalid-request');
    t.is(await codeOf('alert', alert), undefined);
    await other.close();

    await router.process.stop();
    await eventually(
      async () => !(await cluster.api.request('routers.list', {})).routers.some(({ online }) => online),
      {
        what: 'its goodbye to be heard',
      },
    );

    await create('missed');
    const returned = await startPythonRouter(cluster, router.directory);
    await returned.holdsTheModel();
    await returned.process.stop();
    await cluster.end();

    const { process: inOutage } = await startPythonRouter(cluster, router.directory);
    await inOutage.waitForLog('Connection refused');
    t.is(inOutage.stdout().split('\n')[0], returned.process.stdout().split('\n').at(-2), 'the saved model comes first');
    await inOutage.stop();
  },
);

(hasPython ? test : test.skip)(
  'the Python router applies a difference atomically, and treats positions of an earlier timeline as reached',
  (t) => {
    const program = `
import argparse, router
at = lambda epoch: {"timeline": {"id": f"t{epoch}", "epoch": epoch}, "indexType": "raft", "index": 1}
snake = router.Router(argparse.Namespace(cluster="test", id="snake", data_dir="no-such-folder"))
snake.held, snake.configure = at(1), lambda key: print(len(snake.model))
snake.show = snake.fetch_changes = lambda: None
created = [{"type": "created", "entity": {"kind": "service", "id": id, "version": 1}} for id in "ab"]
snake.take_difference({"position": at(3), "changes": created})
print(snake.reached(at(2)))`;
    const output = execFileSync('python3', ['-B', '-c', program], { cwd: path.join(checkoutRoot, 'deploy') });
    t.is(output.toString(), '2\n2\ncontinued with 2 changes\nTrue\n');
  },
);

(hasPython ? test : test.skip)(
  'the Python router fetches a stored folder, and keeps only the blocks that it uses',
  async (t) => {
    t.timeout(180_000);
    const cluster = await startCluster({ controllers: 1 });
    t.teardown(() => cluster.end());
    const router = await startPythonRouter(cluster);
    await createWhenReady(cluster.api, { kind: 'configType', name: 'proxy.v1', spec: { schema: {} } });
    await cluster.api.request('model.create', {
      kind: 'config',
      name: 'proxy',
      spec: { type: 'proxy.v1', data: { listen: 8080 } },
    });
    await cluster.api.request('model.create', { kind: 'router', id: 'snake', name: 's', spec: { configs: ['proxy'] } });
    const large = randomText(seededRandom(1), 700_000);
    for (const small of ['one', 'two']) {
      const packed = new Map<string, Uint8Array>();
      const files = storeTree({ large, small, on: link('small') }, packed);
      for (const block of packed.values()) addPacked(block);
      await upload(cluster.api, rootsIn(files));
      const patch = { spec: { data: { listen: 8080, files } } };
      const { position } = await cluster.api.request('model.update', { kind: 'config', id: 'proxy', patch });
      await eventually(
        async () => rolloutText(await cluster.api.request('routers.rollout', { position })) === '1 applied',
        { what: 'its report' },
      );
      t.deepEqual(
        readdirSync(path.join(router.directory, 'blocks')).sort(byCodeUnit),
        [...packed.keys()].sort(byCodeUnit),
      );
      const program = `import router; print({k: len(v.get("bytes", "")) for k, v in router.Contents("${router.directory}/blocks").read("${rootsIn(files)}").items()})`;
      const sizes = execFileSync('python3', ['-B', '-c', program], { cwd: path.join(checkoutRoot, 'deploy') });
      t.is(sizes.toString(), "{'large': 700000, 'on': 0, 'small': 3}\n");
    }
    await router.process.stop();
  },
);
