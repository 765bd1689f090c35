/** The remedies after the loss of a site, with real processes. */
import { join } from 'node:path';
import test from 'ava';
import { connectRouter } from '../../../messaging/index.js';
import { newRequestId } from '../../../messaging/wire/identifiers.js';
import { callWorkflow, quorateWith } from '../../support/cli.js';
import { startNatsServer } from '../../support/nats.js';
import { runQuorate, startQuorate } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';

const timeoutMs = 90_000;

async function startSite() {
  const [{ url }, directory] = [await startNatsServer(), temporaryDirectory()];
  const target = ['--nats', url, '--cluster', 'site'];
  const path = (name: string): string => join(directory, name);
  const node = (id: string, folder: string) => [
    'node',
    '--id',
    id,
    '--data-dir',
    path(folder),
    '--http',
    'off',
    ...target,
  ];
  const quorate = quorateWith(target);
  const until = (what: string, holds: () => unknown) => eventually(holds, { what, timeoutMs });
  const succeeds = (...args: string[]) =>
    until(args.join(' '), async () => {
      const { code, stderr } = await quorate(...args);
      if (code !== 0) throw new Error(stderr);
      return true;
    });
  return {
    path,
    node,
    quorate,
    until,
    succeeds,
    start: (id: string, folder: string, ...flags: string[]) => startQuorate([...node(id, folder), ...flags]),
    // An attempt that timed out may have been carried out, so all attempts share a request id.
    create: (name: string) =>
      succeeds('model', 'create', 'service', '--id', name, '--name', name, '--request-id', newRequestId()),
    shows: (text: RegExp) =>
      until(`the status ${text}`, async () => text.test((await quorate('status', '--json')).stdout)),
    confirmed: (word: string, ...args: string[]) =>
      callWorkflow([...args, '--yes', '--i-understand', word, ...target], { timeoutMs }),
    router: () => connectRouter({ cluster: 'site', id: 'edge', servers: [url], dataDirectory: path('edge') }),
  };
}

test('a replaced controller gives up its id, stays out of service alone, and can still save its model', async (t) => {
  t.timeout(4 * timeoutMs);
  const { path, node, quorate, succeeds, start, create, shows } = await startSite();
  const lost = await start('n1', 'old', '--standalone');
  await create('before');
  await succeeds('snapshot', 'save', path('backup'));
  await lost.kill();
  const successor = await start('n1', 'new', '--restore-from', path('backup'));
  await create('after');
  const refused = await runQuorate(node('n1', 'old'));
  t.regex(refused.stdout + refused.stderr, /was replaced/);
  await successor.kill();

  const returned = await start('n1', 'old');
  await shows(/standing-aside/);
  t.is((await quorate('model', 'create', 'service', '--name', 'unseen', '--timeout', '1s')).code, 1);
  await succeeds('snapshot', 'save', path('last'), '--node', 'n1');
  await start('n1', 'new');
  await returned.exited;
  await succeeds('model', 'get', 'service', 'after');
});

test("a standalone controller's remedy brings back routers whose epoch is above that of the backup", async (t) => {
  t.timeout(4 * timeoutMs);
  const { path, until, succeeds, start, create, shows, confirmed, router } = await startSite();
  const lost = await start('n1', 'old', '--standalone');
  await create('before');
  await succeeds('snapshot', 'save', path('backup'));
  await lost.kill();
  const lostToo = await start('n1', 'second', '--restore-from', path('backup'));
  const edge = await router();
  t.teardown(() => edge.close());
  await edge.whenLive(timeoutMs);
  await lostToo.kill();
  await start('n1', 'empty', '--standalone');
  await shows(/routers-not-following.*quorate restore FILE/s);
  t.like(await confirmed('site', 'restore', path('backup')), { code: 0 });
  await create('after');
  await until('the router to follow', () => edge.model.size === 2);
});
