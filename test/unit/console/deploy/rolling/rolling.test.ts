/** The decisions of upgrades, renewals and restarts, without hosts. */

import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { extendAuthority, makeAuthority } from '../../../../../console/auth/certificates/certificate.js';
import { AuthStore } from '../../../../../console/auth/folder/store.js';
import { addIdentity, createOperatorDeployment } from '../../../../../console/auth/operator/index.js';
import { retirementAdvice } from '../../../../../console/deploy/flows/remove-hosts.js';
import { certificateFindings } from '../../../../../console/deploy/host/bundle-checks.js';
import { hostOperatorCreds } from '../../../../../console/deploy/plan/host-operator.js';
import { firstPlan } from '../../../../../console/deploy/plan/plan.js';
import { quorumFinding, withAcceptedDowntime } from '../../../../../console/deploy/plan/quorum-check.js';
import { newHostFinding } from '../../../../../console/deploy/remote/new-host.js';
import { readPackageFile } from '../../../../../console/deploy/remote/package-file.js';
import { type HostFacts, RemoteHost } from '../../../../../console/deploy/remote/remote-host.js';
import { installThroughSsh, runSsh } from '../../../../../console/deploy/remote/ssh.js';
import {
  hostFinding,
  inRollingOrder,
  lastServerFindings,
  planFinding,
} from '../../../../../console/deploy/rolling/checks.js';
import { probationProblem } from '../../../../../console/deploy/rolling/finalize.js';
import { recordRenewed, renewedHosts } from '../../../../../console/deploy/rolling/renewal.js';
import { type Members, recoveryProblem } from '../../../../../console/deploy/rolling/restart.js';
import { withRenewalIn } from '../../../../../messaging/nats/credentials/authority-renewal.js';
import { worseFindings } from '../../../../../messaging/rules/operations/confirmed-plan.js';
import { gatesToRaise } from '../../../../../node/server/cluster/leader/gate-keeper.js';
import { temporaryDirectory } from '../../../../support/temporary-directory.js';

const dayMs = 86_400_000;
const now = Date.now();
const planned = { id: 'ctrl1', address: 'host.invalid', founder: true, user: 'root' };

/** Options with which `ssh` is this shell script. */
function mockSsh(script: string, timeoutMs = 60_000) {
  const folder = temporaryDirectory('ssh');
  writeFileSync(path.join(folder, 'ssh'), `#!/bin/sh\nPATH=/usr/bin:/bin\n${script}\n`, { mode: 0o755 });
  return { env: { PATH: folder }, signal: new AbortController().signal, timeoutMs };
}

async function newStore(): Promise<AuthStore> {
  const store = new AuthStore(temporaryDirectory('auth'));
  await createOperatorDeployment(store, { cluster: 'c', hosts: ['host.invalid'], port: 4222, now });
  return store;
}

test('a restart is refused only if it would cost a quorum that exists', (t) => {
  const judged = (voters: string, able: string, { outgoing = '', stopsLastServer = false } = {}): string => {
    const configuration = {
      voters: [...voters],
      votersOutgoing: [...outgoing],
      learners: [],
      learnersNext: [],
      removed: [],
    };
    return quorumFinding('a', configuration, [...able], [], stopsLastServer).outcome;
  };
  t.deepEqual(
    [judged('abc', 'abc'), judged('abc', 'bc'), judged('abcde', 'abcd'), judged('bcd', 'bc')],
    Array(4).fill('ok'),
  );
  t.deepEqual([judged('abc', 'ab'), judged('ab', 'ab'), judged('abcde', 'abc')], Array(3).fill('fail'));
  t.deepEqual([judged('a', 'a'), judged('abc', 'a')], ['warn', 'warn']);
  t.is(judged('abd', 'abd', { outgoing: 'abc' }), 'fail');
  t.is(judged('abc', 'abc', { stopsLastServer: true }), 'fail');
});

test('a host that is down comes first, and the leader last', (t) => {
  const hosts = [...'abc'].map((id) => ({ id }));
  t.deepEqual(inRollingOrder(hosts, { healthy: ['a', 'b'], withoutNats: [], leader: 'a' }), hosts.toReversed());
});

test('a host without a usable NATS server comes before the healthy ones, even if it leads', (t) => {
  const hosts = [...'abc'].map((id) => ({ id }));
  t.like(inRollingOrder(hosts, { healthy: [...'abc'], withoutNats: ['c'], leader: 'c' })[0], { id: 'c' });
});

