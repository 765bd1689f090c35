/**
 * During an upgrade, the console is often older than the controllers. It must show unknown values by name, and still
 * draw the rest of the screen.
 */
import test from 'ava';
import { titleOf } from '../../../../console/presentation/operation.js';
import type { State } from '../../../../console/tui/state/state.js';
import { createApiClient } from '../../../../messaging/clients/api/client.js';
import { openConnection } from '../../../../messaging/nats/connection.js';
import { type OperationView, operationViewSchema } from '../../../../messaging/wire/schemas/operations.js';
import { type NodeStatus, nodeStatusSchema } from '../../../../messaging/wire/schemas/status.js';
import { subjectsOf } from '../../../../messaging/wire/subjects.js';
import { startNatsServer } from '../../../support/nats.js';
import { eventually } from '../../../support/wait.js';
import {
  answerOf,
  doneJoin,
  healthyState,
  keys,
  progressOf,
  startAt,
  stateAfter,
  statusOf,
  tick,
} from '../fixtures.js';
import { formFaults, frameOf } from '../frame.js';

/** Messages of a newer version, as they arrive on the wire. */
const asHeard = {
  status: {
    ...statusOf('n2'),
    state: 'dormant',
    at: startAt,
    sequence: 200,
    raft: { ...statusOf('n2').raft, role: 'witness' },
    alarms: [{ code: 'x', severity: 'catastrophe', message: 'n2 is odd', remedy: 'Look.', since: startAt }],
  },
  leader: {
    ...statusOf('n1'),
    at: startAt,
    sequence: 200,
    raft: {
      ...statusOf('n1').raft,
      progress: [progressOf('n1'), progressOf('n2'), { ...progressOf('n3'), state: 'streaming' }],
    },
  },
  workflow: {
    ...doneJoin,
    id: 'op-newer',
    parameters: { workflow: 'rebalanceZones', node: 'n2', zones: ['a', 'b'], constructor: 'x', plan: { deep: true } },
    state: 'on hold',
    findings: [{ check: 'zones', outcome: 'unsure', sentence: 'Zones are odd.', remedy: 'Look at them.' }],
    steps: [{ ...doneJoin.steps[0], state: 'paused' }],
    resumptions: [{ requestId: 'r', by: 'olga', origin: null, at: startAt, how: 'sideways', after: null }],
  },
  parameter: { ...doneJoin, id: 'op-role', parameters: { workflow: 'join', node: 'n4', role: 'witness' } },
} as const;

const newerStatus: NodeStatus = nodeStatusSchema.parse(asHeard.status);
const leaderStatus: NodeStatus = nodeStatusSchema.parse(asHeard.leader);
const newer: OperationView = operationViewSchema.parse(asHeard.workflow);
const newerRole: OperationView = operationViewSchema.parse(asHeard.parameter);

function newerState(columns: number, rows: number): State {
  return stateAfter(
    healthyState({ columns, rows }),
    { type: 'status', status: newerStatus },
    { type: 'status', status: leaderStatus },
    answerOf(
      'operation.list',
      { verb: 'operation.list', params: {} },
      { operations: [asHeard.workflow, asHeard.parameter, doneJoin] },
    ),
    tick(startAt + 400),
  );
}

const sizes = [
  { columns: 80, rows: 24 },
  { columns: 120, rows: 40 },
  { columns: 200, rows: 60 },
] as const;

test('screens still fit the terminal when a newer controller sends unknown values', (t) => {
  for (const size of sizes) {
    const state = newerState(size.columns, size.rows);
    for (const pressed of [
      ['1'],
      ['2'],
      ['2', 'enter'],
      ['2', 'j', 'enter'],
      ['6'],
      ['6', 'enter'],
      ['6', 'a'],
      ['7'],
      ['8'],
    ]) {
      const shown = stateAfter(state, ...keys(...pressed));
      t.deepEqual(formFaults(frameOf(shown), size), [], `${pressed.join(' ')} at ${size.columns}x${size.rows}`);
    }
  }
});

test('a controller with an unknown state and role is shown with those names', (t) => {
  const row = frameOf(stateAfter(newerState(120, 40), ...keys('2')))
    .split('\n')
    .find((line) => / n2 /u.test(line));
  t.regex(row ?? '', /▲ dormant +witness/u);
});

test('an operation of an unknown workflow is listed with the known ones, and can be opened', (t) => {
  const state = stateAfter(newerState(120, 40), ...keys('6'));
  const list = frameOf(state);
  t.regex(list, /rebalance zones n2 zones .* ○ on hold /u);
  t.regex(list, /join n4 as witness .*● done/u);
  t.regex(list, /join n4 as voter .*● done/u);
  const text = frameOf(stateAfter(state, ...keys('/', 'r', 'e', 'b', 'enter', 'enter')));
  t.regex(text, /○ unsure +Zones are odd/u);
  t.regex(text, /Checks +1 not understood by this version, 0 passed/u);
  t.regex(text, /○ paused/u);
  t.regex(text, /resumed by olga .*: sideways/u);
});

test('the command line builds the title of an unknown workflow from its name and parameters', (t) => {
  t.is(titleOf(newer), 'Rebalance zones n2 zones a, b constructor x');
  t.is(titleOf(newerRole), 'Join n4 as witness');
  t.is(titleOf(doneJoin), 'Join n4 as voter');
});

test('the API client delivers statuses and operations with unknown values from a newer controller', async (t) => {
  const nats = await startNatsServer();
  const connection = await openConnection({ servers: [nats.url], name: 'reader' });
  const client = createApiClient({ connection, cluster: 'demo', from: 'test' });
  const heard: string[] = [];
  client.watchStatus(({ node, state }) => heard.push(`${node} ${state}`));
  client.watchOperations(({ id, state }) => heard.push(`${id} ${state}`));
  await connection.flush();
  const subjects = subjectsOf('demo');
  connection.publish(subjects.status('n2'), JSON.stringify(asHeard.status));
  connection.publish(subjects.operation('op-newer'), JSON.stringify(asHeard.workflow));
  connection.publish(subjects.operation('op-role'), JSON.stringify(asHeard.parameter));
  await eventually(() => heard.length === 3, { what: 'all three', timeoutMs: 30_000, show: () => heard });
  t.deepEqual(
    heard.toSorted((a, b) => (a < b ? -1 : 1)),
    ['n2 dormant', 'op-newer on hold', 'op-role done'],
  );
  t.is(client.undecodable(), 0);
  await connection.close();
});
