/** Records the overview and the first screen of every workflow at 80x24, in a table of states. */

import { ask } from '../../../../console/tui/screens/shell/requests.js';
import { barredBy, type Offer, offersOf, successorHost } from '../../../../console/tui/state/actions/offers.js';
import { beginWorkflow } from '../../../../console/tui/state/actions/workflow.js';
import { takeOperation } from '../../../../console/tui/state/data/operations.js';
import type { Step } from '../../../../console/tui/state/messages.js';
import { reduceAll } from '../../../../console/tui/state/reduce.js';
import type { State } from '../../../../console/tui/state/state.js';
import { membersOf } from '../../../../messaging/rules/health/judge/members.js';
import { frameOf } from '../../../ui/console/frame.js';
import { SimulatedRouter } from '../fleet/router.js';
import { simulateSite } from '../fleet/site.js';
import { Estate } from './estate.js';
import { Operator } from './operator.js';
import type { Condition, Situation } from './situations.js';

interface Scene extends Partial<Situation> {
  readonly title: string;
  readonly prepare?: (estate: Estate) => Promise<unknown>;
}

const settleMs = 12_000;
const running = (count: number): Condition[] => Array.from({ length: count }, () => 'running');

async function withOfflineRouters({ site, clients }: Estate): Promise<void> {
  const routers = ['r1', 'r2', 'r3'].map(
    (id) =>
      new SimulatedRouter(
        site,
        id,
        () => false,
        () => undefined,
      ),
  );
  for (const { id } of routers) await clients.api.request('model.create', { kind: 'router', id, name: id });
  await Promise.all(routers.map((router) => router.start()));
  await site.time.sleep(settleMs);
  await Promise.all(routers.map((router) => router.stop()));
  await site.time.sleep(2 * settleMs);
}

async function withDeadLearner({ site, clients, members }: Estate): Promise<void> {
  await clients.api.request('operation.start', { workflow: 'demote', node: 'n5' });
  await site.time.sleep(settleMs);
  await members[4]?.kill();
}

async function withHangingJoin({ clients, spare, members }: Estate): Promise<void> {
  const added = Promise.withResolvers<void>();
  clients.api.watchOperations(({ steps }) => steps[1]?.state === 'done' && added.resolve());
  await Promise.all([
    clients.api.request('operation.start', { workflow: 'join', node: spare.id, role: 'voter' }),
    added.promise.then(() => spare.kill()),
  ]);
  await members[2]?.kill();
}

const scenes: readonly Scene[] = [
  { title: 'three healthy voters' },
  { title: 'standalone', isStandalone: true, conditions: running(1) },
  { title: 'one voter', conditions: running(1) },
  ...(['stopped', 'cut off', 'wiped', 'old copy'] as const).flatMap((condition) =>
    [1, 2, 3].map((count) => ({
      title: `${count} of 3 voters: ${condition}`,
      conditions: running(3).fill(condition, 0, count),
    })),
  ),
  { title: 'a second cluster', spare: 'bootstrapped', prepare: (estate) => estate.bootstrapSpare() },
  { title: 'a stopped voter, and no spare', conditions: ['stopped', ...running(2)], spare: 'none' },
  { title: '1 of 5 voters: stopped', conditions: ['stopped', ...running(4)] },
  {
    title: '1 of 5 voters: paused',
    conditions: running(5),
    prepare: async ({ members }) => members[4]?.pause(600_000),
  },
  { title: 'a dead learner', conditions: running(5), prepare: withDeadLearner },
  { title: 'a join hangs, and a voter dies', prepare: withHangingJoin },
  { title: 'offline routers', prepare: withOfflineRouters },
  {
    title: 'standalone, with offline routers',
    isStandalone: true,
    conditions: running(1),
    prepare: withOfflineRouters,
  },
];

