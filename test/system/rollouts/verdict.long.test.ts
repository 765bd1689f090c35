/** The exit code of commands that wait, with a real controller and real agents. Each remedy is followed. */
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import ava from 'ava';
import { connectRouter } from '../../../messaging/index.js';
import { atOnce, productDefaults, quorateOn } from '../../support/cli.js';
import { startCluster } from '../../support/cluster.js';
import { type FinishedProcess, type RunningProcess, startQuorate } from '../../support/process.js';
import { scenario } from '../../support/shared-setup.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';
import { fileOf } from './policy-fleet.js';

const step = scenario(ava.serial);
const timeoutMs = 120_000;
const cluster = await startCluster({ controllers: 1 });
const folder = temporaryDirectory('sites');
const agents = new Map<string, RunningProcess>();
ava.after.always(() => Promise.all([...agents.values()].map((each) => each.stop())).then(() => cluster.end()));

/** Waits by default, and has stages only if the flags ask for them. */
const quorate = quorateOn(cluster, { timeoutMs, env: { ...productDefaults, QUORATE_STAGES: atOnce.QUORATE_STAGES } });
const stages = ['--stages', '@a', '--bake', '1s'];
const at = (name: string): string => path.join(folder, name);
const told = ({ code, stdout, stderr }: FinishedProcess): string => `exit ${code}\n${stdout}${stderr}`;

/** A check fails while the file `ID.refuses` exists, and hangs while `ID.hangs` does. `TYPE.ID.dead` lasts until a reload. */
async function startAgent(id: string, types: readonly string[]): Promise<void> {
  await agents.get(id)?.stop();
  const check = `while [ -e ${at(`${id}.hangs`)} ]; do sleep 0.1; done; [ ! -e ${at(`${id}.refuses`)} ]`;
  const ruleFor = (type: string) => {
    const dead = at(`${type}.${id}.dead`);
    const commands = { check, reload: `rm -f ${dead}`, health: `[ ! -e ${dead} ]` };
    return { file: at(`${id}.${type}`), field: 'text', ...commands, healthInterval: '1s', probation: '1s' };
  };
  const apply = Object.fromEntries(types.map((type) => [type, ruleFor(type)]));
  writeFileSync(at(`${id}.yaml`), JSON.stringify({ router: { apply } }));
  const words = ['router', '--config', at(`${id}.yaml`), '--data-dir', at(id), '--id', id];
  const agent = await startQuorate([...words, '--cluster', cluster.name, '--nats', cluster.natsUrl]);
  agents.set(id, agent);
  await eventually(
    async () => {
      const { routers } = await cluster.api.request('routers.list', {});
      const view = routers.find((each) => each.id === id);
      return view?.online && view.applied?.position != null && view.applied.configTypes?.length === types.length;
    },
    { what: `the agent ${id}`, timeoutMs, show: () => agent.logs() },
  );
}

const configOf = (name: string, text: string, type = name): string =>
  `{kind: config, name: ${name}, spec: {type: ${type}, data: {text: ${text}}}}`;
const apply = (name: string, text: string, ...flags: string[]) =>
  quorate('apply', ...flags, '-f', fileOf(configOf(name, text)));
const fleet = fileOf(
  ...['web', 'dns'].map((name) => `{kind: configType, name: ${name}, spec: {schema: {}}}`),
  configOf('web', 'one'),
  configOf('dns', 'one'),
  ...['a', 'b'].map((id) => `{kind: router, id: ${id}, name: ${id}, spec: {configs: [web, dns]}}`),
);

step('a first set-up succeeds, and says that nobody has confirmed it', async (t) => {
  for (const run of ['first', 'second'])
    t.regex(told(await quorate('apply', '-f', fleet)), /^exit 0\n[^✔]*nobody has confirmed[^✔]*$/, run);
});

step('an agent without a rule fails every run, until it has one', async (t) => {
  await Promise.all([startAgent('a', ['web', 'dns']), startAgent('b', ['web'])]);
  const noRule = /^exit 1\n.*there is no rule for dns on 1 router \(b\).*change-not-running.*stays in the model/s;
  t.regex(told(await apply('dns', 'two')), noRule);
  t.regex(told(await apply('dns', 'two')), noRule);
  t.regex(told(await quorate('model update config dns --set data.text=two')), noRule);
  const unused = Array.from({ length: 9 }, (_, at) => configOf(`large-${at}`, 'x'.repeat(60_000), 'web'));
  const large = fileOf(configOf('dns', 'large'), ...unused);
  t.regex(
    told(await quorate('apply', '-f', large, ...stages)),
    /^exit 1\n.*rollout is complete, but there is no rule for dns/s,
  );
  t.regex(told(await apply('dns', 'three', ...stages)), /^exit 1\n.*rollout is complete, but there is no rule/s);
  t.regex(told(await quorate('rollout status --watch')), noRule);
  t.regex(told(await apply('web', 'two')), /^exit 0\n.*2 applied.*config dns is not current on b/s);
  t.regex(told(await apply('web', 'two')), /^exit 0\n/);
  await startAgent('b', ['web', 'dns']);
  t.regex(told(await apply('dns', 'three')), /^exit 0\n[^:]*2 applied\n$/);
});

