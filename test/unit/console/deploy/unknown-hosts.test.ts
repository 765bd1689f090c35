/** Each probe that guards a change has three results. Unknown warns, and only evidence refuses. */
import test from 'ava';
import { aliasFindings } from '../../../../console/deploy/plan/addresses.js';
import {
  addressesLeft,
  isCutOff,
  movedPlan,
  moveRefusal,
  oldHostFindings,
  originalFindings,
} from '../../../../console/deploy/plan/move.js';
import { firstPlan } from '../../../../console/deploy/plan/plan.js';
import type { Greetings } from '../../../../console/deploy/plan/sightings.js';
import { stateFinding } from '../../../../console/deploy/remote/host-state.js';
import { unseenFindings } from '../../../../console/operations/founders.js';
import { movedEntry } from '../../../../messaging/rules/registers/host-register.js';
import type { Finding } from '../../../../messaging/wire/schemas/operations.js';
import { OldAddressWatch } from '../../../../node/server/cluster/watch/old-addresses.js';
import { statusOf } from '../../../ui/console/fixtures.js';

const outcomeOf = (findings: readonly Finding[]): string => findings[0]?.outcome ?? 'ok';
const mapOf = <T>(entries: Readonly<Record<string, T>>) => new Map(Object.entries(entries));

test('an old machine counts as off only if somebody could look', (t) => {
  const own = { cluster: 'lab', server_name: 'old' };
  const greetings = (found: object): Greetings => new Map(Object.entries(found));
  for (const [operator, hosts, expected] of [
    [{ old: own }, [], 'fail'],
    [{ old: 'ETIMEDOUT' }, [{ old: 'EHOSTUNREACH' }, { old: own }], 'fail'],
    [{ old: 'ETIMEDOUT' }, [{ old: 'EHOSTUNREACH' }], 'warn'],
    [{ old: 'ETIMEDOUT' }, [{ old: 'ECONNREFUSED' }], 'ok'],
    [{ old: 'EHOSTUNREACH', new: own }, [], 'ok'],
    [{ old: 'ECONNREFUSED', new: own }, [], 'ok'],
    [{}, [{ old: { ...own, cluster: 'other' } }], 'ok'],
    [{ old: 'ECONNREFUSED', new: 'ECONNREFUSED' }, [], 'warn'],
    [{ old: 'ETIMEDOUT', new: own }, [{}], 'warn'],
    [{ old: 'EAI_AGAIN', new: own }, [{ old: 'own' }, { old: 'ENETUNREACH' }], 'warn'],
  ] as const) {
    const sightings = { natsCluster: 'lab', fromOperator: greetings(operator), fromHosts: hosts.map(greetings) };
    t.is(
      outcomeOf(oldHostFindings([{ id: 'ctrl1', address: 'old' }], sightings)),
      expected,
      JSON.stringify([operator, hosts]),
    );
  }
});

test('an interrupted move continues, and still checks the addresses that no other host has taken', (t) => {
  const hosts = [...'baz'];
  const plan = movedPlan(firstPlan([...'abc']), hosts, 1);
  for (const b of ['a', 'b']) {
    const answers = mapOf({ b, a: 'b', z: 'c' });
    t.is(moveRefusal(plan, { hosts }, answers), null);
    t.deepEqual(addressesLeft(plan, plan, answers), [{ id: 'ctrl3', address: 'c' }]);
  }
});

test('a controller that is heard, but does not run on its new host, is the original', (t) => {
  const moved = [{ id: 'n2', address: 'new' }];
  const heard = [{ ...statusOf('n2'), host: { name: 'old' } }];
  t.is(outcomeOf(originalFindings(moved, heard, () => false)), 'fail');
  t.is(outcomeOf(originalFindings(moved, heard, () => undefined)), 'warn');
  t.is(outcomeOf(originalFindings(moved, heard, () => true)), 'ok');
  t.is(outcomeOf(originalFindings(moved, [statusOf('n1')], () => false)), 'ok');
});

test('a moved host keeps its check of the quorum if it hears a leader, or is heard', (t) => {
  const [leader, own] = [statusOf('n1'), statusOf('n2')];
  t.is(isCutOff('n2', [own], 'unknown'), 'no');
  t.is(isCutOff('n2', 'unknown', [leader, own]), 'no');
  t.is(isCutOff('n2', 'unknown', [own]), 'yes');
  t.is(isCutOff('n2', [leader], 'unknown'), 'yes');
  t.is(isCutOff('n2', 'unknown', 'unknown'), 'unknown');
});

test('a name that cannot be resolved may be that of a planned host', (t) => {
  for (const [added, planned, expected] of [
    [['1'], ['1'], 'fail'],
    [['1'], ['2'], 'ok'],
    ['unknown', ['2'], 'warn'],
    [['1'], 'unknown', 'warn'],
  ] as const)
    t.is(
      outcomeOf(aliasFindings({ id: 'b', address: 'b', ips: added }, [{ id: 'a', address: 'a', ips: planned }])),
      expected,
    );
});

test('a host with a damaged record is not taken for an empty one, and a missing program is found first', (t) => {
  const wanted = { id: 'ctrl1', address: 'a', founder: true, cluster: 'lab', account: 'A' };
  const empty = { installed: null, isRunning: false, runsAt: null };
  t.is(stateFinding({ ...empty, installed: 'unknown' }, wanted, false).outcome, 'warn');
  t.is(stateFinding({ ...empty, lacks: ['useradd'] }, wanted, false).sentence, 'a lacks the program useradd');
  t.is(stateFinding({ ...empty, installed: wanted, isRunning: true, lacks: ['quorate'] }, wanted, false).outcome, 'ok');
});

test('a new cluster warns of a NATS server behind which nobody could look', (t) => {
  const seeing = (state: 'up' | 'down' | 'isolated') => ({ natsServers: [{ address: 'a:4222', state }] });
  t.is(outcomeOf(unseenFindings([seeing('down'), seeing('up')])), 'ok');
  t.is(outcomeOf(unseenFindings([seeing('isolated')])), 'warn');
});

test('the alarm for an old address lasts while a member runs with it', (t) => {
  const raised = new Set<string>();
  const watch = new OldAddressWatch({ raise: (key) => raised.add(key), clear: (key) => raised.delete(key) });
  const moves = [movedEntry('n1', 'b', 1), movedEntry('n1', 'fd00::1', 2)];
  for (const [name, entries, count] of [
    ['a', [], 0],
    ['a', moves, 1],
    ['b', moves, 1],
    ['fd00::1', moves, 0],
  ] as const) {
    watch.look([{ node: 'n1', host: { name, platform: 'systemd' } }], entries);
    t.is(raised.size, count, name);
  }
  watch.look(
    ['n1', 'n2'].map((node) => ({ node, host: { name: 'a', platform: 'systemd' } })),
    [],
  );
  t.is(raised.size, 1, 'half of a swap');
});
