/** The report of `quorate recover`: the logs of the survivors, possible losses, and the steps left afterwards. */
import {
  isMoreUpToDate,
  keptByRecovery,
  type RecoveryView,
  type Survivor,
} from '../../../../messaging/operations/recovery.js';
import { formatDuration, formatTime, listed, plural } from '../../../presentation/format.js';
import type { Output } from '../../output/output.js';
import { tableLines } from '../../output/table.js';

export const nothingDone = {
  position: null,
  lastIndex: null,
  uncommittedKept: null,
  removed: null,
  backup: null,
};

function survivorLines(out: Output, view: RecoveryView, chosen: Survivor): readonly string[] {
  const dim = (title: string): string => out.style('dim', title);
  const table = tableLines(out, view.survivors, [
    {
      title: 'SURVIVOR',
      value: (each) => each.node,
      paint: (each, shown) => (each === chosen ? out.style('bold', shown) : shown),
    },
    { title: 'ROLE', value: (each) => (each.removed ? 'removed' : each.membership) },
    { title: 'ENTITIES', value: (each) => String(each.entities ?? '-'), align: 'right' },
    { title: 'LAST CHANGE', value: (each) => timeOf(each.lastChangeAt) },
    { title: 'LACKS', value: (each) => String(each.lacks), align: 'right' },
    { title: 'LAST TERM', value: (each) => String(each.lastTerm), align: 'right' },
    { title: 'LAST INDEX', value: (each) => String(each.lastIndex), align: 'right' },
    { title: 'COMMIT', value: (each) => String(each.commit), align: 'right' },
    { title: '', value: (each) => (each.node === view.recommended ? 'recommended' : '') },
  ]);
  return [
    ...table,
    dim('LACKS: committed entries that are missing from its log'),
    ...(view.missing.length === 0 ? [] : [`Unreachable voters: ${listed(view.missing)}`]),
  ];
}

const timeOf = (at: number | null): string => (at === null ? '-' : formatTime(at));
const entities = (count: number): string => plural(count, 'entity');
const committed = (count: number): string => plural(count, 'committed entry');

/** Describes the possible data losses, which the operator must know about before confirming. */
export function mayBeLost(view: RecoveryView, chosen: Survivor, now = Date.now()): readonly string[] {
  const { everything, voters, majority, elsewhere, damaged } = keptByRecovery(view, chosen);
  const sentences: string[] = [];
  if (everything) {
    sentences.push(
      view.missing.length === 0
        ? 'No acknowledged write is lost: no voter is missing.'
        : `No acknowledged write is lost: each is on ${majority} of ${voters} voters, and only ${listed(view.missing)} ${view.missing.length === 1 ? 'is' : 'are'} missing.`,
    );
  } else {
    if (elsewhere.length > 0)
      sentences.push(
        `Acknowledged writes that are only on ${listed(elsewhere)} are lost. ${knownLosses(view, chosen, now)}`,
      );
    if (damaged.length > 0)
      sentences.push(
        `The log of ${listed(damaged)} may lack acknowledged writes: damaged entries were dropped, or the directory is an older copy. Any absent member, even a learner, may hold them.`,
      );
  }
  const beyond = chosen.lastIndex - chosen.commit;
  if (beyond > 0)
    sentences.push(
      beyond === 1
        ? `${chosen.node} does not know whether its last entry was committed. It is kept, even if it was never acknowledged.`
        : `${chosen.node} does not know whether its last ${plural(beyond, 'entry')} were committed. All of them are kept, even if they were never acknowledged.`,
    );
  if (chosen.removed)
    sentences.push(
      `${chosen.node} was removed from the cluster. It becomes a member again, as the only voter; the current members are removed, and are notified if they come back.`,
    );
  return sentences;
}

/**
 * Quantifies the losses, based on the survivors with newer logs and on the last known statuses of unreachable
 * controllers.
 */
function knownLosses(view: RecoveryView, chosen: Survivor, now: number): string {
  const more = (commit: number): string => committed(Math.max(0, commit - chosen.lastIndex));
  const heard = view.survivors
    .filter((each) => isMoreUpToDate(each, chosen))
    .map(
      (each) =>
        `${each.node} holds ${more(each.commit)} more${each.entities === null ? '' : `, and ${entities(each.entities)} in all`}`,
    );
  const silent = view.silent
    .filter((each) => isMoreUpToDate(each, chosen))
    .map(
      (each) =>
        `${each.node}, last seen ${formatDuration(now - each.heardAt)} ago, held ${more(each.commit)} more, and ${entities(each.entities)} in all`,
    );
  const known = [...heard, ...silent];
  const unknown = view.missing.filter((id) => !view.silent.some(({ node }) => node === id));
  return [
    ...(known.length === 0 ? [] : [`${known.join('; ')}.`]),
    ...(unknown.length === 0 ? [] : [`The number of such writes on ${listed(unknown)} is unknown.`]),
    ...(known.length + unknown.length > 0 ? [] : [`${listed(view.missing)} had no additional entries when last seen.`]),
    ...(silent.length + unknown.length === 0
      ? []
      : ['If one of their disks is still readable, start that controller instead.']),
  ].join(' ');
}

type Log = Pick<Survivor, 'node' | 'lastTerm' | 'lastIndex'>;

/** The losses of a recovery depend on which controllers survive, and on where their logs end. */
export function survivorDifferences(shown: readonly Log[], now: readonly Log[]): readonly string[] {
  const text = ({ node, lastTerm, lastIndex }: Log) =>
    `${node} survives with a log up to index ${lastIndex} of term ${lastTerm}`;
  return [
    ...now.map(text).filter((each) => !shown.map(text).includes(each)),
    ...shown.flatMap(({ node }) => (now.some((each) => each.node === node) ? [] : `${node} is no longer reachable`)),
  ];
}

export function showSurvivors(
  out: Output,
  { dryRun }: { readonly dryRun: boolean },
  view: RecoveryView,
  chosen: Survivor,
  losses: readonly string[],
): void {
  if (out.json) return;
  const lines = [...survivorLines(out, view, chosen), '', ...losses.map((each) => `${out.style('warn', '▲')} ${each}`)];
  if (dryRun) out.print(lines.join('\n'));
  else out.note(`${lines.join('\n')}\n`);
}

interface Told {
  readonly removed: readonly string[];
  readonly uncommittedKept: number;
  readonly backup: string;
}

export function afterwards(out: Output, node: string, { removed, uncommittedKept, backup }: Told): string {
  const lines = [
    uncommittedKept === 0
      ? ''
      : `${plural(uncommittedKept, 'entry')} not known to be committed ${uncommittedKept === 1 ? 'was' : 'were'} kept`,
    `the previous state is in ${backup} on ${node}`,
    removed.length === 0
      ? ''
      : `${listed(removed)} cannot come back with the old data: reset each directory (quorate reset), start it, and join it (quorate members join)`,
    removed.length === 0
      ? ''
      : 'if the hosts were set up with quorate deploy, run for each one that is lost: quorate deploy remove ID',
  ];
  return lines
    .filter((line) => line !== '')
    .map((line) => `  ${out.style('dim', line)}`)
    .join('\n');
}
