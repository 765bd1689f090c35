/** Standard input without the terminal's reports. It has the part of a stream that Ink uses, and reads only while Ink does. */
import { InputFilter } from './input-filter.js';

/** Ink itself waits a further 20 ms before it takes an Esc for a key. */
const escapeMs = 30;
const sequenceMs = 1_500;
/** While the terminal owes an answer, an Esc is more likely its first byte. */
const escapeBeforeAnswerMs = 500;
const answerMaxMs = 10_000;

/** A terminal sends a report whole before any later key, so a long wait for its end costs no key. */
export function waitMsFor(awaited: NonNullable<InputFilter['awaits']>, isAnswerDue: boolean): number {
  if (awaited === 'escape') return isAnswerDue ? escapeBeforeAnswerMs : escapeMs;
  return awaited === 'report' || isAnswerDue ? answerMaxMs : sequenceMs;
}

export function keyboardOf(stdin: NodeJS.ReadStream, isAnswerDue: boolean): NodeJS.ReadStream {
  const filter = new InputFilter();
  const dueUntil = isAnswerDue ? performance.now() + answerMaxMs : 0;
  let timer: NodeJS.Timeout | undefined;
  let onReadable: (() => void) | undefined;
  let hasExpired = false;
  const read = (): string | null => {
    const input: string | null = stdin.read();
    if (input === null && !hasExpired) return null;
    const keys = input === null ? filter.expire() : filter.take(input);
    hasExpired = false;
    clearTimeout(timer);
    if (filter.awaits !== null)
      timer = setTimeout(expire, waitMsFor(filter.awaits, performance.now() < dueUntil)).unref();
    return keys === '' ? read() : keys;
  };
  const expire = (): void => {
    hasExpired = true;
    // If this process was busy, the rest may be waiting already, so poll once more.
    setImmediate(() => onReadable?.());
  };
  const keyboard: Partial<NodeJS.ReadStream> = {
    isTTY: stdin.isTTY,
    read,
    setEncoding: (encoding) => stdin.setEncoding(encoding),
    setRawMode: (isRaw) => stdin.setRawMode(isRaw),
    ref: () => stdin.ref(),
    unref: () => stdin.unref(),
    addListener(event: string, listener: () => void) {
      onReadable = listener;
      return stdin.addListener(event, listener);
    },
    removeListener(event: string, listener: () => void) {
      onReadable = undefined;
      return stdin.removeListener(event, listener);
    },
  };
  return keyboard as NodeJS.ReadStream;
}
