/** Each setting and argument that names a file to read, with a pipe, a descriptor, a link and a folder. */
import { spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import ava from 'ava';
import { makeAuthority } from '../../../console/auth/certificates/certificate.js';
import { temporaryDirectory } from '../../../messaging/testing/temporary-directory.js';
import { checkoutRoot } from '../../support/checkout.js';
import { startNatsServer } from '../../support/nats.js';
import { startQuorate } from '../../support/process.js';
import { startRegisterWorld } from '../../system/security/register-world.js';

const test = ava.serial;
const { store, urls } = await startRegisterWorld(1);
const plain = await startNatsServer({ config: 'authorization { token: secret }' });
const [cwd, TMPDIR] = [temporaryDirectory('work'), temporaryDirectory('tmp')];
const credsFile = store.credsFile({ role: 'operator', name: 'admin' });
const env = {
  PATH: process.env['PATH'],
  HOME: cwd,
  TMPDIR,
  NODE_DISABLE_COMPILE_CACHE: '1',
  QUORATE_HTTP: 'off',
  QUORATE_CLUSTER: 'demo',
  QUORATE_NATS: urls.join(),
};

/** `q` runs a command, `admin` runs it on the cluster, and `elsewhere` on a server without controllers. */
function shell(script: string) {
  const functions = `q() { $as "${process.execPath}" "${checkoutRoot}/dist/packed/quorate.js" "$@"; }
    admin() { QUORATE_TLS_CA=${store.authorityFile} QUORATE_CREDS_FILE=${credsFile} q "$@"; }
    elsewhere() { QUORATE_TOKEN_FILE=token q "$@" --nats ${plain.url}; }`;
  const { status, stdout, stderr } = spawnSync('bash', ['-c', `${functions}\n${script}`], {
    cwd,
    env,
    encoding: 'utf8',
    timeout: 120_000,
  });
  return { status, said: stdout + stderr };
}

const authority = makeAuthority('test', Date.now());
for (const [name, text] of Object.entries({
  token: 'secret',
  'own.pem': authority.certificate + authority.privateKey,
  'fleet.yaml': 'kind: service\nname: web\n',
  'settings.yaml': 'timeout: 20s\n',
}))
  writeFileSync(join(cwd, name), text);
shell('mkdir folder && admin apply -f fleet.yaml && admin snapshot save backup');

const readers = [
  [credsFile, 'admin model list --creds-file FILE'],
  [store.authorityFile, 'admin check nats --tls-ca FILE'],
  ['own.pem', 'admin model list --tls-cert FILE --tls-key own.pem'],
  ['own.pem', 'admin model list --tls-key FILE --tls-cert own.pem'],
  ['token', 'elsewhere check nats --token-file FILE'],
  ['settings.yaml', 'admin model list --config FILE'],
  ['fleet.yaml', 'admin model update -f FILE'],
  ['backup', 'q snapshot inspect FILE'],
  ['backup', 'q snapshot verify FILE'],
  ['backup', 'q model history --from FILE'],
  ['backup', 'admin diff -f FILE'],
  ['backup', 'admin import FILE --dry-run'],
  ['backup', 'admin restore FILE --dry-run'],
  ['backup', 'elsewhere restore --from FILE --id n1 --data-dir new-$$'],
] as const;

/** Runs a command with a descriptor that it cannot open again, like one of another user. Root gives up its right to do so. */
const closedWays = (file: string, at: (name: string) => string) => {
  const limit = process.getuid?.() === 0 ? "as='setpriv --bounding-set=-dac_override,-dac_read_search';" : '';
  return [
    `${limit} cat ${file} | { chmod 0 /dev/stdin; ${at('/dev/stdin')}; }`,
    `${limit} cp ${file} closed; exec 7<closed; chmod 0 closed; rm closed; ${at('/dev/fd/7')}`,
  ];
};

for (const [file, line] of readers)
  test(`${line} reads any kind of path`, (t) => {
    const at = (name: string): string => line.replace('FILE', name);
    const ways = [
      at(`<(cat ${file})`),
      `cp ${file} gone; exec 7<gone; rm gone; ${at('/dev/fd/7')}`,
      `ln -sf ${file} link; ${at('link')}`,
      `rm -f ended; mkfifo ended; cat ${file} >ended & exec 7<ended; ${file === 'backup' ? '' : 'wait;'} ${at('/dev/fd/7')}`,
      ...(process.platform === 'linux' ? closedWays(file, at) : []),
    ];
    for (const script of file === 'backup' ? [...ways, `cat backup | ${at('-')}`] : ways) {
      const { status, said } = shell(script);
      t.is(status, 0, `${script}: ${said}`);
      t.false(said.includes(TMPDIR), said);
    }
    t.regex(shell(at('folder')).said, /^(?!.*damaged).*(a directory|a folder|the folder)/s);
    t.deepEqual(readdirSync(TMPDIR), []);
  });

test('a cluster begins from a piped snapshot, at the start of a controller or later', async (t) => {
  const start = (cluster: string, ...flags: string[]) =>
    startQuorate(
      [
        'node',
        '--id',
        'n1',
        '--cluster',
        cluster,
        '--data-dir',
        cluster,
        '--nats',
        plain.url,
        '--token-file',
        'token',
        ...flags,
      ],
      { cwd },
    );
  shell('mkfifo fifo; (cat backup >fifo) >/dev/null 2>&1 &');
  for (const node of [await start('first', '--restore-from', 'fifo'), await start('demo')])
    await node.waitForLog(/"started"/, 60_000);
  const { status, said } = shell('cat backup | elsewhere bootstrap --recover-from - --yes --i-understand demo');
  t.is(status, 0, said);
  for (const cluster of ['first', 'demo'])
    t.is(shell(`elsewhere model get service web --cluster ${cluster}`).status, 0);
});

test('a support bundle takes a log from a pipe', (t) => {
  t.regex(shell('admin support-bundle --log <(echo piped line) --output - | zcat').said, /piped line/);
});

test('only the contents of a snapshot are called damaged', (t) => {
  t.regex(shell('head -c 5000 backup | q snapshot inspect -').said, /error: standard input is not a whole/);
  for (const script of ['true | q snapshot inspect -', 'q snapshot inspect missing', 'q snapshot inspect backup/x'])
    t.regex(shell(script).said, /^error: (?!.*(damaged|another snapshot))/s);
});

const withMounts = shell('unshare -m mount -t tmpfs none folder').status === 0 ? test : test.skip;
withMounts('the remedy for a disk depends on whose file it is', (t) => {
  const on = (options: string, line: string): string =>
    shell(`export -f q admin; unshare -m bash -c 'mount -t tmpfs -o ${options} none folder && ${line}'`).said;
  for (const line of [
    'admin snapshot save',
    'admin export --file',
    'admin support-bundle --output',
    'q auth init --nats-host 127.0.0.1 --dir',
  ])
    t.regex(on('ro', `${line} folder/x`), /^(?!.*fsck).*error: /s);
  for (const line of [
    'admin snapshot save - >/dev/null',
    'q snapshot inspect - <backup',
    'q model history --from backup',
  ])
    t.regex(on('ro', `TMPDIR=folder ${line}`), /read-only.*TMPDIR/s);
  t.regex(on('size=64k', 'TMPDIR=folder q snapshot inspect - <backup'), /no room.*TMPDIR/s);
});

test('a folder without entities is accepted only if a value is read from it', (t) => {
  for (const name of ['live', 'common']) mkdirSync(join(cwd, name));
  writeFileSync(join(cwd, 'common/site.conf'), 'listen 80;\n');
  const config = '{kind: config, name: c, spec: {type: t.v1, data: {a: !file ../common/site.conf}}}';
  writeFileSync(join(cwd, 'live/a.yaml'), `- {kind: configType, name: t.v1, spec: {schema: {}}}\n- ${config}\n`);
  t.regex(shell('admin apply -f live -f common').said, /2 created/);
  t.regex(shell('admin apply -f fleet.yaml -f common').said, /the folder common has no file/);
});
