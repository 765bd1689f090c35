/** The blocks that a router keeps on its disk. */
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import * as fc from 'fast-check';
import { LocalContents } from '../../../../../../messaging/clients/router/contents/local-contents.js';
import { expandData } from '../../../../../../messaging/contents/expand.js';
import { packFileName } from '../../../../../../messaging/contents/pack-file.js';
import { rootsIn } from '../../../../../../messaging/contents/references.js';
import { tryOr } from '../../../../../../messaging/util/try-or.js';
import { testSeed } from '../../../../../support/seed.js';
import { temporaryDirectory } from '../../../../../support/temporary-directory.js';
import { storeTree } from '../../../../../support/trees.js';

const tree = Object.fromEntries(Array.from({ length: 20 }, (_, at) => [`${at}.conf`, `the text of file ${at}`]));
const packed = new Map<string, Uint8Array>();
const folder = storeTree(tree, packed);

function fetchAll(contents: LocalContents): void {
  const gaps = [...contents.gapsIn(rootsIn(folder)[0] ?? '')];
  if (gaps.length === 0) return;
  const blocks = gaps.flatMap(({ hash }) => packed.get(hash) ?? []);
  contents.add(gaps, blocks, (error) => {
    throw error;
  });
  fetchAll(contents);
}

test('whatever part of the pack is overwritten, one failed read and one fetch mend it', (t) => {
  let failedReads = 0;
  const property = fc.property(fc.nat(2_000), fc.nat(1_000), fc.boolean(), (from, length, restarts) => {
    const directory = temporaryDirectory('pack');
    let contents = new LocalContents(directory, () => {});
    fetchAll(contents);
    const file = path.join(directory, packFileName);
    const bytes = readFileSync(file);
    writeFileSync(file, bytes.fill(1, from % bytes.length, Math.min(bytes.length, (from % bytes.length) + length)));
    if (restarts) contents = new LocalContents(directory, () => {});
    fetchAll(contents);
    failedReads += Number(tryOr(() => expandData(folder, contents.blocks), undefined) === undefined);
    fetchAll(contents);
    t.deepEqual(expandData(folder, contents.blocks), tree);
  });
  void fc.assert(property, { seed: testSeed(), numRuns: 60 });
  t.true(failedReads > 10);
});
