/** Runs cells one after the other. A cluster is reused for as long as the cells need the same kind of cluster. */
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
  let current: { readonly kind: string; readonly world: World } | undefined;
  let recover: RecoverWorld | undefined;
  const endWorld = async (): Promise<void> => {
    await current?.world.end();
    current = undefined;
  };
  try {
    for (const cell of cells) {
      const { workflow } = cell;
      if (workflow === 'recover') {
        await endWorld();
        recover ??= await RecoverWorld.start();
        onRow(await recover.play(cell));
        continue;
      }
      const kind = scenarios[workflow].world;
      if (current?.kind !== kind) await endWorld();
      current ??= { kind, world: await World.start(optionsOf[kind]) };
      current.world.resumeWrites();
      const row = await playRound(current.world, { ...cell, workflow }).catch((error: unknown) =>
        notPlayed(cell, error),
      );
      onRow(row);
      // A half-finished operation may spoil the next cell, which then gets a new cluster.
      if (row.problems.length > 0) await endWorld();
    }
  } finally {
    await Promise.all([endWorld(), recover?.end()]);
  }
}

/** The row for a cell whose preparation failed. */
function notPlayed(cell: Cell, error: unknown): Row {
  return { cell, outcome: notPlayedOutcome, tookMs: 0, longestGapMs: 0, problems: [String(error)] };
}
