import test from 'ava';
import { labelOf, parseSelector, selectorIn } from '../../../../../messaging/rules/model/selector.js';

const entities = {
  a: { tags: { site: 'berlin', tier: 'db' }, spec: { roleAttributes: ['edge'], cost: 5 } },
  b: { tags: { site: 'paris' }, spec: { roleAttributes: [], data: { listen: 80 } } },
  c: { tags: {}, spec: {} },
};

test('a selector chooses by tags, role attributes and fields, as kubectl does', (t) => {
  for (const [text, expected] of Object.entries({
    'site=berlin': 'a',
    'site == paris': 'b',
    'site!=berlin': 'bc',
    'site in (berlin, paris),tier!=db': 'b',
    'site notin (paris)': 'ac',
    site: 'ab',
    '!site': 'c',
    constructor: '',
    '#edge': 'a',
    '!#edge,site': 'b',
    'spec.cost=5': 'a',
    'spec.data.listen=80': 'b',
  })) {
    const selects = parseSelector(text);
    t.is(
      Object.entries(entities)
        .flatMap(([name, each]) => (selects(each) ? name : []))
        .join(''),
      expected,
      text,
    );
  }
  for (const text of ['', 'a=b,', '=b', 'site in berlin', 'a>5'])
    t.throws(() => parseSelector(text), { code: 'usage' });
  t.is(selectorIn('berlin'), null);
  t.deepEqual(
    ['site', 'spec.cost', 'rack'].map((key) => labelOf(entities.a, key)),
    ['berlin', '5', ''],
  );
});

test('a selector has at most 100 terms, and the values of one term do not count', (t) => {
  const list = (count: number) => Array.from({ length: count }, (_, at) => `a${at}`).join();
  t.notThrows(() => [parseSelector(list(100)), parseSelector(`site in (${list(200)})`)]);
  t.throws(() => parseSelector(list(101)), { message: /101 terms; the limit is 100/ });
});
