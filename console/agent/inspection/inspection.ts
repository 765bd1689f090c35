/** Keeps the end of the agent's log, and fits an inspection into one message. */
import { isDeepStrictEqual } from 'node:util';
import type { RouterLog } from '../../../messaging/clients/router/index.js';
import { jsonBytes } from '../../../messaging/util/json-size.js';
import { type LogEntry, logText } from '../../../messaging/util/log-line.js';
import { type Inspection, inspectionBytesMax } from '../../../messaging/wire/schemas/inspection.js';
import type { Filter } from './inspect-files.js';

const linesKeptMax = 40;

/** Keeps the last log entries of every level, whatever the router's log level is. */
export class RecentLog {
  readonly #entries: (LogEntry & { readonly atMs: number })[] = [];

  /** Returns a log that writes both to `log` and to this buffer. */
  tee(log: RouterLog): RouterLog {
    return (level, message, fields = {}) => {
      // Collapse repeated entries. Each inspection is logged, and must not displace the lines that the operator looks for.
      const last = this.#entries.at(-1);
      if (last?.message === message && isDeepStrictEqual(last.fields, fields)) this.#entries.pop();
      this.#entries.push({ at: Date.now(), atMs: performance.now(), level, message, by: {}, fields });
      this.#entries.splice(0, this.#entries.length - linesKeptMax);
      log(level, message, fields);
    };
  }

  lines(filter: Filter): Inspection['log'] {
    const texts = filter(this.#entries.map(logText));
    return this.#entries.map(({ atMs, level }, at) => ({
      agoMs: Math.round(performance.now() - atMs),
      level,
      text: texts[at] ?? '',
    }));
  }
}

/** Size limits, tried in this order until the inspection fits. */
const forms = [
  { characters: 1_000, items: 40, lines: 200 },
  { characters: 400, items: 20, lines: 40 },
  { characters: 200, items: 5, lines: 12 },
  { characters: 100, items: 2, lines: 0 },
];
/** With these limits, an inspection fits even with the maximum number of rules. */
const shortestForm = { characters: 0, items: 0, lines: 0 };

/** Shortens an inspection until it fits into one message. The counts stay, so a reader sees how much is left out. Pure. */
export function bounded(whole: Inspection): Inspection {
  const shortened = forms.values().map((form) => inForm(whole, form));
  return shortened.find((each) => jsonBytes(each) <= inspectionBytesMax) ?? inForm(whole, shortestForm);
}

function inForm({ programs, log }: Inspection, { characters, items, lines }: typeof shortestForm): Inspection {
  const head = (text: string): string =>
    text.length > characters ? `${text.slice(0, characters).toWellFormed()}…` : text;
  const tail = (text: string): string =>
    text.length > characters ? `…${text.slice(text.length - characters).toWellFormed()}` : text;
  return {
    programs: programs.map((program) => ({
      ...program,
      commands: program.commands.map((run) => ({ ...run, output: tail(run.output) })),
      edits: program.edits.slice(0, items).map((edit) => ({
        path: tail(edit.path),
        summary: head(edit.summary),
        lines: [...edit.lines.slice(0, lines).map(head), ...(edit.lines.length > lines ? ['…'] : [])],
      })),
      foreign: program.foreign.slice(0, items).map((file) => ({ ...file, path: tail(file.path) })),
    })),
    log: log.slice(log.length - Math.min(log.length, items)).map((line) => ({ ...line, text: head(line.text) })),
  };
}
