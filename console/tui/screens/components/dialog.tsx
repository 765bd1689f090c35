/** A text that scrolls, above a line that asks for input. */
import { Box } from 'ink';
import { TextScreen } from '../pages/text.js';
import { Line, type Spans } from './line.js';
import { useViewport } from './viewport.js';

interface DialogProps {
  readonly lines: readonly Spans[];
  /** Says what is hidden from this line on. */
  readonly below?: ((line: number) => string) | undefined;
  /** First visible line. */
  readonly top: number;
  /** Null while the dialog asks for nothing. */
  readonly prompt: Spans | null;
}

export function Dialog({ lines, below, top, prompt }: DialogProps) {
  const { width, height } = useViewport();
  return (
    <Box flexDirection="column">
      <TextScreen lines={lines} below={below} top={top} height={height - (prompt === null ? 0 : 2)} />
      {prompt === null ? null : (
        <>
          <Line spans={[{ text: '─'.repeat(width), tone: 'rule' }]} width={width} />
          <Line spans={prompt} width={width} />
        </>
      )}
    </Box>
  );
}
