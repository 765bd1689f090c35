/** After any sequence of messages and keys, the console draws a screen that fits. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import test from 'ava';
import { bindings } from '../../../../console/tui/key-bindings.js';
import { confirmationOf } from '../../../../console/tui/state/actions/change.js';
import { mayTypeUndo, undoConfirmation } from '../../../../console/tui/state/actions/undo.js';
import { workflowConfirmation } from '../../../../console/tui/state/actions/workflow.js';
import { commandsOf } from '../../../../console/tui/state/commands/index.js';
import { screenTitles } from '../../../../console/tui/state/input/navigation.js';
import type { Answer, Effect, Message, Request } from '../../../../console/tui/state/messages.js';
import { reduceAll } from '../../../../console/tui/state/reduce.js';
import type { State } from '../../../../console/tui/state/state.js';
import { colorDepths, themeNames } from '../../../../console/tui/theme.js';
import type { WireError } from '../../../../messaging/wire/errors.js';
import type { NodeStatus } from '../../../../messaging/wire/schemas/status.js';
import { scenario } from '../../../support/shared-setup.js';
import {
  alertEvent,
  answerOf,
  at,
  blankStatus,
  changeEvent,
  clusterEvent,
  degradedState,
  doneJoin,
  entityOf,
  failedJoin,
  freshState,
  healthyState,
  joinPlan,
  keys,
  pastChanges,
  progressOf,
  removePlanThatFails,
  routerEvent,
  routerOf,
  runningJoin,
  services,
  startAt,
  stateAfter,
  statusOf,
  tick,
  typing,
  undoPlan,
  undoPlanThatFails,
} from '../fixtures.js';
import { rejected, rollout, stagedRollout, stagedView } from '../fleet-fixtures.js';
import { formFaults, frameOf } from '../frame.js';
import { keyEntryOf, scenes } from '../scenes.js';

type Random = () => number;

/** A small seeded random generator (mulberry32). */
function randomFrom(seed: number): Random {
  let state = seed;
  return () => {
    state += 0x6d2b79f5;
    let mixed = Math.imul(state ^ (state >>> 15), 1 | state);
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), 61 | mixed);
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 4_294_967_296;
  };
}

const pick = <Item,>(random: Random, items: readonly Item[]): Item =>
  items[Math.floor(random() * items.length)] as Item;
const whole = (random: Random, below: number): number => Math.floor(random() * below);

const oddTexts = [
  '',
  '日本語のとても長い名前がここにある',
  'x'.repeat(250),
  '👩‍👩‍👧‍👦👍🏽',
  'a\u001b[31mb\nc\td',
  '\u202Eevil',
  'é́́́',
];
const nodeIds = ['n1', 'n2', 'n3', 'n4', 'a-controller-with-a-very-long-name-indeed-64-characters-long-xxx'];
const keyNames = [...new Set(bindings.flatMap((binding) => binding.keys)), ...'n4x!日', 'space', 'f13'];

function randomStatus(random: Random): NodeStatus {
  const node = pick(random, nodeIds);
  if (random() < 0.15) return { ...blankStatus(node), sequence: whole(random, 1_000) };
  const leads = random() < 0.4;
  const term = whole(random, 4);
  const some = () => nodeIds.filter(() => random() < 0.6);
  const progress = nodeIds.map((id) =>
    progressOf(id, {
      active: random() < 0.7,
      lag: whole(random, 10_000),
      lastContactMs: random() < 0.2 ? null : whole(random, 10_000),
      state: pick(random, ['probe', 'replicate', 'snapshot'] as const),
    }),
  );
  return statusOf(node, {
    name: pick(random, oddTexts),
    version: pick(random, ['0.1.0', ...oddTexts]),
    state: pick(random, [
      'starting',
      'standalone',
      'member',
      'member',
      'member',
      'removed',
      'damaged',
      'stopping',
    ] as const),
    sequence: whole(random, 1_000),
    incarnation: whole(random, 4),
    at: startAt + whole(random, 100_000),
    ignoredSettings: random() < 0.2 ? oddTexts : [],
    alarms:
      random() < 0.2
        ? [
            {
              code: 'odd',
              severity: pick(random, ['warning', 'error'] as const),
              message: pick(random, oddTexts),
              remedy: pick(random, oddTexts),
              since: 0,
            },
          ]
        : [],
    counters: random() < 0.5 ? Object.fromEntries(oddTexts.map((text, index) => [text, index * 1e9])) : {},
    raft: {
      role: leads ? 'leader' : pick(random, ['follower', 'candidate', 'pre-candidate', 'learner'] as const),
      term,
      leader: random() < 0.3 ? null : pick(random, nodeIds),
      commit: whole(random, Number.MAX_SAFE_INTEGER),
      configuration: {
        voters: [...some(), 'n1'].filter((id, index, all) => all.indexOf(id) === index),
        votersOutgoing: random() < 0.3 ? some() : [],
        learners: some(),
        learnersNext: [],
      },
      progress: leads ? progress : [],
      transferringTo: random() < 0.2 ? pick(random, nodeIds) : null,
      hasQuorum: random() < 0.7,
    },
  });
}

