import test from 'ava';
import * as fc from 'fast-check';
import { stageBeginnings, waitingRouters, windowTrouble } from '../../../../../messaging/rules/rollout/windows.js';
import { routerKind } from '../../../../../messaging/wire/kinds/router.js';
import { openingAt } from '../../../../../messaging/wire/kinds/window.js';
import { testSeed } from '../../../../support/seed.js';

const at = (text: string): number => Date.parse(text);
const shown = (time: number | undefined) => time && new Date(time).toISOString().slice(5, 16);

test('a window is open at a time, or opens next', (t) => {
  for (const [windows, now, opens, closes] of [
    // 8 January 2027 is a Friday. The days are those on which a window opens.
    ['Mon-Fri 22:00-06:00 Europe/Berlin', '2027-01-08T12:00Z', '01-08T21:00', '01-09T05:00'],
    ['Mon-Fri 22:00-06:00 Europe/Berlin', '2027-01-09T04:59Z', '01-08T21:00', '01-09T05:00'],
    ['Mon-Fri 22:00-06:00 Europe/Berlin', '2027-01-09T05:00Z', '01-11T21:00', '01-12T05:00'],
    ['fri-mon 9:00 – 9:30 utc', '2027-01-11T10:00Z', '01-15T09:00', '01-15T09:30'],
    ['Sat, Wed 00:00-24:00 Asia/Kolkata', '2027-01-08T12:00Z', '01-08T18:30', '01-09T18:30'],
    [['Sun 01:00-02:00 UTC', 'Sat 03:00-04:00 UTC'], '2027-01-08T12:00Z', '01-09T03:00', '01-09T04:00'],
    ['Sun 01:00-02:00 UTC; Sat 03:00-04:00 UTC', '2027-01-09T04:00Z', '01-10T01:00', '01-10T02:00'],
    // Summer time skips 02:00 to 03:00 on 28 March, and repeats it on 31 October.
    ['22:00-06:00 Europe/Berlin', '2027-03-27T12:00Z', '03-27T21:00', '03-28T04:00'],
    ['02:30-04:00 Europe/Berlin', '2027-03-27T12:00Z', '03-28T01:00', '03-28T02:00'],
    ['01:00-02:30 Europe/Berlin', '2027-03-27T12:00Z', '03-28T00:00', '03-28T01:00'],
    ['Sun 02:10-02:50 Europe/Berlin', '2027-03-22T12:00Z', '04-04T00:10', '04-04T00:50'],
    ['02:10-02:50 Europe/Berlin', '2027-10-30T12:00Z', '10-31T00:10', '10-31T01:50'],
    ['22:00-06:00 Mars/Olympus', '2027-01-08T12:00Z', undefined, undefined],
  ] as const) {
    const opening = openingAt(windows, at(now));
    t.deepEqual([shown(opening?.opensAt), shown(opening?.closesAt)], [opens, closes], `${windows} at ${now}`);
  }
});

test('for drawn windows, the clock on the wall of a site says whether it is open', async (t) => {
  const days = ['Mon', 'Tue', 'Wed', 'Thu', 'Fri', 'Sat', 'Sun'];
  const clock = (minutes: number) => `${Math.floor(minutes / 60)}:${String(minutes % 60).padStart(2, '0')}`;
  const minute = fc.integer({ min: 0, max: 24 * 60 - 1 });
  const zone = fc.constantFrom(
    'Europe/Berlin',
    'America/Sao_Paulo',
    'America/New_York',
    'Australia/Lord_Howe',
    'Asia/Kathmandu',
    'UTC',
  );
  // Around the changes to summer time.
  const time = fc.tuple(
    fc.constantFrom('2027-03-14', '2027-03-28', '2027-10-03'),
    fc.integer({ min: -3_000, max: 3_000 }),
  );
  const shape = fc.record({ from: minute, to: minute, open: fc.subarray(days, { minLength: 1 }), zone, time });
  let opened = 0;
  for (const {
    from,
    to,
    open,
    zone: timeZone,
    time: [day, offset],
  } of await fc.sample(shape, { seed: testSeed(), numRuns: 1_000 })) {
    if (from === to) continue;
    const [text, now] = [`${open} ${clock(from)}-${clock(to)} ${timeZone}`, at(day) + offset * 60_000];
    const wall = new Date(now).toLocaleString('en-GB', {
      timeZone,
      weekday: 'short',
      hour: '2-digit',
      minute: '2-digit',
    });
    const [today, minutes] = [wall.slice(0, 3), Number(wall.slice(-5, -3)) * 60 + Number(wall.slice(-2))];
    const sinceYesterday = to < from && minutes < to && open.includes(days.at(days.indexOf(today) - 1) ?? '');
    const isOpen = sinceYesterday || (open.includes(today) && minutes >= from && (minutes < to || to < from));
    t.is((openingAt(text, now)?.opensAt ?? Infinity) <= now, isOpen, `${text} on ${wall}`);
    opened += Number(isOpen);
  }
  t.true(opened > 100);
});

