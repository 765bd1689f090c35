/**
 * Evaluates and formats the routers' reports about applied changes, for the controllers, the command line and the
 * console. Pure.
 */

import { formatCount, listed, someNames } from '../../util/words.js';
import { canonicalJson } from '../../wire/model/entity-hash.js';
import { comparable, type Position } from '../../wire/position.js';
import type { Content } from '../../wire/schemas/changes.js';
import { heldReason, type LostRouter, type ReportSummary, type UnhealthyRouters } from '../../wire/schemas/rollout.js';
import type { RouterView } from '../../wire/schemas/router.js';
import { type AppliedReport, activePrograms, lostTypesOf, type ProgramReport, programOf } from './programs.js';
import { areVersionsOfOneType, type IgnoresSuccessor } from './targets.js';
import { waitingText } from './windows.js';

/**
 * How far a router has applied the model. `received` means that its program does not report, so it is unknown whether
 * anything was applied.
 */
export type ApplyState = 'applied' | 'pending' | 'rejected' | 'received' | 'waiting';

export function hasReached(held: Position | null, target: Position): boolean {
  return held !== null && comparable(held, target) && held.index >= target.index;
}

/** Returns the apply state of an online router for the whole model, as opposed to a single change. */
export function applyStateOf({
  applied,
  position,
  inSync,
}: Pick<RouterView, 'position' | 'inSync'> & {
  readonly applied?: Pick<AppliedReport, 'position' | 'rejectedCount' | 'window'> | undefined;
}): ApplyState {
  if (applied === undefined) return 'received';
  if (applied.rejectedCount > 0) return 'rejected';
  if (applied.window?.waiting) return 'waiting';
  return inSync && position !== null && hasReached(applied.position, position) ? 'applied' : 'pending';
}

/**
 * Whether an entity, which is `now`, still has the values that a change from `before` to `after` gave it. Other fields
 * may differ. `before` is null if the change created the entity.
 */
export function keepsChange(before: Content | null, after: Content, now: Content): boolean {
  const was = fieldsOf(before);
  const set = fieldsOf(after);
  const is = fieldsOf(now);
  return [...was.keys(), ...set.keys()].every((key) => was.get(key) === set.get(key) || is.get(key) === set.get(key));
}

function fieldsOf(content: Content | null): ReadonlyMap<string, string> {
  if (content === null) return new Map();
  const entries = (part: 'tags' | 'spec') =>
    Object.entries(content[part]).map(([key, value]) => [`${part}.${key}`, canonicalJson(value)] as const);
  return new Map([['name', content.name], ...entries('tags'), ...entries('spec')]);
}

/** Counts the online routers whose health check fails, and lists the first `listedMax`. Undefined if there are none. */
export function unhealthyOf(
  among: Iterable<{ readonly id: string; readonly applied?: AppliedReport | undefined }>,
  listedMax: number,
): UnhealthyRouters | undefined {
  const all = [...among].filter(({ applied }) => applied?.health?.healthy === false);
  const routers = all.slice(0, listedMax).map(({ id, applied }) => ({ router: id, reason: healthReasonOf(applied) }));
  return all.length === 0 ? undefined : { count: all.length, routers };
}

/**
 * Whether a rejection means that the router holds lost data, which a retry cannot change. This compares the reason, because
 * routers send nothing else.
 */
export const isHeld = ({ reason }: { readonly reason?: string | undefined }): boolean => reason === heldReason;
export const heldRemedy = 'Take or discard the lost data, as the alarm history-lost in `quorate status` says.';

/** Whether the report shows something that a `retry` message can resolve: a rejection, or drift. */
export function needsRetry(report: AppliedReport | undefined): boolean {
  return (
    report !== undefined && (report.rejectedCount > report.rejected.filter(isHeld).length || Boolean(report.drift))
  );
}

export function isTroubled(report: AppliedReport | undefined): boolean {
  return report?.health?.healthy === false || Boolean(report?.rejectedCount);
}

