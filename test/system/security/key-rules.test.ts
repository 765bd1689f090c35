/** The pure rules about keys: which key a router gets, which revocations a push keeps, and how keys and hosts are written. */
import { X509Certificate } from 'node:crypto';
import test from 'ava';
import { nkeys } from 'nats';
import { parse } from 'yaml';
import { makeAuthority, makeServerCertificate } from '../../../console/admin/auth/certificate.js';
import { hostSchema } from '../../../console/admin/auth/host.js';
import { mergeRevocations } from '../../../console/admin/auth/operator/account.js';
import { routerConfig } from '../../../console/admin/auth/router-config.js';
import { createKeyPair, isSignedBy, publicKeyOf, signText } from '../../../messaging/nats/nkeys.js';
import { permissionsOf, templateOf } from '../../../messaging/nats/permissions.js';
import { signScopedUser } from '../../../messaging/nats/user-jwt.js';
import { formatTokenTag, keyTag, replacedKeysTag, revokedTag, tokenTag } from '../../../messaging/revocation.js';
import { decideKey, replacedKeysMax } from '../../../node/server/enrolment/decide.js';

const decide = (by: string, publicKey: string, tags: Record<string, string>, disabled = false) =>
  decideKey({ router: 'edge-1', by, publicKey }, { tags, spec: { disabled } }, 1_000);
const token = (expiresAt = 2_000) => ({ [tokenTag]: formatTokenTag({ publicKey: 'TOKEN', expiresAt }) });
const refusal = (message: RegExp) => ({ code: 'enrolment-refused', message });

test('a token is spent by the key that it enrols, and enables only a router that a revocation disabled', (t) => {
  const tags = { [keyTag]: 'K1', [replacedKeysTag]: null, [tokenTag]: null, [revokedTag]: null };
  t.deepEqual(decide('TOKEN', 'K1', token(), true), { tags });
  t.deepEqual(decide('TOKEN', 'K1', { ...token(), [revokedTag]: 'x' }, true), { tags, spec: { disabled: false } });
  t.is(decide('TOKEN', 'K1', { [keyTag]: 'K1' }), null, 'a repetition');
  t.throws(() => decide('TOKEN', 'K2', { [keyTag]: 'K1' }), refusal(/no such token/));
  t.throws(() => decide('TOKEN', 'K1', token(1_000)), refusal(/expired/));
  t.throws(() => decide('TOKEN', 'TOKEN', token()), refusal(/not new/));
  t.throws(() => decideKey({ router: 'edge-1', by: 'TOKEN', publicKey: 'K1' }, null, 0), refusal(/no such token/));
});

test('only the current key of an enabled router can request a new key, and replaced keys are remembered', (t) => {
  const held = { [keyTag]: 'K2', [replacedKeysTag]: 'K1' };
  t.deepEqual(decide('K2', 'K3', held), { tags: { [keyTag]: 'K3', [replacedKeysTag]: 'K2 K1' } });
  t.throws(() => decide('K1', 'K3', held), refusal(/no such token or key/));
  t.throws(() => decide('K2', 'K1', held), refusal(/not new/));
  t.throws(() => decide('K2', 'K3', held, true), refusal(/disabled/));
  for (const key of ['K2', 'K3']) t.throws(() => decide('K2', key, { ...held, [revokedTag]: 'x' }), refusal(/revoked/));
  const many = Array.from({ length: replacedKeysMax }, (_, index) => `OLD${index}`).join(' ');
  t.throws(() => decide('K2', 'K3', { ...held, [replacedKeysTag]: many }), refusal(/earlier keys/));
});

test('a push keeps every revocation of every copy, also one made with nsc, and drops only the last probe', (t) => {
  const first = mergeRevocations([], ['A'], 'PROBE1');
  const merged = mergeRevocations([{ revocations: first }, { revocations: { A: 5, NSC: 7 } }], ['B'], 'PROBE2');
  t.deepEqual(Object.keys(merged), ['A', 'NSC', 'B', 'PROBE2']);
  t.deepEqual([merged['A'], merged['NSC']], [merged['B'], 7]);
});

