/**
 * A list of the texts that Quorate has written to files with fixed names, in the format of `sha256sum`. Any other text under such
 * a name is the operator's. The list only grows, because a rollback may bring an earlier text back.
 */
import { hash } from 'node:crypto';
import { lstatSync, readFileSync } from 'node:fs';
import { tryOr } from '../util/try-or.js';

export interface NamedText {
  readonly name: string;
  readonly text: string;
}

const lineOf = ({ name, text }: NamedText): string => `${hash('sha256', text)}  ${name}`;

export class WrittenFiles {
  readonly #lines: ReadonlySet<string>;

  constructor(lines: readonly string[] = []) {
    this.#lines = new Set(lines.filter((line) => line !== ''));
  }

  /** Undefined if there is no list. */
  static read(path: string): WrittenFiles | undefined {
    return tryOr(() => new WrittenFiles(readFileSync(path, 'utf8').split('\n')), undefined);
  }

  has(file: NamedText): boolean {
    return this.#lines.has(lineOf(file));
  }

  /** Whether something is at `path` that is not known as a written text. That includes a file that cannot be read. */
  findsOther(name: string, path = name): boolean {
    if (lstatSync(path, { throwIfNoEntry: false }) === undefined) return false;
    return !presentTexts([name], () => path).some((file) => this.has(file));
  }

  with(files: readonly NamedText[]): WrittenFiles {
    return new WrittenFiles([...this.#lines, ...files.map(lineOf)]);
  }

  get text(): string {
    return [...this.#lines].map((line) => `${line}\n`).join('');
  }
}

/** The files of this list that can be read, with their present text. */
export function presentTexts(names: readonly string[], pathOf = (name: string) => name): readonly NamedText[] {
  return names.flatMap((name) => tryOr(() => [{ name, text: readFileSync(pathOf(name), 'utf8') }], []));
}
