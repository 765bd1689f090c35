/** The parts of `quorate deploy` that need neither root nor a host. */
import { existsSync, readdirSync, readFileSync, renameSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { readAccount } from '../../../console/auth/operator/account.js';
import { commands } from '../../../console/cli/commands/index.js';
import { removeSetting } from '../../../console/deploy/host/changes.js';
import { type Occupancy, occupancyFinding } from '../../../console/deploy/host/host-checks.js';
import { reachFindings } from '../../../console/deploy/host/programs.js';
import { controllerConfig, unitWord } from '../../../console/deploy/host/services.js';
import { controllerFinding } from '../../../console/deploy/host/started.js';
import { decodeBundle } from '../../../console/deploy/plan/bundle.js';
import { firstPlan, relocationRefusal } from '../../../console/deploy/plan/plan.js';
import { installThroughSsh } from '../../../console/deploy/remote/ssh.js';
import { userClaimsOf } from '../../../messaging/nats/credentials/creds.js';
import { callQuorate } from '../../support/cli.js';
import { reservePort } from '../../support/ports.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';

const nowhere = `tls://127.0.0.1:${await reservePort()}`;

/** An operator's machine. Its commands contact no host. */
function operator() {
  const home = temporaryDirectory('operator');
  const folder = path.join(home, 'auth');
  const env = { XDG_CONFIG_HOME: home, QUORATE_AUTH_DIR: folder, QUORATE_NATS: nowhere };
  const text = (id: string): string => readFileSync(path.join(folder, 'bundles', `${id}.bundle`), 'utf8');
  return {
    folder,
    text,
    bundle: (id: string) => decodeBundle(text(id), id),
    run: (line: string, variables: Record<string, string> = {}) =>
      callQuorate(
        [...line.split(' '), ...(line.startsWith('deploy add') ? ['--nats', nowhere, '--timeout', '100ms'] : [])],
        { env: { ...env, ...variables } },
      ),
  };
}

/** A plan with one host. Its server has the reserved port, because a plan for lost hosts tries that server. */
async function silentDeployment() {
  const made = operator();
  await made.run('deploy plan --cluster production --hosts 127.0.0.1');
  const [file, port] = [path.join(made.folder, 'auth.json'), Number(new URL(nowhere).port)];
  writeFileSync(file, JSON.stringify({ ...JSON.parse(readFileSync(file, 'utf8')), port }));
  return made;
}

const three = 'deploy plan --cluster production --hosts 10.0.0.1,b.example.com,::ffff:10.0.0.3';

test.serial(
  "a plan has a private bundle for each host, which lists its own server first and has no other host's key",
  async (t) => {
    const { run, bundle, text, folder } = operator();
    t.regex((await run(`${three} --dry-run`)).stdout, /Nothing was written/);
    t.false(existsSync(folder));
    t.regex((await run('context list')).stderr, /no context yet/);

    const { hosts } = JSON.parse((await run(`${three} --json`)).stdout);
    t.is(statSync(hosts[2].bundle).mode & 0o777, 0o600);
    t.deepEqual(bundle('ctrl3').servers, ['tls://10.0.0.3:4222', 'tls://10.0.0.1:4222', 'tls://b.example.com:4222']);
    t.is(
      text('ctrl3').match(/(\\n|")S[UAO][A-Z2-7]{56}/g)?.length,
      3,
      'its own key, a read-only one, and the one that signs routers',
    );
    t.regex((await run('context list')).stdout, /\*\tproduction\tproduction\t.*operator-admin\.creds/);

    const before = bundle('ctrl1');
    const again = await run('deploy plan');
    t.is(again.code, 0);
    t.regex(again.stderr, /may have added are left out/);
    t.deepEqual(bundle('ctrl1').keyFiles, before.keyFiles);
    t.notDeepEqual(bundle('ctrl1').natsFiles, before.natsFiles);
    t.regex((await run('deploy plan --hosts 10.0.0.9')).stderr, /is planned for 10\.0\.0\.1, /);
    t.regex((await run('deploy plan --cluster other')).stderr, /holds the cluster production/);
    t.regex((await run(`${three} --dir ${folder}-2`)).stderr, /there is a context production already/);
    const second = await run(`deploy plan --cluster staging --hosts fd00::1 --dir ${folder}-2`);
    t.regex(second.stdout, /scp .* 'root@\[fd00::1\]:'\n[\s\S]*quorate status --context staging/);
    t.regex(second.stdout, /lost with the hosts.*\n +quorate snapshot save staging\.snapshot .*--context staging/);
    t.regex(second.stderr, /1 controller survives no failure/);
  },
);

test.serial('a standalone plan starts its controller alone only until it gets a second host', async (t) => {
  const { run, bundle, folder } = operator();
  t.regex((await run(`${three} --standalone`)).stderr, /a standalone controller has one host/);
  await run('deploy plan --cluster production --hosts 10.0.0.1 --standalone');
  await run('deploy plan');
  t.like(bundle('ctrl1'), { firstStart: 'standalone', bootstrapExpect: null });

  const file = path.join(folder, 'quorate.yaml');
  writeFileSync(file, controllerConfig(bundle('ctrl1'), null));
  t.regex(readFileSync(file, 'utf8'), /standalone: true/);
  utimesSync(file, 1, 1);
  removeSetting(file, 'node.standalone');
  t.is(statSync(file).mtimeMs, 1_000, 'a later installation sees no reason for a restart');
  t.notRegex(controllerConfig(bundle('ctrl1'), readFileSync(file, 'utf8')), /standalone/);

  await run('deploy add 10.0.0.2 --no-wait');
  await run('deploy plan');
  for (const id of ['ctrl1', 'ctrl2']) t.like(bundle(id), { firstStart: undefined, bootstrapExpect: null });
});

test('other addresses are planned only for a silent cluster, and with its name', (t) => {
  const rows = [
    [false, true, null],
    [false, false, /^Start these hosts.*--move --hosts b`.*--hosts b --yes --i-understand lab`/],
    [true, true, /^One of its NATS servers answers/],
    [true, false, /^One of its NATS servers answers/],
  ] as const;
  for (const [answers, canConfirm, remedy] of rows) {
    const refusal = relocationRefusal(firstPlan(['a']), { cluster: 'lab', hosts: ['b'], answers, canConfirm });
    if (remedy === null) t.is(refusal, null);
    else t.regex(refusal?.remedy ?? '', remedy);
  }
});

test.serial('the hosts of a lost cluster are replaced by hosts that cannot found an empty one', async (t) => {
  const { run, bundle, folder } = await silentDeployment();
  const read = (...names: string[]): string => readFileSync(path.join(folder, ...names), 'utf8');
  const [old, plan, record] = [bundle('ctrl1'), read('plan.json'), read('auth.json')];
  t.regex(
    (await run(`status --timeout 100ms`)).stderr,
    /Start the hosts.*--move.*Only if all are lost.*deploy plan --hosts HOST/s,
  );

  const move = 'deploy plan --hosts d.invalid,e.invalid,f.invalid';
  t.regex((await run(`${move} --yes`)).stderr, /already-exists/);
  t.regex((await run(`${move} --yes --i-understand staging`)).stderr, /the name to confirm is production/);
  t.regex((await run(`${move} --standalone --yes --i-understand production`)).stderr, /only for the first plan/);
  t.regex((await run(`${move} --dry-run`)).stdout, /Nothing was written/);
  t.deepEqual([read('plan.json'), read('auth.json')], [plan, record]);

  t.regex(
    (await run(`${move} --yes --i-understand production`)).stdout,
    /save FILE --data-dir DIR.*--recover-from FILE.*quorate bootstrap\n +quorate import model\.json/s,
  );
  const [kept = ''] = readdirSync(path.join(folder, 'earlier-plans'));
  t.deepEqual([read('earlier-plans', kept, 'plan.json'), read('earlier-plans', kept, 'auth.json')], [plan, record]);
  t.false(existsSync(path.join(folder, 'bundles', 'ctrl1.bundle')));
  const bundles = ['ctrl2', 'ctrl3', 'ctrl4'].map(bundle);
  t.deepEqual(
    bundles.map(({ bootstrapExpect }) => bootstrapExpect),
    [null, 3, 3],
  );
  for (const each of bundles) {
    t.like(each, { authority: old.authority, account: old.account, firstStart: 'restore' });
    const { revocations } = readAccount(each.natsState[0]?.text ?? '');
    const isRefused = (creds = ''): boolean => (userClaimsOf(creds)?.sub ?? '') in revocations;
    t.deepEqual(
      [old.keyFiles[0]?.text, old.clientCreds].map((creds) => isRefused(creds)),
      [true, true],
    );
    t.deepEqual(
      [each.keyFiles[0]?.text, each.clientCreds].map((creds) => isRefused(creds)),
      [false, false],
    );
    t.regex(controllerFinding(each, [{ node: each.id, state: 'blank' }]).sentence, /waits for .*--recover-from/);
  }
  t.regex((await run('context list')).stdout, /d\.invalid/);
});

test.serial('a moved host keeps its id and its keys, and the command can be repeated', async (t) => {
  const { run, bundle } = await silentDeployment();
  const { keyFiles } = bundle('ctrl1');
  await run('deploy plan --move --hosts 127.0.0.2 --dry-run');
  t.is(bundle('ctrl1').address, '127.0.0.1');
  for (const _ of [1, 2])
    t.regex((await run('deploy plan --move --hosts 127.0.0.2')).stdout, /127\.0\.0\.2 .* --accept-downtime < /);
  t.like(bundle('ctrl1'), { address: '127.0.0.2', keyFiles });
  t.is(bundle('ctrl1').servers.length, 1);
});

test.serial('with --ssh, a plan for lost hosts checks them first, and continues after a failure', async (t) => {
  const { run, bundle, folder } = await silentDeployment();
  const host = temporaryDirectory('ssh');
  const plan = async (answer: string): Promise<string> => {
    const mock = `#!/bin/sh\ncase "$*" in *'deploy install'*) exit 1; esac\n${answer}\n`;
    writeFileSync(path.join(host, 'ssh'), mock, { mode: 0o755 });
    const line = 'deploy plan --hosts 127.0.0.1 --yes --i-understand production --ssh root';
    return (await run(line, { PATH: host })).stderr;
  };
  const holding = (id: string) => `echo '${JSON.stringify(bundle(id), ['cluster', 'account', 'id', 'madeAt'], 2)}'`;
  const bundles = (): string => readdirSync(path.join(folder, 'bundles')).join();
  t.regex(await plan('echo REMOTE HOST IDENTIFICATION HAS CHANGED >&2'), /host key of 127\.0\.0\.1 has changed/);
  t.regex(await plan(holding('ctrl1')), /is the host of ctrl1.*--set-aside/s);
  t.is(bundles(), 'ctrl1.bundle');
  t.regex(await plan(':'), /revokes the keys of ctrl1.*was not installed/s);
  t.regex(await plan(holding('ctrl2')), /planned already.*was not installed/s);
  t.is(bundles(), 'ctrl2.bundle');
});

test.serial('hosts at the same addresses get new keys only with the name of the cluster', async (t) => {
  const { run, bundle } = await silentDeployment();
  const { keyFiles } = bundle('ctrl1');
  t.regex((await run('deploy plan --hosts 127.0.0.1 --yes')).stderr, /these bundles have the old keys/);
  t.deepEqual(bundle('ctrl1').keyFiles, keyFiles);
  await run('deploy plan --hosts 127.0.0.1 --yes --i-understand production');
  t.like(bundle('ctrl2'), { address: '127.0.0.1', firstStart: 'restore', bootstrapExpect: null });
});

test.serial('deploy commands report an unfinished replacement, and a folder that was moved', async (t) => {
  const { run, folder } = operator();
  await run(three);
  await run('deploy add 10.0.0.4 --no-wait --replaces ctrl3');
  for (const other of ['10.0.0.4', '10.0.0.5 --replaces ctrl4'])
    t.regex((await run(`deploy add ${other} --no-wait`)).stderr, /To finish that: .*10\.0\.0\.4 --replaces ctrl3/);
  t.regex((await run('deploy plan')).stderr, /ctrl3 gets no new bundle/);

  renameSync(folder, `${folder}-moved`);
  t.regex((await run(`deploy plan --dir ${folder}-moved`)).stderr, /If the folder was moved/);
  await run('context remove production');
  t.notRegex((await run(`deploy plan --dir ${folder}-moved`)).stderr, /If the folder was moved/);
  t.regex((await run('context list')).stdout, /auth-moved/);
});

test.serial('a plan that cannot work is refused, and writes nothing', async (t) => {
  const { run, folder } = operator();
  for (const [flags, expected] of [
    ['--hosts a', /--cluster is missing/],
    ['--cluster c', /--hosts is missing/],
    [`--cluster c --hosts a --dry-run --dir ${process.execPath}/keys`, /is a file, or one of its parents is/],
    ['--cluster c --hosts a,b,A', /names a twice/],
    ['--cluster c --hosts a,b,127.0.0.1', /cannot reach a host at 127/],
    ['--cluster c --hosts fe80::1', /cannot reach a host at fe80/],
    ['--cluster c --hosts 224.0.0.1', /cannot reach a host at 224/],
    ['--cluster c --hosts a:4222', /is not a host name/],
    ['--cluster c --hosts a,b,c,d,e,f,g,h,i,j', /at most 9/],
    ['--cluster c --hosts a --replicas 3', /--replicas is for Kubernetes/],
    ['--cluster c --hosts a --kubernetes', /either for hosts or/],
    ['--cluster c --kubernetes --ssh root', /either for hosts or/],
    ['--cluster c --hosts a --move', /--move needs the folder/],
    ['--cluster c --kubernetes', /--image is missing/],
    ['--cluster c --kubernetes --image i --external-hosts 0.0.0.0', /cannot reach a host at 0/],
    ['--cluster c --kubernetes --image i --kube-namespace Big', /--kube-namespace: /],
  ] as const) {
    const { code, stderr } = await run(`deploy plan ${flags}`);
    t.regex(stderr, expected);
    t.is(code, 2);
  }
  t.false(existsSync(folder));
});

test.serial('a plan for Kubernetes keeps its options, and names the members to remove before it shrinks', async (t) => {
  const { run, folder } = operator();
  await run('deploy plan --cluster c --kubernetes --image ours:1 --kube-namespace no --replicas 5 --external-hosts lb');
  const { stderr } = await run('deploy plan --replicas 3');
  t.deepEqual(stderr.match(/members remove [\w-]+/g), ['members remove quorate-4', 'members remove quorate-3']);
  const text = readFileSync(path.join(folder, 'kubernetes.yaml'), 'utf8');
  t.regex(text, /image: ours:1\n/);
  t.deepEqual([...new Set(text.match(/ namespace: .*/g))], [' namespace: "no"']);
  t.regex((await run('context list')).stdout, /tls:\/\/lb:4222/);
  t.regex((await run('deploy plan --kube-namespace other')).stderr, /planned for the namespace no/);
  t.regex((await run('deploy add 10.0.0.4 --no-wait')).stderr, /a plan for Kubernetes/);
});

test.serial('on Kubernetes, a leaf node dials the external hosts, and learns no address of a pod', async (t) => {
  const { run, folder } = operator();
  const read = (file: string): string => readFileSync(path.join(folder, file), 'utf8');
  const dialled = () => [...new Set(read('leaves/site/nats-server.conf').match(/(?<=tls:..)[^"]+/g))];
  const leaf = `auth leaf site --host 127.0.0.1 --routers r1 --nats ${nowhere}`;
  await run('deploy plan --cluster c --kubernetes --image i');
  t.regex((await run(leaf)).stderr, /only inside Kubernetes/);
  t.is(dialled()[0], 'quorate-nats-0.quorate-nats.quorate.svc:7422');
  await run('deploy plan --external-hosts lb.example,2001:db8::1');
  t.notRegex((await run(leaf)).stderr, /only inside Kubernetes/);
  t.deepEqual(dialled(), ['lb.example:7422', '[2001:db8::1]:7422']);
  t.regex(read('kubernetes.yaml'), /advertise: "lb.example:7422"/);
});

test.serial('an added host gets an id that was never used, and the same id when the command is repeated', async (t) => {
  const { run, bundle } = operator();
  t.regex((await run('deploy add 10.0.0.4 --no-wait')).stderr, /holds no plan/);
  await run(three);
  const add = (words: string) => run(`deploy add ${words} --no-wait --json`);
  const offline = await run('deploy add 10.0.0.8 --dry-run');
  t.is(offline.code, 0);
  t.regex(offline.stderr, /the cluster was not checked.*the id ctrl\d or the address/is);
  t.is(JSON.parse((await add('10.0.0.8 --dry-run')).stdout).id, 'ctrl4');
  t.is(JSON.parse((await add('10.0.0.4')).stdout).id, 'ctrl4');
  t.is(JSON.parse((await add('10.0.0.4')).stdout).id, 'ctrl4');
  t.is(JSON.parse((await add('10.0.0.1 --replaces ctrl1')).stdout).id, 'ctrl5');
  t.like(bundle('ctrl5'), { address: '10.0.0.1', bootstrapExpect: null });
  t.is(bundle('ctrl5').servers.length, 4);
  t.regex((await add('10.0.0.3')).stderr, /is the host of ctrl3 already/);
  t.regex((await add('B.example.com')).stderr, /is the host of ctrl2 already/);
  t.regex((await add('0.0.0.0')).stderr, /cannot reach a host at 0/);
  t.regex((await run('auth certificate --nats-host other')).stderr, /come from its plan/);
  t.regex((await add('10.0.0.6 --replaces ctrl1')).stderr, /ctrl5 on 10\.0\.0\.1 replaces ctrl1 already/);
  t.regex((await add('10.0.0.6 --replaces ctrl9')).stderr, /no host with the controller ctrl9/);
  t.regex((await add('10.0.0.6 --id admin')).stderr, /admin is or was in use/);
  t.regex((await run('deploy add 10.0.0.6')).stderr, /not a terminal/);
  t.regex((await run('deploy add 10.0.0.6 --yes --cluster other')).stderr, /Give --context production/);
});

test.serial(
  'an invalid, damaged or newer bundle is refused without quoting it, as is one that names other paths',
  async (t) => {
    const { run, text } = operator();
    await run(three);
    const whole = text('ctrl1');
    for (const [given, message] of [
      ['', 'it is not a bundle'],
      ['cluster: production', 'it is not a bundle'],
      [whole.slice(0, -200), 'it is damaged or cut off'],
      [whole.replace('"server.key"', '"../../shadow"'), 'it is damaged or cut off'],
      [whole.replace('"quorateBundle": 1', '"quorateBundle": 2'), 'it was made by a later version of Quorate'],
    ] as const)
      t.throws(() => decodeBundle(given, 'it'), { message });
  },
);

test.serial('an installation updates only its own controller, and only its own settings', async (t) => {
  const machine = operator();
  await machine.run(three);
  const bundle = machine.bundle('ctrl1');
  const judged = (held: Partial<Occupancy>, given = bundle, newKeys = false): string =>
    occupancyFinding(given, { installed: null, leftover: null, hasKey: false, ...held }, newKeys).outcome;
  t.is(judged({}), 'ok');
  t.is(judged({ installed: bundle, hasKey: true }, { ...bundle, account: 'new', keyFiles: [] }, true), 'fail');
  t.is(judged({ installed: bundle, leftover: '/var/lib/quorate' }), 'ok');
  t.is(judged({ leftover: '/var/lib/quorate' }), 'fail');
  t.is(judged({ installed: { ...bundle, account: 'another' } }), 'fail');
  t.is(judged({ installed: { ...bundle, account: 'another' } }, bundle, true), 'ok');
  t.is(judged({ installed: { ...bundle, account: 'another', cluster: 'staging' } }, bundle, true), 'fail');
  t.is(judged({ installed: { ...bundle, account: 'another', id: 'ctrl2' } }, bundle, true), 'fail');
  t.is(judged({}, { ...bundle, keyFiles: [] }), 'fail');
  t.is(judged({ installed: bundle, hasKey: true }, { ...bundle, keyFiles: [] }), 'ok');

  const edited = controllerConfig(bundle, null).replace('keep: 28', 'keep:   7 # ours');
  t.is(controllerConfig(bundle, edited), edited);
  t.regex(
    controllerConfig({ ...bundle, servers: ['tls://new:4222'] }, edited),
    /tls:\/\/new:4222[\s\S]*keep: 7 # ours/,
  );
  for (const broken of ['a: [', '- a list', 'node: 3'])
    t.throws(() => controllerConfig(bundle, broken), { message: /YAML/ });
});

test.serial('suggested commands include --dir, and a leaf node keeps its configured folders', async (t) => {
  const { run: runLine, folder } = operator();
  await runLine(three);
  // These commands look for the register, so give them an address at which nothing listens.
  const tunnel = `127.0.0.1:${await reservePort()}`;
  const run = (line: string) => runLine(`${line} --nats TLS://${tunnel}`);
  const flags = `--dir ${folder} --nats tls://${tunnel}`;
  const rotated = await run('auth rotate operator admin --keep-old');
  t.true(rotated.stdout.includes(`admin --drop-old ${flags}\n`), rotated.stdout);
  t.true((await run('auth add operator admin')).stderr.includes(`rotate operator admin ${flags}\``));
  t.regex((await run('auth add operator bob')).stdout, /--as bob /);
  t.regex((await run('auth add controller spare')).stdout, /--router-signing-key-file \S+router\.seed/);
  t.regex((await run('auth revoke leaf nowhere --dry-run')).stderr, /no leaf node nowhere/);

  await run('auth leaf site --host 10.0.1.1 --routers a --nats-folder /opt/leaf --state-folder /opt/state');
  t.true((await run('auth leaf site --routers a,b')).stdout.includes(`--drop-old ${flags}\n`));
  t.regex(readFileSync(path.join(folder, 'leaves/site/nats-server.conf'), 'utf8'), /\/opt\/state.*\/opt\/leaf/s);
});

const newLeaf = `auth leaf site --host 127.0.0.1 --routers a --nats ${nowhere}`;

test.serial('bundles open the port for leaf nodes only if one is planned, or the folder is from 0.3.0', async (t) => {
  const { run, bundle, folder } = operator();
  const isOpen = async (): Promise<boolean> => {
    t.is((await run(three)).code, 0);
    return bundle('ctrl1').natsFiles.some(({ text }) => text.includes('leafnodes {'));
  };
  t.false(await isOpen());
  const file = path.join(folder, 'auth.json');
  const present = readFileSync(file, 'utf8');
  writeFileSync(
    file,
    JSON.stringify(JSON.parse(present), (key, value) => (key === 'leafPortOnDemand' ? undefined : value)),
  );
  t.true(await isOpen());
  writeFileSync(file, present);
  t.regex((await run(newLeaf)).stderr, /quorate deploy renew --ssh USER/);
  t.true(await isOpen());
});

test.serial('the first leaf node adds its port to the folders of hosts, and keeps edits by hand', async (t) => {
  const { run, folder } = operator();
  t.is((await run('auth init --mode operator --cluster production --nats-host 127.0.0.1')).code, 0);
  const file = path.join(folder, 'hosts', '127.0.0.1', 'nats-server.conf');
  const edited = `${readFileSync(file, 'utf8')}debug: true`;
  t.notRegex(edited, /leafnodes/);
  writeFileSync(file, edited);
  for (const _ of [1, 2]) t.regex((await run(newLeaf)).stderr, /restart one server at a time/);
  const text = readFileSync(file, 'utf8');
  t.true(text.startsWith(`${edited}\n`));
  t.is(text.match(/^leafnodes \{\n {2}listen: "127.0.0.1:7422"/gm)?.length, 1);
});

test.serial('auth init refuses a duplicate name, and creates no folder', async (t) => {
  const { run, folder } = operator();
  for (const ids of ['a,a', 'admin', 'registrar'])
    t.regex((await run(`auth init --controller-ids ${ids}`)).stderr, /would be used twice/);
  t.false(existsSync(folder));
});

test('ssh gets the bundle on its standard input, and its failure is reported', async (t) => {
  const folder = temporaryDirectory('ssh');
  const [bundle, seen] = [path.join(folder, 'bundle'), path.join(folder, 'seen')];
  writeFileSync(bundle, 'keys\n');
  const install = (user: string) =>
    installThroughSsh(
      { user, address: 'host.invalid', bundle },
      { env: { PATH: folder, SEEN: seen }, signal: new AbortController().signal, timeoutMs: 60_000 },
    );
  await t.throwsAsync(install('root'), { message: /ssh cannot be run: it does not exist/ });
  const mock = '#!/bin/sh\nread -r input; echo "$input $*" >"$SEEN"; case "$*" in *sudo*) exit 1; esac\n';
  writeFileSync(path.join(folder, 'ssh'), mock, { mode: 0o755 });
  await install('root');
  t.regex(
    readFileSync(seen, 'utf8'),
    /^keys .*ServerAlive.* -l root -- host\.invalid sh -c .* quorate deploy install - --timeout 60s\n$/,
  );
  await t.throwsAsync(install('ubuntu'), { message: /not installed on host\.invalid: ssh failed with exit code 1/ });
  t.regex(readFileSync(seen, 'utf8'), /host\.invalid sudo -n sh -c 'PATH=.*:\/usr\/local\/bin:/);
});

test('the flags of deploy are parsed like the flags of the same name, because one parser reads all', (t) => {
  const kindsOf = (isOurs: boolean) =>
    commands
      .filter((command) => (command.path[0] === 'deploy') === isOurs)
      .flatMap((command) => Object.values(command.settings))
      .filter(({ flag }) => flag !== undefined)
      .map(({ flag, alias, placeholder, repeatable }) => ({ flag, kind: [alias, !placeholder, !repeatable].join() }));
  const others = kindsOf(false);
  const clashes = kindsOf(true).filter(({ flag, kind }) =>
    others.some((each) => each.flag === flag && each.kind !== kind),
  );
  t.deepEqual(clashes, []);
});

test('a program that a service could not run is refused, and an odd path is quoted', (t) => {
  t.regex(reachFindings('/root/.nvm/versions/node/v24/bin/node')[0]?.sentence ?? '', /hidden from it/);
  t.deepEqual(reachFindings('/usr/bin/env'), []);
  t.is(unitWord('/opt/my tools/100%/$x'), '"/opt/my tools/100%%/$$x"');
});

test('the check of a started controller passes if it is a member or is waiting as expected, and warns otherwise', (t) => {
  const judged = (bootstrapExpect: number | null, ...states: readonly ('blank' | 'member' | 'removed')[]): string =>
    controllerFinding(
      { cluster: 'c', id: 'ctrl0', bootstrapExpect },
      states.map((state, index) => ({ node: `ctrl${index}`, state })),
    ).outcome;
  t.deepEqual([judged(3, 'member'), judged(3, 'blank', 'blank'), judged(null, 'blank', 'member')], ['ok', 'ok', 'ok']);
  t.deepEqual([judged(3, 'removed'), judged(2, 'blank', 'blank'), judged(null, 'blank')], ['warn', 'warn', 'warn']);
});
