/**
 * Plays two rollouts side by side on every small fleet with windows: each window of each router, each victim and kind of harm, each
 * order of the two, and each disturbance while they wait. The night has the beginning of summer time.
 */

import test from 'ava';
import { planWithinPolicy } from '../../../console/change/rollout/plan/policy.js';
import { healthOfRules } from '../../../messaging/clients/router/config/rule-health.js';
import { readReport } from '../../../messaging/rules/rollout/programs.js';
import { parseStages } from '../../../messaging/rules/rollout/stage-sizes.js';
import { nextChances } from '../../../messaging/wire/kinds/window.js';
import type { Progress } from '../../../node/server/fleet/routers/index.js';
import { written } from '../../support/reports.js';
import { sampleOf } from '../../support/sample.js';
import { able, changeOf, entity, reporting } from './plan-fixtures.js';
import { bakeMs, modelOf, type PlayedChange, type PlayedFleet, PlayedRollout } from './played-rollout.js';

const startAt = Date.parse('2027-03-27T21:00+01:00');
const lastAt = startAt + 4 * 86_400_000;
/** The first closes during the second stage. The second spans midnight, and the third opens in the hour that is skipped. */
const windows = [undefined, '20:00-21:02 Europe/Berlin', '23:30-00:30 Europe/Berlin', '02:30-03:30 Europe/Berlin'];
const types = ['web.v1', 'dns.v1'];
const disturbances = [
  'none',
  'new leader in the wait',
  'new leader in the window',
  'restarts',
  'switched off',
] as const;

/** `other`: the change makes the other team's program ill. */
interface Harm {
  readonly by: string;
  readonly router: string;
  readonly kind: 'ill' | 'rejects' | 'other' | 'offline';
}

interface Scene {
  readonly windows: readonly (string | undefined)[];
  readonly harms: readonly Harm[];
  readonly first: string;
  readonly disturbance: (typeof disturbances)[number];
}

class Shops implements PlayedFleet {
  readonly #scene: Scene;
  /** By `TYPE ROUTER`: null while the change waits, and then the time at which it was applied. */
  readonly #given = new Map<string, number | null>();
  readonly #ended: Progress['ended'][];
  areClosedOff = false;
  /** A router that has just restarted has yet to apply anything. */
  areStarting = false;

  constructor(scene: Scene) {
    this.#scene = scene;
    this.#ended = scene.windows.map(() => []);
  }

  give(type: string, routers: readonly string[]): void {
    for (const id of routers) this.#given.set(`${type} ${id}`, null);
  }

