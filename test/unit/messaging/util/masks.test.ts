/** Which secrets the masks hide, and what they must leave visible. */
import { generateKeyPairSync, randomBytes } from 'node:crypto';
import test from 'ava';
import * as fc from 'fast-check';
import { keysIn, withMasks } from '../../../../messaging/util/masks.js';
import { drawn } from '../../../support/texts.js';

const { privateKey, publicKey } = generateKeyPairSync('ed25519');
const pem = String(privateKey.export({ type: 'pkcs8', format: 'pem' }));
const ecKey = generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey;
const rsaKey = generateKeyPairSync('rsa', { modulusLength: 1024 }).privateKey;
const jwk = privateKey.export({ format: 'jwk' });
const raw = randomBytes(32).toString('base64');
const encoded = (text: string): string => Buffer.from(text).toString('base64');
const rsaJwk = rsaKey.export({ format: 'jwk' });
const hex = randomBytes(16).toString('hex');
const hexPairs = (count: number): string => randomBytes(count).toString('hex').replaceAll(/../g, '$&:');
/** The head of a store of PKCS #12, and one bag. */
const storeWith = (bag: string): string =>
  Buffer.concat([
    Buffer.from(`308204000201033082 060b2a864886f70d010c0a01${bag}`.replace(' ', '0100'), 'hex'),
    randomBytes(90),
  ]).toString('base64');
const shown = (value: unknown): string => JSON.stringify(withMasks(value));
/** What is left of encoded data, besides the public parts of a JWK. */
const leftOf = (value: unknown): string =>
  [rsaJwk.n, jwk.x]
    .reduce((text: string, part) => text.replace(part ?? '', ''), shown(value))
    .replaceAll(/\[private key \w+\]|%20/g, ' ');

for (const [form, ...values] of [
  [
    'PEM',
    pem.split('\n').slice(0, 2),
    encodeURIComponent(pem),
    String(rsaKey.export({ type: 'pkcs1', format: 'pem' })).split('\n'),
  ],
  ['PEM in base64', encoded(pem), encoded(pem).match(/.{1,30}/g)],
  ['a key file in base64', encoded(`[Interface]\nPrivateKey = ${raw}\n`)],
  [
    'WireGuard',
    `[Interface]\nPrivateKey = ${raw}\n`,
    `option private_key '${raw}'`,
    { presharedKey: raw },
    `wg0:\n  mode: wireguard\n  key: ${raw}\n`,
  ],
  ['JWK', jwk, rsaJwk, JSON.stringify(jwk, null, 1), `kty: OKP\nd: ${jwk.d}\n`, { kty: 'oct', k: jwk.d }],
  [
    'DER in base64',
    ...[privateKey, ecKey, rsaKey].map((key) => key.export({ type: 'pkcs8', format: 'der' }).toString('base64')),
    ecKey.export({ type: 'sec1', format: 'der' }).toString('base64'),
    rsaKey.export({ type: 'pkcs1', format: 'der' }).toString('base64'),
  ],
  ["OpenSSL's text", `ED25519 Private-Key:\npriv:\n    ${hexPairs(15)}\n    ${hexPairs(15)}\n    ${hexPairs(2)}\n`],
  ['PuTTY', `PuTTY-User-Key-File-3: ssh-ed25519\nPrivate-Lines: 1\n${raw}\n`],
  [
    'OpenVPN',
    `-----BEGIN OpenVPN Static key V1-----\n${hex}\n${hex}`,
    `-----BEGIN OpenVPN tls-crypt-v2 client key-----\n${raw}`,
  ],
  ['PKCS #12', storeWith('02'), storeWith('01').replaceAll(/.{76}/g, '$&\n')],
] as const)
  test(`a key is found and hidden: ${form}`, (t) => {
    for (const value of values)
      for (const data of [value, { deep: [value] }, JSON.stringify({ value })]) {
        t.not(keysIn(data).size, 0, JSON.stringify(data));
        t.notRegex(leftOf(data), /[\w+/]{18}|(?:\w\w:){3}/);
      }
  });

