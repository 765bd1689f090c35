/**
 * Converts between instants and the time on a zone's wall clocks. It uses `Intl`, because a Node that is built with a shared ICU
 * has no `Temporal`. A wall time is a number too: the instant at which a clock in UTC shows the same date and time.
 */
import { dayMs } from './time-units.js';
import { tryOr } from './try-or.js';

/** By the name in lower case. Only known zones are stored, so the tz database bounds the size. */
const formats = new Map<string, Intl.DateTimeFormat>();

/** @throws RangeError if the zone is unknown */
const formatOf = (timeZone: string): Intl.DateTimeFormat =>
  formats.getOrInsertComputed(
    timeZone.toLowerCase(),
    () => new Intl.DateTimeFormat('en', { timeZone, timeZoneName: 'longOffset' }),
  );

/** `Intl` also accepts offsets, and abbreviations such as EST, most of which ignore daylight saving time. */
const zoneName = /^UTC$|^[a-z]+\/[\w/+-]+$/i;
/** ICU keeps these names, which the tz database has dropped. Routers of 0.13.0 do not know them. */
const droppedName = /^(SystemV\/.*|US\/Pacific-New|Canada\/East-Saskatchewan)$/i;

export const isKnownZone = (zone: string): boolean =>
  zoneName.test(zone) && !droppedName.test(zone) && tryOr(() => formatOf(zone), undefined) !== undefined;

/** How far the zone's clocks are ahead of UTC at this instant. */
function offsetMsAt(zone: string, at: number): number {
  const [, sign, hours = 0, minutes = 0] = /GMT([+-])(\d+):(\d+)/.exec(formatOf(zone).format(at)) ?? [];
  return (sign === '-' ? -1 : 1) * (Number(hours) * 60 + Number(minutes)) * 60_000;
}

export const wallTimeAt = (zone: string, at: number): number => at + offsetMsAt(zone, at);

/**
 * The first and the last instant at which the zone's clocks show this time. They differ for a time that a clock change repeats.
 * For a time that it skips, both are the moment of the change.
 */
export function instantsOf(zone: string, wallTime: number): { readonly first: number; readonly last: number } {
  const byOffsetAt = (at: number): number => wallTime - offsetMsAt(zone, at);
  const [byOldOffset, byNewOffset] = [byOffsetAt(wallTime - dayMs), byOffsetAt(wallTime + dayMs)];
  const found = [byOldOffset, byNewOffset].filter((at) => wallTimeAt(zone, at) === wallTime);
  if (found.length > 0) return { first: Math.min(...found), last: Math.max(...found) };
  let [before, after] = [byNewOffset, byOldOffset];
  while (after - before > 1) {
    const middle = Math.floor((before + after) / 2);
    if (wallTimeAt(zone, middle) < wallTime) before = middle;
    else after = middle;
  }
  return { first: after, last: after };
}

/** By the value of `TZ`, because finding a name takes 0.1 ms. Empty if there is none, as for an empty `TZ`, a path or a rule. */
const localNames = new Map<string | undefined, string>();

/** The time on this machine, as `2027-01-08 22:00 Europe/Berlin`. A zone without a name is given as in `UTC+01:00`. */
export function localTimeText(at: number): string {
  const name = localNames.getOrInsertComputed(process.env['TZ'], () => {
    const { timeZone = '' } = new Intl.DateTimeFormat().resolvedOptions();
    return isKnownZone(timeZone) ? timeZone : '';
  });
  const offsetMs = -new Date(at).getTimezoneOffset() * 60_000;
  const offset = `${offsetMs < 0 ? '-' : '+'}${new Date(Math.abs(offsetMs)).toISOString().slice(11, 16)}`;
  const time = new Date(at + offsetMs).toISOString().slice(0, 16).replace('T', ' ');
  return `${time} ${name || `UTC${offsetMs === 0 ? '' : offset}`}`;
}
