/** Says which rules the agents run, and where they differ. Pure. */
import { reportOf } from '../../messaging/rules/rollout/programs.js';
import { namesText } from '../../messaging/rules/rollout/reports.js';
import type { ReportedRule } from '../../messaging/wire/schemas/rollout.js';
import type { RouterView } from '../../messaging/wire/schemas/router.js';
import { byText, plural } from './format.js';

const differencesMax = 5;
const hashCharacters = 6;
const sourceOf = ({ delivered }: ReportedRule): string => (delivered ? 'delivered' : 'local');

export const runsDeliveredRules = (router: RouterView): boolean =>
  reportOf(router)?.rules?.some(({ delivered }) => delivered) === true;

/** `3 delivered, 1 local`; empty if the router reports no rule. */
export function rulesText(router: RouterView): string {
  const sources = (reportOf(router)?.rules ?? []).map(sourceOf).sort(byText);
  return Array.from(Map.groupBy(sources, String), ([source, { length }]) => `${length} ${source}`).join(', ');
}

/**
 * One sentence for each rule in which the agents differ. Only a delivered rule is reported as missing, because sites may run
 * different programs.
 */
export function ruleDifferences(routers: readonly RouterView[]): readonly string[] {
  const agents = routers.toSorted((one, other) => byText(one.id, other.id)).filter((each) => reportOf(each)?.rules);
  const uses = agents.flatMap((each) => reportOf(each)?.rules?.map((rule) => ({ ...rule, router: each.id })) ?? []);
  const sentences = [...Map.groupBy(uses, ({ name }) => name)].flatMap(([name, all]) => {
    const versions = [...Map.groupBy(all, (each) => `${sourceOf(each)} ${each.hash.slice(0, hashCharacters)}`)]
      .map(([version, same]) => ({ version, ids: same.map(({ router }) => router) }))
      .sort((one, other) => other.ids.length - one.ids.length);
    const having = new Set(all.map(({ router }) => router));
    const lacking = all.some(({ delivered }) => delivered) ? agents.filter(({ id }) => !having.has(id)) : [];
    if (lacking.length > 0) versions.push({ version: 'missing', ids: lacking.map(({ id }) => id) });
    const shown = versions
      .slice(0, differencesMax)
      .map(({ version, ids }) => `${version} on ${namesText(ids, ids.length)}`);
    const more =
      versions.length > shown.length ? [`and ${plural(versions.length - shown.length, 'other version')}`] : [];
    return versions.length > 1 ? `The rule ${name} differs: ${[...shown, ...more].join('; ')}` : [];
  });
  const rest = sentences.sort(byText).splice(differencesMax);
  return rest.length > 0
    ? [...sentences, `Sites also differ in ${plural(rest.length, 'other rule')}; --json has all`]
    : sentences;
}