function randomEvents(random: Random): Message {
  const event = () =>
    pick(random, [
      () =>
        clusterEvent(
          pick(random, ['quorum.lost', 'leadership.gained', ...oddTexts.filter((text) => text !== '')]),
          whole(random, 1e6),
          {
            message: random() < 0.5 ? pick(random, oddTexts) : undefined,
            leaderId: null,
            peers: nodeIds.map((id) => ({ id })),
          },
        ),
      () => routerEvent(`edge-${whole(random, 40)}`, random() < 0.5, 0),
      () => alertEvent('edge-1', pick(random, oddTexts), 0),
      () =>
        changeEvent(
          1 + whole(random, 500),
          entityOf('service', `s${whole(random, 30)}`, { name: pick(random, oddTexts) || 'x' }),
          0,
          pick(random, ['created', 'updated', 'deleted'] as const),
        ),
      () => ({ ...clusterEvent('members.changed', 0), timestamp: 'not a time' }),
    ])();
  return { type: 'events', events: Array.from({ length: whole(random, 30) }, event) };
}

function snapshotOf(random: Random, index: number) {
  return {
    name: `${pick(random, oddTexts)}${index}.snapshot`,
    path: pick(random, oddTexts),
    sizeBytes: whole(random, 1e12),
    position: random() < 0.2 ? null : at(whole(random, 1e6)),
    createdAt: random() < 0.2 ? null : startAt - whole(random, 1e9),
    createdBy: random() < 0.5 ? null : pick(random, nodeIds),
    origin: pick(random, ['manual', 'scheduled', 'automatic', 'transfer', null] as const),
    problem: random() < 0.2 ? pick(random, oddTexts) : null,
  };
}

const randomError = (random: Random): WireError => ({
  code: pick(random, ['timeout', 'no-leader', 'check-failed', 'version-mismatch', 'of-a-newer-version']),
  message: pick(random, oddTexts),
  remedy: pick(random, oddTexts),
});

