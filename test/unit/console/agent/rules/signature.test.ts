/** With the real ssh-keygen. */
import { symlinkSync, writeFileSync } from 'node:fs';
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

test('the times of a signer are local times, for any form of TZ', async (t) => {
  const signer = newSigner();
  const signed = { rules, signature: signer.sign(rules) };
  async function endsAt(zone: string, day: string, offsetMs: number): Promise<void> {
    process.env['TZ'] = zone;
    const signers = fileOf(signer.line(`valid-before="${day.replaceAll('-', '')}1200"`));
    const end = Date.parse(`${day}T12:00Z`) - offsetMs;
    await verifySignature(signed, signers, end - 60_000);
    await t.throwsAsync(verifySignature(signed, signers, end + 60_000), { code: 'check-failed' }, zone);
  }
  await endsAt('', '2020-01-01', 0);
  await endsAt('<+0530>-5:30', '2020-01-01', 5.5 * hourMs);
  const property = fc.asyncProperty(fc.integer({ min: -11, max: 12 }), fc.boolean(), (hours, isSummer) =>
    endsAt(
      `STD${-hours}DST,M3.5.0,M10.5.0/3`,
      isSummer ? '2020-07-01' : '2020-01-01',
      (hours + Number(isSummer)) * hourMs,
    ),
  );
  await fc.assert(property, drawn(6));
});

test('without ssh-keygen, no signature passes, and the error names the package', async (t) => {
  const signer = newSigner();
  const [signed, signers] = [{ rules, signature: signer.sign(rules) }, fileOf(signer.line())];
  const { PATH } = process.env;
  t.teardown(() => void Object.assign(process.env, { PATH }));
  process.env['PATH'] = temporaryDirectory('empty');
  const error = await t.throwsAsync(verifySignature(signed, signers), { message: /ssh-keygen is not installed/ });
  t.regex(String(Object(error).remedy), /openssh-client/);
  for (const program of ['ssh-keygen', 'cat'])
    symlinkSync(`/usr/bin/${program}`, path.join(process.env['PATH'], program));
  await t.notThrowsAsync(verifySignature(signed, signers), 'no other program needs to be on the PATH');
});

test('if the local time is unknown, no signature passes, and the error names the cause', async (t) => {
  const signer = newSigner();
  const [signed, signers] = [{ rules, signature: signer.sign(rules) }, fileOf(signer.line())];
  // `date` refuses the first time. For the second, it prints a year that ssh-keygen cannot read.
  for (const at of [Number.NaN, Date.UTC(12_020, 0)])
    await t.throwsAsync(verifySignature(signed, signers, at), { code: 'check-failed', message: /the local time/ });
});