test('the operator is not told to uninstall or wipe a host whose address another controller has', (t) => {
  const plan = firstPlan(['a', 'b']);
  t.regex(retirementAdvice(plan, 'ctrl2', '').join(), /deploy uninstall.*Wipe its disk/);
  const hosts = [...plan.hosts, { id: 'ctrl3', address: 'b', founder: false }];
  const advice = retirementAdvice({ ...plan, hosts }, 'ctrl2', '').join();
  t.regex(advice, /b is the host of ctrl3/);
  t.notRegex(advice, /deploy uninstall|Wipe its disk/);
});

test('the next host waits for the restarted member, its NATS server, and every member that was healthy', (t) => {
  const run = (incarnation: number) => new Map([['a', { incarnation, version: '2', gates: [] }]]);
  const before = {
    healthy: [...'abc'],
    withoutNats: [],
    untrusted: [],
    leader: 'b',
    statuses: run(1),
    takesWrites: true,
    sentence: '',
  };
  const problem = (after: Partial<Members>, version = '2') =>
    recoveryProblem(before, { ...before, statuses: run(2), ...after }, 'a', version);
  t.is(problem({ withoutNats: ['d'] }), null);
  t.is(problem({ statuses: run(1) }), 'a has not restarted');
  t.is(problem({}, '3'), 'a runs version 2, not 3');
  t.is(problem({ healthy: ['a', 'b'] }), 'c is not healthy');
  t.is(problem({ withoutNats: ['a'] }), 'the NATS server on the host of a is not usable');
  t.is(problem({ takesWrites: false }), 'the cluster accepts no writes');
});

test('a plan must list exactly the members', (t) => {
  const plan = firstPlan(['a', 'b']);
  t.is(planFinding(plan, ['ctrl2', 'ctrl1']).outcome, 'ok');
  t.regex(planFinding(plan, ['ctrl1', 'ctrl3']).sentence, /has ctrl3, but the plan does not/);
  t.regex(planFinding(plan, ['ctrl1']).remedy, /deploy remove ctrl2/);
});

test('a host must match the folder, and may be down only if it was named or left unfinished', (t) => {
  const authority = makeAuthority('c', now).certificate;
  const installed = { cluster: 'c', account: 'A', id: 'ctrl1', madeAt: now };
  const folder = '/usr/lib/node_modules/quorate';
  const usual = {
    installed,
    authority,
    folder,
    version: '1',
    hasNpm: true,
    isNatsActive: true,
    isUnfinished: false,
    isPending: false,
  };
  const judged = (facts: Partial<HostFacts>, isHealthy = true, isNamed = false): string =>
    hostFinding(
      { planned, facts: { ...usual, ...facts } },
      { healthy: isHealthy ? ['ctrl1'] : [], withoutNats: [], untrusted: [] },
      {
        account: 'A',
        authority,
        target: { version: '1' },
        isNamed,
      },
    ).outcome;
  t.deepEqual([judged({}), judged({ isUnfinished: true }, false), judged({}, false, true)], ['ok', 'ok', 'ok']);
  t.is(judged({}, false), 'fail');
  for (const wrong of [
    { installed: { ...installed, id: 'ctrl2' } },
    { installed: { ...installed, account: 'B' } },
    { authority: makeAuthority('c', now + dayMs).certificate },
    { isNatsActive: false },
    { hasNpm: false },
    { folder: '/opt/checkout' },
  ])
    t.is(judged(wrong), 'fail', Object.keys(wrong).join());

  const withServers = (withoutNats: string[], untrusted: string[]) =>
    hostFinding(
      { planned, facts: usual },
      { healthy: ['ctrl1'], withoutNats, untrusted },
      { account: 'A', authority, target: null, isNamed: false },
    );
  t.is(withServers(['ctrl1'], ['ctrl1']).outcome, 'ok', 'the new bundle replaces an expired certificate');
  t.is(withServers(['ctrl1'], []).outcome, 'fail');
  t.regex(withServers(['ctrl1', 'ctrl2'], ['ctrl1']).remedy, /quorate deploy plan/);
});

