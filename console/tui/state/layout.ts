/** Divides the rows of the screen. The reducer needs the sizes for paging and scrolling, the screens for drawing. */

import { keepersOf, membersOf, prunerIds } from '../../../messaging/rules/health/judge/members.js';
import { insecurityOf } from '../../../messaging/rules/health/word/insecurity.js';
import { phraseOf } from '../../../messaging/rules/health/word/reason.js';
import type { Reason } from '../../../messaging/rules/health/word/reasons.js';
import type { Phrase } from '../../../messaging/util/phrase.js';
import { consoleLines } from '../../presentation/aimed-commands.js';
import { nameOf } from '../../presentation/labelled-routers.js';
import { unprunedNote } from '../../presentation/snapshots.js';
import { cells, wrap, wrapPhrase } from '../../presentation/text.js';
import { type QuickFix, quickFixesOf } from './actions/quick-fixes.js';
import { listedRollouts, outcomeShown } from './data/rollout.js';
import { routerRows } from './data/router-entities.js';
import { snapshotRows } from './data/snapshots.js';
import { columnsMin, rowsMin } from './limits.js';
import { shownRows } from './lists/rows.js';
import type { ListName, State } from './state.js';

export interface Size {
  readonly columns: number;
  readonly rows: number;
}

export function isTooSmall(size: Size): boolean {
  return size.columns < columnsMin || size.rows < rowsMin;
}

/** A terminal with fewer rows has no room for the blank line below the tabs, or for the remedies of notes. */
const roomyRowsMin = 30;

/** The row of the tab bar, below the path and the health. */
export const tabsTop = 2;

/** The last row is the warning about an insecure connection, or a blank line if there is room for it. */
export function headerRows(state: State): number {
  const hasLastRow = state.size.rows >= roomyRowsMin || insecurityOf(state) !== null;
  return tabsTop + 1 + (hasLastRow ? 1 : 0);
}

const footerRows = 1;

export interface FlashLines {
  readonly sentence: readonly string[];
  readonly remedy: readonly string[];
}

/** The flash message, wrapped to several rows, because a truncated remedy is useless. */
export function flashLines({ view: { flash }, size }: State): FlashLines {
  if (flash === null) return { sentence: [], remedy: [] };
  const width = size.columns - flashIndent - 1;
  const remedy = flash.remedy === '' ? [] : consoleLines(flash.remedy, width);
  // The last row must not end in the middle of a command.
  const lastRow = remedy.findIndex((row, at) => at >= flashRowsMax - 1 && !row.endsWith('\\'));
  return {
    sentence: firstRows(wrap(flash.sentence, width), flashRowsMax),
    remedy: firstRows(remedy, Math.min(lastRow === -1 ? remedy.length : lastRow + 1, 2 * flashRowsMax)),
  };
}

/** Says so if rows are left out. That takes a row, so a single one is shown instead. */
function firstRows(rows: readonly string[], count: number): readonly string[] {
  return rows.length <= count + 1 ? rows : [...rows.slice(0, count), `… ${rows.length - count} more lines`];
}

export const flashIndent = 3;
/** Maximum number of rows for the sentence, and separately for the remedy. */
const flashRowsMax = 3;

export function flashRows(state: State): number {
  const { sentence, remedy } = flashLines(state);
  return sentence.length + remedy.length;
}

export function bodyRows(state: State): number {
  return Math.max(1, state.size.rows - headerRows(state) - footerRows - flashRows(state));
}

/** Lists that show the details of the selected row below, if there is room. */
const detailedLists = [
  'register',
  'hosts',
  'members',
  'routers',
  'model',
  'changes',
  'events',
  'operations',
  'snapshots',
  'history',
  'incidents',
] as const;
export type DetailedList = (typeof detailedLists)[number];

export function isDetailed(name: ListName): name is DetailedList {
  return detailedLists.some((each) => each === name);
}

/** If fewer rows than this are available, the list gets as many as it needs, without reserving any for the details. */
const sharedRowsMin = 20;
/** The details are hidden if they would get fewer rows than this, which is too few to be useful. */
const detailsRowsMin = 8;

/**
 * Number of rows for the details of the selected row. They get the rows that the list leaves free, and at least half of
 * the rows on larger screens.
 */
