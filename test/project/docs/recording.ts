/**
 * Records the manual's tour as an animated SVG. Each frame is a screen of the real demo. It is shown for as long as it
 * takes to read, so the recording does not depend on the speed of the machine, and says nothing about durations.
 */
import { rmSync } from 'node:fs';
import { quorateMain } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { startTerminal } from '../../support/tmux.js';
import { type Moment, parts, titleOf, typeRow, waitMs } from './console-tour.js';
import { type Frame, renderAnimatedSvg } from './svg.js';

const grid = { columns: 110, rows: 32 };
/** A fixed path, because it appears in the dialogs and must not depend on the machine. */
const dataFolder = '/tmp/quorate-demo';
const durationsMs: Readonly<Record<Moment, number>> = { command: 1_200, dialog: 3_200, verified: 2_200, result: 2_600 };

export async function recordTour(): Promise<string> {
  const frames: Frame[] = [];
  for (const part of parts) frames.push(...(await recordPart(part)));
  const description =
    "The console's tour: a failover, a refused removal, a join, a removal, a restore, a recovery and a migration";
  return renderAnimatedSvg(frames, { ...grid, description });
}

async function recordPart({ line, rows }: (typeof parts)[number]): Promise<readonly Frame[]> {
  rmSync(dataFolder, { recursive: true, force: true });
  const flags = line.split(' ').filter((word) => /^--./.test(word));
  const terminal = await startTerminal([process.execPath, quorateMain, 'demo', ...flags, '--data-dir', dataFolder], {
    ...grid,
    env: {
      HOME: temporaryDirectory('home'),
      XDG_STATE_HOME: '',
      COLORTERM: 'truecolor',
      FORCE_COLOR: '3',
    },
  });
  const frames: Frame[] = [];
  const take = async (title: string, moment: Moment): Promise<void> => {
    frames.push({ captured: await terminal.captureWithEscapes(), title, durationMs: durationsMs[moment] });
  };
  try {
    await terminal.waitForText('5 of 5 online, 5 in sync', waitMs);
    await take(line, 'result');
    for (const row of rows) await typeRow(terminal, row.keys, row.shown, (moment) => take(titleOf(row), moment));
    await terminal.waitForExit(waitMs);
  } finally {
    await terminal.kill();
    rmSync(dataFolder, { recursive: true, force: true });
  }
  return frames;
}
