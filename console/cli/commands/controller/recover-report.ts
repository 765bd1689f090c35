/** The report of `quorate recover`: the logs of the survivors, possible losses, and the steps left afterwards. */
import type { RecoveryView, Survivor } from '../../../../messaging/rules/operations/recovery.js';
import { formatTime, listed, plural } from '../../../presentation/format.js';
import type { Output } from '../../output/output.js';
import { tableLines } from '../../output/table.js';
import { type CommandContext, followUp } from '../command.js';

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

export function afterwards(
  { out, target }: Pick<CommandContext, 'out' | 'target'>,
  node: string,
  { removed, uncommittedKept, backup }: Told,
  isDeployed: boolean,
): string {
  const byHand = `${listed(removed)} cannot come back with the old data: reset each directory (quorate reset), start it, and join it (quorate members join)`;
  const onHosts = [
    `${listed(removed)} cannot come back; the hosts to remove and to add are in \`${followUp({ target }, 'status')}\``,
  ];
  const lines = [
    uncommittedKept === 0
      ? ''
      : `${plural(uncommittedKept, 'entry')} not known to be committed ${uncommittedKept === 1 ? 'was' : 'were'} kept`,
    `the previous state is in ${backup} on ${node}`,
    ...(removed.length === 0 ? [] : isDeployed ? onHosts : [byHand]),
  ];
  return lines
    .filter((line) => line !== '')
    .map((line) => `  ${out.style('dim', line)}`)
    .join('\n');
}
