/**
 * Separates keys from a terminal's reports, such as its colours, its focus or the mouse. A slow link may split a report
 * anywhere, so an unfinished escape sequence is held until its end arrives. Pure.
 */
// biome-ignore-all lint/suspicious/noControlCharactersInRegex: reports are escape sequences

const esc = '\u001b';
const pasteStart = `${esc}[200~`;
const pasteEnd = `${esc}[201~`;

/** In this order: a mouse report in the old format, a function key of Linux or rxvt, a control sequence, a string. */
const complete =
  /^\u001b(?:\[M.{3}|\[\[[A-E]|\[\d\$|\[(?![M[])[0-?]*[ -/]*[@-~]|(?:\]\d|P[\d>!]|_G)\P{Cc}*(?:\u0007|\u001b\\))/su;
/** An answer about a colour has few characters, so a key that is typed after it has broken off ends it. */
const beginning =
  /^\u001b(?:\]11;rgba?:[\da-fA-F/]*(?:\u001b$)?|\[M.{0,2}|\[\[|\[[0-?]*[ -/]*|(?:\]\d|P[\d>!]|_G)\P{Cc}*(?:\u001b$)?|[\]P_])?/su;
const keyOrMouse = /^\u001b\[(?:[\d;:]*[A-DFHZ]|[1-8](?:;[\d:]+)?[~$^]|[a-d]|\d[\d;:]*u|200~|<\d+;\d+;\d+[Mm])$/u;
/** Esc and one more character may have been typed. Anything longer has not. */
const typedLengthMax = 2;

export class InputFilter {
  #held = '';
  /** Whether the Esc at the start of the held text has been passed on as a key. */
  #isEscapePassed = false;
  #isInPaste = false;

  /** What the filter waits for: whether an Esc is a key, the end of what may have been typed, or that of a report. */
  get awaits(): 'escape' | 'sequence' | 'report' | null {
    if (this.#held === '' || this.#isInPaste) return null;
    if (this.#held.length > typedLengthMax) return 'report';
    return this.#held === esc && !this.#isEscapePassed ? 'escape' : 'sequence';
  }

  /** Returns the keys that are complete with this input. */
  take(input: string): string {
    this.#held += input;
    let keys = '';
    for (let next = this.#next(); next !== null; next = this.#next()) keys += next;
    return keys;
  }

  /** Ends the wait. A lone Esc becomes a key, but the rest of a report is still recognised after it. */
  expire(): string {
    if (this.awaits !== 'escape') return this.awaits === null ? '' : this.#abandon(this.#held.length);
    this.#isEscapePassed = true;
    return esc;
  }

  #next(): string | null {
    const held = this.#held;
    const escapeAt = held.indexOf(esc);
    if (held === '') return null;
    if (escapeAt !== 0) return this.#shift(escapeAt < 0 ? held.length : escapeAt);
    if (this.#isInPaste) {
      this.#isInPaste = !held.startsWith(pasteEnd);
      if (!this.#isInPaste) return this.#shift(pasteEnd.length);
      return pasteEnd.startsWith(held) ? null : this.#shift(1);
    }
    const [sequence] = complete.exec(held) ?? [];
    if (sequence === undefined) {
      const { length } = beginning.exec(held)?.[0] ?? esc;
      return length === held.length ? null : this.#abandon(length);
    }
    this.#shift(sequence.length);
    this.#isInPaste = sequence === pasteStart;
    return keyOrMouse.test(sequence) ? sequence : '';
  }

  #abandon(length: number): string {
    const from = Number(this.#isEscapePassed);
    const text = this.#shift(length);
    return length > typedLengthMax ? '' : text.slice(from);
  }

  #shift(length: number): string {
    const text = this.#held.slice(0, length);
    this.#held = this.#held.slice(length);
    this.#isEscapePassed = false;
    return text;
  }
}
