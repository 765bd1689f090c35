/** Stages on real agents whose rules have no `health`. */

import { randomUUID } from 'node:crypto';
import test, { type ExecutionContext } from 'ava';
import { eventually } from '../../../messaging/testing/wait.js';
import { startCluster, type TestCluster } from '../../support/cluster.js';
import { fileOf } from '../rollouts/policy-fleet.js';
import { startSites } from './support/signalled-sites.js';
import { checkUncheckedRules } from './support/unchecked-rules.js';

async function start(t: ExecutionContext) {
  t.timeout(300_000);
  const cluster = await startCluster({ controllers: 1 });
  t.teardown(() => cluster.end());
  const sites = await startSites(cluster);
  t.teardown(sites.stop);
  return { cluster, sites };
}

/** Starts a rollout as a program would, with `shop-1` as its canary. */
async function startRollout({ api }: TestCluster, text: string) {
  const id = randomUUID();
  const { version } = (await api.request('model.get', { kind: 'config', id: 'app' })).entity;
  const write = { stage: 2, type: 'updated', kind: 'config', id: 'app', version, shared: true } as const;
  const writes = [{ ...write, patch: { spec: { data: { text } } } }];
  const plan = { stages: [['shop-1'], ['shop-2', 'shop-3']], writes };
  const drive = { timeoutMs: 60_000, detach: true };
  await api.request('rollout.start', { id, title: text, input: text, bakeMs: 500, plan });
  await api.request('rollout.advance', { id, stage: 1, drive });
}

test.serial('a change that only such rules could test is refused, and each remedy works', async (t) => {
  await checkUncheckedRules(t, (await start(t)).sites);
});

test.serial('such a rule does not vouch for the data with which other routers are enabled', async (t) => {
  const { sites } = await start(t);
  const update = (isDisabled: boolean) => {
    const routers = ['shop-2', 'shop-3'].map(
      (name) => `{kind: router, name: ${name}, spec: {disabled: ${isDisabled}}}`,
    );
    return sites.quorate('model', 'update', '-f', fileOf(...routers), ...(isDisabled ? ['--stages', 'none'] : []));
  };
  t.like(await update(true), { code: 0 });
  t.like(await sites.quorate('model', 'update', 'config', 'app', '--set', 'data.text=new'), { code: 0 });
  t.regex((await update(false)).stderr, /enables shop-2, shop-3.*rule for app\.v1 \(on shop-1\) has no `health`/s);
  t.like(await sites.quorate('model', 'update', 'config', 'app', '--tag', 'allow-unchecked=true'), { code: 0 });
  t.like(await update(false), { code: 0 });
});

test.serial('the leader holds a program to the same rule, also under a policy', async (t) => {
  const { cluster, sites } = await start(t);
  await t.throwsAsync(startRollout(cluster, 'refused'), { code: 'check-failed', message: /rule for app\.v1/ });
  t.deepEqual(sites.loading('refused'), []);

  await sites.restart('shop-3', 'true');
  await sites.settled(1);
  await startRollout(cluster, 'joined');
  const { early } = await eventually(
    async () => {
      const { rollout } = await cluster.api.request('rollout.get', {});
      return rollout?.state === 'completed' && rollout;
    },
    { what: 'the end of the rollout', timeoutMs: 60_000 },
  );
  t.like(early, [{ stage: 1, routers: ['shop-3'] }]);

  await sites.restart('shop-3');
  await sites.settled(0);
  t.is((await sites.quorate('rollout', 'policy', 'set', '--stages', '1,100%', '--bake', '1s')).code, 0);
  t.regex((await sites.apply('policy', {})).stderr.replaceAll(/\s+/g, ' '), /`--stages none --i-understand \S+`/);
  t.is((await sites.apply('policy', {}, '--stages', 'none', '--i-understand', cluster.name)).code, 0);
  t.deepEqual(sites.loading('policy'), sites.ids);
});
