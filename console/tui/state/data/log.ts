import type { WireError } from '../../../../messaging/wire/errors.js';
import type { ApiResult } from '../../../../messaging/wire/schemas/api.js';
import { type Cell, type Column, dayAndTimeColumn, none, stateCell } from '../../../presentation/columns/column.js';
import { plural } from '../../../presentation/format.js';
import { logBytesMax, logPollMs } from '../limits.js';
import type { AnswerTo, Step } from '../messages.js';
import { answered, failed, isDue, pauseAfter, pollRequest } from '../poll.js';
import { type LogData, type LogRow, mayAsk, placeOf, type State, unreadLog, withView } from '../state.js';

/** Starts following `node`. Lines that were read from it earlier are kept. */
export function followLog(state: State, node: string): Step<State> {
  if (state.log.node === node) return pollLog({ ...state, log: { ...state.log, notBefore: 0 } });
  const lists = { ...state.view.lists, log: { ...state.view.lists.log, id: null, index: 0, top: 0, marks: [] } };
  return pollLog(withView({ ...state, log: { ...unreadLog, node } }, { lists }));
}

export function pollLog(state: State): Step<State> {
  const { log, now } = state;
  if (placeOf(state).screen !== 'log' || !mayAsk(state) || !isDue(log, now)) return [state, []];
  const { node, after } = log;
  return [{ ...state, log: { ...log, pending: 1 } }, [pollRequest({ verb: 'log.tail', node, params: { after } })]];
}

export function takeLog(state: State, { request, outcome }: AnswerTo<'log.tail'>): State {
  const { log, now } = state;
  if (request.node !== log.node) return state;
  if (!outcome.ok)
    return { ...state, log: failed(log, now, explained(outcome.error, log.node), pauseAfter(outcome.error)) };
  return { ...state, log: answered(withLines({ ...log, level: outcome.value.level }, outcome.value), now, logPollMs) };
}

/** The general text for a missing answer is about the whole cluster, but only this controller was asked. */
function explained(error: WireError, node: string): WireError {
  if (error.code !== 'no-responders' && error.code !== 'timeout') return error;
  return { ...error, message: `${node} does not answer`, remedy: 'Its new lines appear here as soon as it does.' };
}

function withLines(log: LogData, { run, lines }: ApiResult<'log.tail'>): LogData {
  const known = log.after?.run === run ? log.after.sequence : 0;
  const added = lines.filter(({ sequence }) => sequence > known);
  const first = added[0];
  const last = added.at(-1);
  if (first === undefined || last === undefined) return log;
  const missed = first.sequence - known - 1;
  const breaks = [
    ...(log.after !== undefined && log.after.run !== run ? [`${log.node} has restarted`] : []),
    ...(missed > 0 ? [`${plural(missed, 'line')} not kept in memory`] : []),
  ];
  const rows: readonly LogRow[] = [
    ...breaks.map((text) => ({ id: `${run}-${known} ${text}`, at: first.at, level: '', text: `(${text})` })),
    ...added.map(({ sequence, ...line }) => ({ id: `${run}-${sequence}`, ...line })),
  ];
  return { ...log, after: { run, sequence: last.sequence }, rows: newestWithin([...rows.toReversed(), ...log.rows]) };
}

function newestWithin(rows: readonly LogRow[]): readonly LogRow[] {
  let bytes = 0;
  return rows.filter(({ id, text }) => {
    bytes += id.length + Buffer.byteLength(text);
    return bytes <= logBytesMax;
  });
}

export const logColumns: readonly Column<LogRow>[] = [
  dayAndTimeColumn,
  { key: 'level', title: 'Level', width: 7, cell: levelCell, by: ({ level }) => level },
  {
    key: 'text',
    title: 'Message',
    width: 12,
    widthMax: 400,
    cell: ({ text, level }) => ({ text, tone: level === '' || level === 'debug' ? 'dim' : 'plain' }),
  },
];

export function levelCell({ level }: LogRow): Cell {
  if (level === '') return none;
  if (level === 'error') return stateCell('bad', level);
  return level === 'warn' ? stateCell('warn', level) : stateCell('info', level, 'dim');
}
