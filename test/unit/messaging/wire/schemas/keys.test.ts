/** The register of keys in the state machine. */
import test from 'ava';
import { entryIdOf, keyStateOf } from '../../../../../messaging/rules/registers/key-register.js';
import { keyTag, replacedKeysTag } from '../../../../../messaging/rules/registers/revocation.js';
import { supportedVersions } from '../../../../../messaging/wire/protocol.js';
import type { KeyEntry } from '../../../../../messaging/wire/schemas/keys.js';
import { type Command, keyEntries, recoverModel } from '../../../../../node/model/index.js';
import { inShort, Model } from '../../../../core/model/support.js';

const keyOf = (letter: string): string => `U${letter.repeat(55)}`;
const entry = (letter: string, fields: Partial<KeyEntry> = {}): KeyEntry => ({
  role: 'router',
  name: 'edge',
  kind: 'key',
  publicKey: keyOf(letter),
  account: 'first',
  generation: 0,
  serial: 1,
  issuedAt: 0,
  ...fields,
});
const record = (each: KeyEntry, uses: string | null = null): Command => ({ type: 'key.record', entries: [each], uses });
const statesIn = ({ store }: Model) =>
  keyEntries(store).map((each) => `${each.name} ${each.publicKey.at(-1)} ${keyStateOf(each, 0)}`);

function withGate(model = new Model()): Model {
  const member = { id: 'a', name: 'a', version: '1', protocol: supportedVersions, addresses: [], addedAt: 0 };
  model.apply({ type: 'member.describe', member }, { type: 'gate.raise', gate: 'key-register', version: 9, at: 0 });
  return model;
}

test('the gate migrates the tags once, and gives a copied key to the original router', (t) => {
  const model = new Model();
  for (const id of ['edge', 'copy']) {
    model.create('router', id);
    model.update('router', id, { tags: { [keyTag]: keyOf('B'), [replacedKeysTag]: `${keyOf('A')} nonsense` } });
  }
  withGate(model).update('router', 'copy', { tags: { [keyTag]: keyOf('C') } });
  model.delete('router', 'edge');
  t.deepEqual(statesIn(withGate(model)), ['edge A replaced', 'edge B valid']);
});

test('a revocation covers its generation in any order of arrival, but no later generation or other account', (t) => {
  const entries = [
    entry('A', { identityRevokedAt: 5 }),
    entry('A'),
    entry('B', { serial: 2, issuedAt: 9 }),
    entry('C', { generation: 1 }),
    entry('D', { account: 'second' }),
  ];
  for (const order of [entries, entries.toReversed()]) {
    const model = withGate();
    model.apply(...order.map((each) => record(each)));
    t.deepEqual(statesIn(model), ['edge A revoked', 'edge B revoked', 'edge C valid', 'edge D valid']);
  }
});

test('of two enrolments that use one token, only the first is committed', (t) => {
  const model = withGate();
  const token = entry('T', { kind: 'token' });
  const spend = record({ ...token, spentAt: 1 }, entryIdOf(token));
  t.is(inShort(model.apply(record(token), spend)), 'nothing');
  t.is(inShort(model.apply(spend)), 'refused version-mismatch');
});

test('a recovery and a lost history keep the keys, and withdraw unused tokens', (t) => {
  const timeline = { id: 'timeline-two', epoch: 2 };
  const [recovered, rewound] = [withGate(), withGate()];
  for (const model of [recovered, rewound]) model.apply(record(entry('A')), record(entry('T', { kind: 'token' })));
  recoverModel(recovered.store, { nodeId: 'a', timeline, index: 99, term: 2, leftBehind: [], now: 0 });
  rewound.apply({ type: 'timeline.continue', timeline, lostHistory: { at: 0, message: 'lost' } });
  for (const model of [recovered, rewound]) t.deepEqual(statesIn(model), ['edge A valid', 'edge T replaced']);
});