test('the confirmation of one warning about the quorum does not cover another', (t) => {
  const judged = (voters: string, able: string) => {
    const configuration = { voters: [...voters], votersOutgoing: [], learners: [], learnersNext: [], removed: [] };
    return withAcceptedDowntime(quorumFinding('a', configuration, [...able], [], false), true);
  };
  const warnings = [judged('a', 'a'), judged('abc', 'a'), judged('abc', 'ab')];
  for (const shown of warnings)
    for (const present of warnings) t.is(worseFindings([shown], [present]).length, shown === present ? 0 : 1);
  t.deepEqual(worseFindings([judged('abc', 'ab')], [judged('abc', 'ac')]), []);
});

test('an ssh session that hangs is ended, even if it ignores SIGTERM and its input', async (t) => {
  const options = mockSsh('trap "" TERM; exec sleep 600', 200);
  t.like(await runSsh(planned, ['true'], Buffer.alloc(1 << 22), options), {
    failure: 'ssh did not finish within 0.2 s',
  });
  await t.throwsAsync(RemoteHost.lock(planned, 'me', options), { message: /did not finish.*nothing was changed/ });
});

test('words reach a POSIX shell on the host unchanged', async (t) => {
  const words = ['', "it's\n$HOME `id` \\n", '*'];
  const { stdout } = await runSsh(
    planned,
    ['printf', '%s|', ...words],
    '',
    mockSsh('for last; do :; done; sh -c "$last"'),
  );
  t.is(stdout, `${words.join('|')}|`);
});

test('a package that is cut off, foreign or missing is refused', (t) => {
  const folder = temporaryDirectory('package');
  const file = path.join(folder, 'given.tgz');
  mkdirSync(path.join(folder, 'package'));
  const packed = (name: string): string => {
    writeFileSync(path.join(folder, 'package', 'package.json'), JSON.stringify({ name, version: '1.2.3' }));
    execFileSync('tar', ['-czf', file, '-C', folder, 'package']);
    return file;
  };
  t.throws(() => readPackageFile(file), { message: /does not exist/ });
  t.throws(() => readPackageFile(folder), { message: /is not a package/ });
  t.throws(() => readPackageFile(packed('other')), { message: /not a package of Quorate/ });
  t.is(readPackageFile(packed('quorate')).version, '1.2.3');
  writeFileSync(file, readFileSync(file).subarray(0, -20));
  t.throws(() => readPackageFile(file), { message: /is damaged/ });
});

test('an interrupted renewal continues, unless it is old or the authority has changed', async (t) => {
  const store = await newStore();
  for (const id of ['a', 'b']) recordRenewed(store, id, now);
  t.deepEqual(renewedHosts(store, now + 1), ['a', 'b']);
  t.deepEqual(renewedHosts(store, now + 2 * dayMs), []);
  store.write(store.authorityFile, makeAuthority('c', now).certificate);
  t.deepEqual(renewedHosts(store, now), []);
});

test("a host keeps its read-only key, and never gets an administrator's key of the same name", async (t) => {
  const store = await newStore();
  t.is(await hostOperatorCreds(store, 'a', now), undefined, 'the folder knows no key of this host');
  for (const name of ['a', 'b']) await addIdentity(store, { role: 'controller', name }, now);
  const creds = await hostOperatorCreds(store, 'a', now);
  t.truthy(creds);
  t.is(await hostOperatorCreds(store, 'a', now), creds);
  await addIdentity(store, { role: 'operator', name: 'root-b', access: 'admin' }, now);
  t.is(await hostOperatorCreds(store, 'b', now), undefined);
});

test("a folder takes the renewal of its own authority from a host's file, and no other certificate", (t) => {
  const own = makeAuthority('c', now);
  const renewed = extendAuthority({ ...own, name: 'c' }, now + dayMs).certificate;
  const foreign = makeAuthority('c', now + 2 * dayMs).certificate;
  t.is(withRenewalIn(own.certificate, foreign + renewed), renewed);
  for (const offered of [own.certificate, foreign, foreign.replace(/\n..../, '\n'), ''])
    t.is(withRenewalIn(renewed, offered), renewed);
});

