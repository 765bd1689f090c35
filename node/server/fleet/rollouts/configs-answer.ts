/** Answers the questions about what routers run, in pages. `config-verdict.ts` judges each router. */
import { hasReached } from '../../../../messaging/rules/rollout/reports.js';
import { jsonBytes } from '../../../../messaging/util/json-size.js';
import type { Position } from '../../../../messaging/wire/position.js';
import type { RouterView } from '../../../../messaging/wire/schemas/router.js';
import {
  isCurrent,
  mergedRows,
  type RunningConfig,
  type RunningParams,
  runningKeyOf,
} from '../../../../messaging/wire/schemas/running-configs.js';
import { pageBytesMax } from '../../limits/answers.js';
import type { CommandReach } from './command-reach.js';
import type { ConfigHistory } from './config-history.js';
import { type Reporting, verdictsOf } from './config-verdict.js';

const rowBytesMax = 1_500;

/** The command that a request names. */
interface Command {
  readonly position: Position;
  readonly reach: Pick<CommandReach, 'hasChanged'>;
}

/** @returns the rows, and the last router that they cover */
export async function runningConfigs(
  history: ConfigHistory,
  routers: Iterable<Reporting>,
  only: RunningParams,
  command?: Command,
): Promise<{ rows: RunningConfig[]; last: string | undefined }> {
  const rows: RunningConfig[] = [];
  const keys = new Set<string>();
  const shared = new Map<string, boolean>();
  let [bytes, last]: [number, string | undefined] = [0, undefined];
  await history.visit(routers, (router) => {
    last = router.id;
    for (const { given, ran, cause, probation, ...verdict } of verdictsOf(history, router)) {
      if (only.config !== undefined && only.config !== given.id && only.config !== ran?.id) continue;
      // A router that was moved to another config may still run the former one.
      const config = ran ?? given;
      if (!shared.has(config.id))
        shared.set(config.id, (only.router ?? only.config) !== undefined || history.isShared(config.id));
      const found: RunningConfig = {
        ...verdict,
        config: shared.get(config.id) ? config.name : null,
        routers: [router.id],
        ...(only.causes && cause && { cause }),
        ...(only.causes && probation && { probation }),
        ...(command && { changed: command.reach.hasChanged(router.id, given.id) && !isReplaced(verdict, command) }),
        ...(!router.online && { offline: true }),
        ...(!router.online && router.applied !== undefined && { reportedMsAgo: [router.lastContactMs] }),
      };
      const { size } = keys;
      bytes += router.id.length + 16 + (keys.add(runningKeyOf(found)).size > size ? rowBytesMax : 0);
      rows.push(found);
    }
    return bytes <= pageBytesMax;
  });
  return { rows: mergedRows(rows), last };
}

function isReplaced({ lacks, change }: Pick<RunningConfig, 'lacks' | 'change'>, { position }: Command): boolean {
  const wanted = lacks ?? change;
  return typeof wanted === 'object' && hasReached(wanted.position, { ...position, index: position.index + 1 });
}

/** One page of these routers, each with the configs that it is not known to run. */
export async function withVerdicts(history: ConfigHistory, routers: Iterable<RouterView>): Promise<RouterView[]> {
  const judged: RouterView[] = [];
  let bytes = 0;
  await history.visit(routers, (router) => {
    const found = router.online ? verdictsOf(history, router).filter((each) => !isCurrent(each)) : [];
    const notCurrent = found.map(({ type, state, reason }) => ({ type, state, reason }));
    const view = notCurrent.length > 0 ? { ...router, notCurrent } : router;
    judged.push(view);
    bytes += jsonBytes(view);
    return bytes < pageBytesMax;
  });
  return judged;
}
