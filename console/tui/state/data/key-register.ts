/** The register of keys and tokens, read from the leader in pages while its screen is open. The console never changes it. */
import { accessIn, entryIdOf, keyStateOf } from '../../../../messaging/rules/registers/key-register.js';
import { wallTime } from '../../../../messaging/util/steady-time.js';
import { type Cell, type Column, none, sortedText, stateCell } from '../../../presentation/columns/column.js';
import { formatTime } from '../../../presentation/format.js';
import { registerMax, registerPollMs, registerPollMsPerEntry } from '../limits.js';
import type { AnswerTo, Step } from '../messages.js';
import { answered, failed, isDue, pauseAfter, pollRequest } from '../poll.js';
import { mayAsk, placeOf, type RegisterRow, type State } from '../state.js';
import { oneEach } from './model-data.js';
import { routerName } from './router-entities.js';

export function pollRegister(state: State): Step<State> {
  const { register, now } = state;
  if (placeOf(state).screen !== 'register' || !mayAsk(state) || !isDue(register, now)) return [state, []];
  return [{ ...state, register: { ...register, pending: 1 } }, [pollRequest({ verb: 'key.list', params: {} })]];
}

/** Adds one page. The shown list changes only when all pages have arrived. */
export function takeRegister(state: State, { outcome }: AnswerTo<'key.list'>): Step<State> {
  const { register, now } = state;
  if (!outcome.ok)
    return [
      { ...state, register: failed({ ...register, pages: [] }, now, outcome.error, pauseAfter(outcome.error)) },
      [],
    ];
  const { entries, more } = outcome.value;
  const page = entries.map((entry) => ({ ...entry, id: entryIdOf(entry), state: keyStateOf(entry, wallTime(state)) }));
  const pages = [...register.pages, ...page];
  const after = page.at(-1)?.id;
  if (more && after !== undefined && pages.length < registerMax)
    return [{ ...state, register: { ...register, pages } }, [pollRequest({ verb: 'key.list', params: { after } })]];
  const pauseMs = Math.max(registerPollMs, pages.length * registerPollMsPerEntry);
  return [{ ...state, register: answered({ ...register, rows: oneEach(pages), pages: [], more }, now, pauseMs) }, []];
}

export function keyStateCell({ state }: RegisterRow): Cell {
  if (state === 'valid') return stateCell('ok', state);
  return state === 'revoked' ? stateCell('bad', state) : stateCell('info', state, 'dim');
}

export function accessText(row: RegisterRow): string {
  return accessIn(row) ?? (row.scope === 'own' ? 'own part' : '-');
}

const dateCell = (at: number | undefined): Cell =>
  at === undefined || at === 0 ? none : { text: formatTime(at).slice(0, 10) };

export function holderName({ alias, name, role }: RegisterRow, state: State): string {
  return alias ?? (role === 'router' ? routerName(state, name) : name);
}

export const registerColumns: readonly Column<RegisterRow, State>[] = [
  {
    key: 'name',
    title: 'Name',
    names: true,
    width: 14,
    widthMax: 32,
    cell: (row, state) => ({ text: holderName(row, state), tone: 'strong' }),
    by: holderName,
  },
  { key: 'role', title: 'Role', width: 10, ...sortedText(({ role }) => role) },
  { key: 'kind', title: 'Kind', width: 5, dropOrder: 1, ...sortedText(({ kind }) => kind) },
  { key: 'state', title: 'State', width: 10, cell: keyStateCell, by: ({ state }) => state },
  { key: 'access', title: 'Access', width: 9, dropOrder: 4, ...sortedText(accessText) },
  {
    key: 'issued',
    title: 'Issued',
    width: 10,
    dropOrder: 3,
    cell: (row) => dateCell(row.issuedAt),
    by: (row) => row.issuedAt,
  },
  {
    key: 'expires',
    title: 'Expires',
    width: 10,
    dropOrder: 2,
    cell: (row) => dateCell(row.expiresAt),
    by: (row) => row.expiresAt ?? Number.MAX_SAFE_INTEGER,
  },
  {
    key: 'key',
    title: 'Public key',
    width: 14,
    widthMax: 56,
    dropOrder: 5,
    cell: ({ publicKey }) => ({ text: publicKey, tone: 'dim' }),
  },
];
