/** What a recovery may lose, for the command line and the console. Pure. */
import {
  isMoreUpToDate,
  keptByRecovery,
  type RecoveryView,
  type Survivor,
} from '../../messaging/rules/operations/recovery.js';
import { namesText } from '../../messaging/rules/rollout/reports.js';
import type { RouterView } from '../../messaging/wire/schemas/router.js';
import type { NodeStatus } from '../../messaging/wire/schemas/status.js';
import { formatDuration, listed, plural } from './format.js';

const entities = (count: number): string => plural(count, 'entity');
const committed = (count: number): string => plural(count, 'committed entry');

/**
 * Describes the possible data losses, which the operator must know about before confirming.
 * @param routers as the chosen survivor has heard them; null if they could not be asked
 */
export function mayBeLost(
  view: RecoveryView,
  chosen: Survivor,
  now = Date.now(),
  routers: readonly RouterView[] | null = null,
): readonly string[] {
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
    if (view.missingLearners !== undefined)
      sentences.push(
        `A learner that does not answer may hold such writes too, so start it first if you can: ${listed(view.missingLearners)}.`,
      );
    if (damaged.length > 0)
      sentences.push(
        `The log of ${listed(damaged)} may lack acknowledged writes: damaged entries were dropped, or the directory is an older copy. Any absent member, even a learner, may hold them.`,
      );
  }
  if (!everything || routers?.some((router) => leadOf(router, chosen) > 0)) sentences.push(ofRouters(routers, chosen));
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
  // A status shows only what its controller held then, however recent it is.
  const quiet = view.silent
    .filter((each) => view.missing.includes(each.node) && !isMoreUpToDate(each, chosen))
    .map((each) => `${each.node} was last seen ${formatDuration(now - each.heardAt)} ago`);
  const since = quiet.length === 0 ? '' : `: ${listed(quiet)}, and may have acknowledged more since`;
  return [
    ...(known.length === 0 ? [] : [`${known.join('; ')}.`]),
    ...(view.missing.length === 0
      ? []
      : [
          `The number of such writes on ${listed(view.missing)} is unknown${since}.`,
          'If one of their disks is still readable, start that controller instead.',
        ]),
  ].join(' ');
}

/** The number of entries by which a router's model is beyond the survivor's log. */
function leadOf({ position }: RouterView, { timeline, lastIndex }: Survivor): number {
  if (position === null || timeline === null) return 0;
  const isSameLog = position.timeline.id === timeline.id || position.timeline.epoch > timeline.epoch;
  return isSameLog && position.indexType === 'raft' ? Math.max(0, position.index - lastIndex) : 0;
}

/** Routers hold only acknowledged writes, so one that is ahead proves a loss. One that is not proves nothing. */
function ofRouters(routers: readonly RouterView[] | null, chosen: Survivor): string {
  if (routers === null) return 'It is unknown whether routers hold newer changes.';
  const ahead = routers
    .filter((router) => leadOf(router, chosen) > 0)
    .toSorted((a, b) => leadOf(b, chosen) - leadOf(a, chosen));
  const [furthest] = ahead;
  if (furthest === undefined) {
    const online = routers.filter((router) => router.online).length;
    return `No router has reported a newer change to ${chosen.node}, which hears ${online} of ${plural(routers.length, 'router')}. That does not show that nothing is lost.`;
  }
  const names = namesText(
    ahead.slice(0, 3).map(({ id }) => id),
    ahead.length,
  );
  return `At least ${committed(leadOf(furthest, chosen))} ${leadOf(furthest, chosen) === 1 ? 'is' : 'are'} lost, as ${plural(ahead.length, 'router')} (${names}) can show. First copy model.json from the data directory of ${furthest.id}: \`quorate apply -f FILE --overwrite\` brings those changes back afterwards. Until then, routers run the older data.`;
}

type Log = Pick<Survivor, 'node' | 'lastTerm' | 'lastIndex'>;

/** The losses of a recovery depend on which controllers survive, and on where their logs end. */
export function survivorDifferences(shown: readonly Log[], now: readonly Log[]): readonly string[] {
  const text = ({ node, lastTerm, lastIndex }: Log) =>
    `${node} survives with a log up to index ${lastIndex} of term ${lastTerm}`;
  const wasShown = ({ node, lastTerm, lastIndex }: Log) =>
    shown.some((each) => each.node === node && each.lastTerm === lastTerm && each.lastIndex === lastIndex);
  return [
    ...now.filter((each) => !wasShown(each)).map(text),
    ...shown.flatMap(({ node }) => (now.some((each) => each.node === node) ? [] : `${node} is no longer reachable`)),
  ];
}

/** The blank controller that begins a successor. Those with --bootstrap-expect come last: they join it by themselves. */
export function successorAmong(blanks: readonly NodeStatus[], wanted?: string | null): NodeStatus | undefined {
  const rank = ({ bootstrapExpect, node }: NodeStatus): string => `${Number(bootstrapExpect != null)} ${node}`;
  return blanks.filter(({ node }) => (wanted ?? node) === node).toSorted((a, b) => (rank(a) < rank(b) ? -1 : 1))[0];
}