/** A possible answer of a controller for each verb. */
function answersOf(random: Random): Record<Request['verb'], () => unknown> {
  const operation = () => pick(random, [runningJoin, doneJoin, failedJoin]);
  return {
    'routers.list': () => ({
      routers: Array.from({ length: whole(random, 60) }, (_, index) =>
        routerOf(`edge-${index}`, {
          version: pick(random, oddTexts),
          position: random() < 0.2 ? null : at(whole(random, 1e6), 1 + whole(random, 2)),
          refused: random() < 0.1 ? randomError(random) : null,
        }),
      ),
      more: random() < 0.2,
    }),
    'routers.inspect': () => ({ router: routerOf('edge-1'), configs: [], unanswered: 'timeout' }),
    'rollout.get': () => ({ ...stagedView, rollout: { ...stagedRollout, title: pick(random, oddTexts) } }),
    'rollout.end': () => ({ ...stagedRollout, state: 'undone', reason: pick(random, oddTexts) }),
    'routers.rollout': () => ({
      ...rollout,
      rejections: rollout.rejections.map((each) => ({ ...each, reason: pick(random, oddTexts) })),
    }),
    'routers.rejections': () => ({ routers: 1, entities: [{ ...rejected, reason: pick(random, oddTexts) }] }),
    'history.list': () => ({ events: [], more: random() < 0.5, keptSince: random() < 0.5 ? null : startAt }),
    'operation.list': () => ({ operations: [runningJoin, doneJoin, { ...failedJoin, id: 'op-other' }] }),
    'metrics.recent': () => ({
      agesMs: [3_000, 2_000, 900],
      values: { commits: [1, whole(random, 1e9), null], x: [] },
    }),
    'log.tail': () => ({
      run: whole(random, 3),
      level: 'info',
      lines: [
        { sequence: 1 + whole(random, 99), at: startAt, level: pick(random, oddTexts), text: pick(random, oddTexts) },
      ],
    }),
    'key.list': () => ({
      entries: [keyEntryOf('router', 'edge-1', { alias: pick(random, oddTexts) })],
      more: random() < 0.2,
    }),
    'operation.get': operation,
    'operation.plan': () => pick(random, [joinPlan, removePlanThatFails]),
    'operation.start': operation,
    'operation.plan-resume': () => ({
      ...pick(random, [joinPlan, removePlanThatFails]),
      how: pick(random, ['anew', 'forward', 'back', 'none'] as const),
    }),
    'operation.resume': operation,
    'operation.cancel': () => ({ ...runningJoin, cancellation: { by: pick(random, oddTexts), origin: null, at: 5 } }),
    'model.list': () => ({ entities: services, position: at(5), more: random() < 0.1 }),
    'model.get': () => ({ entity: pick(random, services), position: at(5) }),
    'snapshot.create': () => ({
      path: pick(random, oddTexts),
      sizeBytes: whole(random, 1e12),
      sha256: '',
      position: at(5),
    }),
    'snapshot.list': () => ({
      snapshots: Array.from({ length: whole(random, 40) }, (_, index) => snapshotOf(random, index)),
    }),
    'snapshot.verify': () => ({ ...snapshotOf(random, 1), sha256: 'ab' }),
    'restore.take': () => ({ sha256: 'ab', sizeBytes: 12, state: 'verifying' }),
    'restore.stage': () => ({
      node: 'n1',
      state: pick(random, ['receiving', 'verifying', 'ready', 'failed'] as const),
      receivedBytes: 3,
    }),
    'model.history': () => ({
      changes: pastChanges.map((change) => ({
        ...change,
        by: pick(random, oddTexts),
        before: random() < 0.3 ? undefined : change.before,
      })),
      position: at(5),
      forgotten: at(1),
      next: random() < 0.5 ? null : 4,
    }),
    'model.plan-undo': () => pick(random, [undoPlan, undoPlanThatFails, { ...undoPlan, steps: [], counts: [] }]),
    'model.undo': () => ({ counts: undoPlan.counts, position: at(6) }),
    'model.create': () => ({ entity: pick(random, services), position: at(6) }),
    'model.update': () => ({ entity: pick(random, services), position: at(6) }),
    'model.delete': () => ({ entity: pick(random, services), position: at(6) }),
  };
}

function randomAnswer(random: Random, request: Request): Message {
  const outcome =
    random() < 0.25
      ? { ok: false, error: randomError(random) }
      : { ok: true, value: answersOf(random)[request.verb]() };
  return { type: 'answer', verb: request.verb, request, outcome } as Answer;
}

