import test from 'ava';
import * as fc from 'fast-check';
import { baselineGates } from '../../../../../../messaging/wire/feature-gates.js';
import { supportedVersions } from '../../../../../../messaging/wire/protocol.js';
import { baselineRefusal } from '../../../../../../node/server/cluster/leader/baseline-barrier.js';
import type { GateFacts } from '../../../../../../node/server/cluster/leader/gate-facts.js';
import { gatesToRaise } from '../../../../../../node/server/cluster/leader/gate-keeper.js';
import { testSeed } from '../../../../../support/seed.js';

const [old, now] = [{ min: 1, max: 13 }, supportedVersions];
const current = { described: now, said: now };

type Given = Partial<GateFacts['members'][number] & Omit<GateFacts, 'members'>>;

function outcomeOf({ raised = baselineGates.slice(0, -1), operation, ...member }: Given): string {
  const members = [
    { id: 'a', ...current },
    { id: 'b', ...current, ...member },
  ];
  const refusal = baselineRefusal({ raised, members, operation });
  return refusal === undefined ? 'open' : `${refusal.code}: ${refusal.message} / ${refusal.remedy}`;
}

const rows: Readonly<Record<string, readonly [Given, RegExp]>> = {
  'the baseline is raised': [{ raised: baselineGates }, /^open$/],
  'nothing closes a raised baseline': [
    { raised: baselineGates, operation: { id: 'op-1' }, said: null, isUpgradePending: true },
    /^open$/,
  ],
  'a member of an earlier release is away': [
    { described: old, said: null },
    /^gate-closed: .*b last ran a release before 0\.13\.0.*members remove b/,
  ],
  'a member of an earlier release runs': [{ described: old, said: old }, /^gate-closed: .*Start b with/],
  'a member was taken back to an earlier release': [{ said: old }, /^gate-closed: .*Start b with/],
  'a member has no record, and is away': [{ described: null, said: null }, /^gate-closed: .*members remove b/],
  'an operation runs': [{ operation: { id: 'op-1' } }, /^gate-closed: .*operations cancel op-1/],
  'an operation keeps an old member from being removed': [
    { operation: { id: 'op-1' }, described: old, said: null },
    /^gate-closed: .*operations cancel op-1/,
  ],
  'the operation that began a new cluster is being verified': [
    { operation: { id: 'op-1', endsAtOnce: true } },
    /^behind/,
  ],
  'an upgrade is not final': [{ isUpgradePending: true }, /^gate-closed: .*upgrade of b.*deploy finalize/],
  'the record of an upgraded member is about to be updated': [{ described: old }, /^behind/],
  'a member of this release is away': [{ said: null }, /^behind/],
};

for (const [title, [given, expected]] of Object.entries(rows))
  test(`the barrier of the baseline: ${title}`, (t) => {
    t.regex(outcomeOf(given), expected);
  });

test('the barrier tells a client to try again exactly if the leader opens it without help', async (t) => {
  const range = fc.option(fc.constantFrom({ min: 1, max: 10 }, old, now, now, now));
  const member = fc.record({
    id: fc.string(),
    described: range,
    said: range,
    isUpgradePending: fc.constantFrom(false, false, true),
  });
  const drawn = fc.record({
    raised: fc
      .subarray([...baselineGates], { maxLength: 20 })
      .map((gates) => gates.filter((gate) => gate !== 'undo-marks')),
    members: fc.array(member, { minLength: 1, maxLength: 3 }),
    operation: fc.constantFrom(undefined, { id: 'op-1', endsAtOnce: true }, { id: 'op-1', endsAtOnce: false }),
  });
  const codes = new Set<string | undefined>();
  await fc.assert(
    fc.property(drawn, (facts) => {
      // The leader updates each record from the member's status.
      const members = facts.members.map((each) => ({ ...each, described: each.said ?? each.described }));
      const operation = facts.operation?.endsAtOnce ? undefined : facts.operation;
      const raised = [...facts.raised, ...gatesToRaise({ ...facts, members, operation })];
      const code = baselineRefusal(facts)?.code;
      codes.add(code);
      return code === (baselineRefusal({ ...facts, raised }) === undefined ? 'behind' : 'gate-closed');
    }),
    { seed: testSeed(), numRuns: 300 },
  );
  t.true(codes.has('behind') && codes.has('gate-closed'), 'both cases were drawn');
});
