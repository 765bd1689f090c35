/** The detail screens of a router, an entity, an event and a snapshot. */

import { leaderOf, membersOf } from '../../../../messaging/rules/health/judge/members.js';
import { reportOf } from '../../../../messaging/rules/rollout/programs.js';
import { withMasks } from '../../../../messaging/util/masks.js';
import { joinPhrases, volatile } from '../../../../messaging/util/phrase.js';
import type { WireError } from '../../../../messaging/wire/errors.js';
import { formatPosition } from '../../../../messaging/wire/position.js';
import type { Entity } from '../../../../messaging/wire/schemas/model.js';
import type { RouterView } from '../../../../messaging/wire/schemas/router.js';
import { withFiles } from '../../../contents/views.js';
import { entityYaml } from '../../../model-files/entity-document.js';
import { aimedText } from '../../../presentation/aimed-commands.js';
import { memberState } from '../../../presentation/columns/members.js';
import {
  healthFindings,
  newestChange,
  routerBehind,
  routerState,
  routerSync,
} from '../../../presentation/columns/routers.js';
import {
  runningChange,
  runningName,
  runningRouters,
  runningState,
  runningStateAndAge,
  sortedRunning,
} from '../../../presentation/config-verdicts.js';
import type { EventRow } from '../../../presentation/event-row.js';
import { formatAge, formatBytes, formatCount, formatTime, positionPhrase } from '../../../presentation/format.js';
import { glyphs } from '../../../presentation/tones.js';
import { textLines, yamlLines } from '../../../presentation/yaml.js';
import { commandHint } from '../../key-bindings.js';
import { type SnapshotRow, snapshotRows } from '../../state/data/snapshots.js';
import { findProcess } from '../../state/processes.js';
import { withConsoleRemedy } from '../../state/remedies.js';
import type { EntityData, Facts, RouterData, RunningData, SiteData, SnapshotData } from '../../state/state.js';
import { unheardText } from '../../state/unknown.js';
import { headingSpans } from '../components/heading.js';
import { dim, type Spans } from '../components/line.js';
import { useViewport, type Viewport } from '../components/viewport.js';
import { infoOf } from './history.js';
import { section } from './member.js';
import { ageSpans, staleSpans } from './overview.js';
import { programRows, siteLines } from './site.js';
import { counterLines, type Field, fieldLines, keyLine, remedyLines, sentenceLines, TextScreen } from './text.js';

export function errorLines(error: WireError | null, width: number): readonly Spans[] {
  if (error === null) return [];
  return [
    ...sentenceLines(glyphs.bad, `${error.message} (${error.code})`, width, 'bad'),
    ...remedyLines(error.remedy, width),
    [],
  ];
}

interface RouterProps {
  readonly facts: Facts;
  readonly routers: RouterData;
  readonly running: RunningData;
  readonly router: string;
  readonly site: SiteData;
  /** Whether the operator may request an inspection from the agent. */
  readonly mayAsk: boolean;
}

export function Router({ facts, routers, running, router, site, mayAsk }: RouterProps) {
  const viewport = useViewport();
  const view = routers.views.find((each) => each.id === router);
  const gone = `Router ${viewport.routerName(router)} is no longer in the list of routers.`;
  if (view === undefined) return <TextScreen lines={sentenceLines(glyphs.warn, gone, viewport.width, 'warn')} />;
  const isAgent = reportOf(view)?.isAgent === true && running.error === null;
  const details = isAgent
    ? siteLines(viewport, view, running.rows, site, mayAsk)
    : runningLines(running, viewport.width);
  return <TextScreen lines={routerLines(viewport, facts, routers, view, running.rows, details, site.inspection)} />;
}

export function routerLines(
  viewport: Viewport,
  facts: Facts,
  routers: RouterData,
  view: RouterView,
  configs: RunningData['rows'] = [],
  details: readonly Spans[] = [],
  inspection?: SiteData['inspection'],
): readonly Spans[] {
  const { width } = viewport;
  const { readAt, error } = routers;
  const { text, tone } = routerState(view);
  const age = readAt === null ? [] : ageSpans(viewport, readAt, error?.message ?? null);
  const heading = headingSpans({ title: viewport.routerName(view.id), info: [{ text, tone }, ...age], width });
  const missing =
    'The model has this router, but this cluster has not heard it. Check its process and its NATS addresses.';
  const id = fieldLines([{ name: 'Id', value: view.id }], width);
  if (view.missing === true) return [heading, ...sentenceLines(glyphs.warn, missing, width, 'warn'), ...id];
  return [
    heading,
    ...errorLines(view.refused && withConsoleRemedy(view.refused, viewport.keyOf('palette'), facts.origin?.aim), width),
    ...(view.refused === null ? troubleLines(viewport, facts, view) : []),
    ...programRows(view, configs, width, inspection),
    ...rejectionLines(viewport, view),
    ...details,
    ...id,
    ...fieldLines(routerFields(facts, routers, view), width),
    [],
    ...section('Controllers announced to routers', width, fieldLines(toldOf(facts), width)),
    ...section('Counters since its start', width, counterLines(view.counters, 'router', width)),
  ];
}