test('PEM in base64 is hidden at any offset and with any length of lines, and the text around it is not', async (t) => {
  const texts = fc.property(fc.string(), fc.integer({ min: 4, max: 200 }), (before, width) => {
    const lines = encoded(before + pem).match(new RegExp(`.{1,${width}}`, 'g')) ?? [];
    const text = withMasks(`key: |\n  ${lines.join('\n  ')}\nallow all\n`);
    t.regex(text, /^key: \|\n(?: {2}\[private key \w{12}\]\n)+(?: {2}\S+\n)?allow all\n$/);
  });
  await fc.assert(texts, drawn(200));
});

test('public keys, and texts that only speak of keys, are no keys', (t) => {
  const spki = String(publicKey.export({ type: 'spki', format: 'pem' }));
  for (const data of [
    spki,
    encoded(spki),
    publicKey.export({ format: 'jwk' }),
    `PublicKey = ${raw}`,
    storeWith('03'),
    "sed -n '/BEGIN PRIVATE KEY/,/END PRIVATE KEY/p' /etc/ssl/private/a-long-name-of-a-file.pem",
    '-----BEGIN PRIVATE KEY-----\n{{ key }}\n-----END PRIVATE KEY-----',
  ]) {
    t.is(keysIn(data).size, 0, JSON.stringify(data));
    t.deepEqual(withMasks(data), data);
  }
});

test('the rest of a file with a key stays visible', (t) => {
  const peer = `[Peer]\nPublicKey = ${randomBytes(32).toString('base64')}\nAllowedIPs = 0.0.0.0/0\n`;
  t.is(withMasks(`PrivateKey = ${raw}\n${peer}`).replace(/ \w{12}\]/, ']'), `PrivateKey = [private key]\n${peer}`);
});

/** `§` stands for the value. */
const settings = [
  'DB_PASSWORD=§',
  'export API_TOKEN="§"',
  "password = '§'  # of the database",
  'client_secret = §',
  '  password: §',
  '  password: § # rotated in May',
  'password: |\n  §',
  '{user: app, password: §, port: 5}',
  '{"accessToken":"§","port":5}',
  String.raw`"{\"password\": \"§\"}"`,
  '- "DB_PASSWORD=§"',
  '- name: DB_PASSWORD\n  value: §',
  'host=db password=§ user=app',
  'Server=db;Password=§;User=app',
  'https://example.com/hook?token=§&channel=ops',
  'run --password=§ --verbose',
  'user admin insecure-password §',
  'user admin password § groups staff',
  'set $auth_token §; allow all;',
  "option password '§'",
  "define('DB_PASSWORD', '§');",
  "'secret' => '§',",
  '<password>§</password>',
  '<user name="app" password="§"/>',
  'postgres://app:§@db/shop',
  'smtp://me@example.org:§@smtp.example.org:587',
  'password:\n  §',
  'password: &shared §',
  'password: !!str "§"',
  '<password>\n  §\n</password>',
  '<password><![CDATA[§]]></password>',
  'password = """§"""',
  'args: ["--password","§"]',
  '- --db-password\n- §',
  'enable secret 0 §',
  'ARGS="--token § --verbose"',
  'TOKEN ?= §',
  'db_password: str = "§"',
  'AWS_SECRET_ACCESS_KEY=§',
  'api_key = §',
  'proxy_set_header X-Api-Key §;',
  '  stats auth admin:§',
];

test('of a drawn setting, only the value is hidden, and a new value shows as a change', async (t) => {
  const value = fc.stringMatching(/^[A-Za-z][\w!$%*+.^~-]{0,24}\d[A-Za-z]$/);
  const texts = fc.property(
    fc.constantFrom(...settings),
    value,
    value,
    fc.constantFrom('\n', '\r\n'),
    (setting, one, other, end) => {
      const fileWith = (text: string) =>
        `listen 80\n${setting.replace('§', () => text)}\ndeny all\n`.replaceAll('\n', end);
      const second = one === other ? 1 : 2;
      t.deepEqual(withMasks([fileWith(one), fileWith(other)]), [
        fileWith('[secret 1]'),
        fileWith(`[secret ${second}]`),
      ]);
    },
  );
  await fc.assert(texts, drawn(1_000));
});

