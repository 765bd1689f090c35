/** How the size of answers follows the link. */
import test from 'ava';
import { answerBytes, nextAnswerBytes } from '../../../../../../messaging/clients/router/connection/answer-size.js';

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
