/**
 * Lets Ink lay out the screens without drawing them. Ink would parse and compose every cell of the terminal for each
 * frame, even if nothing had changed. On a canvas, each line is an empty box with its painted text attached, and
 * `rowsOf` joins these texts at the positions that Ink has computed.
 */
import { Box, type DOMElement, measureElement, Text } from 'ink';
import { createContext, type ReactNode, type Ref, useContext } from 'react';
import { cells } from '../../../presentation/text.js';

/** A text of one row with its escape sequences, and its width in cells. */
export interface Painted {
  readonly text: string;
  readonly width: number;
}

const IsOnCanvas = createContext(false);
const attached = new WeakMap<DOMElement, Painted>();

export function Canvas({ ref, children }: { readonly ref: Ref<DOMElement>; readonly children: ReactNode }) {
  return (
    <IsOnCanvas.Provider value={true}>
      {/* An absolute box takes no room, so Ink's own output is empty. */}
      <Box ref={ref} position="absolute" flexDirection="column" width="100%">
        {children}
      </Box>
    </IsOnCanvas.Provider>
  );
}

/** Outside a canvas, Ink draws the text itself. */
export function PaintedText(painted: Painted) {
  // An empty text would have no height.
  if (!useContext(IsOnCanvas)) return <Text wrap="truncate">{painted.text || ' '}</Text>;
  const attach = (box: DOMElement | null): void => {
    if (box !== null) attached.set(box, painted);
  };
  return <Box ref={attach} width={painted.width} height={1} />;
}

/** The rows of a canvas, from the top. */
export function rowsOf(canvas: DOMElement): readonly Painted[] {
  const rows = Array.from({ length: measureElement(canvas).height }, (): Painted => ({ text: '', width: 0 }));
  function place(node: DOMElement, rowsVisible: number): void {
    const { x, y, height } = measureElement(node);
    for (const [offset, { text, width }] of linesOf(node).entries()) {
      const row = rows[y + offset];
      if (row === undefined || y + offset >= rowsVisible) continue;
      const gap = Math.max(0, x - row.width);
      rows[y + offset] = { text: row.text + ' '.repeat(gap) + text, width: row.width + gap + width };
    }
    const isClipped = (node.style.overflowY ?? node.style.overflow) === 'hidden';
    for (const child of node.childNodes)
      if (child.nodeName !== '#text') place(child, isClipped ? Math.min(rowsVisible, y + height) : rowsVisible);
  }
  place(canvas, rows.length);
  return rows;
}

/** The painted text of a box, or the lines of a plain `Text`. */
function linesOf(node: DOMElement): readonly Painted[] {
  const painted = attached.get(node);
  if (painted !== undefined) return [painted];
  const lines = node.childNodes.flatMap((child) => (child.nodeName === '#text' ? child.nodeValue.split('\n') : []));
  return lines.map((text) => ({ text, width: cells(text) }));
}
