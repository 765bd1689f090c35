/** Where the golden frames are kept, and what is in them now. */
import path from 'node:path';
import { frameOf } from './frame.js';
import { scenes, sizes } from './scenes.js';

export const goldenDirectory = path.join(process.cwd(), 'test/ui/console/golden');

export interface Golden {
  readonly file: string;
  readonly scene: string;
  readonly size: (typeof sizes)[number];
  readonly frame: string;
}

/** Scenes whose parts stand elsewhere in a larger terminal: of the others, a larger frame shows only more of the same. */
const laidOutAnew: ReadonlySet<string> = new Set([
  'overview-degraded',
  'seven-with-alarms',
  'members',
  'routers',
  'metrics',
  'help',
]);

/** Every scene in the usual small terminal, and where its layout changes also in larger ones; spaces at the ends of lines are not kept. */
export function goldens(): readonly Golden[] {
  return Object.entries(scenes).flatMap(([scene, make]) =>
    sizes.slice(0, laidOutAnew.has(scene) ? undefined : 1).map((size) => ({
      file: `${scene}-${size.columns}x${size.rows}.txt`,
      scene,
      size,
      frame: frameOf(make(size)),
    })),
  );
}

export function kept(frame: string): string {
  return `${frame
    .split('\n')
    .map((line) => line.trimEnd())
    .join('\n')}\n`;
}