step('an edit by hand fails only the commands about that config, until a retry', async (t) => {
  const edit = async (): Promise<void> => {
    writeFileSync(at('b.dns'), 'edited');
    await eventually(async () => (await quorate('routers configs b')).stdout.includes('by hand'), {
      what: 'the edit to be noticed',
      timeoutMs,
    });
  };
  await edit();
  t.regex(told(await apply('dns', 'three')), /^exit 1\n.*changed by hand on 1 router \(b\).*routers retry b/s);
  t.regex(told(await apply('web', 'three', ...stages)), /^exit 0\n.*✔ The rollout.*dns is not current on b/s);
  t.is((await quorate('routers retry b')).code, 0);
  t.is((await apply('dns', 'three')).code, 0);
  await edit();
  t.regex(told(await apply('dns', 'four')), /^exit 0\n/, 'new data replaces the edit');
});

step('a program that has died since its change fails only the runs about its config, until a retry', async (t) => {
  writeFileSync(at('web.b.dead'), '');
  await eventually(async () => (await quorate('routers configs b')).stdout.includes('unhealthy'), {
    what: 'the fault to be noticed',
    timeoutMs,
  });
  t.regex(told(await apply('web', 'three')), /^exit 1\n.*health check for web fails on 1 router \(b\).*retry b/s);
  t.regex(told(await apply('web', 'three', '--tolerate', '1')), /^exit 0\n.*within the tolerance/s);
  t.regex(told(await apply('dns', 'four')), /^exit 0\n.*the health check fails on b/s);
  t.is((await quorate('routers retry b')).code, 0);
  t.is((await apply('web', 'three')).code, 0);
});

step('a rejection fails every run and every command with that data, unless it is tolerated', async (t) => {
  writeFileSync(at('b.refuses'), '');
  t.regex(told(await apply('web', 'five')), /^exit 1\n.*1 router rejected the change.*routers retry b/s);
  t.regex(told(await apply('web', 'five')), /^exit 1\n.*rejected an earlier change of the config web/s);
  const exported = fileOf((await quorate('export')).stdout);
  t.regex(told(await quorate('import', exported, '--yes')), /^exit 1\n.*rejected an earlier change/s);
  t.regex(told(await apply('dns', 'four')), /^exit 0\n.*web is not current on b/s);
  t.is((await quorate('model update router b --tag floor=2')).code, 0);
  t.is((await quorate('rollout policy set --stages 1 --bake 1s --tolerate 1')).code, 0);
  t.regex(told(await apply('web', 'five')), /^exit 0\n.*within the tolerance, the change does not run on b/s);
  t.regex(told(await apply('web', 'six', ...stages)), /^exit 0\n.*✔ The rollout/s);
  t.is((await quorate('rollout policy clear')).code, 0);
  rmSync(at('b.refuses'));
  t.is((await quorate('routers retry b')).code, 0);
  t.is((await apply('web', 'six')).code, 0);
  t.is(readFileSync(at('b.web'), 'utf8'), 'six');
});

step('routers that the change does not concern neither delay nor fail it', async (t) => {
  const options = { cluster: cluster.name, servers: [cluster.natsUrl], scope: 'whole' } as const;
  const whole = await connectRouter({ ...options, id: 'whole', dataDirectory: temporaryDirectory('whole') });
  t.teardown(() => whole.close());
  await whole.whenLive();
  writeFileSync(at('b.hangs'), '');
  t.is((await apply('dns', 'seven', '--no-wait')).code, 0);
  t.regex(told(await apply('web', 'six')), /^exit 0\n/, 'b is busy with another program');
  t.regex(told(await quorate('model create service --name shop')), /^exit 0\n.*1 received, 2 not concerned/s);
  whole.onApply(() => new Promise(() => {}));
  t.regex(told(await quorate('model update router a --tag floor=1')), /^exit 0\n.*1 applied, 2 not concerned\n$/s);
  const spare = await quorate('apply', '-f', fileOf(configOf('spare', 'one', 'web')));
  t.regex(told(spare), /^exit 0\n[^✔]*nobody has confirmed the change: it concerns no router\n$/);
  t.regex(told(await apply('dns', 'seven', '--wait-timeout', '1s')), /^exit 1\n.*1 router did not confirm/s);
  rmSync(at('b.hangs'));
  t.is((await apply('dns', 'seven')).code, 0);
});

step('a library router without a handler, and an offline router, are named and fail nothing', async (t) => {
  const options = { cluster: cluster.name, servers: [cluster.natsUrl] };
  const library = await connectRouter({ ...options, id: 'library', dataDirectory: temporaryDirectory('library') });
  t.teardown(() => library.close());
  await library.whenLive();
  const unproven = /^exit 0\n[^✔]*no handler reports on the configs of library[^✔]*nobody has confirmed[^✔]*$/;
  t.regex(told(await quorate('model create router --id library --name library --set configs=["spare"]')), unproven);
  library.onConfig('dns', { apply() {} });
  await eventually(async () => (await quorate('routers configs library')).stdout.includes('current'), {
    what: 'the first report',
  });
  t.regex(told(await quorate('model update config spare --set data.text=two')), unproven);
  await agents.get('b')?.stop();
  await eventually(async () => (await quorate('routers configs b')).stdout.includes('offline'), { what: 'b to leave' });
  t.regex(told(await apply('web', 'eight')), /^exit 0\n.*1 applied, 1 offline \(b\)/s);
});
