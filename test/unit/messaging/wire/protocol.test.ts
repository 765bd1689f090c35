/** How two sides agree on a version, and the switch that makes a process act as an older one. */
import test from 'ava';
import { QuorateError } from '../../../../messaging/wire/errors.js';
import { featureGates } from '../../../../messaging/wire/feature-gates.js';
import { agreeVersion, spokenVersions, supportedVersions } from '../../../../messaging/wire/protocol.js';
import { apiVerbs } from '../../../../messaging/wire/schemas/api.js';

test('two peers agree on their highest common protocol version, or on none', (t) => {
  t.is(agreeVersion({ min: 1, max: 2 }, { min: 1, max: 1 }), 1);
  t.is(agreeVersion({ min: 1, max: 3 }, { min: 2, max: 5 }), 3);
  t.is(agreeVersion({ min: 1, max: 1 }, { min: 2, max: 3 }), null);
});

test('QUORATE_PROTOCOL_MAX limits the protocol version, and must name a version that this build supports', (t) => {
  const spoken = (given?: string) => spokenVersions({ QUORATE_PROTOCOL_MAX: given });
  t.deepEqual(spoken(), supportedVersions);
  t.deepEqual(spoken('1'), { min: 1, max: 1 });
  t.deepEqual(spoken(String(supportedVersions.max)), supportedVersions);
  for (const wrong of ['', '0', '-1', '1.5', 'old', '99', ' 1x'])
    t.is(t.throws(() => spoken(wrong), { instanceOf: QuorateError })?.code, 'invalid-config', JSON.stringify(wrong));
});

test('every feature gate and API verb was introduced in a protocol version that this build supports', (t) => {
  for (const [name, { since }] of Object.entries(featureGates))
    t.true(since > 1 && since <= supportedVersions.max, `${name}: what the first version had needs no gate`);
  for (const [verb, entry] of Object.entries(apiVerbs))
    if ('since' in entry) t.true(entry.since <= supportedVersions.max, verb);
});
