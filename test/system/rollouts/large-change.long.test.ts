/** A change whose plan is too large for one log entry, and the record that it leaves. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { connectRouter } from '../../../messaging/index.js';
import { startQuorate } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';
import { fileOf, startPolicyFleet } from './policy-fleet.js';

const { cluster, quorate, override, leader, lastChange, end } = await startPolicyFleet(1);
const ids = Array.from({ length: 21 }, (_, at) => `s${at + 10}`);
const running = new Map<string, unknown>();
const faulty = { rejects: '', ill: '' };
const routers = await Promise.all(
  ids.map(async (id) => {
    const router = await connectRouter({
      cluster: cluster.name,
      servers: [cluster.natsUrl],
      id,
      scope: 'own',
      dataDirectory: temporaryDirectory(id),
    });
    router.onConfig('site.v1', {
      apply(data) {
        if (faulty.rejects === id && data?.['version'] === 2) throw new Error('bad certificate');
        running.set(id, data?.['version']);
      },
      health: () => faulty.ill !== id,
      healthIntervalMs: 200,
      probationMs: 0,
    });
    return router;
  }),
);
test.after.always(() => Promise.all(routers.map((each) => each.close())).then(end));

const apply = (version: number): string =>
  `apply -f ${fileOf(
    '{kind: configType, name: site.v1, spec: {schema: {}}}',
    ...ids.flatMap((id) => [
      `{kind: config, name: ${id}, spec: {type: site.v1, data: {version: ${version}, text: ${'x'.repeat(55_000)}}}}`,
      `{kind: router, id: ${id}, name: ${id}, spec: {configs: [${id}]}}`,
    ]),
  )}`;
const versions = (): string => ids.map((id) => running.get(id)).join('');
async function succeed(line: string): Promise<string> {
  const { code, stdout, stderr } = await quorate(line);
  if (code !== 0) throw new Error(`${line}: ${stdout}${stderr}`);
  return stdout + stderr;
}

test.serial('a large change has one canary, one result and one undo', async (t) => {
  await eventually(async () => (await leader()).rolloutPolicy === null, { what: 'the feature rollout-policy' });
  await Promise.all(routers.map((each) => each.whenLive()));
  await succeed(`${apply(1)} --wait`);
  await succeed('rollout policy set --stages 1,100% --bake 200ms');
  const line = `${apply(2)} --stages @s10,100%`;
  t.regex(await succeed(`${line} --dry-run`), /2 stages \(1 \+ 20 routers\)/);

  faulty.rejects = 's20';
  t.regex((await quorate(line)).stderr, /rollout-failed/);
  t.is(versions(), '1'.repeat(21));
  faulty.rejects = '';
  await succeed(`${apply(2)} --stages @s20,100% --until-stage 1`);
  await succeed('rollout resume');
  t.is(versions(), '2'.repeat(21));

  await succeed(`model undo ${await lastChange()} --yes`);
  t.is(versions(), '1'.repeat(21));
});

test.serial('an interrupted undo continues with the same command', async (t) => {
  await succeed(apply(2));
  const line = `model undo ${await lastChange()} --yes --stages 1,100% --bake 1s`;
  const first = await startQuorate([...line.split(' '), '--nats', cluster.natsUrl, '--cluster', cluster.name]);
  await first.waitForLog(/stage 1 of/, 90_000);
  await first.kill();
  await succeed(line);
  t.is(versions(), '1'.repeat(21));
});

test.serial('the events show changes of health and of the policy', async (t) => {
  const recorded = (pattern: RegExp) =>
    eventually(async () => pattern.test(await succeed('events --since 1h --kind router,operation --no-follow')), {
      what: `${pattern}`,
    });
  faulty.ill = 's11';
  await recorded(/s11 is unhealthy/);
  t.regex(await succeed('routers'), /s11.*unhealthy: .*\(for /);
  faulty.ill = '';
  await recorded(/s11 is healthy again/);
  await succeed('rollout policy clear --yes');
  await recorded(/cleared the rollout policy/);
});

test.serial('after a restore, the record names the backup that has its earlier part', async (t) => {
  const [restored = '', saved = ''] = ['a', 'b'].map((name) => join(temporaryDirectory('record'), name));
  await succeed(`snapshot save ${restored}`);
  await succeed('model create service --name late');
  t.notRegex(await succeed('model history --since 1h'), /not listed/);
  await succeed(`restore ${restored} --yes ${override}`);
  const [backup] = /before-restore-\S+\.snapshot/.exec(await succeed('model history')) ?? ['none'];
  for (const since of ['90d', '90d --json', '0'])
    t.true((await succeed(`events --since ${since} --kind model --no-follow`)).includes(backup), since);
  for (const format of ['', ' --json', ' -o yaml'])
    t.false((await succeed(`events --since 90d --kind model --no-follow --quiet${format}`)).includes(backup), format);
  await succeed(`snapshot save ${saved} --name ${backup}`);
  const bytes = readFileSync(saved);
  t.regex(await succeed(`model history --since 1h --from ${saved}`), /service late/);
  t.notRegex(await succeed(`model history --since 2099-01-01 --from ${saved}`), /service late/);
  t.true(readFileSync(saved).equals(bytes));
});

test.serial('large shared configs change in one rollout', async (t) => {
  const names = ['one', 'two', 'three'];
  const commit = (...versions: number[]): string =>
    `apply -f ${fileOf(
      ...names.flatMap((name, at) => [
        `{kind: configType, name: ${name}.v1, spec: {schema: {}}}`,
        `{kind: config, name: ${name}, spec: {type: ${name}.v1, data: {text: x${`${versions[at]}`.repeat(200_000)}}}}`,
      ]),
      ...['s10', 's11'].map((id) => `{kind: router, id: ${id}, name: ${id}, spec: {configs: [${[id, ...names]}]}}`),
    )}`;
  for (const router of routers.slice(0, 2))
    for (const name of names) router.onConfig(`${name}.v1`, { apply() {}, probationMs: 0 });
  await succeed(`${commit(1, 1, 1)} --wait`);
  t.regex(await succeed(`${commit(2, 2, 2)} --stages 1,100% --bake 200ms`), /is complete/);
  await succeed(commit(2, 2, 2).replace('apply', 'diff'));
});