/** Keys that lead into and through dialogs, which random keys hardly ever reach. */
function purposeful(random: Random, state: State, asked: Request[]): readonly Message[] {
  const { overlay } = state.view;
  const confirmed = (word: string) => [...keys('ctrl-u'), ...typing(word), ...keys('enter')];
  const number = overlay !== null && 'number' in overlay ? overlay.number : null;
  const awaited = asked.findIndex((request) => 'number' in request && request.number === number);
  if (awaited !== -1) return asked.splice(awaited, 1).map((request) => randomAnswer(random, request));
  if (overlay?.kind === 'preparing' && overlay.error === null) {
    const { node, name, file } = overlay;
    const common = { number: overlay.number, requestId: 'of-the-scene' };
    return [
      randomAnswer(
        random,
        file === null
          ? { verb: 'restore.take', node: node ?? 'n1', params: { name }, ...common }
          : { verb: 'restore.stage', params: file, ...common },
      ),
    ];
  }
  if (overlay?.kind === 'change') {
    if (overlay.phase.step === 'editing') return [randomEdited(random, state)];
    if (overlay.phase.step === 'checking') {
      const value = { concerned: [pick(random, oddTexts)], routers: 3 };
      const outcome =
        random() < 0.1 ? { ok: false as const, error: randomError(random) } : { ok: true as const, value };
      return [{ type: 'write-checked', number: overlay.number, outcome }];
    }
    return overlay.phase.step === 'shown'
      ? confirmed(confirmationOf(overlay, state.cluster).words)
      : keys(overlay.phase.step === 'refused' ? 'r' : 'e');
  }
  if (overlay?.kind === 'undo') {
    const { phase } = overlay;
    if (phase.step !== 'planned') return keys(pick(random, ['r', 'esc']));
    return mayTypeUndo(overlay)
      ? confirmed(undoConfirmation(overlay, state.cluster).words)
      : keys(pick(random, ['o', 'r', 'esc']));
  }
  if (overlay?.kind === 'workflow') {
    const { phase } = overlay;
    // Few seeds reach a failed operation, so the seed that starts there reruns its checks.
    if (phase.step === 'planned' && overlay.aim.type === 'resume' && !reached.has('answer operation.plan-resume'))
      return keys('ctrl-r');
    if (phase.step === 'planned') return confirmed(workflowConfirmation(overlay).words);
    return phase.step === 'asking' ? confirmed(workflowConfirmation(overlay).words) : keys(pick(random, ['r', 'esc']));
  }
  // Few seeds stay on the screen of backups until its list is answered.
  if (state.view.places.at(-1)?.screen === 'backups' && !reached.has('answer snapshot.list'))
    return [randomAnswer(random, { verb: 'snapshot.list', params: {}, node: 'n1' })];
  // The controllers in the scenes are too old to be sent these requests, so inject the answers.
  if (!reached.has('answer metrics.recent'))
    return [randomAnswer(random, { verb: 'metrics.recent', params: {}, node: 'n1' })];
  if (!reached.has('answer log.tail')) return [randomAnswer(random, { verb: 'log.tail', params: {}, node: 'n1' })];
  if (!reached.has('answer key.list')) return [randomAnswer(random, { verb: 'key.list', params: {} })];
  if (!reached.has('answer routers.inspect'))
    return [randomAnswer(random, { verb: 'routers.inspect', params: { router: 'edge-1' } })];
  if (!reached.has('answer routers.rejections'))
    return [randomAnswer(random, { verb: 'routers.rejections', params: {} })];
  if (!reached.has('answer rollout.get'))
    return [
      randomAnswer(random, { verb: 'rollout.get', params: {} }),
      randomAnswer(random, {
        verb: 'rollout.end',
        params: { id: stagedRollout.id, as: 'undone' },
        number: 1,
        requestId: 'of-the-scene',
      }),
    ];
  // Few seeds watch an operation for long enough that its record is requested.
  if (!reached.has('answer operation.get'))
    return [randomAnswer(random, { verb: 'operation.get', params: { id: runningJoin.id } })];
  // Skip commands with long file names, which are slow to search for among a hundred similar ones.
  const ids = commandsOf(state)
    .filter(({ id, changes }) => id.length < 40 && (changes || random() < 0.2))
    .map(({ id }) => id);
  const verb = pick(random, [...new Set(ids.map((id) => id.split(' ')[0]))]);
  const text = pick(
    random,
    ids.filter((id) => id.split(' ')[0] === verb),
  );
  return [...keys('esc', 'esc', 'esc', ':'), { type: 'paste', text }, ...keys('enter')];
}