test('the credential of an HTTP header is hidden, and a variable in its place is not', (t) => {
  for (const line of [
    'proxy_set_header Authorization "Bearer §";',
    'Authorization: Basic §',
    'set-header Authorization Basic\\ §',
  ])
    t.is(withMasks(line.replace('§', 'YWRtaW46eA==')), line.replace('§', '[secret 1]'));
  const variable = 'proxy_set_header Authorization "Bearer $upstream";';
  t.is(withMasks(variable), variable);
});

test('a password in a URL may have an @ or a slash', (t) => {
  for (const password of ['p@ss1', 'a/b+c=']) t.is(withMasks(`amqp://u:${password}@db/x`), 'amqp://u:[secret 1]@db/x');
  for (const text of ['https://host:8443/@team', 'http://[::1]:80/a@b', 'password:\n  file: x', 'secret:\n  - a'])
    t.is(withMasks(text), text);
});

test('the value of an entry is hidden by its name', (t) => {
  t.deepEqual(
    withMasks<unknown>({
      password: 'a b',
      use_token: 'yes',
      Token: 1234,
      files: { 'db-password': 'hunter2\n' },
      old: { field: 'tags.secret', before: 'hunter2' },
    }),
    {
      password: 'a b',
      use_token: 'yes',
      Token: '[secret 1]',
      files: { 'db-password': '[secret 2]\n' },
      old: { field: 'tags.secret', before: '[secret 2]' },
    },
  );
  t.notDeepEqual(withMasks({ password: '[secret 1]' }), withMasks({ password: 'hunter2' }));
});

test('in a list of arguments, the item after the flag of a secret is hidden', (t) => {
  const withValue = (value: string) => ['app', '--db-password', value, '--ask-password', '--port', '80'];
  t.deepEqual(withMasks(withValue('hunter2')), withValue('[secret 1]'));
});

test('switches, paths and directives stay visible', (t) => {
  for (const data of [
    'PasswordAuthentication yes',
    'PermitRootLogin prohibit-password\nAllowUsers root',
    'PermitRootLogin prohibit-password # for the backup',
    'passwordFile: /etc/app/password\nport: 80',
    'password_file=/etc/app/password',
    'use_token = true',
    'require-secret: "Off"',
    'server_tokens off;',
    'rewrite ^/reset-password https://other.example.net/reset;',
    'Redirect /reset-password elsewhere',
    'server auth-token 10.9.9.9:8080 check',
    'acl open path_beg /login /forgot-password /admin',
    'acl is_token path_sub /oauth/token',
    'acl has_token hdr(x-token) -m found',
    'http-request deny unless has_token from_lan1',
    'use_backend api if is_api !has_token METH_GET',
    'proxy_set_header X-Token $http_x_token;',
    'AuthenticationMethods password publickey',
    'password required pam_unix.so nullok',
    'password [success=1 default=ignore] pam_unix.so',
    'token: the one that the portal shows',
    'secret:\n  name: tls',
    'password=\nuser=app',
    'http://shop.example.com:8080/a@b',
    { password: false, token: null, secret: '', passwordFile: 'x', properties: { password: { type: 'string' } } },
    { 'quorate.token': 'UABC 1' },
  ])
    t.deepEqual(withMasks(data), data);
});

test('a file of the largest size is searched, whatever it repeats', (t) => {
  const [begin, end] = ['-----BEGIN PRIVATE KEY-----\n', '\n-----END PRIVATE KEY-----'];
  for (const [before, unit, after] of [
    ['', 'MIIa', ''],
    ['', ' ', ''],
    [begin, 'A1b2', end],
    [begin, '\n', end],
    ['kty: OKP, d: ', 'a', ''],
  ] as const) {
    const text = `${before}${unit.repeat(2 ** 24 / unit.length)}${after}\n${pem}`;
    t.false(withMasks(text).includes(pem), JSON.stringify([before, unit]));
  }
});
