/** The times at which a router takes changes, such as `Mon-Fri 22:00-06:00 Europe/Berlin`. Pure. */

import * as z from 'zod';
import { dayMs } from '../../util/time-units.js';
import { instantsOf, isKnownZone, localTimeText, wallTimeAt } from '../../util/time-zone.js';
import { tryOr } from '../../util/try-or.js';
import type { Spec } from './kind.js';

/** The field `window` of a router: one or several windows. A text may have several too, separated by `;`. */
export type Windows = string | readonly string[];

interface Window {
  /** The days on which the window opens. Monday is 1. */
  readonly days: readonly number[];
  /** Minutes after midnight of the opening day. */
  readonly from: number;
  readonly to: number;
  readonly zone: string;
}

/** One occurrence of a window, in milliseconds since 1970. */
export interface Opening {
  readonly opensAt: number;
  readonly closesAt: number;
}

const windowsMax = 16;
const dayMinutes = 24 * 60;
const dayNames = ['mon', 'tue', 'wed', 'thu', 'fri', 'sat', 'sun'];
const form = /^(?:([a-z]{3}(?:\s*[-,]\s*[a-z]{3})*)\s+)?(\d\d?):([0-5]\d)\s*-\s*(\d\d?):([0-5]\d)(?:\s+(\S+))?$/i;

const textsOf = (windows: Windows): readonly string[] => [windows].flat().flatMap((each) => each.split(';'));

/** @throws Error with the cause, for operators */
function parseWindow(text: string): Window {
  // Accept an en dash too, because spreadsheets turn hyphens into dashes.
  const [, days = 'mon-sun', ...rest] = form.exec(text.trim().replaceAll('–', '-')) ?? [];
  const [fromHour = Number.NaN, fromMinute = 0, toHour = 0, toMinute = 0] = rest.slice(0, 4).map(Number);
  const [from, to, zone] = [fromHour * 60 + fromMinute, toHour * 60 + toMinute, rest[4]];
  if (!(from < dayMinutes && to <= dayMinutes)) throw new Error('is not like `Mon-Fri 22:00-06:00 Europe/Berlin`');
  if (zone === undefined) throw new Error('needs a time zone, such as Europe/Berlin or UTC');
  if (from === to) throw new Error('opens and closes at the same time; a whole day is 00:00-24:00');
  if (!isKnownZone(zone))
    throw new Error(`has the unknown time zone ${zone}; use a name such as Europe/Berlin, or UTC`);
  return { days: days.split(',').flatMap(parseDays), from, to: to > from ? to : to + dayMinutes, zone };
}

function parseDays(range: string): readonly number[] {
  const [first = -1, last = first, ...more] = range.split('-').map((day) => dayNames.indexOf(day.trim().toLowerCase()));
  if (first < 0 || last < 0 || more.length > 0) throw new Error(`has the unknown days ${range.trim()}; use Mon to Sun`);
  return Array.from({ length: ((last - first + 7) % 7) + 1 }, (_, at) => ((first + at) % 7) + 1);
}

export const windowsSchema = z
  .union([z.string().max(1_024), z.array(z.string().max(128)).min(1)], { error: 'must be a text, or a list of texts' })
  .superRefine((windows, context) => {
    if (textsOf(windows).length > windowsMax) context.addIssue(`has more than ${windowsMax} windows`);
    for (const text of textsOf(windows))
      try {
        parseWindow(text);
      } catch (error) {
        context.addIssue(`${JSON.stringify(text.trim())} ${(error as Error).message}`);
      }
  })
  .optional();

export function windowsOf(router: { readonly spec: Spec } | null | undefined): Windows | undefined {
  return (router?.spec['window'] as Windows | null | undefined) ?? undefined;
}

/**
 * The occurrence of a window that is open at `at`, or else the next one. A time that daylight saving skips counts as the moment
 * of the clock change. A time that occurs twice opens a window at its first occurrence, and closes one at its second.
 */
function openingOf({ days, from, to, zone }: Window, at: number): Opening | undefined {
  const today = Math.floor(wallTimeAt(zone, at) / dayMs) * dayMs;
  // Search two weeks ahead, because a weekly window may fall entirely into the hour that daylight saving skips.
  for (let ahead = -1; ahead <= 14; ahead += 1) {
    const day = today + ahead * dayMs;
    if (!days.includes(new Date(day).getUTCDay() || 7)) continue;
    const instants = (minutes: number) => instantsOf(zone, day + minutes * 60_000);
    const opening = { opensAt: instants(from).first, closesAt: instants(to).last };
    if (opening.closesAt > Math.max(at, opening.opensAt)) return opening;
  }
  return undefined;
}

/** The window that is open at this time, or else the next one. Undefined if this machine knows none of their time zones. */
export function openingAt(windows: Windows, at: number): Opening | undefined {
  const openings = textsOf(windows).flatMap((text) => tryOr(() => openingOf(parseWindow(text), at), undefined) ?? []);
  return openings.sort((one, other) => one.opensAt - other.opensAt)[0];
}

export const knowsZones = (windows: Windows): boolean =>
  textsOf(windows).every((text) => tryOr(() => parseWindow(text), undefined));

/**
 * Returns a function that gives the time at which a router can next take a change, which is `at` if its window is open. The
 * results are cached, because a fleet has few different windows.
 */
export function nextChances(at: number): (windows: Windows | undefined) => number {
  const known = new Map<string, number>();
  return (windows) =>
    windows === undefined
      ? at
      : known.getOrInsertComputed(String(windows), () => Math.max(at, openingAt(windows, at)?.opensAt ?? at));
}

/** Whether this many whole windows lie between the two times. */
export function hasMissed(windows: Windows, count: number, from: number, to: number): boolean {
  const opening = openingAt(windows, from);
  if (opening === undefined || opening.closesAt > to) return false;
  const left = count - Number(opening.opensAt >= from);
  return left === 0 || hasMissed(windows, left, opening.closesAt, to);
}

/** `2027-01-08 22:00 Europe/Berlin`, in the zone of this machine. */
export function openingText(at: number | null): string {
  return at === null ? 'it knows its time zone' : localTimeText(at);
}
