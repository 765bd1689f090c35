/** The frame around every screen. It fills the terminal, and gives the screen the rows between the header and the footer. */
import { Box } from 'ink';
import type { ReactNode } from 'react';
import { Footer, type FooterProps } from './footer.js';
import { Header, type HeaderProps } from './header.js';
import { useViewport } from './viewport.js';

interface FrameProps {
  /** Height of the terminal. */
  readonly rows: number;
  readonly header: HeaderProps;
  readonly footer: FooterProps;
  readonly children: ReactNode;
}

export function Frame({ rows, header, footer, children }: FrameProps) {
  const { width, height } = useViewport();
  return (
    <Box flexDirection="column" width={width} height={rows} overflow="hidden">
      <Header {...header} />
      <Box flexDirection="column" height={height} overflow="hidden">
        {/* A screen that is too tall loses its last rows. If it shrank, its rows would be drawn over each other. */}
        <Box flexDirection="column" flexShrink={0}>
          {children}
        </Box>
      </Box>
      <Footer {...footer} />
    </Box>
  );
}
