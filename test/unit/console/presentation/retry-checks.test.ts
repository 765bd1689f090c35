/** What the console says before it asks a router to retry. */
import test from 'ava';
import { retryChecks } from '../../../../console/presentation/retry-checks.js';
import { heldReason } from '../../../../messaging/wire/schemas/rollout.js';
import type { RouterView } from '../../../../messaging/wire/schemas/router.js';
import { at, routerOf } from '../../../ui/console/fixtures.js';

const position = at(5);
const rejecting = (reason: string) => ({
  rejected: [{ kind: 'config', id: 'web', version: 2, position, reason }],
  rejectedCount: 1,
});
const reporting = (report: Partial<NonNullable<RouterView['applied']>>, online = true) =>
  routerOf('shop', { online, position, applied: { position, rejected: [], rejectedCount: 0, ...report } });
const drift = { drift: ['/etc/web.conf'] };
const ill = { configTypes: ['web.v1'], health: { healthy: false, reason: 'no answer' } };

const table: readonly (readonly [string, RouterView | undefined, string, RegExp])[] = [
  ['an unknown router', undefined, 'bad', /not online/],
  ['an offline router', reporting(rejecting('port in use'), false), 'bad', /not online/],
  ['a router without trouble', reporting({ drift: [] }), 'bad', /rejects nothing/],
  ['a rejection', reporting(rejecting('port in use')), 'ok warn', /config web again.* port in use/],
  ['an edit', reporting({ ...drift, editsKeptIn: ['/var/edits'] }), 'ok warn', /web\.conf; it keeps .* \/var\/edits/],
  ['an edit without a copy', reporting(drift), 'ok warn', /reports no copy/],
  ['an unhealthy agent', reporting({ ...ill, ignoresOtherTypes: true }), 'ok info', /reloads web\.v1.* no answer/],
  ['an unhealthy router that is no agent', reporting(ill), 'bad', /no program to reload/],
  ['lost data', reporting(rejecting(heldReason)), 'ok bad', /does not replace data/],
  ['lost data beside an edit', reporting({ ...rejecting(heldReason), ...drift }), 'ok warn warn', /does not replace/],
];

for (const [name, view, levels, sentence] of table)
  test(`the checks of a retry for ${name}`, (t) => {
    const checks = retryChecks(view);
    t.is(checks.map(({ level }) => level).join(' '), levels);
    t.regex(checks.at(-1)?.sentence ?? '', sentence);
  });