/** For a router, one field for each of its configs. For a config, one for each change that its routers run. */
function runningLines({ of, rows, error }: RunningData, width: number): readonly Spans[] {
  const title = of.config === undefined ? 'Configs that it runs' : 'Changes that its routers run';
  if (error !== null) return section(title, width, sentenceLines(' ', `Unknown: ${error.message}`, width, 'dim'));
  const fields = sortedRunning(rows).map(
    (row): Field => ({
      name: of.config === undefined ? runningName(row) : runningState(row),
      value: `${of.config === undefined ? runningStateAndAge(row) : runningRouters(row)}; ${runningChange(row)}`,
      tone: row.state === 'current' || row.state === 'staged' ? undefined : 'warn',
    }),
  );
  return fields.length === 0 ? [] : section(title, width, fieldLines(fields, width));
}

function rejectionLines({ width, keyOf }: Viewport, { id: router, applied }: RouterView): readonly Spans[] {
  if (applied === undefined || applied.rejectedCount === 0) return [];
  const unlisted = applied.rejectedCount - applied.rejected.length;
  return [
    ...applied.rejected.flatMap(({ kind, id, version, reason, reverted }) =>
      sentenceLines(
        glyphs.bad,
        `Rejected version ${version} of ${kind} ${id}${reverted === true ? ', and went back to its previous config' : ''}: ${reason}`,
        width,
        'bad',
      ),
    ),
    ...(unlisted > 0 ? sentenceLines(' ', `… and ${formatCount(unlisted)} more`, width, 'dim') : []),
    ...(applied.rejected.some(({ final }) => final === true)
      ? sentenceLines(
          ' ',
          `For another attempt, run ${commandHint(keyOf('palette'), `retry ${router}`)}.`,
          width,
          'dim',
        )
      : []),
    [],
  ];
}

const routerTroubles = {
  offline: [
    'No messages arrive from the router.',
    'Check that it is running and can reach a NATS server. It catches up automatically.',
  ],
  behind: [
    'The router has not applied the newest changes yet.',
    'Wait a few seconds. If this continues, read its log.',
  ],
  stuck: [
    "The router's program has neither applied nor rejected a change for more than a minute.",
    'Read its log: its apply handler may hang.',
  ],
  checking: ["The leader has not yet compared the router's model with its own.", 'Wait a few seconds.'],
  differs: [
    'The router has changes that this cluster does not have.',
    'Wait a few seconds for the router to reload the model. If this continues, `quorate status` shows whether another cluster has this name.',
  ],
} as const;

function troubleOf({ online, contents, stuck, stalled }: RouterView): readonly [string, string] {
  if (stalled !== undefined)
    return [
      `The router makes no progress: ${stalled}.`,
      'Read its log. If the cause is its link, check the bandwidth and the MTU.',
    ];
  return routerTroubles[online ? (contents ?? (stuck === true ? 'stuck' : 'behind')) : 'offline'];
}

/** Why a router does not have the newest model, and what to do. */
function troubleLines({ width, keyOf }: Viewport, { processes, origin }: Facts, view: RouterView): readonly Spans[] {
  if (view.online && view.inSync) return [];
  const [sentence, advice] = troubleOf(view);
  const isStopped = findProcess(processes, view.id)?.isRunning === false;
  const remedy = isStopped
    ? `Start it: ${commandHint(keyOf('palette'), `start ${view.id}`)}`
    : aimedText(advice, origin?.aim);
  return [...sentenceLines(glyphs.warn, sentence, width, 'warn'), ...remedyLines(remedy, width), []];
}

/** The controllers that are announced to routers: the leader's list of members, with their addresses. */
function toldOf(facts: Facts): readonly Field[] {
  const leader = leaderOf(facts)?.record;
  if (leader === undefined) return [{ name: '-', value: 'no leader is reachable', tone: 'warn' }];
  const rows = new Map(membersOf(facts).map((row) => [row.id, row]));
  return leader.status.members.map(({ id, addresses }): Field => {
    const row = rows.get(id);
    const said = row === undefined ? null : memberState(row, facts.connection.up);
    return {
      name: id,
      value: `${addresses.join(', ')}${said === null ? '' : `  ${said.text}`}`,
      tone: said?.tone === 'ok' ? undefined : said?.tone,
    };
  });
}