/** Whether a program that handles one of these types is troubled. For a program without a check, the router's state counts. */
export function isTroubledIn(report: AppliedReport | undefined, types: readonly string[]): boolean {
  const own = types.flatMap((type) => programOf(report, type) ?? []);
  if (own.length === 0 || own.some(({ check }) => check !== 'present')) return isTroubled(report);
  return own.some(({ health, rejected }) => health?.healthy === false || rejected.length > 0);
}

/**
 * Whether a router gets an undo with the first stage, beside the canary. That is so if a program of which the undo changes the
 * data is unhealthy, because the router then has nothing to lose. For a program without a check, the router's health counts.
 */
export function needsUndoFirst(report: AppliedReport | undefined, changedTypes: readonly string[]): boolean {
  const own = changedTypes.flatMap((type) => programOf(report, type) ?? []);
  return own.some(({ check, health }) => (check === 'absent' ? report?.health : health)?.healthy === false);
}

/** Its program may run another revision than its files have, which a retry repairs. */
export function isUnhealthyAgent(report: AppliedReport | undefined): boolean {
  return report?.isAgent === true && report.health?.healthy === false;
}

export function unhealthyPrograms(report: AppliedReport): readonly ProgramReport[] {
  return activePrograms(report).filter(({ health }) => health?.healthy === false);
}

/** Of several programs, each reason begins with the types. These come first too, because a long text may be cut. */
export function healthReasonOf(report: AppliedReport | undefined): string {
  const ill = report?.namesPrograms ? unhealthyPrograms(report) : [];
  if (ill.length < 2) return report?.health?.reason || 'no reason was given';
  return `${listed(ill.map(({ types }) => types.join(', ')))} (${ill.map(({ health }) => health?.reason).join('; ')})`;
}

const namedMax = 3;

/** `97 applied, 1 rejected (edge-7: port 8443 is in use), 2 offline (edge-8, edge-9)` */
export function rolloutText({ counts, rejections, pending, offline, waiting }: ReportSummary): string {
  return outcomeText({ counts, rejections, pending, offline, waiting });
}

/** Like {@link rolloutText}, and names the lost routers too. */
export function outcomeText({
  counts,
  rejections,
  pending,
  offline,
  lost = [],
  untried,
  waiting,
  background,
  ...troubled
}: Omit<ReportSummary, 'position'>): string {
  const causes = lost.map(lossOf);
  const away = counts.offline - (counts.disabled ?? 0);
  const parts = [
    part(counts.applied, 'applied', ''),
    part(counts.stopped ?? 0, 'stopped serving', ''),
    part(counts.received, 'received', ''),
    part(counts.superseded ?? 0, 'superseded', ''),
    part(counts.rejected, 'rejected', reasonsText(rejections, counts.rejected)),
    part(counts.lost ?? 0, 'lost', causes.length === 0 ? '' : reasonsText(causes, counts.lost ?? 0)),
    part(counts.pending, 'pending', namesText(pending, counts.pending)),
    part(counts.waiting ?? 0, 'waiting for a window', waitingText(waiting ?? [])),
    asBeforeText(troubled),
    background
      ? part(background.count, 'in trouble without the change', reasonsText(background.routers, background.count))
      : [],
    withoutChangeText(troubled),
    part(counts.disabled ?? 0, 'disabled', ''),
    part(away, 'offline', namesText(offline.slice(0, away), away)),
    part(counts.unconcerned ?? 0, 'not concerned', ''),
    untried ? `not tried by ${namesText(untried.routers, untried.count)} (offline)` : [],
  ].flat();
  return parts.length === 0 ? 'no routers' : parts.join(', ');
}

/** `2 silent without the change (edge-2, edge-3)` */
export function withoutChangeText({ silent, fallenIll }: Pick<ReportSummary, 'silent' | 'fallenIll'>): string[] {
  return Object.entries({ silent, unhealthy: fallenIll }).flatMap(([state, all]) =>
    all ? part(all.count, `${state} without the change`, namesText(all.routers, all.count)) : [],
  );
}

export function asBeforeText({ unrecovered, rejecting }: Pick<ReportSummary, 'unrecovered' | 'rejecting'>): string[] {
  return Object.entries({ unhealthy: unrecovered, rejecting }).flatMap(([state, all]) =>
    all ? part(all.count, `${state} as before`, reasonsText(all.routers, all.count)) : [],
  );
}

