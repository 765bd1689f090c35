/** Large answers in pieces, between the router's `Download` and the controller's `SplitAnswers`. */
import { randomBytes } from 'node:crypto';
import test from 'ava';
import { Download } from '../../../messaging/router/connection/download.js';
import type { SyncRequest } from '../../../messaging/schemas/router.js';
import { SplitAnswers } from '../../../node/server/routers/split-answers.js';

const request: SyncRequest = { v: 1, router: 'r1', want: { what: 'model', cursor: null } };

/** A link of 32 kbit/s that breaks after `answersLeft` answers. */
function slowLink() {
  const link = {
    answer: randomBytes(200_000),
    split: new SplitAnswers('n1'),
    answersLeft: Infinity,
    bytes: 0,
    largest: 0,
  };
  const send = async (asked: SyncRequest) => {
    link.answersLeft -= 1;
    if (link.answersLeft < 0) return null;
    const data = link.split.further(asked) ?? link.split.fit(link.answer, asked);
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
    t.is(await download.fetch(request), null);
    t.true(download.loadedBytes > 70_000);
    if (isForgotten) link.split = new SplitAnswers('n1');
    if (hasChanged) link.answer = randomBytes(200_000);
    link.answersLeft = Infinity;
    t.deepEqual(await download.fetch(request), wanted);
    t.true(link.bytes < 202_000 && link.largest < 34_000);
  });

test('pieces of two answers are never joined', async (t) => {
  const { link, download } = slowLink();
  link.answersLeft = 3;
  await download.fetch(request);
  Object.assign(link, { split: new SplitAnswers('n2'), answer: randomBytes(200_000), answersLeft: Infinity });
  t.deepEqual(await download.fetch(request), link.answer);
});

test('a later request takes over from an earlier one', async (t) => {
  const { link, download } = slowLink();
  t.deepEqual(await Promise.all([download.fetch(request), download.fetch(request)]), [null, link.answer]);
});

test('pieces go only to the router that asked for them', (t) => {
  const [split, answer] = [new SplitAnswers('n1'), Buffer.alloc(100_000)];
  t.true(split.fit(answer, { router: 'r1', bytesMax: 1 }) === answer);
  const [head = ''] = split.fit(answer, { router: 'r1', bytesMax: 1, piece: {} }).toString().split('\n');
  const next = { bytesMax: 1, piece: { of: JSON.parse(head).pieceOf, offset: 1 } };
  t.truthy(split.further({ ...next, router: 'r1' }));
  t.is(split.further({ ...next, router: 'r2' }), undefined);
});
