import test from 'ava';
import * as fc from 'fast-check';
import { type Evidence, judgeCommand } from '../../../../../messaging/rules/rollout/command-verdict.js';
import { type ReportSummary, rolloutListedMax } from '../../../../../messaging/wire/schemas/rollout.js';
import type { ConfigCause } from '../../../../../messaging/wire/schemas/running-configs.js';
import { summaryOf } from '../../../../support/reports.js';

interface Site {
  /** How the leader's summary counts it. */
  readonly counted: keyof ReportSummary['counts'];
  /** The verdicts on the changed config, and on that of another program. */
  readonly own?: ConfigCause | 'current';
  readonly other?: ConfigCause;
}

const sites = {
  runs: { counted: 'applied', own: 'current' },
  'has-no-config': { counted: 'applied' },
  'other-edited': { counted: 'applied', own: 'current', other: 'edited' },
  'other-rejected': { counted: 'applied', own: 'current', other: 'rejected' },
  offline: { counted: 'offline' },
  unconcerned: { counted: 'unconcerned' },
  silent: { counted: 'received', own: 'no-handler' },
  'no-handler': { counted: 'applied', own: 'no-handler' },
  rejects: { counted: 'rejected', own: 'rejected' },
  'rejects-service': { counted: 'rejected' },
  'rejected-before': { counted: 'applied', own: 'rejected' },
  unverified: { counted: 'rejected', own: 'unverified' },
  edited: { counted: 'applied', own: 'edited' },
  'no-rule': { counted: 'received', own: 'no-rule' },
  unhealthy: { counted: 'applied', own: 'unhealthy' },
  'other-unhealthy': { counted: 'applied', own: 'current', other: 'unhealthy' },
  lost: { counted: 'lost' },
  pending: { counted: 'pending', own: 'pending' },
  'pending-edited': { counted: 'pending', own: 'edited' },
} as const satisfies Record<string, Site>;
type Kind = keyof typeof sites;

/** The routers are named r0, r1 and so on. Like the leader's, the summary lists only the first of each state. */
function evidenceOf(kinds: readonly Kind[]): Evidence {
  const fleet = kinds.map((kind, at): Site & { router: string } => ({ router: `r${at}`, ...sites[kind] }));
  const byState = Map.groupBy(fleet, ({ counted }) => counted);
  const first = (state: Site['counted']) => (byState.get(state) ?? []).slice(0, rolloutListedMax);
  const summary = summaryOf(Object.fromEntries([...byState].map(([state, all]) => [state, all.length])), {
    rejections: first('rejected').map(({ router }) => ({ router, kind: 'config', id: 'web', name: 'web', reason: '' })),
    lost: first('lost').map(({ router }) => ({ router, cause: 'offline' })),
    pending: first('pending').map(({ router }) => router),
  });
  const configOf = (router: string, cause: Site['own'], isOwn: boolean) => {
    const verdict = cause === 'current' ? { state: cause } : { state: 'unknown' as const, cause };
    const row = {
      type: isOwn ? 'web' : 'dns',
      config: null,
      change: 'unknown' as const,
      routers: [router],
      ...verdict,
    };
    return cause === undefined ? [] : [{ router, row, isOwn }];
  };
  const configs = fleet.flatMap(({ router, own, other }) => [
    ...configOf(router, own, true),
    ...configOf(router, other, false),
  ]);
  return { summary, configs };
}

