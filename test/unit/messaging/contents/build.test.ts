/** The format of stored contents: what is built reads back, a change costs its difference, and the roots never change. */
import { isDeepStrictEqual } from 'node:util';
import test from 'ava';
import * as fc from 'fast-check';
import { blockBytesMax, isFileEntry, packBlock, unpackBlock } from '../../../../messaging/contents/blocks.js';
import { isSameContent } from '../../../../messaging/contents/compare.js';
import { createExpander, expandData, schemaView } from '../../../../messaging/contents/expand.js';
import { readFile, readFolder, verifiedBlocks } from '../../../../messaging/contents/read.js';
import { rootsIn } from '../../../../messaging/contents/references.js';
import { seededRandom } from '../../../support/random.js';
import { testSeed } from '../../../support/seed.js';
import { emptyFolder, executable, link, randomText, storeTree, type Tree } from '../../../support/trees.js';

function stored(tree: Tree, packed = new Map<string, Uint8Array>()) {
  const reference = storeTree(tree, packed);
  return { reference, packed, root: rootsIn(reference)[0] ?? '', blocks: verifiedBlocks((hash) => packed.get(hash)) };
}

const noise = randomText(seededRandom(1), 400_000);
const numbered = (count: number): Tree =>
  Object.fromEntries(Array.from({ length: count }, (_, at) => [`${at}.conf`, `${at}`]));

test('drawn folders read back byte for byte, and have one root in any order', (t) => {
  const text = fc.oneof(
    fc.tuple(fc.nat(1_000), fc.nat(200_000)).map(([from, length]) => noise.slice(from, from + length)),
    fc.nat(200_000).map((length) => '\0'.repeat(length)),
  );
  const property = fc.property(
    fc.dictionary(fc.string({ unit: 'grapheme', minLength: 1 }), text, { maxKeys: 3 }),
    fc.nat(150),
    (large, count) => {
      const tree = { ...numbered(count), ...large };
      const { blocks, root } = stored(tree);
      const read = readFolder(blocks, root).filter(isFileEntry);
      t.true(
        isDeepStrictEqual(
          Object.fromEntries(read.map(({ path, hash }) => [path, readFile(blocks, hash).toString('latin1')])),
          tree,
        ),
      );
      t.is(stored(Object.fromEntries(Object.entries(tree).reverse())).root, root);
    },
  );
  t.notThrows(() => fc.assert(property, { seed: testSeed(), numRuns: 20 }));
});

test('an insertion into a large file, or into a long list, adds only the blocks around it', (t) => {
  const before = { ...numbered(1_000), large: noise };
  const { packed } = stored(before);
  const property = fc.property(fc.nat(noise.length), fc.nat(999), (at, name) => {
    const after = new Map(packed);
    storeTree({ ...before, [`${name}.new`]: 'new', large: `${noise.slice(0, at)}new${noise.slice(at)}` }, after);
    t.true(after.size - packed.size < 16, `${after.size - packed.size} new blocks, of ${packed.size}`);
  });
  t.notThrows(() => fc.assert(property, { seed: testSeed(), numRuns: 10 }));
});

test('a folder keeps its root, because another one would make every stored folder look changed', (t) => {
  const tree = { ...numbered(100), large: noise, run: executable('#!'), on: link('run'), spool: emptyFolder };
  t.is(stored(tree).root, '3ce5270b0363698abdc7c5880fcfb17d3e46f54eb2e7d575a1431386f1ece896');
});

test('a block that is damaged, or that unpacks beyond the limit, is not read', (t) => {
  const { packed, blocks, root } = stored({ a: 'one' });
  packed.set(root, packBlock(Buffer.from('l[]')));
  t.throws(() => readFolder(blocks, root), { code: 'contents-missing', message: /damaged/ });
  t.is(unpackBlock(packBlock(Buffer.alloc(blockBytesMax + 1, 'd'))), undefined);
  t.is(unpackBlock(packBlock(Buffer.alloc(blockBytesMax, 'd')))?.bytes, blockBytesMax);
});

test('programs see files behind links and marked bytes, and a schema sees only strings', (t) => {
  const tree = { 'sub/a': executable('a'), raw: '\xff', on: link('sub'), off: link('/dev/null'), spool: emptyFolder };
  const { reference, blocks } = stored(tree);
  const texts = { 'sub/a': 'a', 'on/a': 'a' };
  t.deepEqual(expandData(reference, blocks), { ...texts, raw: { '/base64': '/w==' }, off: { '/link': '/dev/null' } });
  t.deepEqual(expandData(reference, blocks, schemaView), { ...texts, raw: '\xff', off: '/dev/null' });
});

test('plain data equals a reference only if nothing would be lost', (t) => {
  const plain = { files: { a: 'one', 'sub/b': '' } };
  for (const [tree, isSame] of [
    [plain.files, true],
    [{ ...plain.files, a: 'two' }, false],
    [{ ...plain.files, a: executable('one') }, false],
    [{ ...plain.files, spool: emptyFolder }, false],
    [{ a: 'one' }, false],
  ] as const)
    t.is(isSameContent(plain, { files: storeTree(tree) }), isSame);
});

test('the next version of a folder is expanded without reading its unchanged texts', (t) => {
  const packed = new Map<string, Uint8Array>();
  const tree = Object.fromEntries(Array.from({ length: 10 }, (_, at) => [`${at}.conf`, `text ${at}`]));
  let reads = 0;
  const expand = createExpander(
    verifiedBlocks((name) => {
      reads += 1;
      return packed.get(name);
    }),
  );
  t.deepEqual(expand(storeTree(tree, packed)), tree);
  reads = 0;
  t.deepEqual(expand(storeTree({ ...tree, '3.conf': 'new' }, packed)), { ...tree, '3.conf': 'new' });
  t.is(reads, 3, 'the folder, its page, and the file');
});
