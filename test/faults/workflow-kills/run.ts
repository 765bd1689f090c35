/** Plays cells one after the other, each kind of cluster started once and used again. */
import type { ClusterOptions } from '../../support/cluster.js';
import type { Cell } from './cells.js';
import { RecoverWorld } from './recover.js';
import { notPlayedOutcome, playRound, type Row } from './round.js';
import { olderLaunch, scenarios } from './scenarios.js';
import { World } from './world.js';

const optionsOf: Readonly<Record<'cluster' | 'standalone' | 'older', ClusterOptions>> = {
  cluster: { controllers: 3, routers: 1 },
  standalone: { standalone: true, routers: 1 },
  older: { controllers: 3, launch: olderLaunch },
};

export interface RunOptions {
  readonly cells: readonly Cell[];
  readonly onRow: (row: Row) => void;
}

export async function runCells({ cells, onRow }: RunOptions): Promise<void> {
  const worlds = new Map<string, World>();
  let recover: RecoverWorld | undefined;
  try {
    for (const cell of cells) {
      const { workflow } = cell;
      // Each cluster's writer would otherwise keep the processors busy while another cluster is in use.
      for (const world of worlds.values()) await world.pauseWrites();
      if (workflow === 'recover') {
        recover ??= await RecoverWorld.start();
        onRow(await recover.play(cell));
        continue;
      }
      const kind = scenarios[workflow].world;
      const world = worlds.get(kind) ?? (await World.start(optionsOf[kind]));
      worlds.set(kind, world);
      world.resumeWrites();
      const row = await playRound(world, { ...cell, workflow }).catch((error: unknown) => notPlayed(cell, error));
      onRow(row);
      // A half-finished operation may spoil the next cell, which then gets a new cluster.
      if (row.problems.length === 0) continue;
      worlds.delete(kind);
      await world.end();
    }
  } finally {
    await Promise.all([...worlds.values(), recover].map((world) => world?.end()));
  }
}

/** The row for a cell whose preparation failed. */
function notPlayed(cell: Cell, error: unknown): Row {
  return { cell, outcome: notPlayedOutcome, tookMs: 0, longestGapMs: 0, problems: [String(error)] };
}