function routerFields(facts: Facts, routers: RouterData, view: RouterView): readonly Field[] {
  const behind = routerBehind(view, newestChange(facts));
  const { position } = view;
  const since = view.lastContactMs + Math.max(0, facts.now - (routers.readAt ?? facts.now));
  return [
    { name: 'Model', value: routerSync(view).text, tone: routerSync(view).tone },
    ...healthFindings(view).map(({ text, tone }, index) => ({ name: index === 0 ? 'Health' : '', value: text, tone })),
    {
      name: 'Applied',
      value:
        view.applied === undefined
          ? 'not reported by the router'
          : joinPhrases(['up to ', positionPhrase(view.applied.position)]),
    },
    {
      name: 'Position',
      value: joinPhrases([
        positionPhrase(position),
        behind === null ? '' : `, ${formatCount(behind)} behind the newest change`,
      ]),
    },
    { name: 'Scope', value: view.scope === 'own' ? 'its own part of the model' : 'the whole model' },
    {
      name: 'Index types',
      value: view.indexTypes === null ? 'not reported' : view.indexTypes.join(', '),
    },
    { name: 'Timeline', value: position === null ? '-' : `${position.timeline.id}, epoch ${position.timeline.epoch}` },
    {
      name: 'List of controllers',
      value: view.endpointsIndex === 0 ? 'not reported' : `at index ${formatCount(view.endpointsIndex)}`,
    },
    { name: 'Version', value: `${view.version || 'not reported'}, protocol ${view.protocolVersion ?? 'not agreed'}` },
    { name: 'Connected through', value: view.connectedTo ?? '-' },
    { name: 'Last seen', value: volatile(`${formatAge(since)} ago`) },
    ...(view.keepaliveMs === undefined ? [] : [{ name: 'Keepalive', value: `every ${formatAge(view.keepaliveMs)}` }]),
  ];
}

export function entityLines(viewport: Viewport, entity: Entity): readonly Spans[] {
  const { width } = viewport;
  return [
    headingSpans({ title: `${entity.kind} ${entity.name}`, width }),
    ...textLines(entityYaml(withMasks(withFiles(entity))), width),
  ];
}

export function EntityScreen({
  facts,
  data,
  running,
  kind,
  id,
}: {
  readonly facts: Facts;
  readonly data: EntityData;
  readonly running: RunningData;
  readonly kind: string;
  readonly id: string;
}) {
  const viewport = useViewport();
  const { width } = viewport;
  const { found: entity, error: entityError, readAt } = data;
  const problem = errorLines(entityError, width);
  if (entity === null || entity.entity.id !== id || entity.entity.kind !== kind) {
    return <TextScreen lines={problem.length > 0 ? problem : [[dim(` ${unheardText(facts) ?? 'Reading ...'}`)]]} />;
  }
  const info: Spans = [
    ...staleSpans(data.staleFrom),
    { ...joinPhrases(['at ', positionPhrase(entity.position)]), tone: 'dim' },
    ...ageSpans(viewport, readAt ?? viewport.now, entityError?.message ?? null),
  ];
  const title = headingSpans({ title: `${kind} ${entity.entity.name}`, info, width });
  return (
    <TextScreen
      lines={[
        title,
        ...problem,
        ...runningLines(running, width),
        ...textLines(entityYaml(withMasks(withFiles(entity.entity))), width),
      ]}
    />
  );
}

export function EventScreen({ row }: { readonly row: EventRow }) {
  return <TextScreen lines={eventLines(useViewport(), row)} />;
}

export function eventLines(viewport: Viewport, row: EventRow): readonly Spans[] {
  const { width } = viewport;
  const title = headingSpans({ title: row.type, info: infoOf(row, formatTime(row.at)), width });
  return [title, ...sentenceLines(' ', row.sentence, width, 'plain'), [], ...yamlLines(row.event, width)];
}

/** The details of a snapshot on a controller. */
export function SnapshotScreen({ snapshots, id }: { readonly snapshots: SnapshotData; readonly id: string }) {
  const viewport = useViewport();
  const row = snapshotRows({ snapshots }).find((each) => each.id === id);
  const gone = `${id} is no longer listed: it was deleted, or its controller does not answer.`;
  const lines =
    row === undefined ? sentenceLines(glyphs.warn, gone, viewport.width, 'warn') : snapshotLines(viewport, row);
  return <TextScreen lines={lines} />;
}

export function snapshotLines(viewport: Viewport, row: SnapshotRow): readonly Spans[] {
  const { width } = viewport;
  const fields: readonly Field[] = [
    { name: 'On controller', value: row.node },
    { name: 'File', value: row.path },
    { name: 'Written', value: row.createdAt === null ? 'unknown' : formatTime(row.createdAt) },
    { name: 'Position', value: formatPosition(row.position) },
    { name: 'Size', value: formatBytes(row.sizeBytes) },
    { name: 'Origin', value: row.origin ?? 'unknown' },
    ...(row.problem === null ? [] : [{ name: 'Problem', value: row.problem, tone: 'bad' as const }]),
  ];
  const keys = keyLine(viewport.keyOf('actions'), 'verify or restore it');
  return [headingSpans({ title: row.name, width }), ...fieldLines(fields, width), [], keys];
}
