/** No command prints a secret of the data or of a site, except those that read the model exactly. A real controller and agent. */
import { generateKeyPairSync, randomBytes } from 'node:crypto';
import { chmodSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import test, { type ExecutionContext } from 'ava';
import * as fc from 'fast-check';
import { quorateOn } from '../../support/cli.js';
import { startCluster } from '../../support/cluster.js';
import { runQuorate, startQuorate } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { drawn } from '../../support/texts.js';
import { fileOf } from '../rollouts/policy-fleet.js';

const type = '{kind: configType, name: app.v1, spec: {schema: {}}}';
const configOf = (data: unknown, tags = {}): string =>
  JSON.stringify({ kind: 'config', id: 'app', name: 'app', tags, spec: { type: 'app.v1', data } });
const newKey = () => generateKeyPairSync('ed25519').privateKey;

async function start(t: ExecutionContext) {
  t.timeout(240_000);
  const cluster = await startCluster({ controllers: 1 });
  t.teardown(() => cluster.end());
  const cwd = temporaryDirectory('site');
  const at = (name: string): string => path.join(cwd, name);
  const quorate = quorateOn(cluster);
  const router = '{kind: router, name: shop, spec: {configs: [app]}}';
  const apply = (data: unknown, tags = {}) => quorate(`apply -f ${fileOf(type, configOf(data, tags), router)} --wait`);
  async function startAgent(rule: object): Promise<void> {
    const rules = { 'app.v1': { reload: 'true', health: 'true', healthDelay: '0s', probation: '1s', ...rule } };
    const settings = {
      cluster: cluster.name,
      nats: cluster.natsUrl,
      router: { id: 'shop', dataDir: 'data', apply: rules },
    };
    writeFileSync(at('quorate.yaml'), JSON.stringify(settings));
    const agent = await startQuorate(['router'], { cwd });
    t.teardown(() => agent.stop());
    await agent.waitForLog('and reloaded', 60_000);
  }
  return { cwd, at, quorate, apply, startAgent };
}

test.serial('plans and the history show that a secret has changed, and `model get` and exports have it', async (t) => {
  const { cwd, at, quorate, apply, startAgent } = await start(t);
  const secrets: string[] = [];
  const dataWith = (port: number) => {
    const [password, token, key] = [
      randomBytes(9).toString('hex'),
      randomBytes(9).toString('hex'),
      randomBytes(32).toString('base64'),
    ];
    secrets.push(password, token, key);
    return { password, text: `port ${port}\nAPI_TOKEN=${token}\nPrivateKey = ${key}\n` };
  };
  const tags = { 'allow-private-keys': 'true' };
  await apply(dataWith(1), tags);
  await startAgent({ file: 'app.conf', field: 'text', mode: '0644' });
  writeFileSync(at('app.conf'), dataWith(0).text);
  const dryRuns = [
    await runQuorate(['router', '--dry-run'], { cwd }),
    await runQuorate(['router', '--dry-run', '--json'], { cwd }),
  ];
  for (const { stdout } of dryRuns) t.regex(stdout, /\+API_TOKEN=\[secret 2\]/);
  await quorate(`model update -f ${fileOf(configOf(dataWith(3), tags))} --request-id first-edit --wait`);
  await quorate(`snapshot save ${at('first.snapshot')}`);
  const file = fileOf(configOf(dataWith(2), tags));
  t.regex(
    (await quorate(`diff -f ${file}`)).stdout,
    /-API_TOKEN=\[secret \d\]\n.*\n.*\+port 2\n.*\+API_TOKEN=\[secret \d\]/,
  );
  const outputs = [...dryRuns];
  for (const line of [
    `diff -f ${file}`,
    `apply -f ${file} --dry-run`,
    `apply -f ${file}`,
    'model history',
    'model history config app',
    'model diff config app',
    'model undo first-edit --dry-run --overwrite',
    `restore ${at('first.snapshot')} --list --dry-run`,
    'rollout status',
  ])
    outputs.push(await quorate(`${line} --json`), await quorate(line));
  outputs.push(await quorate('model list config -o wide'));
  for (const { stdout, stderr } of outputs) {
    t.notRegex(stderr, /\(usage\)/);
    t.deepEqual(
      secrets.filter((secret) => (stdout + stderr).includes(secret)),
      [],
      stdout + stderr,
    );
  }
  for (const line of ['model get config app', 'export']) {
    const { stdout } = await quorate(line);
    t.true(
      secrets.slice(-3).every((secret) => stdout.includes(secret)),
      line,
    );
  }
});

test.serial(
  'a new private key is refused with its plan, unless it has the tag or comes back from an export',
  async (t) => {
    const { at, quorate, apply } = await start(t);
    const key = newKey().export({ type: 'pkcs8', format: 'pem' });
    await apply({ text: 'none' });
    const refusal = /private key into the config app.*Encrypted values.*allow-private-keys/s;
    const file = fileOf(configOf({ key }));
    for (const line of [`apply -f ${file} --dry-run`, `diff -f ${file}`]) {
      const { code, stdout, stderr } = await quorate(line);
      t.is(code, 1);
      t.regex(stdout, /\+\[private key \w+\]/);
      t.regex(stderr, refusal);
    }
    const table = fileOf(`name,tags.note\nshop-2,PrivateKey = ${randomBytes(32).toString('base64')}\n`);
    for (const kind of ['router', 'service'])
      t.regex(
        (await quorate(`import ${table} --kind ${kind} --yes`)).stderr,
        new RegExp(`key into the ${kind} shop-2`),
      );
    t.like(await apply({ key }, { 'allow-private-keys': 'true' }), { code: 0 });
    t.like(await apply({ key, text: 'the tag is gone, but the config holds this key' }), { code: 0 });
    await quorate(`export --file ${at('export.json')}`);
    await quorate('model delete router shop --yes');
    await quorate('model delete config app --yes');
    t.like(await quorate(`import ${at('export.json')} --yes`), { code: 0 });
    t.regex((await quorate('model get config app')).stdout, /BEGIN PRIVATE KEY/);
  },
);

test.serial('a new file with a private key is private, unless its rule names a mode', async (t) => {
  const { at, apply, startAgent } = await start(t);
  const key = newKey();
  const [pem, der] = [key.export({ type: 'pkcs8', format: 'pem' }), key.export({ type: 'pkcs8', format: 'der' })];
  writeFileSync(at('source.der'), der);
  await apply({ pem, text: 'public', folder: { 'in.pem': pem } }, { 'allow-private-keys': 'true' });
  const files = {
    'key.pem': { field: 'pem' },
    'key.der': { render: 'cat source.der' },
    'named.pem': { field: 'pem', mode: '0640' },
    'plain.conf': { field: 'text' },
  };
  await startAgent({ files, folder: 'folder', field: 'folder' });
  const modes = [...Object.keys(files), 'folder/in.pem'].map((name) => statSync(at(name)).mode & 0o777);
  t.deepEqual(modes, [0o600, 0o600, 0o640, 0o644, 0o600]);
});

test.serial('a reason names the typing error, and no text that only a private file has', async (t) => {
  const { at, apply, startAgent } = await start(t);
  mkdirSync(at('etc'));
  const setSecret = (secret: string, mode = 0o600): void => {
    for (const name of ['password', 'etc/included.conf']) writeFileSync(at(name), secret, { mode: 0o600 });
    // The folder of the test is private, so it protects a file with any mode.
    for (const name of ['password', 'etc/included.conf']) chmodSync(at(name), mode);
  };
  setSecret('first');
  await apply({ word: 'fine', quote: 'cat' });
  // Each way to quote stands for a program: the whole line, a part of it, a file that it includes, or a traced script.
  const check = `grep -q typo "$QUORATE_FILE" || exit 0; sh -c "$(head -1 "$QUORATE_FILE")" sh "$QUORATE_FILE" >&2; exit 1`;
  const render = `node -p 'const data = JSON.parse(fs.readFileSync(0)); data.quote + "\\n" + data.word + " auth=" + fs.readFileSync("./password")'`;
  await startAgent({ file: 'etc/app.conf', mode: '0600', render: render.replace('node', process.execPath), check });
  const quotes = fc.constantFrom(
    'echo "line 2: \'$(tail -1 "$1")\'"',
    'tail -1 "$1" | cut -c 1-24',
    'echo "typo-X in etc/included.conf: $(cat etc/included.conf)"',
    'set -x; : typo-X "$(cat password)"',
  );
  let round = 0;
  const reasons = fc.asyncProperty(
    quotes,
    fc.stringMatching(/^[A-Za-z\d]{3}[\w!#%+,./:=@^~-]{6,20}[A-Za-z\d]{3}$/),
    fc.constantFrom(0o600, 0o644),
    async (quote, secret, mode) => {
      setSecret(secret, mode);
      const word = `typo-${++round}`;
      const { code, stdout, stderr } = await apply({ word, quote: quote.replace('typo-X', word) });
      const [, reason = ''] = /check failed \(exit code 1\): (.*)/.exec(stdout + stderr) ?? [];
      t.is(code, 1);
      t.true(reason.includes(word) && reason.includes('[hidden]'), stdout + stderr);
      const pieces = Array.from(secret.slice(4), (_, from) => secret.slice(from, from + 5));
      t.deepEqual(
        pieces.filter((piece) => reason.includes(piece)),
        [],
        reason,
      );
    },
  );
  await fc.assert(reasons, drawn(16));
  t.regex(readFileSync(at('etc/app.conf'), 'utf8'), /fine auth=first/);
});