  undo(type: string): void {
    for (const id of this.#scene.windows.keys()) this.#given.delete(`${type} ${id}`);
  }

  appliedAt(type: string, id: string): number {
    return this.#given.get(`${type} ${id}`) ?? Infinity;
  }

  isBaking(type: string, id: string, nowMs: number): boolean {
    return Math.abs(nowMs - this.appliedAt(type, id)) < bakeMs;
  }

  /** A router that goes away so soon after a change may have died of it. */
  hasJustApplied(nowMs: number): boolean {
    return this.#given.values().some((at) => at !== null && nowMs - at <= 1.5 * bakeMs);
  }

  harmsOn(id: string): readonly Harm[] {
    return this.#scene.harms.filter(({ by, router }) => router === id && this.appliedAt(by, id) < Infinity);
  }

  /** Only routers with a window close for the night. */
  endSessions(cause: 'restarted' | 'offline'): void {
    for (const [at, window] of this.#scene.windows.entries()) if (window) this.#endSession(at, cause);
  }

  reports(nowMs: number): Progress[] {
    return this.#scene.windows.map((window, at) => {
      const [id, until] = [String(at), opensAt(window, nowMs)];
      const waiting = types.filter((type) => this.#given.get(`${type} ${id}`) === null);
      const isDead = () => this.harmsOn(id).some(({ kind }) => kind === 'offline');
      if (until <= nowMs && !isDead()) {
        for (const type of waiting.splice(0)) this.#given.set(`${type} ${id}`, nowMs);
        if (isDead()) this.#endSession(at, 'offline');
      }
      const harms = this.harmsOn(id);
      const rejected = harms.flatMap(({ by, kind }) =>
        kind === 'rejects' ? { kind: 'config', id: by, version: 2, reason: 'bad', final: true } : [],
      );
      const rules = types.map((type) => ({
        ...{ types: [type], isIdle: false, rejects: rejected.flatMap(({ id }) => (id === type ? id : [])) },
        health: { healthy: !harms.some(({ by, kind }) => kind === (by === type ? 'ill' : 'other')) },
      }));
      const applied = readReport({
        ...{
          position: window && this.areStarting ? null : written,
          rejected,
          rejectedCount: rejected.length,
          configTypes: types,
          ...healthOfRules(rules),
        },
        window: { waiting: waiting.map((type) => ({ types: [type], position: null, until })) },
      });
      const presence = isDead() || (window && this.areClosedOff) ? 'offline' : 'online';
      return { id, position: written, applied, presence, ended: this.#ended[at] ?? [], heardAt: nowMs };
    });
  }

  #endSession(at: number, cause: 'restarted' | 'offline'): void {
    const session = { cause, incarnation: 1, position: written, from: written, until: written };
    this.#ended[at] = [...(this.#ended[at] ?? []), session];
  }
}

const openings = new Map<string, number>();
const opensAt = (window: string | undefined, at: number): number =>
  openings.getOrInsertComputed(`${window} ${at}`, () => nextChances(at)(window));

function changesOf(given: Scene['windows'], stages: string): readonly PlayedChange[] {
  const configOf = (type: string, port: number) => entity('config', type, { type, data: { port } });
  const routers = given.map((window, at) =>
    entity('router', String(at), { configs: types, ...(window && { window }) }),
  );
  const before = [...types.map((type) => configOf(type, 1)), ...routers];
  const applied = { ...reporting, configTypes: types, window: {} };
  return types.map((type) => {
    const planned = planWithinPolicy({
      ...changeOf(before, [configOf(type, 2)]),
      routers: routers.map(({ id }) => able(id, { applied })),
      ...{ policy: null, sizes: parseStages(stages) ?? [], bakeMs, at: startAt },
    });
    if (planned === null) throw new Error('the change has no stages');
    return { type, model: modelOf(before), plan: planned.plan };
  });
}

/** Returns the promises that the two rollouts break. */
function play(scene: Scene, changes: readonly PlayedChange[]): string[] {
  const [shops, broken] = [new Shops(scene), new Set<string>()];
  const all = changes
    .map((change) => new PlayedRollout(change, shops, { startedAt: startAt }))
    .sort((one) => (one.type === scene.first ? -1 : 1));
  const begunAt = new Map<string, number>();
  const look = (nowMs: number): number =>
    Math.min(
      ...all.map((rollout) => {
        const { passed, waiting, stage } = rollout.record;
        const reached = shops.reports(nowMs).filter(({ id }) => rollout.reached.has(id));
        const isEarly = reached.some(
          ({ id, presence }) => presence === 'online' && nowMs - shops.appliedAt(rollout.type, id) < bakeMs,
        );
        const harms = reached.flatMap(({ id }) => shops.harmsOn(id));
        const waitMs = rollout.look(nowMs, all);
        const { record, type } = rollout;
        const routers = rollout.plan.stages[record.stage - 1] ?? [];
        const beginsToWait = record.waiting !== undefined && (!waiting || record.stage !== stage);
        if (beginsToWait && routers.some((id) => shops.isBaking(type, id, nowMs)))
          broken.add('the command stays for the bake time of the routers that have changed');
        const ageMs = nowMs - begunAt.getOrInsert(`${type} ${record.stage}`, nowMs);
        const isUntouched = routers.every((id) => shops.appliedAt(type, id) > nowMs);
        const isCalm = scene.harms.length === 0 && scene.disturbance === 'none';
        if (beginsToWait && isUntouched && isCalm && ageMs >= bakeMs)
          broken.add('the command does not bake a stage that has changed no router');
        if (rollout.record.passed === passed) return waitMs;
        if (isEarly) broken.add('a stage passes once each online router has run the change for the bake time');
        if (harms.some(({ by, kind }) => kind !== 'offline' || by === rollout.type))
          broken.add('no stage passes beside harm on its routers');
        return waitMs;
      }),
    );
  const changeLeader = (nowMs: number) => all.map((rollout) => rollout.changeLeader(nowMs));
  for (let nowMs = startAt; all.some(({ end }) => end === undefined);) {
    if (nowMs > lastAt) return ['both rollouts end'];
    nowMs += look(nowMs);
    const waits = all.flatMap(({ end, record }) => (end ? [] : (record.waiting?.[0]?.until ?? 0)));
    const until = Math.min(...waits);
    if (until - nowMs < 10 * bakeMs || until === Infinity) continue;
    if (shops.hasJustApplied(nowMs)) continue;
    if (scene.disturbance === 'new leader in the wait') changeLeader(nowMs);
    if (scene.disturbance === 'restarts') {
      look(nowMs);
      shops.endSessions('restarted');
      shops.areStarting = true;
      look(nowMs);
      shops.areStarting = false;
    }
    if (scene.disturbance === 'switched off') shops.endSessions('offline');
    shops.areClosedOff = scene.disturbance === 'switched off';
    for (const minutes of [0, 1, 3, 4]) look(nowMs + minutes * bakeMs);
    shops.areClosedOff = false;
    for (const at of [until - 1_000, until]) look(at);
    nowMs = until + 1_000;
    if (scene.disturbance === 'new leader in the window') changeLeader(nowMs);
  }
  for (const { type, end, record } of all) {
    // No stage waits for an offline router, so a rollout may end before the victim has the change.
    const isMissed = ({ by, router }: Harm) =>
      scene.disturbance === 'switched off' && end === 'complete' && shops.appliedAt(by, router) > (record.endedAt ?? 0);
    if (scene.harms.some((harm) => harm.by === type && isMissed(harm))) continue;
    const { own = [], foreign = [] } = Object.groupBy(scene.harms, ({ by }) => (by === type ? 'own' : 'foreign'));
    const isClear = foreign.every(({ kind }) => kind === 'ill' || kind === 'rejects');
    if (own.length > 0 && isClear && end === 'complete') broken.add('a harmful change does not complete');
    if (own.some(({ kind }) => kind !== 'other') && isClear && end !== 'undo') broken.add('harm is undone');
    if (own.length === 0 && isClear && end !== 'complete') broken.add('a harmless change completes');
  }
  return [...broken];
}

function fleetsOf(size: number, from = 0): readonly Scene['windows'][] {
  if (size === 0) return [[]];
  return windows.flatMap((window, at) => (at < from ? [] : fleetsOf(size - 1, at).map((rest) => [window, ...rest])));
}

function scenesOf(windows: Scene['windows']): readonly Scene[] {
  const harmsOf = (by: string, kinds: readonly Harm['kind'][]): Harm[][] => [
    [],
    ...windows.flatMap((_, at) => kinds.map((kind) => [{ by, router: String(at), kind }])),
  ];
  return harmsOf('web.v1', ['ill', 'rejects', 'other', 'offline'])
    .flatMap((web) => harmsOf('dns.v1', ['ill']).map((dns) => [...web, ...dns]))
    .flatMap((harms) =>
      types.flatMap((first) => disturbances.map((disturbance) => ({ windows, harms, first, disturbance }))),
    );
}

export const teamsKeepPromises = test.macro({
  title: (_title, size: number, stages: string) =>
    `with the stages ${stages}, two rollouts keep their promises on fleets of ${size} with windows`,
  exec(t, size: number, stages: string) {
    const fleets = size < 3 ? fleetsOf(size) : sampleOf(fleetsOf(size), 4);
    const broken = fleets.flatMap((fleet) => {
      const changes = changesOf(fleet, stages);
      return scenesOf(fleet).flatMap((scene) =>
        play(scene, changes).map((each) => `${each}: ${JSON.stringify(scene)}`),
      );
    });
    t.log(fleets.flatMap(scenesOf).length, 'scenes');
    t.deepEqual(broken.slice(0, 10), []);
  },
});
