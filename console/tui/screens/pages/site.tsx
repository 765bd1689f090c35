/** The programs of an agent: one row for each, and what the agent has answered about them. */

import { reportOf } from '../../../../messaging/rules/rollout/programs.js';
import { volatile } from '../../../../messaging/util/phrase.js';
import type { Inspection } from '../../../../messaging/wire/schemas/inspection.js';
import type { RouterView } from '../../../../messaging/wire/schemas/router.js';
import type { RunningConfig } from '../../../../messaging/wire/schemas/running-configs.js';
import { formatAge } from '../../../presentation/format.js';
import { agentFacts, type Fact, logFacts, programSummaries, unansweredText } from '../../../presentation/inspection.js';
import { cells, cutNames, fitted } from '../../../presentation/text.js';
import { glyphs } from '../../../presentation/tones.js';
import type { SiteData } from '../../state/state.js';
import { headingSpans } from '../components/heading.js';
import { cutSpans, dim, type Spans } from '../components/line.js';
import type { Viewport } from '../components/viewport.js';
import { section } from './member.js';
import { diffRows, fieldLines, sentenceLines } from './text.js';

const nameCellsMax = 24;

export function programRows(
  router: RouterView,
  configs: readonly RunningConfig[],
  width: number,
  inspection?: Inspection,
): readonly Spans[] {
  if (!reportOf(router)?.isAgent) return [];
  const programs = programSummaries({ router, configs, inspection, at: 0 });
  const nameWidth = Math.min(nameCellsMax, Math.max(...programs.map(({ name }) => cells(name))));
  const names = cutNames(
    programs.map(({ name }) => name),
    nameWidth,
  );
  const rows = programs.map(({ verdict, health, reason }, at): Spans => {
    const states = [verdict, health].map(({ text, tone }) => ({
      text: fitted(text, 13),
      tone: router.online ? tone : 'dim',
    }));
    return cutSpans(
      [{ text: `  ${fitted(names[at] ?? '', nameWidth)}  `, tone: 'strong' }, ...states, dim(reason)],
      width,
    );
  });
  const age = router.online ? [] : [[dim(`  Its last report, of ${formatAge(router.lastContactMs)} ago:`)]];
  return rows.length === 0 ? [] : [...age, ...rows, []];
}

/** @param mayAsk whether the operator is an administrator */
export function siteLines(
  viewport: Viewport,
  router: RouterView,
  configs: readonly RunningConfig[],
  data: SiteData,
  mayAsk: boolean,
): readonly Spans[] {
  const { width } = viewport;
  const site = { router, configs, inspection: data.inspection, at: data.at };
  return [
    ...askingLines(viewport, router, data, mayAsk),
    [],
    ...programSummaries(site).flatMap(({ name, verdict, health, facts }) =>
      facts.length === 0
        ? []
        : [headingSpans({ title: name, info: [verdict, dim('  '), health], width }), ...factLines(facts, width), []],
    ),
    ...section('Its agent', width, factLines(agentFacts(site), width)),
    ...section('The end of its log', width, factLines(logFacts(site), width)),
  ];
}

function askingLines(
  { width, now, keyOf }: Viewport,
  router: RouterView,
  { unanswered, error, readAt }: SiteData,
  mayAsk: boolean,
): readonly Spans[] {
  const warning = (text: string) => sentenceLines(glyphs.warn, text, width, 'warn');
  if (!mayAsk)
    return sentenceLines(
      glyphs.info,
      "This is its last report. Only an administrator's key may ask the site.",
      width,
      'dim',
    );
  if (error !== null) return warning(`The site could not be asked: ${error.message}. ${keyOf('refresh')} asks again.`);
  if (unanswered !== undefined) return warning(unansweredText(unanswered, router));
  const said =
    readAt === null
      ? 'Asking the site ...'
      : volatile(formatAge(now - readAt), (age) => `The site answered ${age} ago; ${keyOf('refresh')} asks again.`);
  return sentenceLines(glyphs.info, said, width, 'dim');
}

function factLines(facts: readonly Fact[], width: number): readonly Spans[] {
  return facts.flatMap((fact) => [...fieldLines([fact], width), ...diffRows(fact.diff ?? [], width)]);
}