export function detailsRows(state: State, name: ListName): number {
  if (!isDetailed(name)) return 0;
  const { length } = shownRows<ListName>(state, name).rows;
  if (length === 0) return 0;
  const room = roomOf(state, name);
  const wanted = Math.max(length, 3);
  const free = room - gap - (room < sharedRowsMin ? wanted : Math.min(wanted, Math.floor(room / 2)));
  return free < detailsRowsMin ? 0 : free;
}

/** Number of list rows that are visible. */
export function listRows(state: State, name: ListName): number {
  const details = detailsRows(state, name);
  return roomOf(state, name) - (details === 0 ? 0 : details + gap);
}

/** Rows above the heading of a list: the tabs of the kinds, or the summary of a rollout. */
export function rowsAbove(state: State, name: ListName): number {
  if (name === 'rollout') return 4 + listedRollouts(state).length + (outcomeShown(state) === null ? 0 : outcomeRows);
  return name === 'model' ? 2 : 0;
}

/** Rows for the outcome of the last rollout: a heading, the stages, and the cause. */
export const outcomeRows = 5;

function roomOf(state: State, name: ListName): number {
  const body = bodyRows(state);
  switch (name) {
    case 'overview.members':
      return Math.max(1, overviewLayoutOf(state).members);
    case 'overview.routers':
      return Math.max(1, overviewLayoutOf(state).routers);
    case 'overview.events':
      return Math.max(1, overviewLayoutOf(state).events);
    case 'backups':
      return schedulesRows(state);
    case 'snapshots':
      return Math.max(1, body - schedulesRows(state) - unprunedLines(state).length - 5);
    default:
      return Math.max(1, body - headed - rowsAbove(state, name));
  }
}

/** Rows for the backup schedules above the files; at most half of the screen. */
function schedulesRows(state: State): number {
  const half = Math.ceil(bodyRows(state) / 2) - headed - gap;
  return Math.max(1, Math.min(half, keepersOf(state).length));
}

/** The note below the schedules about the backups of former members. */
export function unprunedLines(state: State): readonly string[] {
  const note = unprunedNote(snapshotRows(state), prunerIds(membersOf(state)));
  return note === undefined ? [] : wrap(note, state.size.columns - flashIndent);
}

/** A reason on the overview, wrapped like the flash message. */
export function reasonTexts(
  { reason, hint, waysOut }: QuickFix,
  columns: number,
): { readonly sentence: readonly Phrase[]; readonly remedy: readonly string[] } {
  const advice = waysOut?.lines ?? [reason.remedy === '' ? 'Nothing needs to be done.' : `→ ${reason.remedy}`];
  return {
    sentence: wrapPhrase(phraseOf(waysOut ?? reason), columns - flashIndent - hint.length - 2),
    remedy: advice.flatMap((line) => consoleLines(line, columns - flashIndent - 1)),
  };
}

export interface OverviewCounts {
  /** The number of rows that each reason needs, worst reason first. */
  readonly reasons: readonly number[];
  readonly notes: number;
  /** Whether the events need the rows of the routers, because the operator has expanded an election. */
  readonly isExpanded: boolean;
  readonly members: number;
  readonly routers: number;
  /** Width of the longest name among the first routers. */
  readonly nameWidth: number;
}

export interface OverviewLayout {
  /** Number of reasons shown. */
  readonly reasons: number;
  /** Rows for the text of these reasons. */
  readonly reasonRows: number;
  /** Rows above the controllers: the reasons, the line for the others, and a gap. */
  readonly attentionRows: number;
  /** Blank rows above the routers and above the events. */
  readonly spacing: number;
  /** Rows of each list, without heading and column titles. */
  readonly members: number;
  readonly routers: number;
  readonly events: number;
  /** Whether routers and events are side by side. */
  readonly beside: boolean;
}

/** Warnings that describe how the cluster was set up, and that the header shows anyway. */
const permanentCodes: readonly string[] = ['insecure', 'single-voter'];
/** Notes that the operator has to follow or act on. */
const pressingCodes: readonly string[] = ['operation-running', 'rollout-running', 'routers-offline'];

