/** The location of the golden frames, and their contents as the current code renders them. */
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

/** The scenes whose layout changes in a larger terminal. The other scenes only show more of the same. */
const laidOutAnew: ReadonlySet<string> = new Set([
  'overview-degraded',
  'seven-with-alarms',
  'members',
  'routers',
  'metrics',
  'hosts',
  'help',
]);

/**
 * Renders every scene at the smallest size, and at the larger sizes too if its layout changes. The stored files have no
 * trailing spaces.
 */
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
