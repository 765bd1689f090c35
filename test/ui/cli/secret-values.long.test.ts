/** Gives each setting and argument a secret as its value, as a pipeline does that maps its secrets to variables. */
import { readFileSync, writeFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';
import test from 'ava';
import * as fc from 'fast-check';
import { makeAuthority } from '../../../console/auth/certificates/certificate.js';
import { commands } from '../../../console/cli/commands/index.js';
import { mayBeSecret } from '../../../messaging/files/source.js';
import { formatCreds } from '../../../messaging/nats/credentials/creds.js';
import { createKeyPair } from '../../../messaging/nats/credentials/nkeys.js';
import { temporaryDirectory } from '../../../messaging/testing/temporary-directory.js';
import { tryOr } from '../../../messaging/util/try-or.js';
import { callQuorate } from '../../support/cli.js';
import { startNatsServer } from '../../support/nats.js';
import { runQuorate } from '../../support/process.js';
import { testSeed } from '../../support/seed.js';

const { seed } = createKeyPair();
const { privateKey } = makeAuthority('test', 0);
const creds = formatCreds({ jwt: 'eyJhbGciOi.eyJzdWIiOi.c2lnbmF0dXJl', seed });
const encoded = Buffer.from(creds).toString('base64');
const keys = [
  [seed, seed],
  [creds, seed],
  [privateKey, privateKey.split('\n')[2] ?? ''],
  [encoded, encoded.slice(200, 230)],
  [encoded.replaceAll(/.{76}/g, '$&\n'), encoded.slice(230, 260)],
] as const;
const nats = await startNatsServer();
const env = { QUORATE_NATS: nats.url, QUORATE_TIMEOUT: '200ms' };
const cwd = temporaryDirectory('work');

/** These commands end by themselves, change nothing on this machine, and dial only the server above. */
const tried = commands.filter(({ path }) =>
  /^(model|apply|import|restore|bootstrap|snapshot (inspect|verify)|auth list|doctor)/.test(path.join(' ')),
);
const settings = new Map(
  tried.flatMap((command) => Object.values(command.settings).map((setting) => [setting, command] as const)),
);
const drawn = await fc.sample(fc.constantFrom(...keys), { seed: testSeed(), numRuns: settings.size });

test.serial('no error repeats a key, whichever setting holds it', async (t) => {
  for (const [at, [{ flag, placeholder, completes }, { path, args }]] of [...settings].entries()) {
    if (flag === undefined || placeholder === undefined || flag === 'nats') continue;
    for (const [value, secret] of completes === 'file' ? keys : drawn.slice(at, at + 1)) {
      const operands = Object.values(args).flatMap(({ required }) => (required ? 'config' : []));
      const { stdout, stderr } = await callQuorate(
        [...path, ...operands, `--${flag}=${value}`, ...(at % 2 ? ['--json'] : [])],
        { env, cwd },
      );
      t.false((stdout + stderr).includes(secret), `${path.join(' ')} --${flag}: ${stdout}${stderr}`);
    }
  }
});

test.serial('no check, log or support bundle repeats what a variable for a file holds', async (t) => {
  const values = {
    CREDS_FILE: creds,
    NKEY_SEED_FILE: seed,
    TOKEN_FILE: 'hunter two',
    PASSWORD_FILE: 'a/b.c',
    TLS_KEY: 'tok_9fQ2xLm7Zp4Rw8Vb1Nc',
  };
  for (const [name, value] of Object.entries(values))
    for (const line of ['status', 'check nats', 'node --id n --data-dir n', `support-bundle --output ${name}.tgz`]) {
      const { stdout, stderr } = await runQuorate(line.split(' '), {
        env: { ...env, [`QUORATE_${name}`]: value },
        cwd,
      });
      const bundle = tryOr(() => gunzipSync(readFileSync(`${cwd}/${name}.tgz`)).toString(), '');
      t.false((stdout + stderr + bundle).includes(value === creds ? seed : value), `${name} ${line}`);
      t.regex(stdout + stderr + bundle, /a\s+path\s+is\s+expected/, `${name} ${line}`);
    }
});

test.serial('no report repeats a key that was given as the name of the cluster or the operator', async (t) => {
  const reports = ['status', 'members list', 'routers', 'verify', 'check nats', 'rollout status', 'operations list'];
  for (const line of reports)
    for (const flags of ['--cluster', '--json --cluster', '--as']) {
      const { stdout, stderr } = await callQuorate(`${line} ${flags} ${seed}`.split(' '), { env, cwd });
      t.notRegex(stderr, /\(usage\)/);
      t.false((stdout + stderr).includes(seed), `${line} ${flags}: ${stdout}${stderr}`);
    }
});

test('a mistyped path is still named', (t) => {
  for (const path of ['/run/secrets/nats', `${cwd}/Missing123`, './pw', 'password.txt'])
    t.false(mayBeSecret(path, true), path);
  for (const path of ['keys/Shop12-Production.creds', 'fleet']) t.false(mayBeSecret(path), path);
});

test.serial('no address, config file or context repeats a password', async (t) => {
  const password = 'Xk9mQ2vLp7Rt4Zw8';
  const home = { XDG_CONFIG_HOME: temporaryDirectory('home') };
  const configs = ['!P', '*P', '&P', 'x #P', '{a: P}'].map((value, at) => {
    writeFileSync(`${cwd}/${at}.yaml`, `passwordFile: ${value.replace('P', password)}\n`);
    return `status -c ${at}.yaml`;
  });
  const addresses = ['nats://u:P/x', 'nats://u:P,x', 'P'].map(
    (login) => `status --nats ${login.replace('P', password)}@127.0.0.1:${nats.port}`,
  );
  const added = `context add x --nats ${nats.url} --user u --password-file ${password}`;
  for (const line of [...configs, ...addresses, added, 'context list', 'status --context x']) {
    const { stdout, stderr } = await callQuorate(line.split(' '), { env: { ...env, ...home }, cwd });
    t.false((stdout + stderr).includes(password), `${line}: ${stdout}${stderr}`);
    if (line === added) t.regex(stderr, /passwordFile is not the path/);
  }
});
