/**
 * One text, encoded as various editors, shells and spreadsheets save it. It is read correctly, or refused with advice.
 */
import { truncateSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import * as fc from 'fast-check';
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

test('any text is read back from each encoding, and keeps a second byte order mark', (t) => {
  const texts = fc.string({ unit: 'binary' }).map((each) => each.replaceAll('\r', '').replaceAll('\0', ''));
  const isReadBack = fc.property(fc.constantFrom('', '\ufeff'), texts, (mark, rest) => {
    const marked = `\ufeff${mark}${rest}`;
    const saved = [Buffer.from(marked), Buffer.from(marked, 'utf16le'), Buffer.from(marked, 'utf16le').swap16()];
    return saved.every((bytes) => decodeText(bytes, 'the file') === mark + rest);
  });
  t.notThrows(() => fc.assert(isReadBack, { seed: 1 }));
});

test('invalid bytes are refused, with the name of the file and advice on how to save it', (t) => {
  const invalid = [
    ['UTF-8', Buffer.from('site: Zürich\n', 'latin1')],
    ['UTF-8', Buffer.from(text, 'utf16le')],
    ['UTF-8', Buffer.from('\ufeff東').subarray(0, -1)],
    ['UTF-16LE', utf16.subarray(0, -1)],
    ['UTF-16LE', Buffer.from('\ufeff\ud800a', 'utf16le')],
    ['UTF-16BE', Buffer.from('\ufeffa\udc00', 'utf16le').swap16()],
  ] as const;
  for (const [encoding, bytes] of invalid)
    t.regex(refusal(bytes), new RegExp(`^the file is not valid ${encoding} \\| Save it again as UTF-8`));
});

test('a file whose end a crash has filled with zeros is refused, and so is UTF-16 without its mark', (t) => {
  const file = '- {kind: service, name: a}\n# the shops\n- kind: config\n  data: |\n    deny all;\n';
  const encodings = fc.constantFrom('utf8' as const, 'utf16le' as const);
  const isRefused = fc.property(encodings, fc.nat(file.length), (encoding, kept) => {
    const bytes = Buffer.from(`\ufeff${file}`, encoding);
    bytes.fill(0, Buffer.byteLength(`\ufeff${file.slice(0, Math.min(kept, file.length - 1))}`, encoding));
    return refusal(bytes).startsWith('the file contains zero bytes');
  });
  t.notThrows(() => fc.assert(isRefused, { seed: 1 }));
  t.regex(refusal(Buffer.from('secret\r\n', 'utf16le')), /^the file contains zero bytes.*save it as UTF-8/);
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