/** Sends the requests of a step, and applies their answers. */
async function answered({ clients }: Estate, [state, effects]: Step<State>): Promise<State> {
  const requests = effects.filter((effect) => effect.type === 'request');
  const author = { access: async () => state.access, hasStaticKey: false };
  const planning = { client: clients.api, author, signal: new AbortController().signal };
  return reduceAll(state, await Promise.all(requests.map((request) => ask(request, planning, state))))[0];
}

/** Each workflow is opened once for a controller that answers, and once for one that does not. */
async function screensOf(estate: Estate, operator: Operator): Promise<readonly (readonly [string, State])[]> {
  const isLed = barredBy(operator.console) === null;
  const listed = isLed ? (await estate.clients.api.request('operation.list', {})).operations : [];
  const now = (): State =>
    listed.reduce(takeOperation, { ...operator.console, cluster: 'fleet', size: { columns: 80, rows: 24 } });
  const silent = membersOf(now()).flatMap(({ id, silent }) => (silent ? id : []));
  const possible = offersOf(now()).filter(({ blocked }) => blocked === null);
  const groups = Map.groupBy(
    possible,
    ({ parameters, node }) => `${parameters.workflow} ${silent.includes(node ?? '')}`,
  );
  const offers: Pick<Offer, 'id' | 'parameters'>[] = [...groups.values()].flatMap((group) => group.slice(0, 1));
  const blank = successorHost(now());
  const name = 'early.snapshot';
  if (isLed) offers.push({ id: 'restore', parameters: { workflow: 'restore', name, ...(await operator.upload()) } });
  else if (blank !== undefined)
    offers.push({
      id: 'restore',
      parameters: { workflow: 'new-cluster', node: blank, name, ...(await operator.upload(blank)) },
    });
  const screens: [string, State][] = [['overview', now()]];
  for (const { id, parameters } of offers) screens.push([id, await answered(estate, beginWorkflow(now(), parameters))]);
  return screens;
}

/** Leaves out the rules, the empty rows, and the values that depend on timing. */
function textOf(state: State): string {
  const [, health = '', , ...body] = frameOf(state).split('\n');
  const rows =
    state.view.overlay === null
      ? [
          health,
          ...body.slice(
            0,
            body.findIndex((row) => /^\W*Controllers/u.test(row)),
          ),
        ]
      : body;
  return rows
    .map((row) => row.replaceAll('─', '').trimEnd())
    .filter((row) => row !== '')
    .join('\n')
    .replaceAll(/\d{4}-\d\d-\d\d/gu, 'DATE')
    .replaceAll(/\d\d:\d\d:\d\d/gu, 'TIME')
    .replaceAll(/\b(?=[\w-]*\d)[\w-]{16,}/gu, 'ID')
    .replaceAll(/[\d.]+ (m?s|[KMG]iB)\b/gu, 'N $1');
}

export async function recordScreens(): Promise<string> {
  const titlesByText = new Map<string, string[]>();
  for (const { title, prepare, ...given } of scenes) {
    const situation: Situation = {
      isStandalone: false,
      conditions: running(3),
      spare: 'blank',
      sawFailure: true,
      ...given,
    };
    let screens: Awaited<ReturnType<typeof screensOf>> = [];
    const { violation } = await simulateSite(1, undefined, (site) => {
      const estate = new Estate(site, situation);
      const operator = new Operator(estate);
      return {
        async play() {
          await estate.found();
          operator.openConsole();
          if (situation.spare === 'blank') estate.start(estate.spare);
          await site.time.sleep(settleMs);
          await (prepare?.(estate) ?? estate.fail());
          await site.time.sleep(settleMs);
          screens = await screensOf(estate, operator);
        },
        close() {
          for (const machine of estate.machines) machine.abandon();
        },
      };
    });
    if (violation !== undefined) throw new Error(`${title}: ${violation.text}`);
    for (const [command, state] of screens) {
      const text = textOf(state);
      titlesByText.set(text, [...(titlesByText.get(text) ?? []), `=== ${title}; :${command}`]);
    }
  }
  return [...titlesByText].map(([text, titles]) => `${titles.join('\n')}\n${text}\n`).join('\n');
}
