/** Compiles the code of docs/guides/router-tutorial.md against the package's declarations, and runs it. */
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { connectRouter } from '../../../messaging/index.js';
import { startCluster } from '../../../messaging/testing/index.js';
import { checkoutRoot, toolPath } from '../../support/checkout.js';
import { runProcess, startProcess } from '../../support/process.js';
import { once } from '../../support/shared-setup.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';

process.env['NATS_SERVER'] = toolPath('nats-server');

const page = readFileSync(path.join(checkoutRoot, 'docs/guides/router-tutorial.md'), 'utf8');
const blocks = [...page.matchAll(/```ts\n(.*?)```/gs)].map(([, code = '']) => code);
const flags = /^npx tsc (.*) router\.ts$/m.exec(page)?.[1]?.split(' ') ?? [];

/** Uses of the types that must compile, or must not. */
const types = `
import { connectRouter, type Entity, isKnownEntity, type KnownEntity, type ModelView, type RouterClient, typedModel } from 'quorate';
declare const router: RouterClient;
declare const other: Entity;
// Released programs.
const mock: ModelView = { get: (kind, id) => (kind === id ? other : undefined), list: () => [other], kinds: () => [], size: 1, position: null };
let found = router.model.get('service', 'web');
found = other;
router.model.list('router').includes(other);
router.model.get('router', 'edge')?.spec['cost'] as string;
found.spec['anything'];
let replaced: RouterClient = await connectRouter({ cluster: 'c', id: 'r', servers: [], dataDirectory: '.' });
replaced = router;
// Typed programs.
const model = typedModel(mock);
const cost: number | undefined = model.get('router', 'edge')?.spec.cost;
const untyped: readonly Entity[] = [...model.list('policy'), ...model.list('future')];
const known: KnownEntity[] = untyped.filter(isKnownEntity);
model.get('config', 'web')?.spec['anything'];
if (isKnownEntity(other) && other.kind === 'policy') other.spec.type satisfies 'Dial' | 'Bind';
// @ts-expect-error
model.list('router')[0].spec.cost satisfies string;
// @ts-expect-error
model.list('service')[0].spec.cost satisfies number;
`;

const compiled = once(async () => {
  const directory = temporaryDirectory('tutorial');
  mkdirSync(path.join(directory, 'node_modules'));
  symlinkSync(checkoutRoot, path.join(directory, 'node_modules/quorate'));
  symlinkSync(path.join(checkoutRoot, 'node_modules/@types'), path.join(directory, 'node_modules/@types'));
  writeFileSync(path.join(directory, 'package.json'), '{ "type": "module" }');
  const files = { 'router.ts': blocks.slice(0, 3).join('\n'), 'failover.ts': blocks[3] ?? '', 'types.ts': types };
  for (const [name, code] of Object.entries(files)) writeFileSync(path.join(directory, name), code);
  const tsc = path.join(checkoutRoot, 'node_modules/.bin/tsc');
  return {
    directory,
    result: await runProcess(tsc, [...flags, ...Object.keys(files)], { name: 'tsc', cwd: directory }),
  };
});

test.serial('the tutorial, typed programs and released uses of the model compile', async (t) => {
  t.is(blocks.length, 4);
  t.true(flags.includes('--strict'));
  t.like((await compiled()).result, { stdout: '', code: 0 });
});

test.serial(
  'the router of the tutorial prints the model and its changes, and serves after a restart in an outage',
  async (t) => {
    const cluster = await startCluster({ controllers: 1, model: [{ kind: 'service', name: 'web' }] });
    t.teardown(() => cluster.close());
    // The test's cluster has other addresses, and needs no credentials.
    const file = path.join((await compiled()).directory, 'router.js');
    const options = JSON.stringify(cluster.routerOptions('edge-1'));
    writeFileSync(
      file,
      readFileSync(file, 'utf8').replace(/connectRouter\(\{.*?log:/s, `connectRouter({ ...${options}, log:`),
    );
    t.notRegex(readFileSync(file, 'utf8'), /10\.0\.0/);
    const program = await startProcess(process.execPath, [file], { name: 'router' });
    const prints = (text: string) => eventually(() => program.stdout().includes(text), { what: text });
    await prints('created web');
    await cluster.api.request('model.create', { kind: 'service', name: 'db', spec: { roleAttributes: ['a', 'b'] } });
    await prints('created db: a b');
    t.like(await program.stop(), { code: 0 });

    await cluster.stopNats();
    const restarted = await startProcess(process.execPath, [file], { name: 'router' });
    await restarted.waitForLog('service db uses smartrouting');
    await restarted.waitForLog('no NATS server answers');
    await cluster.startNats();
    await cluster.api.request('model.create', { kind: 'service', name: 'later' });
    await restarted.waitForLog('created later');
    t.like(await restarted.stop(), { code: 0 });
  },
);

test.serial('the test of the tutorial passes', async (t) => {
  t.timeout(120_000);
  const file = path.join((await compiled()).directory, 'failover.js');
  const env = { ...process.env };
  t.like(await runProcess(process.execPath, [file], { name: 'failover', env, timeoutMs: 110_000 }), {
    stderr: '',
    code: 0,
  });
});

test.serial('`refusal` says why a router is refused, and `await using` closes the router', async (t) => {
  const model = [{ kind: 'router', id: 'off', name: 'off', spec: { disabled: true } }];
  const cluster = await startCluster({ controllers: 1, model });
  t.teardown(() => cluster.close());
  await using router = await connectRouter(cluster.routerOptions('off'));
  t.like(await eventually(() => router.refusal, { what: 'the refusal' }), { code: 'hello-refused', isDisabled: true });

  const accepted = await connectRouter(cluster.routerOptions('on'));
  {
    await using held = accepted;
    await held.whenLive();
    t.is(held.refusal, null);
  }
  await t.throwsAsync(accepted.whenLive(), { code: 'stopping' });
});
