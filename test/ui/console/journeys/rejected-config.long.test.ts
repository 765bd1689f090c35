/** In a real terminal, the operator edits a config, a real router rejects it, and the operator undoes the change. */
import test from 'ava';
import { type ApplyHandler, connectRouter } from '../../../../messaging/index.js';
import { findTool } from '../../../support/checkout.js';
import { quorateOn } from '../../../support/cli.js';
import { startCluster } from '../../../support/cluster.js';
import { temporaryDirectory } from '../../../support/temporary-directory.js';
import { eventually } from '../../../support/wait.js';
import { command, confirm, consoleOn, waitMs } from '../operator.js';

const refusesNew: ApplyHandler = ({ entity }) => {
  if (JSON.stringify(entity.spec).includes('"zone":"new"')) throw new Error('the zone is \u001b[2Jfull');
};

(findTool('tmux') === undefined ? test.skip : test)('edit a config, follow it, and undo its rejection', async (t) => {
  t.timeout(180_000);
  const cluster = await startCluster({ controllers: 1 });
  t.teardown(() => cluster.end());
  const { api } = cluster;
  const type = { kind: 'configType', name: 'proxy.v1', spec: { schema: { type: 'object' } } };
  await eventually(() => api.request('model.create', type).catch(() => false), { what: 'the gate for configs' });
  await api.request('model.create', { kind: 'config', name: 'web', spec: { type: 'proxy.v1', data: { zone: 'old' } } });
  for (const [id, handler] of Object.entries({ good: () => {}, bad: refusesNew, mute: undefined })) {
    await api.request('model.create', { kind: 'router', id, name: id, tags: { site: id === 'good' ? 'a' : 'b' } });
    const dataDirectory = temporaryDirectory(id);
    const router = await connectRouter({ cluster: cluster.name, servers: [cluster.natsUrl], id, dataDirectory });
    t.teardown(() => router.close());
    if (handler !== undefined) router.onApply(handler);
    await router.whenLive();
  }
  await api.request('model.create', { kind: 'router', name: 'a-spare' });
  const quorate = async (...words: readonly string[]) => (await quorateOn(cluster)(...words)).stdout;

  const terminal = await consoleOn(cluster);
  t.teardown(() => terminal.kill());
  await terminal.waitForText('3 of 4 online, 3 in sync, 1 missing', waitMs);
  await terminal.sendKeys('5');
  // This happened before the console was started.
  await terminal.waitForText('config web created', waitMs);
  // An earlier change from the same console is a command of its own, which the undo must leave alone.
  await command(terminal, 'model router');
  await terminal.waitForText('▸ a-spare', waitMs);
  await command(terminal, 'delete router a-spare');
  await terminal.waitForText('concerns 1 of 4 routers: a-spare', waitMs);
  await confirm(terminal, 'delete a-spare');
  await terminal.waitForText('router a-spare deleted', waitMs);
  await command(terminal, 'model config');
  await terminal.waitForText(/web +proxy\.v1/u, waitMs);
  await terminal.sendKeys('e');
  t.regex(await terminal.waitForText('Type "update web" to change it', waitMs), /spec\.data\.zone\s+- old\s+\+ new/u);
  await terminal.type('update web');
  await terminal.sendKeys('Enter');
  await terminal.waitForText('Press f to follow', waitMs);
  await terminal.sendKeys('f');
  await terminal.waitForText(/1 applied .* 1 received .* 1 rejected/u, waitMs);
  await terminal.waitForText(
    /bad +✖ rejected +config web: the zone is.*full\n.*mute +○ received.*\n.*good +● applied/u,
    waitMs,
  );
  t.regex(await quorate('status'), /1 router rejects config web \(bad: .*\n.*quorate model undo r\d+@1/u);
  t.regex(await quorate('routers', '--offline'), /\nbad\t.*\trejected\tconfig \S+: the zone is .*full\n$/u);
  t.is(await quorate('routers', '-l', 'site=b', '-o', 'name'), 'bad\nmute\n');
  t.regex(await quorate('routers', '-l', 'site=a', '-L', 'site'), /\tSITE\ngood\t.*\ta\n$/u);
  t.true((await quorate('status', '--json')).includes('change-rejected'));

  await terminal.sendKeys('7');
  await terminal.waitForText(/1 router rejects config web .* press m then \d/u, waitMs);
  await command(terminal, 'undo');
  await terminal.waitForText(`Type "undo ${cluster.name}" to undo it`, waitMs);
  await terminal.type(`undo ${cluster.name}`);
  await terminal.sendKeys('Enter');
  await terminal.waitForText(/Undone in cluster .*: updated 1 config\./u, waitMs);
  await terminal.sendKeys('f');
  await terminal.waitForText(/2 applied .* 1 received/u, waitMs);
  await eventually(async () => !(await quorate('status')).includes('rejects'), { what: 'the rejection to end' });

  const strict = { type: 'object', properties: { zone: { enum: ['old'] } } };
  await api.request('model.create', { kind: 'configType', name: 'strict.v1', spec: { schema: strict } });
  await api.request('model.create', {
    kind: 'config',
    name: 'a-fixed',
    spec: { type: 'strict.v1', data: { zone: 'old' } },
  });
  await command(terminal, 'configs');
  await terminal.waitForText('▸ a-fixed', waitMs);
  await terminal.sendKeys('e');
  await terminal.waitForText(/this cannot be saved[\s\S]*zone[\s\S]*Press e to open the editor/u, waitMs);

  await terminal.sendKeys('q', 'H');
  await terminal.waitForText(/● n1 .* ● up +127\.0\.0\.1:\d+ +[\d.]+ [MGT]iB/u, waitMs);
  await terminal.sendKeys('L');
  await terminal.waitForText('level info, newest first, following', waitMs);
  await api.request('log.level', { level: 'warn' }, { node: 'n1', requestId: 'seen-live' });
  await terminal.waitForText('seen-live', waitMs);
  await terminal.sendKeys('K');
  await terminal.waitForText('No key is registered', waitMs);
});
