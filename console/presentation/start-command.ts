/** The command that starts a controller, ready to be pasted into a shell. */
import { shellOption } from '../../messaging/util/shell-word.js';

/** A list is joined by commas, `true` is a flag without a value, and `false` or `undefined` leaves the flag out. */
export type FlagValue = string | readonly string[] | boolean | undefined;

export function startCommand(flags: Readonly<Record<string, FlagValue>>): string {
  const words = Object.entries(flags).flatMap(([flag, value]) => {
    if (value === undefined || value === false) return [];
    return value === true ? [`--${flag}`] : [shellOption(flag, [value].flat().join(','))];
  });
  return ['quorate node', ...words].join(' ');
}
