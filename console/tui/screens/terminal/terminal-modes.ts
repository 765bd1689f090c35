/** The modes of the terminal that the console needs and Ink does not manage. */
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';

/**
 * Turns line wrapping off, so that if the terminal renders a name wider than calculated, only the end of that row is
 * lost. Mouse reports use the SGR format, which has no limit on the column number.
 */
export function enterModes(mouse: boolean): void {
  process.stdout.write(`\u001b[?7l${mouse ? '\u001b[?1000h\u001b[?1006h' : ''}`);
}

export function leaveModes(mouse: boolean): void {
  process.stdout.write(`\u001b[?7h${mouse ? '\u001b[?1000l\u001b[?1006l' : ''}`);
}

/** Sets raw mode and bracketed paste again after a shell has reset them. */
export function renewInputModes(): void {
  // Node skips a mode that it believes to be set.
  process.stdin.setRawMode(false).setRawMode(true);
  process.stdout.write('\u001b[?2004h');
}

/** Stops reading stdin, which would consume the keys of another program. */
export async function stopReading(): Promise<void> {
  // Ink has just removed its stdin listener. `pause` stops the reading only after Node has processed that, so wait a
  // turn.
  await nextTurn();
  process.stdin.pause();
  await nextTurn();
}

/** The terminal's buffer counts as empty after it was read for this long. */
const discardMs = 50;

/** Drops the keys that another program has left unread. */
export function discardInput(): Promise<void> {
  // If the process was stalled, the timer fires before any input is read, so wait one more turn.
  return readUntil(
    sleep(discardMs).then(() => nextTurn()),
    () => undefined,
  );
}

export function waitForEnter(): Promise<void> {
  const pressed = Promise.withResolvers<void>();
  return readUntil(pressed.promise, (keys) => /[\r\n]/u.test(keys) && pressed.resolve());
}

async function readUntil(done: Promise<void>, take: (keys: string) => void): Promise<void> {
  const { stdin } = process;
  const read = (): void => {
    for (let keys = stdin.read(); keys !== null; keys = stdin.read()) take(String(keys));
  };
  // Only raw mode delivers an unfinished line.
  stdin.setRawMode(true).on('readable', read);
  read();
  await done;
  stdin.off('readable', read);
  await stopReading();
}