function randomMessage(random: Random, state: State, asked: Request[]): Message {
  const kind = random();
  if (kind < 0.5) return { type: 'key', ...keyOf(pick(random, keyNames)) };
  if (kind < 0.62) return { type: 'tick', now: state.now + whole(random, 3_000) };
  if (kind < 0.74) return { type: 'status', status: randomStatus(random) };
  if (kind < 0.8) return randomEvents(random);
  if (kind < 0.82) return { type: 'connection', up: random() < 0.7 };
  if (kind < 0.825) return { type: 'resize', ...pick(random, [...sizes, { columns: 20, rows: 5 }]) };
  if (kind < 0.83 && random() < 0.5)
    return {
      type: 'mouse',
      button: pick(random, ['left', 'wheel-up', 'wheel-down']),
      column: whole(random, 240),
      row: whole(random, 72),
    };
  if (kind < 0.83) return { type: 'saved', outcome: { ok: false, error: randomError(random) } };
  if (kind < 0.84) return { type: 'paste', text: pick(random, oddTexts) };
  if (kind < 0.86 && random() < 0.5) return randomEdited(random, state);
  if (kind < 0.86) return { type: 'operation', operation: pick(random, [runningJoin, doneJoin, failedJoin]) };
  const request = asked.splice(whole(random, asked.length), 1)[0];
  return request === undefined ? { type: 'tick', now: state.now + 100 } : randomAnswer(random, request);
}

/** A possible result of the editor, also for a dialog that was closed. */
function randomEdited(random: Random, state: State): Message {
  const { overlay } = state.view;
  const number = overlay?.kind === 'change' ? overlay.number : 1;
  const error = { code: 'not-confirmed', message: pick(random, oddTexts), remedy: '' };
  const text = pick(random, [
    ...oddTexts,
    'kind: service\nid: billing\nname: billing\ntags: { a: b, 日本: "x" }\nspec: { deep: { er: [1, 2, 3] }, roleAttributes: null }\n',
    `name: ${'long '.repeat(50)}\n`,
    'name: [unfinished',
  ]);
  return { type: 'edited', number, outcome: random() < 0.2 ? { ok: false, error } : { ok: true, value: text } };
}

function keyOf(name: string) {
  return { name, text: name === 'space' ? ' ' : [...name].length === 1 ? name : '' };
}

const sizes = [
  { columns: 60, rows: 20 },
  { columns: 80, rows: 24 },
  { columns: 96, rows: 25 },
  { columns: 111, rows: 29 },
  { columns: 160, rows: 34 },
  { columns: 237, rows: 71 },
];

/** The initial states. Each seed starts from a different one. */
const beginnings = [freshState, ...Object.values(scenes)];
const seeds = beginnings.length;
const messagesPerSeed = 144;
const framesPerSeed = 4;

/** The messages and screens reached over all seeds. */
const reached = new Set<string>();
const shownIn = ({ view: { places, overlay } }: State): readonly string[] => [
  `screen ${places.at(-1)?.screen}`,
  ...(overlay === null ? [] : [`dialog ${overlay.kind}${'phase' in overlay ? ` ${overlay.phase.step}` : ''}`]),
];

/** The last test needs the results of all seeds, even when it is run alone. */
const step = scenario();

for (let seed = 1; seed <= seeds; seed += 1) {
  step(`seed ${seed}: the screen fits the terminal after random messages`, async (t) => {
    // Yield so that AVA can report the previous seed. On a slow machine, all seeds together exceed AVA's idle timeout.
    await nextTurn();
    const random = randomFrom(seed);
    const begun = pick(random, sizes);
    let state = (beginnings[seed % beginnings.length] ?? freshState)(begun);
    const asked: Request[] = [];
    const take = (effects: readonly Effect[]) =>
      asked.push(...effects.flatMap((effect) => (effect.type === 'request' ? [effect.request] : [])));
    for (let count = 0; count < messagesPerSeed; count += 1) {
      // Check the initial scene first, then continue with a few purposeful steps, and then mostly with random messages.
      const isPurposeful = count <= 4 || random() < 0.25;
      const messages =
        count === 0 ? [] : isPurposeful ? purposeful(random, state, asked) : [randomMessage(random, state, asked)];
      for (const message of messages) reached.add(message.type === 'answer' ? `answer ${message.verb}` : message.type);
      const [next, effects] = reduceAll(state, messages);
      state = next;
      take(effects);
      const shown = shownIn(state);
      if (count % (messagesPerSeed / framesPerSeed) !== 0 && shown.every((each) => reached.has(each))) continue;
      const size = pick(random, sizes);
      state = { ...state, size, theme: pick(random, themeNames), colorDepth: pick(random, colorDepths) };
      for (const each of shown) reached.add(each);
      t.deepEqual(formFaults(frameOf(state), size), [], `seed ${seed}, message ${count}`);
    }
  });
}

