/** Writes the rows that have changed. Each is addressed by its number, so stray output cannot displace later frames. */
import type { Painted } from '../components/canvas.js';

/** The terminal shows everything between these two sequences at once. */
const beginUpdate = '\u001b[?2026h';
const endUpdate = '\u001b[?2026l';
/** Resets what another program may have changed: colours, character set, scrolling region, wrapping and the cursor. */
const resetModes = '\u001b[0m\u001b(B\u000f\u001b[r\u001b[?7l\u001b[?25l';
const eraseToEnd = '\u001b[K';
/** The cursor rests below the header, so that a few lines of stray output neither cover it nor scroll it away. */
const restingRow = 4;

const moveTo = (row: number): string => `\u001b[${row + 1};1H`;

export class RowWriter {
  readonly #write: (text: string) => void;
  #shown: readonly string[] = [];

  constructor(write: (text: string) => void) {
    this.#write = write;
  }

  /** Makes the next frame write every row, because the terminal's contents are unknown. */
  invalidate(): void {
    this.#shown = [];
  }

  draw(rows: readonly Painted[], size: { readonly columns: number; readonly rows: number }): void {
    const next = Array.from({ length: size.rows }, (_, row) => {
      const { text, width } = rows[row] ?? { text: '', width: 0 };
      // Erasing before the text would flicker, and erasing after a full row would remove its last character.
      return width < size.columns ? text + eraseToEnd : text;
    });
    const changes = next.map((text, row) => (text === this.#shown[row] ? '' : moveTo(row) + text)).join('');
    const reset = this.#shown.length === 0 ? resetModes : '';
    this.#shown = next;
    if (changes !== '') this.#write(beginUpdate + reset + changes + moveTo(restingRow) + endUpdate);
  }
}
