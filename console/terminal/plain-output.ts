/** Prints text on standard output. It is the part of `Output` that the help needs, and loads no format. */
import { styleText } from 'node:util';
import type { ConnectionOptions, NatsConnection } from '../../messaging/nats/connection.js';
import { harmlessLines } from '../presentation/text.js';

export interface Stream {
  write(text: string): unknown;
  readonly isTTY?: boolean;
  readonly columns?: number;
  readonly rows?: number;
}

export interface Io {
  readonly stdin: NodeJS.ReadStream;
  readonly stdout: Stream;
  readonly stderr: Stream;
  readonly env: NodeJS.ProcessEnv;
  /** Aborted, with the error as its reason, once stdout cannot be written. */
  readonly stdoutLost?: AbortSignal;
  /** Waits until everything that was written has left the process. */
  readonly flush?: () => Promise<void>;
  /** Opens the connection of a session, in place of the NATS client. */
  readonly connect?: (options: ConnectionOptions) => Promise<NatsConnection>;
}

export type Style = 'good' | 'warn' | 'bad' | 'dim' | 'bold' | 'accent';

const formats = { good: 'green', warn: 'yellow', bad: 'red', dim: 'dim', bold: 'bold', accent: 'cyan' } as const;

/** Line breaks, tabs, and the escape sequences of `formats`. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: the pattern is about escape sequences
const layoutAndStyles = /([\n\t]|\u001b\[(?:1|2|22|3[12369])m)/;

export class PlainOutput {
  readonly io: Io;
  protected readonly noColor: boolean;

  constructor(io: Io, noColor: boolean) {
    this.io = io;
    this.noColor = noColor;
  }

  /** Width of the terminal; null if stdout is not a terminal, so that nothing is cut. */
  get columns(): number | null {
    return this.io.stdout.isTTY === true ? (this.io.stdout.columns ?? 80) : null;
  }

  style(style: Style, text: string, stream: Stream = this.io.stdout): string {
    if (!this.#hasColors(stream)) return text;
    return styleText(formats[style], text, { validateStream: false });
  }

  #hasColors(stream: Stream): boolean {
    return !this.noColor && stream.isTTY === true && this.io.env['TERM'] !== 'dumb';
  }

  /**
   * Makes control characters harmless, except for layout and styles. The text may come from a file or from the network,
   * and must not be able to control the terminal.
   */
  asText(text: string, stream: Stream): string {
    return harmlessLines(text, this.#hasColors(stream) ? layoutAndStyles : undefined);
  }

  print(text: string): void {
    this.io.stdout.write(`${this.asText(text, this.io.stdout)}\n`);
  }
}
