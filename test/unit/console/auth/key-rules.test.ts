/** The pure rules about keys: which key a router gets, which revocations a push keeps, and how keys and hosts are written. */
import { X509Certificate } from 'node:crypto';
import test from 'ava';
import { nkeys } from 'nats';
import { parse } from 'yaml';
import { makeAuthority, makeServerCertificate } from '../../../../console/auth/certificates/certificate.js';
import { routerConfig } from '../../../../console/auth/enrolment/router-config.js';
import { hostSchema } from '../../../../console/auth/folder/host.js';
import {
  limitWarning,
  mergeRevocations,
  refuseOverLimit,
  revocationsMax,
  revocationsReserve,
  untilExpiry,
} from '../../../../console/auth/operator/revocations.js';
import { createKeyPair, isSignedBy, publicKeyOf, signText } from '../../../../messaging/nats/credentials/nkeys.js';
import { permissionsOf, templateOf } from '../../../../messaging/nats/credentials/permissions.js';
import {
  entriesInTags,
  formatTokenTag,
  keyTag,
  replacedKeysTag,
  revokedTag,
  tokenTag,
} from '../../../../messaging/rules/registers/revocation.js';
import { signScopedUser } from '../../../../messaging/rules/registers/user-jwt.js';
import { decideKey, replacedKeysMax } from '../../../../node/server/fleet/enrolment/decide.js';

const keyOf = (letter: string): string => `U${letter.repeat(55)}`;
const [tokenKey, k1, k2, k3] = [keyOf('T'), keyOf('X'), keyOf('Y'), keyOf('Z')];

function decide(by: string, publicKey: string, tags: Record<string, string>, disabled = false) {
  const entity = {
    kind: 'router',
    id: 'edge-1',
    name: 'edge-1',
    version: 1,
    createdAt: 0,
    updatedAt: 0,
    tags,
    spec: { disabled },
  };
  return decideKey({ router: 'edge-1', by, publicKey }, entriesInTags([entity], []), entity, 1_000).patch;
}
const token = (expiresAt = 2_000) => ({ [tokenTag]: formatTokenTag({ publicKey: tokenKey, expiresAt }) });
const refusal = (message: RegExp) => ({ code: 'enrolment-refused', message });

test('a token is spent by the key that it enrols, and enables only a router that a revocation disabled', (t) => {
  const tags = { [keyTag]: k1, [replacedKeysTag]: null, [tokenTag]: null, [revokedTag]: null };
  t.deepEqual(decide(tokenKey, k1, token(), true), { tags });
  t.deepEqual(decide(tokenKey, k1, { ...token(), [revokedTag]: 'x' }, true), { tags, spec: { disabled: false } });
  t.is(decide(tokenKey, k1, { [keyTag]: k1 }), null, 'a repetition');
  t.throws(() => decide(tokenKey, k2, { [keyTag]: k1 }), refusal(/no such token/));
  t.throws(() => decide(tokenKey, k1, token(1_000)), refusal(/expired/));
  t.throws(() => decide(tokenKey, tokenKey, token()), refusal(/not new/));
  t.throws(() => decideKey({ router: 'edge-1', by: tokenKey, publicKey: k1 }, [], null, 0), refusal(/no such token/));
});

test('only the current key of an enabled router can request a new key, and replaced keys are remembered', (t) => {
  const held = { [keyTag]: k2, [replacedKeysTag]: k1 };
  t.deepEqual(decide(k2, k3, held), { tags: { [keyTag]: k3, [replacedKeysTag]: `${k2} ${k1}` } });
  t.throws(() => decide(k1, k3, held), refusal(/no such token or key/));
  t.throws(() => decide(k2, k1, held), refusal(/not new/));
  t.throws(() => decide(k2, k3, held, true), refusal(/disabled/));
  for (const key of [k2, k3]) t.throws(() => decide(k2, key, { ...held, [revokedTag]: 'x' }), refusal(/revoked/));
  const many = Array.from({ length: replacedKeysMax }, (_, index) => keyOf('ABCDEFGH'.charAt(index))).join(' ');
  t.throws(() => decide(k2, k3, { ...held, [replacedKeysTag]: many }), refusal(/earlier keys/));
});

test('the scope of a token passes to its key, and from there through a rotation', (t) => {
  const held = [
    {
      role: 'router',
      name: 'edge-1',
      kind: 'token',
      publicKey: tokenKey,
      generation: 2,
      serial: 5,
      issuedAt: 0,
      scope: 'own',
    },
  ] as const;
  const { key } = decideKey({ router: 'edge-1', by: tokenKey, publicKey: k1 }, held, null, 0);
  t.like(decideKey({ router: 'edge-1', by: k1, publicKey: k2 }, [...held, key], null, 0).key, {
    scope: 'own',
    generation: 2,
    serial: 7,
  });
});

test('a push keeps every revocation of every copy, also one made with nsc, and drops only keys that have expired', (t) => {
  const hourMs = 3_600_000;
  const lists = [
    { A: 9, EXPIRED: untilExpiry(hourMs), TOKEN: untilExpiry(3 * hourMs) },
    { A: 5, NSC: 7 },
  ] as const;
  t.deepEqual(mergeRevocations(lists, 2 * hourMs), { A: 9, TOKEN: untilExpiry(3 * hourMs), NSC: 7 });
});

test('the limit of revocations is announced early, and rotations cannot use the reserve', (t) => {
  const forever = 253_402_300_799;
  const listOf = (length: number) => Object.fromEntries(Array.from({ length }, (_, index) => [index, forever]));
  t.is(limitWarning(listOf(4_999)), null);
  t.regex(limitWarning(listOf(5_000)) ?? '', /limit of 10,000/);
  const full = listOf(revocationsMax + revocationsReserve);
  t.throws(() => refuseOverLimit({}, listOf(revocationsMax + 1), false), { code: 'too-large' });
  t.notThrows(() => refuseOverLimit({}, full, true));
  t.notThrows(() => refuseOverLimit(full, full, false), 'a push that adds nothing');
  t.throws(() => refuseOverLimit(full, { ...full, more: forever }, true), { code: 'too-large' });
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
