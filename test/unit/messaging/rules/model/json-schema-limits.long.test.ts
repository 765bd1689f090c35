/** The time limit of a check. These tests use up that time. */
import test from 'ava';
import { SchemaChecker, type SchemaProblem } from '../../../../../messaging/rules/model/json-schema.js';

const inWords = (problem: SchemaProblem | null): string => problem?.message ?? 'ok';

test('neither a backtracking pattern nor nested references can stall validation', (t) => {
  const backtracking = { properties: { v: { pattern: '^(a+)+$' } } };
  t.like(new SchemaChecker(30_000).checkData(backtracking, { v: `${'a'.repeat(20_000)}!` }), { rule: 'pattern' });
  const twice = (level: number) => ({ allOf: [0, 1].map(() => ({ $ref: `#/definitions/d${level + 1}` })) });
  const levels = Array.from({ length: 61 }, (_, at) => [`d${at}`, at === 60 ? { type: 'object' } : twice(at)]);
  const schema = { definitions: Object.fromEntries(levels), $ref: '#/definitions/d0' };
  t.regex(inWords(new SchemaChecker(100).checkData(schema, {})), /takes more than 100 ms to check/);
  const plain = { schema: { type: 'object' }, data: {} };
  const answers = [...new SchemaChecker(2_000).checkAll([plain, { schema, data: {} }, plain])].flat();
  t.regex(answers.map(inWords).join('|'), /^ok\|takes more than 2000 ms[^|]*\|ok$/);
});

test('time in which a check does not get the processor does not count against its limit', (t) => {
  const waiting = (port: unknown) => ({
    get port() {
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 300);
      return port;
    },
  });
  const schema = { properties: { port: { type: 'integer' } } };
  const questions = [{ port: 1 }, waiting(2), { port: 'x' }].map((data) => ({ schema, data }));
  const answers = [...new SchemaChecker(200).checkAll(questions)].flat();
  t.deepEqual(
    answers.map((answer) => answer?.rule ?? answer),
    [null, null, 'type'],
  );
});
