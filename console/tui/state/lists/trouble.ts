/** Puts the rows with a problem first, so that the end of the screen never hides them behind healthy ones. */
import type { HostRow } from '../../../../messaging/rules/health/judge/hosts.js';
import type { RouterView } from '../../../../messaging/wire/schemas/router.js';
import { pickColumns } from '../../../presentation/columns/column.js';
import { hostColumns } from '../../../presentation/columns/hosts.js';
import { hasDrifted, isRejecting, routerHealth } from '../../../presentation/columns/routers.js';
import type { Tone } from '../../../presentation/tones.js';
import type { State } from '../state.js';

export type Trouble = 'bad' | 'warn' | undefined;

export function worstTrouble(tones: readonly (Tone | undefined)[]): Trouble {
  return (['bad', 'warn'] as const).find((level) => tones.includes(level));
}

/** Failures, then warnings, then the other rows, each in their given order. */
export function troubledFirst<Row>(rows: readonly Row[], toneOf: (row: Row) => Tone | undefined): readonly Row[] {
  const { bad = [], warn = [], rest = [] } = Object.groupBy(rows, (row) => worstTrouble([toneOf(row)]) ?? 'rest');
  return rest.length === rows.length ? rows : [...bad, ...warn, ...rest];
}

/** Rows that the header, the footer and the longest flash message take. */
const frameRowsMax = 12;

/**
 * Like {@link troubledFirst}, for a list that gets at least a third of the screen. While it is sure to fit, its rows stay
 * where the operator expects them.
 */
export function troubledFirstIfLong<Row>(
  { size }: State,
  rows: readonly Row[],
  toneOf: (row: Row) => Tone | undefined,
): readonly Row[] {
  return rows.length <= (size.rows - frameRowsMax) / 3 ? rows : troubledFirst(rows, toneOf);
}

/** Being behind counts only once the router is stuck, because every write would otherwise reorder the list. */
export function routerTrouble(router: RouterView): Trouble {
  if (router.refused !== null || router.contents === 'differs') return 'bad';
  if (isRejecting(router) || routerHealth(router).tone === 'bad') return 'bad';
  return !router.online || router.stuck === true || router.stalled !== undefined || hasDrifted(router)
    ? 'warn'
    : undefined;
}

/** The trouble of the machine itself, without that of its controller and its backups. */
export function hostTrouble(state: State, row: HostRow): Trouble {
  const columns = pickColumns(hostColumns, ['server', 'disk', 'certificate', 'authority']);
  return worstTrouble(columns.map(({ cell }) => cell(row, state).tone));
}
