/** How the size of answers follows the link. */
import test from 'ava';
import { answerBytes, nextAnswerBytes } from '../../../messaging/router/connection/answer-size.js';
import { joinBodies } from '../../../node/server/routers/page-bodies.js';

test('a router asks for what its link carries in a few seconds', (t) => {
  const table = [
    [{ bytes: 32_000, tookMs: 1 }, answerBytes.max],
    [{ bytes: 32_000, tookMs: 2_000 }, 96_000],
    [{ bytes: 32_000, tookMs: 60_000 }, answerBytes.min],
    [{ bytes: 200, tookMs: 1_200 }, 100_000],
    [null, 25_000],
  ] as const;
  for (const [answer, next] of table) t.is(nextAnswerBytes(100_000, answer), next, JSON.stringify(answer));
});

test('a page has as many pieces as fit, and at least one', (t) => {
  const pieces = ['111', '222', '333'].map((text) => [Buffer.from(text)]);
  const page = (first: number, bytesMax: number): string => {
    const { body, next } = joinBodies(pieces, first, bytesMax);
    return `${Buffer.concat(body)} ${next}`;
  };
  t.deepEqual([page(0, 1), page(0, 8), page(1, 99)], ['111 1', '111,222 2', '222,333 3']);
});
