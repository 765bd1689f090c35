/**
 * Runs the commands of the manual as they are written. Every line of a block that is marked `sh` is run, on the operator's machine
 * unless its comment says otherwise:
 *
 * - `# on 10.0.0.1` names another machine;
 * - `keeps running` marks a service, and `waits` a command that ends by the end of its block;
 * - `TOKEN` stands for the output of the last `quorate auth enrol`;
 * - a machine boots when a comment or an `scp` first names it.
 */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { checkoutRoot } from '../../support/checkout.js';
import type { RunningProcess } from '../../support/process.js';
import { isRefusedByCheck } from '../../support/process.js';
import type { Machine, Machines } from './machines.js';

export interface Line {
  readonly command: string;
  /** The host on which the command runs, or null for the operator's machine. */
  readonly host: string | null;
  readonly kind: 'ends' | 'keeps running' | 'waits';
}

export interface Block {
  /** The nearest heading above it. */
  readonly heading: string;
  readonly lines: readonly Line[];
}

const textOf = (page: string): string => readFileSync(path.join(checkoutRoot, 'docs', 'guides', page), 'utf8');

/** Returns the `text` or `yaml` block that starts with `beginning`. Such a block holds the contents of a file. */
export function textBlockOf(page: string, beginning: string): string {
  const bodies = [...textOf(page).matchAll(/^```(?:text|yaml)\n([\s\S]*?)^```/gm)].map(([, body = '']) => body);
  const found = bodies.find((body) => body.startsWith(beginning));
  if (found === undefined) throw new Error(`${page} has no block that begins with "${beginning}"`);
  return found;
}

export function blocksOf(page: string): readonly Block[] {
  const text = textOf(page);
  let heading = '';
  return [...text.matchAll(/^#+ (.*)$|^```(\w*)\n([\s\S]*?)^```/gm)].flatMap(([, title, language, body = '']) => {
    heading = title ?? heading;
    // A backslash or an indented line continues a command.
    const lines = body.replaceAll(/\\\n|\n +/g, ' ').split('\n');
    return language === 'sh' ? [{ heading, lines: lines.filter((line) => /^[^#\s]/.test(line)).map(lineOf) }] : [];
  });
}

function lineOf(text: string): Line {
  const [command = '', comment = ''] = text.split(/\s+# /);
  const kind = (['keeps running', 'waits'] as const).find((each) => comment.includes(each)) ?? 'ends';
  return { command: command.trim(), host: /\bon (\d+(?:\.\d+){3})/.exec(comment)?.[1] ?? null, kind };
}

function readyLineOf(command: string): RegExp {
  if (command.startsWith('quorate node ')) return /blank: waiting/;
  if (!command.startsWith('nats-server ')) return /Waiting for \S+ to start|the model has|accepting enrolments/;
  return command.includes('/leaf/') ? /Leafnode connection created/ : /Server is ready/;
}

const attemptsMax = 5;

/** Waits for a command, and returns its output. Repeats it only if a check refused it, as happens on a busy machine. */
async function outcomeOf(first: RunningProcess, again: () => Promise<RunningProcess>): Promise<string> {
  for (let running = first, attempts = 1; ; running = await again(), attempts += 1) {
    const { code } = await running.waitForExit(180_000);
    if (code === 0) return running.logs();
    if (attempts === attemptsMax || !isRefusedByCheck(running.stderr()))
      throw new Error(`a command that waited has ended with ${code}:\n${running.logs()}`);
  }
}

export class Reader {
  readonly #machines: Machines;
  readonly #operator: Machine;
  readonly #services: RunningProcess[] = [];
  #token = '';

  constructor(machines: Machines, operator: Machine) {
    this.#machines = machines;
    this.#operator = operator;
  }

  /** Returns all commands with their output. @throws Error if one fails. */
  async follow({ lines }: Block): Promise<string> {
    const transcript: string[] = [];
    const waiting: (() => Promise<string>)[] = [];
    for (const { command, host, kind } of lines) {
      const machine = host === null ? this.#operator : await this.#machines.at(host);
      const typed = command.replaceAll(/\bTOKEN\b/g, this.#token);
      transcript.push(`$ ${command}`);
      const receiver = /^scp .*[ @](10\.0\.0\.\d+):/.exec(command)?.[1];
      if (receiver !== undefined) await this.#machines.at(receiver);
      if (kind === 'ends') transcript.push(await this.#run(machine, typed));
      else {
        const running = await machine.start(typed);
        if (kind === 'waits') waiting.push(() => outcomeOf(running, () => machine.start(typed)));
        else this.#services.push(running);
        // As a person would, go on when the command says that it is ready.
        await running.waitForLog(readyLineOf(command), 120_000);
      }
    }
    for (const outcome of waiting) transcript.push(await outcome());
    const ended = this.#services.find((service) => !service.isRunning());
    if (ended !== undefined) throw new Error(`a service on ${ended.name} has ended:\n${ended.logs()}`);
    return transcript.join('\n');
  }

  async #run(machine: Machine, line: string, attempt = 1): Promise<string> {
    const { code, stdout, stderr } = await machine.run(line);
    if (attempt < attemptsMax && isRefusedByCheck(stderr)) return this.#run(machine, line, attempt + 1);
    if (code !== 0) throw new Error(`on ${machine.address}, \`${line}\` ended with ${code}:\n${stdout}${stderr}`);
    if (line.startsWith('quorate auth enrol')) this.#token = stdout.trim();
    return `${stderr}${stdout}`;
  }
}

/** The commands that a procedure of docs/guides/operations.md names in its line or row that contains `part`. */
export function commandsOfProcedure(heading: string, part: string): readonly string[] {
  const procedure = textOf('operations.md').split(`\n### ${heading}\n`)[1]?.split('\n##')[0] ?? '';
  const line = procedure.split('\n').find((each) => each.includes(part)) ?? '';
  const commands = line.match(/(?<=`)(?:quorate|systemctl|journalctl) [^`]+(?=`)/g) ?? [];
  if (commands.length === 0) throw new Error(`"${heading}" has no command in a line with "${part}"`);
  return commands;
}
