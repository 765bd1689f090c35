/** When a plan warns that its stages cannot protect most routers. Each letter is a router. */
import test from 'ava';
import { blindSpotWarnings } from '../../../../../console/change/rollout/plan/blind-spots.js';

type Given = { readonly offline?: string; readonly metered?: string; readonly bakeMs?: number };

const table: readonly [title: string, stages: string, Given, warning: RegExp][] = [
  ['a small fleet has fewer stages without a warning', 'a bcde', {}, /^$/],
  ['most routers are offline, and a stage is lost', 'a bcde', { offline: 'bcde' }, /^4 routers are offline/],
  ['most are offline, but all stages remain', 'a b cde', { offline: 'cde' }, /^$/],
  ['a minority is offline', 'a bcde', { offline: 'de' }, /^$/],
  ['exactly half are offline', 'a bcd', { offline: 'cd' }, /^$/],
  ['the only router of the plan is offline', 'a', { offline: 'a' }, /^$/],
  ['the offline routers are outside the plan', 'a b', { offline: 'cde' }, /^$/],
  ['most routers are metered, and outside the plan', 'a', { metered: 'bcde' }, /^4 routers without the change/],
  ['the bake time is long enough for them', 'a', { metered: 'bcde', bakeMs: 180_000 }, /^$/],
  ['two bake times are long enough together', 'a b', { metered: 'cde', bakeMs: 90_000 }, /^$/],
  ['the metered routers are already offline', 'a', { metered: 'cde', offline: 'cde' }, /^$/],
  ['metered routers of the plan answer before their stage', 'a bcde', { metered: 'bcde' }, /^$/],
];

for (const [title, layout, { offline = '', metered = '', bakeMs = 60_000 }, warning] of table)
  test(title, (t) => {
    const routers = [...'abcde'].map((id) => ({
      id,
      online: !offline.includes(id),
      keepaliveMs: metered.includes(id) ? 60_000 : undefined,
    }));
    const stages = layout.split(' ').map((stage) => [...stage]);
    t.regex(blindSpotWarnings(stages, { stages: 3, bakeMs }, routers).join(), warning);
  });
