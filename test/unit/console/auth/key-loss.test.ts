/** The checks before a controller loses its key. */
import test from 'ava';
import { keyLossFindings } from '../../../../console/auth/controllers/controller-checks.js';
import { worseFindings } from '../../../../messaging/rules/operations/confirmed-plan.js';
import type { NodeStatus } from '../../../../messaging/wire/schemas/status.js';
import { statusOf } from '../../../ui/console/fixtures.js';

const voters = ['n1', 'n2', 'n3'].map((id) => statusOf(id));

function quorumFindings(statuses: readonly NodeStatus[], revoked: readonly string[] = []) {
  const findings = keyLossFindings({ id: 'n1', statuses, unreachable: null, revoked, remedy: 'Remove it first.' });
  return findings.filter(({ check }) => check === 'quorum-remains');
}

test('one of three healthy voters can lose its key', (t) => {
  t.like(quorumFindings(voters), [{ outcome: 'ok' }]);
});

test('the confirmation of one outage by a lost key does not cover another', (t) => {
  const outages = [
    quorumFindings([statusOf('n1', { state: 'standalone', raft: null })]),
    quorumFindings(voters, ['n2']),
    quorumFindings(voters, ['n3']),
  ];
  for (const shown of outages)
    for (const present of outages) t.is(worseFindings(shown, present).length, shown === present ? 0 : 1);
});