test('a window that cannot be read is refused with the cause', (t) => {
  for (const [window, message] of [
    ['22:00-06:00', /needs a time zone/],
    ['22:00-06:00 CET', /unknown time zone CET/],
    ['22:00-06:00 +01:00', /unknown time zone/],
    ['22:00-06:00 Europe/Berln', /unknown time zone Europe.Berln/],
    ['22:00-06:00 US/Pacific-New', /unknown time zone/],
    ['22:00-06:00 SystemV/EST5', /unknown time zone/],
    ['Mon-Fre 22:00-06:00 UTC', /unknown days Mon-Fre/],
    ['22:00-22:00 UTC', /whole day is 00:00-24:00/],
    ['25:00-06:00 UTC', /is not like/],
    ['22-6 UTC', /is not like/],
    ['', /is not like/],
    [[], /window/],
    [5, /must be a text/],
    [Array.from({ length: 17 }, () => '22:00-06:00 UTC'), /more than 16/],
  ] as const)
    t.throws(() => routerKind.parseSpec({ window }), { message }, String(window));
  for (const zone of [...Intl.supportedValuesOf('timeZone'), 'US/Pacific', 'Europe/Kyiv', 'Etc/GMT+5'])
    t.notThrows(() => routerKind.parseSpec({ window: `22:00-06:00 ${zone}` }), zone);
  t.false('window' in routerKind.parseSpec({}));
});

test('the status names a router that misses its windows, or cannot keep them', (t) => {
  const [hour, keeper] = [3_600_000, { position: {}, applied: { window: {} } }];
  for (const [router, expected] of [
    [keeper, undefined],
    [{ ...keeper, offlineForMs: 37 * hour }, undefined],
    [{ ...keeper, offlineForMs: 38 * hour }, 'has been offline for two of its windows'],
    [{ position: {}, applied: {} }, 'does not keep its window'],
    [{ position: null, plainOnly: true }, 'does not keep its window'],
    [{ position: null }, undefined],
    [{ position: {}, applied: { window: { lacksZone: true } } }, 'does not know its time zone'],
    [{ position: {}, applied: { window: { clockAheadMs: -6 * 60_000 } } }, 'its clock is 6 min behind'],
  ] as const)
    t.is(windowTrouble('22:00-06:00 UTC', router, at('2027-01-08T12:00Z')), expected, JSON.stringify(router));
});

test('a stage can begin when its first window opens after the stage before it has passed', (t) => {
  const [north, south, now] = ['22:00-23:00 UTC', '20:00-21:00 UTC', at('2027-01-08T12:00Z')];
  const stages = [[undefined], [north, south], [north], [south]];
  t.deepEqual(stageBeginnings(stages, 60_000, now)?.map(shown), [
    '01-08T12:00',
    '01-08T20:00',
    '01-08T22:01',
    '01-09T20:00',
  ]);
  t.is(stageBeginnings([[undefined], ['11:00-13:00 UTC']], 60_000, now), undefined);
});

test('routers that wait are grouped by a few times, and all are counted', (t) => {
  const groups = waitingRouters([
    { id: 'x', until: null },
    ...Array.from({ length: 30 }, (_, at) => ({ id: `r${at}`, until: 30 - at })),
  ]);
  t.deepEqual(
    groups?.map(({ until, count }) => [until, count]),
    [...[1, 2, 3, 4, 5, 6, 7].map((until) => [until, 1]), [null, 24]],
  );
});
