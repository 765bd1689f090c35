/** Every secret that Quorate issues is redacted, in logs and in support bundles, however a log quotes it. */
import { globSync, readFileSync, statSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { encodeToken } from '../../../console/auth/enrolment/token.js';
import { withoutSecrets } from '../../../console/inspect/support-bundle.js';
import { createKeyPair } from '../../../messaging/nats/credentials/nkeys.js';
import { logText } from '../../../messaging/util/log-line.js';
import { callQuorate } from '../../support/cli.js';
import { once } from '../../support/shared-setup.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';

const commands = [
  'auth init --mode static --cluster a --nats-host 127.0.0.1',
  'auth init --mode operator --cluster b --nats-host 127.0.0.1',
  'deploy plan --cluster c --hosts 192.0.2.1',
  'deploy plan --cluster d --kubernetes --image quorate',
];

/** The files of a deployment of each kind, a token of each mode, and the secrets in them. */
const issued = once(async () => {
  const root = temporaryDirectory('secrets');
  for (const [at, command] of commands.entries()) {
    const args = [...command.split(' '), '--dir', path.join(root, `${at}`)];
    const { code, stderr } = await callQuorate(args, { env: { XDG_CONFIG_HOME: root } });
    if (code !== 0) throw new Error(stderr);
  }
  const files = globSync(`${root}/**`).filter((file) => statSync(file).isFile());
  const token = { cluster: 'a', router: 'r', servers: ['h'], seed: createKeyPair().seed, authority: '', expiresAt: 1 };
  const tokens = [encodeToken(token), encodeToken({ ...token, jwt: 'j' })];
  const ofEnding = (endings: RegExp) =>
    files.filter((file) => endings.test(file)).map((file) => readFileSync(file, 'utf8'));
  const lines = ofEnding(/\.(seed|creds|key)$|key\.pem$/).flatMap((text) => text.split('\n'));
  const secrets = [...lines.filter((line) => /^[\w.+/-]{50,}$/.test(line)), ...tokens.map((each) => each.slice(16))];
  return { texts: [...ofEnding(/./), ...tokens], secrets };
});

const quotings: Readonly<Record<string, (text: string) => string>> = {
  'as it is': (text) => text,
  'in JSON, after a line break': (text) => JSON.stringify(`\n${text}`),
  'after a colour code': (text) => `\u001b[1m${text}`,
};

for (const [how, quoted] of Object.entries(quotings))
  test(`no issued secret survives in a log or a support bundle, ${how}`, async (t) => {
    const { texts, secrets } = await issued();
    t.true(secrets.length > 50);
    const logged = (message: string) => logText({ at: 0, level: 'info', message, by: {}, fields: {} });
    for (const redact of [withoutSecrets, logged]) {
      const redacted = texts.map((text) => redact(quoted(text))).join();
      t.deepEqual(
        secrets.filter((secret) => redacted.includes(secret)),
        [],
      );
    }
  });

test('a token that a terminal has wrapped is redacted on all its lines', (t) => {
  t.is(
    withoutSecrets(`quorate-enrol-2.ab\r\n${'c'.repeat(80)}\r\n${'d'.repeat(20)}\nthe next line`),
    'quorate-enrol-2.***\nthe next line',
  );
});

test('a support bundle keeps no Secret of the manifests, but keeps their certificates', async (t) => {
  const { texts } = await issued();
  const redacted = withoutSecrets(texts.find((text) => text.includes('kind: Secret')) ?? '');
  t.notRegex(redacted, /\.(creds|seed|key): [A-Za-z\d]/);
  t.regex(redacted, /BEGIN CERTIFICATE-----\s+MII/);
});