/** Whether a reason needs no action now, and shares one line with the other such notes in a terminal of this size. */
export function isCollapsed({ level, code }: Reason, size: Size): boolean {
  if (size.rows >= roomyRowsMin || pressingCodes.includes(code)) return false;
  return level === 'info' || permanentCodes.includes(code);
}

export function overviewLayoutOf(state: State): OverviewLayout {
  const all = quickFixesOf(state);
  const routers = routerRows(state);
  const reasons = all
    .filter(({ reason }) => !isCollapsed(reason, state.size))
    .map((quickFix) => {
      const { sentence, remedy } = reasonTexts(quickFix, state.size.columns);
      return sentence.length + remedy.length;
    });
  return overviewLayout(state.size, bodyRows(state), {
    reasons,
    notes: all.length - reasons.length,
    isExpanded: state.view.panel === 'events' && state.view.expanded !== null,
    members: membersOf(state).length,
    routers: routers.length,
    nameWidth: Math.max(0, ...routers.slice(0, state.size.rows).map((row) => cells(nameOf(row)))),
  });
}

const headed = 2; // a heading and the titles of the columns
const gap = 1;
const ratesRows = 1;
/** Rows that the reasons leave for the routers and the events. */
const lowerRowsMin = 5;
/** Width of a router's row without its name. */
const routerStateWidth = 47;

/** Gives room first to the reasons and members, then to routers, then to events. */
export function overviewLayout(size: Size, body: number, counts: OverviewCounts): OverviewLayout {
  // With few reasons, the members may use more of the screen.
  const share = counts.reasons.length <= 1 ? 2 : 3;
  const shared = body - headed - gap - ratesRows;
  // The remedy of the worst problem matters more than a fourth controller.
  const besideWorst = shared - lowerRowsMin + 1 - (counts.reasons[0] ?? 0);
  const members = Math.max(1, Math.min(counts.members, Math.max(3, Math.min(besideWorst, Math.floor(body / share)))));
  const belowMembers = shared - members;
  const { reasons, reasonRows } = reasonsWithin(belowMembers - lowerRowsMin, counts.reasons);
  const hasOthers = counts.reasons.length > reasons || counts.notes > 0;
  const attentionRows = reasonRows + (hasOthers ? 1 : 0) + (reasons > 0 ? gap : 0);
  const spacing = belowMembers - attentionRows >= spacedRowsMin ? gap : 0;
  const left = belowMembers - attentionRows - spacing;
  return { reasons, reasonRows, attentionRows, spacing, members, ...sharedRows(size, left, spacing, counts) };
}

/** Routers and events each get the whole width, unless there are enough routers to fill a column in which their names fit. */
function sharedRows(
  size: Size,
  rows: number,
  spacing: number,
  { routers: routerCount, nameWidth, isExpanded }: OverviewCounts,
): Pick<OverviewLayout, 'beside' | 'routers' | 'events'> {
  const withoutHeadings = Math.max(0, rows - headed - spacing - 1);
  const routersMax = Math.round((withoutHeadings * 2) / 3);
  if (size.columns >= 2 * (Math.max(nameWidth, 8) + routerStateWidth) && routerCount > routersMax) {
    const height = Math.max(0, rows - headed);
    return { beside: true, routers: height, events: height };
  }
  if (isExpanded && size.rows < roomyRowsMin) return { beside: false, routers: 0, events: withoutHeadings + 1 };
  const routers = Math.min(Math.max(1, routerCount), routersMax);
  return { beside: false, routers, events: withoutHeadings - routers };
}

/**
 * Chooses as many reasons as fit completely. The first reason is always shown. It may take one row from the events, and
 * is truncated only if that is not enough.
 */
function reasonsWithin(room: number, heights: readonly number[]): Pick<OverviewLayout, 'reasons' | 'reasonRows'> {
  let reasons = 0;
  let reasonRows = 0;
  for (const height of heights.slice(0, reasonsMax)) {
    if (reasons > 0 && reasonRows + height > room) break;
    reasons += 1;
    reasonRows += height;
  }
  return { reasons, reasonRows: Math.min(reasonRows, Math.max(2, room + 1)) };
}

/** With fewer rows for routers and events, the blank lines around them are given up. */
const spacedRowsMin = 11;
const reasonsMax = 6;