const table: readonly (readonly [readonly Kind[], Partial<Evidence>, string])[] = [
  [[], {}, 'unconfirmed'],
  [['runs'], {}, 'confirmed'],
  [['has-no-config'], {}, 'confirmed'],
  [['has-no-config'], { summary: summaryOf({ applied: 1 }, { unconfirmed: true }) }, 'unconfirmed'],
  [['unconcerned'], {}, 'unconfirmed'],
  [['offline'], {}, 'unconfirmed'],
  [['runs', 'offline'], {}, 'confirmed'],
  [['silent'], {}, 'unconfirmed, unproven r0'],
  [['no-handler'], {}, 'unconfirmed, unproven r0'],
  [['runs', 'silent', 'no-handler'], {}, 'confirmed, unproven r1 r2'],
  [['other-edited', 'other-rejected'], {}, 'confirmed, earlier r0 r1'],
  [['runs', 'rejects'], {}, 'failed, doomed'],
  [['runs', 'rejects-service'], {}, 'failed, doomed'],
  [['runs', 'rejected-before'], {}, 'failed, doomed'],
  [['runs', 'unverified'], {}, 'failed, doomed'],
  [['runs', 'edited'], {}, 'failed, doomed'],
  [['runs', 'no-rule'], {}, 'failed, doomed'],
  [['runs', 'unhealthy'], {}, 'failed, doomed'],
  [['other-unhealthy'], {}, 'confirmed'],
  [['runs', 'lost'], {}, 'failed, doomed'],
  [['runs', 'pending'], {}, 'failed, open'],
  [['runs', 'pending-edited'], {}, 'failed, open'],
  [['runs', 'rejects'], { retrying: new Set(['r1']) }, 'failed, open'],
  [['edited', 'pending'], {}, 'failed, open, doomed'],
  [['runs', 'rejects'], { tolerate: '1' }, 'confirmed'],
  [['runs', 'pending'], { tolerate: '1' }, 'confirmed, open'],
  [['runs', 'rejects', 'no-rule'], { tolerate: '1' }, 'failed, doomed'],
  [['runs', 'runs', 'rejects', 'edited'], { tolerate: '50%' }, 'confirmed'],
  [['runs', 'offline', 'unconcerned', 'rejects', 'edited'], { tolerate: '50%' }, 'failed, doomed'],
  [['rejects', 'offline'], { tolerate: '1' }, 'failed'],
  [['runs', 'rejects', 'pending'], { tolerate: '1', excused: ['r1', 'r2'] }, 'confirmed'],
  [['runs', 'rejects', 'edited'], { tolerate: '1', excused: ['r1'] }, 'failed, doomed'],
  [['runs', 'runs', 'edited'], { tolerate: '1', excused: ['r1'] }, 'confirmed'],
  [['offline', 'rejects'], { tolerate: '1', excused: ['r1'] }, 'unconfirmed'],
];
for (const [kinds, more, expected] of table)
  test(`[${kinds.join(', ')}] ${JSON.stringify(more)}: ${expected}`, (t) => {
    const { outcome, isOpen, isDoomed, unproven, earlier } = judgeCommand({ ...evidenceOf(kinds), ...more });
    const named = Object.entries({ unproven, earlier }).flatMap(([title, all]) =>
      all.length === 0 ? [] : [title, ...all.map(({ router }) => router)].join(' '),
    );
    t.is([outcome, ...(isOpen ? ['open'] : []), ...(isDoomed ? ['doomed'] : []), ...named].join(', '), expected);
  });

test('each router that does not run the change counts once, also beyond the lists of the summary', (t) => {
  const harmless: readonly Kind[] = ['runs', 'other-edited', 'offline', 'unconcerned', 'silent', 'no-handler'];
  const faulty: readonly Kind[] = ['rejects', 'unverified', 'edited', 'no-rule', 'unhealthy', 'lost', 'pending'];
  const fleets = fc.array(fc.constantFrom(...harmless, ...faulty), { maxLength: 400, size: 'max' });
  const property = fc.property(fleets, (kinds) => {
    const count = kinds.filter((kind) => faulty.includes(kind)).length;
    const outcomeAt = (tolerate: number) =>
      judgeCommand({ ...evidenceOf([...kinds, 'runs']), tolerate: String(tolerate) }).outcome;
    return outcomeAt(count) === 'confirmed' && (count === 0 || outcomeAt(count - 1) === 'failed');
  });
  t.notThrows(() => fc.assert(property, { seed: 1, numRuns: 100 }));
});