step('the seeds reach every message, every answer, every screen and every step of a dialog', (t) => {
  const messages = [
    'tick',
    'resize',
    'connection',
    'status',
    'events',
    'operation',
    'edited',
    'saved',
    'key',
    'paste',
    'mouse',
  ];
  const steps = {
    workflow: ['planning', 'planned', 'asking', 'starting', 'refused', 'watching'],
    change: ['editing', 'invalid', 'checking', 'shown', 'reading', 'writing', 'refused'],
  };
  const wanted = [
    ...messages,
    ...Object.keys(answersOf(Math.random)).map((verb) => `answer ${verb}`),
    ...Object.keys(screenTitles).map((screen) => `screen ${screen}`),
    ...['help', 'palette', 'menu', 'preparing'].map((kind) => `dialog ${kind}`),
    ...Object.entries(steps).flatMap(([kind, names]) => names.map((step) => `dialog ${kind} ${step}`)),
  ];
  t.deepEqual(
    wanted.filter((each) => !reached.has(each)),
    [],
  );
});

test("any text of a site fits the router's screen, and cannot control the terminal", (t) => {
  const applied = { position: at(5), rejected: [], rejectedCount: 0, ignoresOtherTypes: true, configTypes: ['web'] };
  const router = routerOf('edge-1', { applied: { ...applied, rules: [{ name: 'web', hash: 'ab' }] } });
  const request = { verb: 'routers.inspect', params: { router: router.id } } as const;
  for (const text of oddTexts) {
    const program = {
      rule: 'web',
      types: ['web'],
      commands: [{ command: 'reload' as const, beganAgoMs: 9, tookMs: 1, ending: text, output: text }],
      edits: [{ path: text, summary: text, lines: [`+${text}`, text] }],
      editCount: 2,
      foreign: [{ path: text, bytes: 1, changedAgoMs: 1 }],
      foreignCount: 2,
    };
    const inspection = { programs: [program], log: [{ agoMs: 1, level: text, text }] };
    for (const size of sizes) {
      const healthy = healthyState(size);
      const listed = { ...healthy, routers: { ...healthy.routers, views: [router] } };
      let state = stateAfter(listed, ...keys('3', 'enter'), tick(listed.now + 1));
      state = stateAfter(state, answerOf('routers.inspect', request, { router, configs: [], inspection }));
      let seen = '';
      for (let page = 0; page < 8; page += 1, state = stateAfter(state, ...keys('pagedown'))) {
        const frame = frameOf(state);
        t.deepEqual(formFaults(frame, size), []);
        seen += frame;
      }
      t.regex(seen, /Last reload.*Foreign file.*The end of its log/s);
      t.notRegex(seen, /[\u202E\t]/);
      // A frame has no escape sequences, so this one is left only if it was shown as text.
      if (text.includes('\u001b')) t.regex(seen, /Last reload.*\[31mb/);
    }
  }
});

test("a terminal below the minimum size shows a plain message with the cluster's health", (t) => {
  for (const size of [
    { columns: 39, rows: 24 },
    { columns: 80, rows: 11 },
    { columns: 20, rows: 5 },
    { columns: 1, rows: 1 },
  ]) {
    const frame = frameOf({ ...degradedState(), size });
    const lines = frame.split('\n');
    t.true(lines.length <= size.rows, `${lines.length} lines`);
    t.deepEqual(formFaults(frame, { ...size, rows: lines.length }), []);
    if (size.columns > 20) t.regex(frame, /DEGRADED: 2 of 3 voters/);
  }
});
