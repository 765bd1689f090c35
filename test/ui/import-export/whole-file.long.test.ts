/** A file is validated as a whole before anything is written, and its text values stay text. Uses a real controller. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { callQuorate } from '../../support/cli.js';
import { startCluster, type TestCluster } from '../../support/cluster.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';

let cluster: TestCluster;

test.before(async () => {
  cluster = await startCluster({ controllers: 1 });
  await run('model create service --id held --name held');
});

/** Runs the words of `line`; the word FILE stands for a file with `content`. */
function run(line: string, content = '', name = 'file') {
  const file = path.join(temporaryDirectory('given'), name);
  writeFileSync(file, content);
  const env = { QUORATE_NATS: cluster.natsUrl, QUORATE_CLUSTER: cluster.name };
  return callQuorate(
    line.split(' ').map((word) => (word === 'FILE' ? file : word)),
    { env, timeoutMs: 30_000 },
  );
}

async function modelHash(): Promise<string> {
  return JSON.parse((await run('export')).stdout).entitiesSha256;
}

const ziti = (lists: object): string =>
  JSON.stringify({
    identities: [],
    edgeRouters: [],
    services: [],
    servicePolicies: [],
    edgeRouterPolicies: [],
    serviceEdgeRouterPolicies: [],
    ...lists,
  });

test.serial('an invalid row stops an import before its first write, and the dry run says the same', async (t) => {
  const before = await modelHash();
  for (const [row, cause] of [
    ['router,b,70000,,,', /line 3: router: cost: /],
    ['router,b,,,,a/b', /line 3: router: roleAttributes/],
    ['policy,p,,dial,,', /line 3: policy: type: /],
    ['policy,p,,Dial,@absent,', /line 3: it refers to the service with the id absent/],
    [`service,${'x'.repeat(300)},,,,`, /line 3: .*256/],
  ] as const)
    for (const how of ['--dry-run', '--yes']) {
      const { code, stderr } = await run(
        `import FILE ${how}`,
        `kind,name,cost,type,serviceRoles,roleAttributes\nrouter,a,5,,,\n${row}`,
      );
      t.is(code, 1, row);
      t.regex(stderr, cause);
    }
  t.is(await modelHash(), before);
});

test.serial(
  'a mistake in the last document stops `model create` and `model update` before their first write',
  async (t) => {
    const before = await modelHash();
    const create = 'kind: service\nname: first\n---\n';
    const update = 'kind: service\nid: held\ntags: { a: b }\n---\n';
    for (const [verb, text, cause] of [
      ['create', `${create}kind: router\nname: r\nspec: { cots: 5 }`, /:4: router: cots: .*\(invalid-entity\)/],
      ['create', `${create}kind: service\nname: first`, /:4: .*\(name-taken\)/],
      ['create', `${create}kind: service\nname: other\nid: held`, /:4: .*\(already-exists\)/],
      [
        'create',
        `${create}kind: policy\nname: p\nspec: { type: Dial, serviceRoles: ["@x"] }`,
        /:4: .*\(reference-missing\)/,
      ],
      ['update', `${update}kind: service\nid: absent`, /:5: .*\(not-found\)/],
      ['update', `${update}kind: service\nid: held\nversion: 1`, /:5: .*\(version-mismatch\)/],
      ['update', `${update}kind: service\nid: held\nspec: { terminatorStrategy: best }`, /:5: .*\(invalid-entity\)/],
    ] as const)
      for (const flag of ['', ' --request-id never-used']) {
        const { code, stderr } = await run(`model ${verb} -f FILE${flag}`, text);
        t.is(code, 1, text);
        t.regex(stderr, cause);
      }
    t.is(await modelHash(), before);
    const valid =
      'kind: service\nname: s\nid: s\n---\nkind: policy\nname: p\nspec: { type: Dial, serviceRoles: ["@s", "@held"] }';
    for (const attempt of ['first', 'repeated'])
      t.is((await run('model create -f FILE --request-id whole-file', valid)).code, 0, attempt);
  },
);

test.serial('30,000 tags are refused without a long wait, in YAML and in a table', async (t) => {
  const keys = Array.from({ length: 30_000 }, (_, at) => `t${at}`);
  const yaml = `kind: service\nname: big\ntags:\n${keys.map((key) => `  ${key}: x\n`).join('')}`;
  t.regex((await run('model create -f FILE', yaml)).stderr, /more than 64 tags/);
  const table = `name,${keys.map((key) => `tag.${key}`)}\nbig,${keys.map(() => 'x')}`;
  t.regex((await run('import FILE --kind service --dry-run', table)).stderr, /line 2: .*more than 64 tags/);
});

