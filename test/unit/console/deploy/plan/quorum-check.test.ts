/** Whether a controller may be stopped, also if the cluster cannot be asked. */
import test from 'ava';
import { answeredFinding, unansweredFinding } from '../../../../../console/deploy/plan/quorum-check.js';
import { factsOf } from '../../../../../console/session/cluster-view.js';
import { judgeHealth } from '../../../../../messaging/rules/health/judge/judge.js';
import { membersOf } from '../../../../../messaging/rules/health/judge/members.js';
import { spareVotersWithout } from '../../../../../messaging/rules/health/judge/voters.js';
import { QuorateError } from '../../../../../messaging/wire/errors.js';
import type { NodeStatus } from '../../../../../messaging/wire/schemas/status.js';
import { blankStatus, fullStatus, progressOf, statusOf } from '../../../../ui/console/fixtures.js';

for (const [voters, outgoing, able, spare] of [
  ['a', '', 'a', -1],
  ['ab', '', 'ab', -1],
  ['abc', '', 'abc', 0],
  ['abc', '', 'ab', -1],
  ['abc', '', 'bc', 0],
  ['bcd', '', 'abcd', 1],
  ['abcde', '', 'abcde', 1],
  ['bcd', 'abc', 'abd', -1],
] as const)
  test(`voters ${voters}/${outgoing}, of which ${able} work, can spare ${spare} without a`, (t) => {
    const configuration = {
      voters: [...voters],
      votersOutgoing: [...outgoing],
      learners: [],
      learnersNext: [],
      removed: [],
    };
    t.is(
      spareVotersWithout(configuration, 'a', (id) => able.includes(id), []),
      spare,
    );
  });

for (const [code, running, outcome] of [
  ['timeout', 'nats controller', 'fail'],
  ['timeout', 'controller', 'fail'],
  ['invalid-config', 'nats controller', 'fail'],
  ['nats-unreachable', 'nats controller', 'fail'],
  ['nats-unreachable', 'controller', 'warn'],
  ['nats-refused', 'nats controller', 'ok'],
  ['timeout', 'nats', 'ok'],
] as const)
  test(`after ${code} on a host that runs ${running}, the check of the quorum says ${outcome}`, (t) => {
    const services = { nats: running.includes('nats'), controller: running.includes('controller') };
    t.is(unansweredFinding(new QuorateError(code), services).outcome, outcome);
  });

test('the leader says which voters count; without one, all that answer do, and silence is not safe', (t) => {
  const judged = (statuses: readonly NodeStatus[], isRunning = true): string => {
    const facts = factsOf(statuses, 'demo');
    const view = { facts, health: judgeHealth(facts), rows: membersOf(facts) };
    return answeredFinding('n2', view, { isRunning, stopsLastServer: false }).outcome;
  };
  const followers = [statusOf('n2'), statusOf('n3')];
  const progress = [progressOf('n1'), progressOf('n2'), progressOf('n3', { active: false })];
  t.is(judged([statusOf('n1'), ...followers]), 'ok');
  t.is(judged([statusOf('n1', { raft: { progress } }), ...followers]), 'fail');
  t.is(judged([statusOf('n1'), statusOf('n2'), fullStatus('n3')]), 'fail');
  t.is(judged([statusOf('n1'), fullStatus('n2'), statusOf('n3')]), 'ok');
  t.is(judged(followers), 'fail');
  t.deepEqual([judged([]), judged([], false)], ['fail', 'ok']);
  t.is(judged([blankStatus('spare')]), 'fail', 'a blank controller knows nothing of the members');
});
