/** Large answers in pieces, between the router's `Download` and the controller's `SplitAnswers`. */
import { randomBytes } from 'node:crypto';
import test from 'ava';
import { answerBytes, measuredForMs } from '../../../../../../messaging/clients/router/connection/answer-size.js';
import { Download } from '../../../../../../messaging/clients/router/connection/download.js';
import { compress, decodePiece, decompress } from '../../../../../../messaging/wire/answer-piece.js';
import type { SyncRequest } from '../../../../../../messaging/wire/schemas/router.js';
import { SplitAnswers } from '../../../../../../node/server/fleet/routers/sync/split-answers.js';

const request: SyncRequest = { v: 1, router: 'r1', want: { what: 'model', cursor: null } };
const compressed = { ...request, encoding: 'br' };

/** A link of 32 kbit/s that breaks after `answersLeft` answers. */
function slowLink() {
  const link = {
    answer: randomBytes(200_000),
    split: new SplitAnswers('n1', () => 0),
    answersLeft: Infinity,
    bytes: 0,
    largest: 0,
  };
  const send = async (asked: SyncRequest) => {
    link.answersLeft -= 1;
    if (link.answersLeft < 0) return null;
    const data = link.split.further(asked) ?? (await link.split.first(asked, async () => link.answer));
    link.bytes += data.length;
    link.largest = Math.max(link.largest, data.length);
    return data;
  };
  return { link, download: new Download(send, { now: () => link.bytes / 4 }) };
}

for (const [what, isForgotten, hasChanged] of [
  ['the controller has kept it', false, true],
  ['the controller computes it again', true, false],
] as const)
  test(`a large answer continues after a break if ${what}`, async (t) => {
    const { link, download } = slowLink();
    const wanted = link.answer;
    link.answersLeft = 3;
    t.is(await download.fetch(compressed), null);
    t.true(download.loadedBytes > 70_000);
    if (isForgotten) link.split = new SplitAnswers('n1', () => 0);
    if (hasChanged) link.answer = randomBytes(200_000);
    link.answersLeft = Infinity;
    t.deepEqual(await download.fetch(compressed), wanted);
    t.true(link.bytes < 202_000 && link.largest < 34_000);
  });

test('pieces of two answers are never joined', async (t) => {
  const { link, download } = slowLink();
  link.answersLeft = 3;
  await download.fetch(compressed);
  Object.assign(link, { split: new SplitAnswers('n2', () => 0), answer: randomBytes(200_000), answersLeft: Infinity });
  t.deepEqual(await download.fetch(compressed), link.answer);
});

test('a later request takes over from an earlier one', async (t) => {
  const { link, download } = slowLink();
  t.deepEqual(await Promise.all([download.fetch(compressed), download.fetch(compressed)]), [null, link.answer]);
});

test('pieces go only to the router that asked for them, and its trial connection does not displace them', async (t) => {
  const [split, answer] = [new SplitAnswers('n1', () => 0), Buffer.alloc(100_000)];
  t.true((await split.first({ ...compressed, bytesMax: 9 }, async () => answer)) === answer);
  const first = decodePiece(await split.first({ ...request, bytesMax: 9, piece: {} }, async () => answer));
  const trial = await split.first({ ...request, bytesMax: 1, piece: {} }, async () => Buffer.alloc(10_000));
  t.true(trial.length < 200);
  const next = { bytesMax: 9, piece: { of: first?.pieceOf, offset: 9 } };
  t.truthy(split.further({ ...next, router: 'r1' }));
  t.is(split.further({ ...next, router: 'r2' }), undefined);
});

test('a router does not rely on the speed that its link had before a disconnect or a pause', async (t) => {
  const sizes: unknown[] = [];
  let nowMs = 0;
  const send = async ({ bytesMax }: SyncRequest) => {
    sizes.push(bytesMax);
    return Buffer.alloc(16_000);
  };
  const download = new Download(send, { now: () => nowMs });
  await download.fetch(request);
  await download.fetch(request);
  download.disconnected();
  await download.fetch(request);
  nowMs += measuredForMs + 1;
  await download.fetch(request);
  t.deepEqual(sizes, [answerBytes.first, answerBytes.max, answerBytes.min, answerBytes.first]);
});

test('once the link has proved slow, four versions of a large config cost less than one', async (t) => {
  const { link, download } = slowLink();
  link.answer = Buffer.from(randomBytes(45_000).toString('base64').repeat(4));
  t.deepEqual(await download.fetch(request), link.answer);
  t.true(link.bytes > 240_000);
  link.bytes = 0;
  t.deepEqual(await download.fetch(request), link.answer);
  t.true(link.bytes < 60_000, `${link.bytes}`);
});

test('a controller compresses only so much in a second, also if all routers ask at once', async (t) => {
  let nowMs = 0;
  const split = new SplitAnswers('n1', () => nowMs);
  const ask = () => split.first({ ...compressed, piece: {} }, async () => Buffer.alloc(256 * 1024));
  t.is((await Promise.all(Array.from({ length: 20 }, ask))).filter(decodePiece).length, 8);
  nowMs = 1_000;
  t.is(decodePiece(await ask())?.encoding, 'br');
});

test('compressed data that is damaged or too large is no answer', (t) => {
  t.is(decompress(compress(randomBytes(100)).subarray(0, 50)), null);
  t.is(decompress(compress(Buffer.alloc(17 * 1024 * 1024))), null);
});