test.serial('JSON in one line and YAML with a list in brackets are not taken for a table', async (t) => {
  const schema = { required: ['port', 'name', 'type', 'host'] };
  const json = JSON.stringify({ services: [{ name: 'z' }], configTypes: [{ name: 't', schema }] });
  const yaml = 'configTypes:\n  - name: t\n    required: [port, name, type, host]\nservices:\n  - name: z\n';
  for (const text of [json, yaml])
    t.like(JSON.parse((await run('import FILE --dry-run --json', text)).stdout), { create: { service: 1 } });
});

test.serial('escape sequences, line breaks and bidi marks of a file do not reach the terminal', async (t) => {
  const file = ziti({ services: [{ name: '\u001b[31mRED\u0007\nFAKE' }, { name: 'a\u202eb' }], '\u009b2J': [] });
  for (const line of [
    'import FILE --dry-run',
    'import FILE --yes',
    'model get service a\u202eb',
    'model list service --json',
    'export',
  ]) {
    const { code, stdout, stderr } = await run(line, file);
    t.is(code, 0, stderr);
    t.notRegex((stdout + stderr).replaceAll('\n', ''), /[\p{Cc}\p{Cf}]/u, line);
    t.notRegex(stdout + stderr, /^FAKE/m, line);
  }
});

test.serial('policies of a file with posture checks need a confirmation that names the loss', async (t) => {
  const policy = { name: 'guarded', type: 'Dial', semantic: 'AnyOf', identityRoles: ['#all'], postureCheckRoles: [] };
  const file = ziti({ servicePolicies: [policy], postureChecks: [{ name: 'mfa' }] });
  t.regex((await run('import FILE --dry-run', file)).stdout, /may grant more access than before/);
  const misnamed = await run('import FILE --yes --i-understand wrong --dry-run', file);
  t.is(misnamed.code, 1);
  t.regex(misnamed.stderr, /the name to confirm is without-posture-checks, not wrong/);
  const refused = await run('import FILE --yes', file);
  t.is(refused.code, 1);
  t.regex(refused.stderr, /lose their posture checks.*\n.*--yes --i-understand without-posture-checks/);
  t.is((await run('model get policy guarded')).code, 1);
  t.is((await run('import FILE --yes --i-understand without-posture-checks', file)).code, 0);
  t.is((await run('model get policy guarded')).code, 0);
  const later = ziti({ ...JSON.parse(file), identities: [{ name: 'bob' }] });
  t.regex((await run('import FILE --yes', later)).stderr, /lose their posture checks/, 'the policy applies to bob too');
});

test.serial('a printed command works for a name that begins with a hyphen', async (t) => {
  const type = { kind: 'configType', name: '-t', spec: { schema: { type: 'object', required: ['p'] } } };
  const created = await run('apply -f FILE --yes', JSON.stringify(type), 'fleet.json');
  t.is(created.code, 0, created.stderr);
  const config = { kind: 'config', name: 'empty', spec: { type: '-t', data: {} } };
  const { stderr } = await run('apply -f FILE --yes', JSON.stringify(config), 'fleet.json');
  const [, printed = stderr] = /quorate (model get .*)/.exec(stderr) ?? [];
  t.regex((await run(printed)).stdout, /name: -t/, printed);
});

test.serial('the printed undo names the cluster as the command did, and works as it is printed', async (t) => {
  const folder = temporaryDirectory('undo');
  const [config, file] = [path.join(folder, 'other one.yaml'), path.join(folder, 'service.yaml')];
  writeFileSync(config, `nats: ${cluster.natsUrl}\n`);
  writeFileSync(file, 'kind: service\nname: taken-back\n');
  const flags = ['--config', config, '--cluster', cluster.name];
  const apply = ['apply', '-f', file, '--yes', '--timeout', '30s', '--config', config];
  const { stdout } = await callQuorate(apply, { env: { QUORATE_CLUSTER: cluster.name } });
  const [, position = '', printed] = /Undo it with: quorate model undo (\S+)(.*)/.exec(stdout) ?? [];
  t.is(printed, ` --config '${config}' --cluster ${cluster.name}`);
  const undone = await callQuorate(['model', 'undo', position, '--yes', ...flags]);
  t.true(undone.stdout.endsWith(`${printed}\n`), undone.stdout + undone.stderr);
});
