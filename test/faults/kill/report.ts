/** Results of kill rounds: one line of JSON each, so that runs can be added up, and a readable summary. */
import * as z from 'zod';

const whom = ['leader', 'one', 'several', 'all'] as const;
export type Whom = (typeof whom)[number];

export const roundReportSchema = z.object({
  seed: z.number(),
  /** Number of the round within the run with that seed, starting at 1. */
  round: z.number(),
  smallDisks: z.boolean(),
  problems: z.array(z.string()).readonly(),
  activity: z.string(),
  /** The activity at the moment of the kill, as seen from outside. */
  phase: z.string(),
  killed: z.array(z.string()).readonly(),
  whom: z.enum(whom),
  /** Whether a restore that was in flight took effect. */
  restored: z.boolean(),
  /**
   * What happened to the victim's directory: kept, replaced by an older copy (possibly while another member was down),
   * or emptied.
   */
  past: z.enum(['kept', 'older copy', 'older copy, another away', 'emptied']).default('kept'),
  /** Time from the victim's restart until it was a full voter again. */
  wholeAfterMs: z.number().default(0),
  acknowledgedWrites: z.number(),
  longestGapMs: z.number(),
  snapshotsInstalled: z.number(),
  compactions: z.number(),
  /** Number of disks that were full at the time of the kill. */
  full: z.number(),
  durationMs: z.number(),
});
export type RoundReport = Readonly<z.infer<typeof roundReportSchema>>;

/** Summarises the rounds of one or more runs. */
export function describeRounds(reports: readonly RoundReport[]): readonly string[] {
  const sum = (of: (report: RoundReport) => number): number => reports.reduce((total, each) => total + of(each), 0);
  const counted = (of: (report: RoundReport) => string, amount: (report: RoundReport) => number): string =>
    [...Map.groupBy(reports, of)]
      .map(([name, group]) => [name, group.reduce((total, each) => total + amount(each), 0)] as const)
      .sort(([, a], [, b]) => b - a)
      .map(([name, count]) => `${name} ${count}`)
      .join(', ');
  const kills = ({ killed }: RoundReport): number => killed.length;
  const one = (): number => 1;
  const gaps = reports.map(({ longestGapMs }) => longestGapMs).sort((a, b) => a - b);
  const at = (share: number): number => Math.round(gaps[Math.floor(share * (gaps.length - 1))] ?? 0);
  const wrong = reports.filter(({ problems }) => problems.length > 0).length;
  const pasts = [
    ...Map.groupBy(
      reports.filter((each) => each.past !== 'kept'),
      (each) => each.past,
    ),
  ].map(([past, group]) => {
    const times = group.map(({ wholeAfterMs }) => wholeAfterMs).sort((a, b) => a - b);
    return `${past}: ${group.length} rounds, a full voter again after ${times[Math.floor((times.length - 1) / 2)]} ms in half of them, ${times.at(-1)} ms at most`;
  });
  return [
    ...pasts,
    `${reports.length} rounds, ${wrong === 0 ? 'nothing is wrong' : `${wrong} WRONG`}; ${Math.round(sum(({ durationMs }) => durationMs) / 1_000)} s, ${sum(kills)} kills (rounds by whom: ${counted((each) => each.whom, one)})`,
    `kills by phase: ${counted(({ phase }) => phase, kills)}`,
    `rounds by what was begun: ${counted(({ activity }) => activity, one)}; ${sum(({ restored }) => Number(restored))} restores took place`,
    `${sum(({ acknowledgedWrites }) => acknowledgedWrites)} acknowledged writes; ${sum(({ compactions }) => compactions)} entries compacted away; ${sum(({ snapshotsInstalled }) => snapshotsInstalled)} snapshots installed; ${sum(({ full }) => full)} full disks`,
    `longest gap in writes of a round: half of them below ${at(0.5)} ms, nine tenths below ${at(0.9)} ms, all below ${at(1)} ms`,
  ];
}

/** Formats one round as a line that names the activity and the victims. */
export function describeRound(report: RoundReport): string {
  const { round, phase, killed, full, restored, durationMs, past, wholeAfterMs } = report;
  const more = [
    past === 'kept' ? '' : `${past}, whole after ${wholeAfterMs} ms`,
    full === 0 ? '' : `${full} disks full`,
    restored ? 'restored' : '',
    `${(durationMs / 1_000).toFixed(1)} s`,
  ];
  return `round ${round}: ${phase}; killed ${killed.join(', ')}; ${more.filter((each) => each !== '').join(', ')}`;
}
