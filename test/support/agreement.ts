/**
 * Checks that a console which has received a whole sequence of statuses reports the same health as a fresh
 * `quorate status`.
 */
import { isDeepStrictEqual } from 'node:util';
import { factsOf } from '../../console/session/cluster-view.js';
import { takeStatus } from '../../console/tui/state/data/store.js';
import { type Health, judgeHealth } from '../../messaging/rules/health/judge/judge.js';
import { silentAfterMs } from '../../messaging/rules/health/judge/limits.js';
import type { NodeStatus } from '../../messaging/wire/schemas/status.js';
import { freshState } from '../ui/console/fixtures.js';

/** Returns the parts of the health that are compared. Durations are omitted, because only the console can know them. */
function verdictOf({ level, sentence, reasons, takesWrites, failuresSurvived, ableVoters }: Health) {
  const headline = /^[A-Za-z]+( [A-Z]{2,})*/.exec(sentence)?.[0];
  const findings = reasons.map(({ code, node }) => `${code} ${node}`).sort((a, b) => (a < b ? -1 : 1));
  return { level, headline, findings, takesWrites, failuresSurvived, ableVoters };
}

function subsetsOf<Item>([first, ...rest]: readonly Item[]): readonly (readonly Item[])[] {
  return first === undefined ? [[]] : subsetsOf(rest).flatMap((subset) => [subset, [first, ...subset]]);
}

/**
 * Replays the statuses to a console. After each status, it simulates every possible subset of controllers stopping,
 * while the others repeat their last status until the stopped ones count as silent. Returns the first disagreement, or
 * null if there is none.
 */
export function firstDisagreement(recorded: readonly NodeStatus[]): object | null {
  let listener = freshState();
  for (const status of recorded) {
    listener = takeStatus({ ...listener, now: status.at, connection: { ...listener.connection, up: true } }, status);
    const now = status.at + 2 * silentAfterMs;
    for (const running of subsetsOf([...listener.nodes.values()])) {
      if (running.length === 0) continue;
      const statuses = running.map((record) => ({ ...record.status, at: now }));
      const open = verdictOf(judgeHealth(statuses.reduce(takeStatus, { ...listener, now })));
      const fresh = verdictOf(judgeHealth(factsOf(statuses, status.cluster)));
      if (!isDeepStrictEqual(open, fresh))
        return { running: statuses.map(({ node, state }) => `${node} ${state}`), open, fresh };
    }
  }
  return null;
}
