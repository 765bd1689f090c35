/**
 * One text, encoded as various editors, shells and spreadsheets save it. It is read correctly, or refused with advice.
 */
import { truncateSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { collectStream, decodeText, readTextFile } from '../../../../messaging/files/text-file.js';
import { QuorateError } from '../../../../messaging/wire/errors.js';
import { temporaryDirectory } from '../../../support/temporary-directory.js';

const text = 'name: Türöffner 東\nsite: Zürich\n';
const utf16 = Buffer.from(`\ufeff${text}`, 'utf16le');

function refusal(bytes: Buffer, bytesMax?: number): string {
  try {
    return `read as ${decodeText(bytes, 'the file', bytesMax === undefined ? {} : { bytesMax })}`;
  } catch (error) {
    return error instanceof QuorateError ? `${error.message} | ${error.remedy}` : String(error);
  }
}

test('UTF-8 with or without a BOM, UTF-16 in both byte orders, and all line endings decode to the same text', (t) => {
  const saved = {
    plain: Buffer.from(text),
    marked: Buffer.from(`\ufeff${text}`),
    'utf-16 le': utf16,
    'utf-16 be': Buffer.from(utf16).swap16(),
    'Windows line ends': Buffer.from(text.replaceAll('\n', '\r\n')),
    'old Mac line ends': Buffer.from(text.replaceAll('\n', '\r')),
  };
  for (const [how, bytes] of Object.entries(saved)) t.is(decodeText(bytes, 'the file'), text, how);
});

test('a file in an unsupported encoding is refused, with the reason and advice on how to save it', (t) => {
  t.regex(
    refusal(Buffer.from('name: x\nsite: Zürich\n', 'latin1')),
    /^the file is not saved as UTF-8: line 2 contains the byte FC, .*Windows-1252.* \| Save it again as UTF-8/,
  );
  t.regex(refusal(Buffer.from(text, 'utf16le')), /UTF-16 without a byte order mark.*Save it again as UTF-8/);
  t.regex(refusal(utf16.subarray(0, utf16.length - 1)), /is marked as UTF-16, but is damaged or incomplete/);
  t.regex(refusal(Buffer.from('PK\u0003\u0004\u0000\u0000')), /is a workbook or an archive.*"CSV UTF-8"/);
});

test('a file over the limit is refused before it is read', (t) => {
  t.regex(refusal(Buffer.alloc(3 * 1024 * 1024, 'a'), 1024 * 1024), /is larger than the limit of 1 MiB/);
  const file = path.join(temporaryDirectory('text'), 'large');
  writeFileSync(file, 'abc');
  t.throws(() => readTextFile(file, { bytesMax: 2 }), { code: 'invalid-config' });
  // Node cannot read a file of over 2 GiB at once, so an attempt would give another error. The file is sparse.
  truncateSync(file, 3 * 1024 ** 3);
  t.throws(() => readTextFile(file), { message: /is larger than the limit of 500 MiB$/ });
});

test('a stream over the limit is refused before its end', async (t) => {
  let given = 0;
  async function* endless(): AsyncGenerator<Buffer> {
    for (; ; given += 1) yield Buffer.from('name: Türöffner\n');
  }
  await t.throwsAsync(collectStream(endless(), 'standard input', { bytesMax: 1_000 }), {
    message: /^standard input is larger than the limit of 1 MiB/,
  });
  t.true(given < 100);
});
