/** The quorum is lost, and the best copy is on a controller that is not a working member. The first advice is followed. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { quorateOn } from '../../support/cli.js';
import { startCluster } from '../../support/cluster.js';
import { untilHealth } from '../../support/health.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';

const timeoutMs = 90_000;

async function begin(t: ExecutionContext) {
  t.timeout(4 * timeoutMs);
  const cluster = await startCluster({ timing: 'shipped' });
  t.teardown(() => cluster.end());
  const quorate = quorateOn(cluster, { timeoutMs });
  const file = join(temporaryDirectory('saved'), 'last.snapshot');
  return {
    cluster,
    quorate,
    write: (id: string) => cluster.api.request('model.create', { kind: 'service', id, name: id }, { timeoutMs }),
    /** Runs the commands of the first reason, once they begin with those of `expected`. */
    async follow(expected: readonly string[], survivor: string) {
      const commandsOf = (remedy = '') => [...remedy.matchAll(/`quorate ([^`]+)`/g)].map(([, line]) => line);
      await untilHealth(cluster, 'the advice', ({ reasons }) =>
        `${commandsOf(reasons[0]?.remedy)}`.startsWith(`${expected}`),
      );
      for (const line of expected) {
        const words = line.split(' ').map((word) => (word === 'FILE' ? file : word));
        const understood = { recover: survivor, restore: cluster.name }[words[0] ?? ''];
        const { code, stdout, stderr } = await quorate(
          ...words,
          ...(understood ? ['--yes', '--i-understand', understood] : []),
        );
        t.is(code, 0, stdout + stderr);
      }
      return (await cluster.modelOf(survivor)).map(({ id }) => id);
    },
  };
}

test('the writes that only a leader without its directory holds are saved before a stale voter is recovered', async (t) => {
  const { cluster, quorate, write, follow } = await begin(t);
  await write('a');
  await cluster.agrees();
  const leader = await cluster.leader();
  const [stale = '', dead = ''] = await cluster.followers();
  await cluster.stop(stale);
  await write('b');
  await cluster.kill(dead);
  rmSync(cluster.node(leader).dataDirectory, { recursive: true });
  await cluster.waitUntil((all) => all.get(leader)?.state === 'damaged', 'the loss to be noticed', timeoutMs);
  await cluster.restart(stale);
  await cluster.waitUntil((all) => all.get(stale)?.raft?.leader === null, `${stale} to be heard`, timeoutMs);

  const { code, stdout, stderr } = await quorate('recover', '--dry-run');
  t.not(code, 0);
  t.regex(stdout, new RegExp(`${stale}\tvoter\t1\t[^\t]+\t[1-9]`));
  t.regex(stderr, /better-survivor/);
  await t.throwsAsync(cluster.api.request('recovery.begin', { leaveBehind: [] }, { node: stale, timeoutMs }), {
    code: 'better-survivor',
  });
  const advice = [`snapshot save FILE --node ${leader}`, `recover ${stale} --leave-behind ${leader}`, 'restore FILE'];
  t.deepEqual(await follow(advice, stale), ['a', 'b']);
});

test('with only a removed member and a blank controller, the first advice recovers the removed one', async (t) => {
  const { cluster, write, follow } = await begin(t);
  await write('a');
  await cluster.agrees();
  await cluster.remove('n3');
  await cluster.startBlank('n4');
  await Promise.all(['n1', 'n2'].map((id) => cluster.kill(id)));
  t.deepEqual(await follow(['recover n3 --from-removed'], 'n3'), ['a']);
});