test("the router's permission template matches its publish permissions, whatever the cluster is called", (t) => {
  for (const cluster of ['demo', 'NAME', 'router']) {
    const filled = templateOf(cluster, 'router').publish.map((each) => each.replace('{{name()}}', 'edge-1'));
    const wanted = permissionsOf(cluster, { role: 'router', name: 'edge-1' }, 'operator').publish;
    t.deepEqual(filled.toSorted(), wanted.toSorted());
  }
});

test('no JWT is signed for a name that is not a single literal subject token', (t) => {
  const { publicKey: account, seed } = createKeyPair('account');
  const { publicKey } = createKeyPair();
  for (const name of ['*', '>', 'a.b', 'a b', ''])
    t.throws(() => signScopedUser({ name, publicKey }, { account, seed }), { instanceOf: RangeError });
});

test('keys and signatures match those of the NATS nkeys library', (t) => {
  for (const kind of ['user', 'user', 'user', 'account', 'operator'] as const) {
    const { publicKey, seed } = createKeyPair(kind);
    const theirs = nkeys.fromSeed(Buffer.from(seed));
    t.is(publicKey, theirs.getPublicKey());
    t.is(signText(seed, 'text'), Buffer.from(theirs.sign(Buffer.from('text'))).toString('base64url'));
  }
  const { publicKey, seed } = createKeyPair();
  const signatures = [signText(seed, 'text'), signText(seed, 'other'), signText(createKeyPair().seed, 'text'), '', '!'];
  t.deepEqual(
    signatures.map((each) => isSignedBy(publicKey, 'text', each)),
    [true, false, false, false, false],
  );
  for (const text of ['', publicKey, seed.slice(1), seed.slice(0, -4)]) t.is(publicKeyOf(text), null);
});

test('an IPv4 address in the form of IPv6 gives a valid certificate', (t) => {
  const authority = { ...makeAuthority('test', Date.now()), name: 'test' };
  for (const host of ['::ffff:10.0.0.1', '::FFFF:a00:1', '0:0:0:0:0:ffff:10.0.0.1']) {
    t.is(hostSchema.parse(host), '10.0.0.1');
    const { certificate } = makeServerCertificate(authority, [host, '64:ff9b::10.0.0.2'], Date.now());
    t.is(new X509Certificate(certificate).subjectAltName, 'IP Address:10.0.0.1, IP Address:64:FF9B:0:0:0:0:A00:2');
  }
  for (const host of [':::', 'ff', 'a:b', '::ffff:10.0.0.256', 'fe80::1%eth0', '[::1]'])
    t.is(hostSchema.safeParse(host).success, host === 'ff', host);
});

test('a mistyped address is not taken for a host name', (t) => {
  for (const host of ['10.0.0.256', '10.0.0.010', '10.0.1', '4222', '0x7f000001', 'a..b', 'a-.b', 'a'.repeat(64)])
    t.false(hostSchema.safeParse(host).success, host);
  t.deepEqual(
    ['1a', '10.Example.COM', 'FD00:0::1'].map((host) => hostSchema.parse(host)),
    ['1a', '10.example.com', 'fd00::1'],
  );
});

test('an enrolment changes only the connection in the config file of a router', (t) => {
  const given = { cluster: 'c', router: '007', servers: ['tls://new'], seed: '', jwt: '', authority: '', expiresAt: 0 };
  const present = 'nats: tls://old\nnkeySeedFile: /r/router.seed\nlogLevel: debug\nrouter: { dataDir: /ours }\n';
  t.deepEqual(parse(routerConfig(given, '/r', '/etc/router.yaml', present)), {
    nats: ['tls://new'],
    cluster: 'c',
    credsFile: '/r/router.creds',
    tls: { caFile: '/r/ca.pem' },
    logLevel: 'debug',
    router: { id: '007', dataDir: '/ours' },
  });
});

test('the certificate of a leaf node cannot open a route to the cluster', (t) => {
  const authority = { ...makeAuthority('test', Date.now()), name: 'test' };
  const { certificate } = makeServerCertificate(authority, ['leaf'], Date.now(), 'leaf');
  t.deepEqual(new X509Certificate(certificate).keyUsage, ['1.3.6.1.5.5.7.3.1']);
});
