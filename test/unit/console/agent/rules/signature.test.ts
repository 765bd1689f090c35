/** With the real ssh-keygen. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import ava from 'ava';
import * as fc from 'fast-check';
import { verifySignature } from '../../../../../console/agent/rules/signature.js';
import { hasKeygen, newSigner } from '../../../../support/signers.js';
import { temporaryDirectory } from '../../../../support/temporary-directory.js';
import { drawn } from '../../../../support/texts.js';

const test = hasKeygen ? ava.serial : ava.skip;
const rules = Buffer.from('router: { apply: {} }\n');
const hourMs = 3_600_000;

function fileOf(...lines: readonly string[]): string {
  const file = path.join(temporaryDirectory('signers'), 'allowed signers');
  writeFileSync(file, lines.join(''));
  return file;
}

test('a signature passes for exactly its bytes', async (t) => {
  const signer = newSigner();
  const signers = fileOf('# The first key has left.\n', newSigner().line(), signer.line());
  const property = fc.asyncProperty(fc.uint8Array({ minLength: 1 }), fc.nat(), async (given, place) => {
    const bytes = Buffer.from(given);
    const signature = signer.sign(bytes);
    await verifySignature({ rules: bytes, signature }, signers);
    const at = place % bytes.length;
    const other = Buffer.from(given.with(at, (given[at] ?? 0) ^ 1));
    await t.throwsAsync(verifySignature({ rules: other, signature }, signers), { message: /does not fit/ });
  });
  await fc.assert(property, drawn(8));
});

test('the options of a signer count, as of the given time', async (t) => {
  const signer = newSigner('ecdsa');
  const signed = { rules, signature: signer.sign(rules) };
  await verifySignature(signed, fileOf(signer.line('namespaces="git,quorate-rules"')));
  await t.throwsAsync(verifySignature(signed, fileOf(signer.line('namespaces="git"'))), { message: /do not allow/ });
  const twice = fileOf(signer.line('namespaces="git"'), signer.line().replace('ops@', 'other,team@'));
  await verifySignature(signed, twice);
  const ended = fileOf(signer.line('valid-before="20200101"'));
  await t.throwsAsync(verifySignature(signed, ended), { message: /validity has ended/ });
  await verifySignature(signed, ended, Date.UTC(2019, 11, 30));
  await t.throwsAsync(verifySignature(signed, `${ended}.gone`), { message: /does not exist/ });
});

test('a certificate passes only within its time, in any time zone', async (t) => {
  const [authority, signer] = [newSigner(), newSigner()];
  signer.certify(authority, '-130m:-110m');
  const [signed, signers] = [{ rules, signature: signer.sign(rules) }, fileOf(authority.line('cert-authority'))];
  // On any day, it is summer in one of the first zones. Node has no name for the last ones.
  for (const zone of ['Australia/Adelaide', 'America/St_Johns', 'Europe/Berlin', 'UTC', '', ':', 'EST5', 'No/Zone']) {
    process.env['TZ'] = zone;
    await verifySignature(signed, signers, Date.now() - 2 * hourMs);
    for (const at of [undefined, Date.now() - 4 * hourMs])
      await t.throwsAsync(verifySignature(signed, signers, at), { code: 'check-failed' }, zone);
  }
});

test("the times of a signer are local times, also if the machine's zone has no name", async (t) => {
  const signer = newSigner();
  const [signed, signers] = [
    { rules, signature: signer.sign(rules) },
    fileOf(signer.line('valid-before="202001011200"')),
  ];
  for (const [zone, ends] of [
    ['', '12:00'],
    ['EST5', '17:00'],
    ['Asia/Kolkata', '06:30'],
  ]) {
    process.env['TZ'] = zone;
    const end = Date.parse(`2020-01-01T${ends}Z`);
    await verifySignature(signed, signers, end - 60_000);
    await t.throwsAsync(verifySignature(signed, signers, end + 60_000), { code: 'check-failed' }, zone);
  }
});

test('without ssh-keygen, no signature passes, and the error names the package', async (t) => {
  const signer = newSigner();
  const [signed, signers] = [{ rules, signature: signer.sign(rules) }, fileOf(signer.line())];
  const { PATH } = process.env;
  t.teardown(() => void Object.assign(process.env, { PATH }));
  process.env['PATH'] = temporaryDirectory('empty');
  const error = await t.throwsAsync(verifySignature(signed, signers), { message: /ssh-keygen is not installed/ });
  t.regex(String(Object(error).remedy), /openssh-client/);
});