export interface RouterReason {
  readonly router: string;
  readonly reason: string;
  readonly reverted?: boolean | undefined;
}

/**
 * Groups routers by reason, and counts those of `count` that it does not name: `edge-1, edge-2: port in use; edge-7 went
 * back to its previous config: health check failed; and 4 more`.
 */
export function reasonsText(all: readonly RouterReason[], count: number): string {
  const groups = [...Map.groupBy(all, ({ reason, reverted }) => `${reverted === true} ${reason}`).values()]
    .slice(0, namedMax)
    .map((same) => same.slice(0, namedMax));
  const texts = groups.map((same) => {
    const back =
      same[0]?.reverted === true ? ` went back to ${same.length === 1 ? 'its' : 'their'} previous config` : '';
    return `${same.map(({ router }) => router).join(', ')}${back}: ${same[0]?.reason}`;
  });
  return [...texts, ...more(count - groups.flat().length)].join('; ');
}

function part(count: number, state: string, details: string): readonly string[] {
  return count === 0 ? [] : [`${formatCount(count)} ${state}${details === '' ? '' : ` (${details})`}`];
}

/** `edge-1, edge-2, edge-3 and 4 more` */
export function namesText(ids: readonly string[], count: number): string {
  return someNames(ids, namedMax, { total: count });
}

/** Each distinct text once, as `TEXT (on ROUTERS)`. */
export function textsWithRouters<Item extends { readonly router: string }>(
  items: readonly Item[],
  textOf: (item: Item) => string,
): string[] {
  return Array.from(Map.groupBy(items, textOf), ([text, all]) => {
    const routers = all.map(({ router }) => router);
    return `${text} (on ${namesText(routers, routers.length)})`;
  });
}

function more(count: number): readonly string[] {
  return count > 0 ? [`and ${formatCount(count)} more`] : [];
}

/** Whether the router says that it does nothing with configs of this type, as an agent without a rule for it does. */
export function ignoresType(report: AppliedReport | undefined, type: string): boolean {
  return report?.isAgent === true && !handlesType(report, type);
}

export function handlesType(report: AppliedReport | undefined, type: string): boolean {
  return programOf(report, type) !== undefined;
}

/** Whether a router stops if `type` replaces `lost`. Without a policy, a program is trusted to read it with `config()`. */
export function ignoresSuccessor(
  appliedOf: (router: string) => AppliedReport | undefined,
  isUnderPolicy: boolean,
): IgnoresSuccessor {
  return (router, type, lost) => {
    const applied = appliedOf(router);
    return ignoresType(applied, type) || (isUnderPolicy && handlesType(applied, lost) && !handlesType(applied, type));
  };
}

/**
 * Returns the cause if a router reports that it serves neither a type that it has lost nor the replacement. Removing a
 * config without a replacement is a request to stop. Without a policy, so is every other stop that the plan names.
 * @param types the types of the router's configs
 */
export function unintendedStop(
  { before, after }: { readonly before: readonly string[]; readonly after: readonly string[] },
  report: AppliedReport,
  isUnderPolicy: boolean,
): string | undefined {
  const added = after.filter((type) => !before.includes(type));
  const isServed = (type: string): boolean => programOf(report, type)?.lostTypes.includes(type) === false;
  for (const lost of lostTypesOf(report).filter((type) => before.includes(type) && !after.includes(type))) {
    const versions = added.filter((type) => areVersionsOfOneType(lost, type));
    if (!isUnderPolicy && (versions.length === 0 || report.isAgent)) continue;
    const successors = versions.length > 0 ? versions : added;
    if (successors.length > 0 && !successors.some(isServed))
      return `it stopped serving ${lost}, and has not taken up ${successors.join(' or ')}`;
  }
  return undefined;
}

export function lossOf({ router, cause, disabled }: LostRouter): { readonly router: string; readonly reason: string } {
  if (disabled === true) return { router, reason: 'was disabled' };
  return { router, reason: cause === 'offline' ? 'went offline' : 'restarted' };
}
