import test from 'ava';
import * as fc from 'fast-check';
import { instantsOf, wallTimeAt } from '../../../../messaging/util/time-zone.js';
import { openingText } from '../../../../messaging/wire/kinds/window.js';
import { drawn } from '../../../support/texts.js';

const stepMs = 15 * 60_000;
const weekMs = 7 * 86_400_000;

/** `Date` reads the process's zone by another path than `Intl`, so it serves as the reference. */
const wallByDate = (at: number): number => at - new Date(at).getTimezoneOffset() * 60_000;
const steps = (from: number, count: number, size = stepMs) =>
  Array.from({ length: count }, (_, at) => from + at * size);
const changesAfter = (at: number, ms: number): boolean => wallByDate(at + ms) - wallByDate(at) !== ms;

test.serial(
  'around the clock changes of drawn zones, a wall time has the instants at which the clocks show it',
  async (t) => {
    const kinds = new Set<string>();
    const zones = fc.oneof(
      fc.constantFrom(...Intl.supportedValuesOf('timeZone')),
      // Changes by half an hour, at midnight, by two hours, and by a whole day in 2011.
      fc.constantFrom('Australia/Lord_Howe', 'America/Santiago', 'Antarctica/Troll', 'Pacific/Apia'),
    );
    const year = fc.constantFrom(2011, 2027, 2040);
    const property = fc.property(
      zones,
      year,
      fc.nat(),
      fc.integer({ min: -8, max: 8 }),
      (zone, year, choice, shift) => {
        process.env['TZ'] = zone;
        const weeks = steps(Date.UTC(year, 0), 52, weekMs).filter((at) => changesAfter(at, weekMs));
        const week = weeks[choice % weeks.length] ?? Date.UTC(year, 0);
        const change = steps(week, weekMs / stepMs).find((at) => changesAfter(at, stepMs)) ?? week;
        const wallTime = wallByDate(change) + shift * stepMs;
        const near = steps(change - 200 * stepMs, 400);
        const showing = near.filter((at) => wallByDate(at) === wallTime);
        const passed = near.find((at) => wallByDate(at) > wallTime);
        kinds.add(['skipped', 'once', 'twice'][showing.length] ?? '');
        t.deepEqual(instantsOf(zone, wallTime), { first: showing[0] ?? passed, last: showing.at(-1) ?? passed }, zone);
        t.is(wallTimeAt(zone, change), wallByDate(change), zone);
      },
    );
    await fc.assert(property, drawn(150));
    t.deepEqual([...kinds].sort(), ['once', 'skipped', 'twice']);
  },
);

test.serial('a time is shown in the zone of the machine, whatever form TZ has', (t) => {
  for (const [zone, text] of [
    ['Europe/Berlin', '2027-01-08 22:00 Europe/Berlin'],
    [':America/St_Johns', '2027-01-08 17:30 America/St_Johns'],
    ['UTC', '2027-01-08 21:00 UTC'],
    ['', '2027-01-08 21:00 UTC'],
    [':', '2027-01-08 21:00 UTC'],
    ['No/Zone', '2027-01-08 21:00 UTC'],
    ['EST5', '2027-01-08 16:00 UTC-05:00'],
  ] as const) {
    process.env['TZ'] = zone;
    t.is(openingText(Date.parse('2027-01-08T21:00:30.5Z') + 0.25), text, zone);
  }
});
