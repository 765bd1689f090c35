/** How the parallel fields of a report become one entry for each program. */

import test from 'ava';
import { programOf, readReport, reportOf, wireFormOf } from '../../../../../messaging/rules/rollout/programs.js';
import type { Applied } from '../../../../../messaging/wire/schemas/rollout.js';

const wire = (fields: Partial<Applied>): Applied => ({ position: null, rejected: [], rejectedCount: 0, ...fields });
const up = { healthy: true };
const down = { healthy: false, reason: 'down' };
const rejection = { kind: 'config', id: 'site', version: 2, reason: 'bad' };

test('a router without handlers has no program', (t) => {
  t.deepEqual(readReport(wire({ health: up })).programs, []);
});

test('a router that names no programs has one, with all of its types, its health and its rejections', (t) => {
  const report = readReport(wire({ configTypes: ['web', 'tls'], health: up, rejected: [rejection] }));
  t.false(report.namesPrograms);
  t.like(report.programs, [{ types: ['web', 'tls'], health: up, check: 'present', rejected: [rejection] }]);
  t.is(report.programs.length, 1);
});

test('each program gets its own part of every field', (t) => {
  const report = readReport(
    wire({
      configTypes: ['web', 'dns', 'vpn'],
      programs: [
        { types: ['web'], health: up, rejects: ['site'] },
        { types: ['dns'], unchecked: true },
      ],
      idle: [{ types: ['vpn'], health: down }],
      rejected: [rejection],
      runs: { web: 'abc' },
      heldUp: ['web'],
      unchanged: ['dns'],
      drift: ['/etc/dns.conf'],
      driftTypes: ['dns'],
      notServing: ['vpn'],
    }),
  );
  const plain = { isIdle: false, rejected: [], isHeldUp: false, hasDrifted: false, lostTypes: [], unchangedTypes: [] };
  const checked = { ...plain, check: 'present', runs: new Map() };
  t.deepEqual(report.programs, [
    { ...checked, types: ['web'], health: up, rejected: [rejection], isHeldUp: true, runs: new Map([['web', 'abc']]) },
    { ...checked, types: ['dns'], health: undefined, check: 'absent', hasDrifted: true, unchangedTypes: ['dns'] },
    { ...checked, types: ['vpn'], health: down, isIdle: true, lostTypes: ['vpn'] },
  ]);
});

test('a program that both lists name has one entry, and so has one that neither names', (t) => {
  const both = [{ types: ['web'], health: up }];
  const { programs } = readReport(wire({ configTypes: ['web', 'dns'], programs: both, idle: both }));
  t.deepEqual(
    programs.map(({ types, isIdle, check }) => [...types, isIdle, check]),
    [
      ['web', true, 'present'],
      ['dns', true, 'unknown'],
    ],
  );
});

test('drift without its types counts for every program', (t) => {
  t.true(programOf(readReport(wire({ configTypes: ['web'], drift: ['/etc/web.conf'] })), 'web')?.hasDrifted);
});

test('a view is converted once, and its wire form is kept', (t) => {
  const applied = wire({ configTypes: ['web'], notServing: ['web'], ignoresOtherTypes: true });
  t.is(reportOf({ applied }), reportOf({ applied }));
  t.deepEqual(wireFormOf(readReport(applied)), applied);
});