test('an upgrade becomes final only if all members keep running the same version', (t) => {
  const usual = { incarnation: 1, version: '2', gates: [] };
  const withB = (status = {}) => ({
    statuses: new Map([
      ['a', usual],
      ['b', { ...usual, ...status }],
    ]),
  });
  const first = {
    healthy: [...'ab'],
    withoutNats: [],
    untrusted: [],
    leader: 'a',
    takesWrites: true,
    sentence: '',
    ...withB(),
  };
  const problem = (later: Partial<Members>) => probationProblem([...'ab'], first, { ...first, ...later });
  t.is(problem({ leader: 'b' }), null);
  t.is(problem({ healthy: ['a'] }), 'b is not healthy');
  t.is(problem({ withoutNats: ['a'] }), 'the NATS server on the host of a is not usable');
  t.is(problem(withB({ incarnation: 2 })), 'b has restarted');
  t.is(problem(withB({ version: '1' })), 'the members run different versions, 1 and 2');
  t.is(problem({ takesWrites: false }), 'the cluster accepts no writes');
});

test('no gate is raised while the upgrade of any member is pending', (t) => {
  const member = { id: 'a', described: { min: 1, max: 2 }, said: { min: 1, max: 2 } };
  const gate = (isUpgradePending: boolean) =>
    gatesToRaise({ raised: [], members: [member, { ...member, id: 'b', isUpgradePending }] });
  t.deepEqual([gate(true), gate(false)[0]], [[], 'model-import']);
});

test('a certificate must be valid by the clock of the host', (t) => {
  const natsFiles = [{ name: 'server.pem', text: makeAuthority('c', now).certificate, secret: false }];
  t.deepEqual(certificateFindings({ natsFiles }, now), []);
  for (const days of [-1, 36_500])
    t.regex(certificateFindings({ natsFiles }, now + days * dayMs)[0]?.sentence ?? '', /the clock of this host/);
});

test('a host that reaches its own time limit still reports the cause', async (t) => {
  const options = mockSsh('sleep 0.1; echo the cause >&2; exit 1', 1);
  await t.throwsAsync(installThroughSsh({ ...planned, bundle: '/dev/null' }, options), { message: /exit code 1/ });
});

/** Runs the command on this machine, with the folder `local` in place of /usr/local/bin, and `system` first on the PATH. */
function hostWith(programs: Readonly<Record<string, string>>) {
  const root = temporaryDirectory('host');
  for (const folder of ['local', 'system']) mkdirSync(path.join(root, folder));
  for (const [file, text] of Object.entries(programs)) writeFileSync(path.join(root, file), text, { mode: 0o755 });
  const moved = `s,/usr/local/bin,${root}/local,g; s,/etc/quorate,${root},`;
  return mockSsh(`for last; do :; done; PATH=${root}/system:$PATH; eval "$(printf %s "$last" | sed '${moved}')"`);
}

test('a new host is refused for its version or its controller, and may have an old Node in either folder', async (t) => {
  const node = '#!/bin/sh\necho \'{"version":"1","protocol":{"min":1,"max":1}}\'';
  const old = '#!/bin/sh\nexit 2';
  const judged = async (programs: Record<string, string>, raised: string[] = []) => {
    const options = hostWith({ 'local/quorate': '#!/usr/bin/env node\n', ...programs });
    return (await newHostFinding({ ...planned, cluster: 'c' }, { account: 'A', raised, staying: [] }, options))
      .sentence;
  };
  t.regex(await judged({ 'local/node': node, 'system/node': old }), /is reachable/);
  t.regex(await judged({ 'local/node': old, 'system/node': node }), /is reachable/);
  t.regex(await judged({ 'local/node': old, 'system/node': old }), /cannot be run/);
  t.regex(await judged({ 'local/node': node }, ['model-import']), /does not support model-import/);
  t.regex(await judged({ 'local/node': `${node}; [ "$2" != deploy ]` }), /would refuse its bundle/);
  const record = (id: string) => ({ 'installed.json': JSON.stringify({ cluster: 'c', account: 'A', id, madeAt: 0 }) });
  t.regex(await judged({ 'local/node': node, ...record('ctrl2') }), /is the host of ctrl2 of c already/);
  t.regex(await judged({ 'local/node': node, ...record('ctrl1') }), /is reachable/);
});

test('a single named host gets a warning if it has the only NATS server that works', (t) => {
  const rows = [
    [[], []],
    [['ctrl2'], []],
    [['ctrl2', 'ctrl3'], ['warn']],
    [['ctrl1', 'ctrl2', 'ctrl3'], []],
  ] as const;
  for (const [withoutNats, outcomes] of rows)
    t.deepEqual(
      lastServerFindings(firstPlan(['a', 'b', 'c']), 'ctrl1', withoutNats).map(({ outcome }) => outcome),
      [...outcomes],
    );
});
