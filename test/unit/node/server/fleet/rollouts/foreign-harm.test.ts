/** Which harm counts against another rollout. */
import test from 'ava';
import { healthOfRules } from '../../../../../../messaging/clients/router/config/rule-health.js';
import { readReport } from '../../../../../../messaging/rules/rollout/programs.js';
import { rulesType } from '../../../../../../messaging/wire/kinds/config.js';
import type { StagedRollout } from '../../../../../../messaging/wire/schemas/stages.js';
import { mayHaveHarmed, withoutForeignHarm } from '../../../../../../node/server/fleet/rollouts/foreign-harm.js';
import { firstStage, written } from '../../../../../support/reports.js';

interface Given {
  readonly ill?: string;
  readonly rejects?: string;
  /** The record of the other rollout, which changes `dns`. */
  readonly other?: Partial<StagedRollout>;
  /** Which rollout delivers rules, and the program whose rule is newer than its data. */
  readonly rules?: readonly ['own' | 'other', string?];
  readonly isAhead?: boolean;
  readonly isOffline?: boolean;
}

function outcomeOf({ ill, rejects, other, rules: delivery, isAhead, isOffline }: Given): string {
  const [ruling, charged] = delivery ?? [];
  const rejected = rejects ? [{ kind: 'config', id: rejects, version: 2, reason: 'bad' }] : [];
  const rules = ['web', 'dns'].map((type) => ({
    ...{ types: [type], isIdle: false, health: { healthy: type !== ill } },
    rejects: type === rejects ? [type] : [],
  }));
  const applied = readReport({
    position: written,
    rejected,
    rejectedCount: rejected.length,
    ...healthOfRules(rules),
    ...(charged && { chargedToRules: [charged] }),
  });
  const rollout = { ...firstStage, programFaults: [], ...other };
  const { reports, harmed } = withoutForeignHarm(
    [{ id: 'a', applied, presence: isOffline ? 'offline' : 'online' }],
    [{ rollout, typesOn: () => (isAhead ? undefined : new Set([ruling === 'other' ? rulesType : 'dns'])) }],
    () => ruling === 'own',
  );
  const isOwn = reports.some(({ applied }) => applied.health?.healthy === false || applied.rejectedCount > 0);
  return isOwn ? 'counts' : harmed.has('a') ? 'holds' : 'passes';
}

const faults = { router: 'a', unhealthy: [], unhealthyAtStage: [], rejecting: [] };
const table: readonly [title: string, Given, outcome: string][] = [
  ['a healthy router passes', {}, 'passes'],
  ['an ill program of the other rollout holds the stage', { ill: 'dns' }, 'holds'],
  ['so does its rejection', { rejects: 'dns' }, 'holds'],
  ['any other ill program counts', { ill: 'web' }, 'counts'],
  ['also beside that harm', { ill: 'dns', rejects: 'web' }, 'counts'],
  ['and so does that program until the other rollout has reached it', { ill: 'dns', isAhead: true }, 'counts'],
  [
    'an earlier illness is no harm',
    { ill: 'dns', other: { programFaults: [{ ...faults, unhealthyAtStage: ['dns'] }] } },
    'passes',
  ],
  [
    'nor is an earlier rejection',
    { rejects: 'dns', other: { programFaults: [{ ...faults, rejecting: [['dns', 'x']] }] } },
    'passes',
  ],
  [
    'harm that the other rollout tolerates holds nothing',
    { ill: 'dns', other: { excused: [{ router: 'a' }] } },
    'passes',
  ],
  [
    'a program that the other rollout has given a rule holds the stage',
    { ill: 'web', rules: ['other', 'web'] },
    'holds',
  ],
  ['it counts once it has newer data', { ill: 'web', rules: ['other'] }, 'counts'],
  ['its own rule counts, although the other rollout gave the data', { ill: 'dns', rules: ['own', 'dns'] }, 'counts'],
  ['nor does the last report of an offline router', { ill: 'dns', isOffline: true }, 'passes'],
];
for (const [title, given, outcome] of table) test(title, (t) => t.is(outcomeOf(given), outcome));

test('an undone rollout answers for its programs for twice the timeout', (t) => {
  const own = { ...firstStage, startedAt: 10, drive: { timeoutMs: 100 } };
  for (const [state, endedAt, at, expected] of [
    ['running', undefined, 1_000, true],
    ['undoing', undefined, 1_000, true],
    ['undone', 20, 219, true],
    ['undone', 20, 220, false],
    ['undone', 9, 20, false],
    ['completed', 20, 21, false],
  ] as const)
    t.is(mayHaveHarmed({ ...firstStage, state, endedAt }, own, at), expected, `${state} at ${endedAt}, seen at ${at}`);
});
