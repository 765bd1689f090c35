/** `quorate bootstrap` and the controllers agree on who begins an empty cluster on hosts that replace lost ones. */
import test from 'ava';
import { chooseFounders } from '../../../../console/operations/founders.js';
import type { QuorateError } from '../../../../messaging/wire/errors.js';
import type { NodeStatus } from '../../../../messaging/wire/schemas/status.js';
import { namedFounders } from '../../../../node/server/cluster/start/bootstrap-expect.js';
import { nodeStatus } from '../../../core/workflows/world.js';

function blank(node: string, bootstrapExpect: number | null): NodeStatus {
  return { ...nodeStatus(node, 'blank', null), bootstrapExpect };
}

const first = blank('ctrl9', null);
const second = blank('ctrl10', 3);
const third = blank('ctrl11', 3);
const spare = blank('spare', null);
const plan = { founders: ['ctrl9', 'ctrl10', 'ctrl11'], first: 'ctrl9', dirFlag: '' };

test('all planned founders are asked, and a spare is not', (t) => {
  const heard = [second, third, first, spare];
  t.deepEqual(chooseFounders(heard, plan), { founders: [second, third, first], first: 'ctrl9' });
  t.deepEqual(namedFounders(heard, plan.founders), [first, second, third]);
  t.deepEqual(chooseFounders([first], { ...plan, founders: ['ctrl9'] }).founders, [first]);
  t.deepEqual(namedFounders([first], ['ctrl9']), [first]);
});

test('a complete set with --bootstrap-expect needs no plan', (t) => {
  const founders = [blank('ctrl9', 3), second, third];
  for (const known of [plan, undefined]) t.deepEqual(chooseFounders([...founders, spare], known), { founders });
});

for (const [name, heard, known, remedy] of [
  ['a spare in place of the first host', [spare, second, third], plan, /start ctrl9\./],
  ['a silent host', [first, second], plan, /start ctrl11\./],
  ['no plan', [first, second, third], undefined, /use the context/],
] as const)
  test(`no founders are chosen with ${name}`, (t) => {
    const error = t.throws<QuorateError>(() => chooseFounders(heard, known), { code: 'check-failed' });
    t.regex(error.remedy, remedy);
  });

test('a controller founds nothing with an incomplete set, with a spare, or beside a member', (t) => {
  t.deepEqual(namedFounders([first, second], plan.founders), []);
  t.deepEqual(namedFounders([first, second], ['ctrl9', 'ctrl10']), []);
  t.deepEqual(namedFounders([first, second, spare], ['ctrl9', 'ctrl10', 'spare']), []);
  t.deepEqual(namedFounders([first, second, third, { ...spare, clusterId: 'old' }], plan.founders), []);
});
