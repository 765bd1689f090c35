/**
 * The results of one command as JSON or YAML, with its warnings. Each warning appears once, in the field `warnings` of
 * the next object that is printed. A single document is held back until the command ends, so that it also gets the
 * warnings that follow it.
 */
import { isJsonMap } from '../../messaging/wire/kinds/document.js';

export class JsonResults {
  readonly #warnings = new Set<string>();
  #held: (() => void) | undefined;

  warn(text: string): void {
    this.#warnings.add(text);
  }

  /** Releases the document before this one. */
  hold(value: unknown, write: (value: unknown) => void): void {
    this.release();
    this.#held = () => write(this.withWarnings(value));
  }

  release(): void {
    const held = this.#held;
    this.#held = undefined;
    held?.();
  }

  get hasWarnings(): boolean {
    return this.#warnings.size > 0;
  }

  /** Moves the warnings into the value, after any that it has. Only an object can take them. */
  withWarnings(value: unknown): unknown {
    if (!this.hasWarnings || !isJsonMap(value)) return value;
    const own: readonly unknown[] = Array.isArray(value['warnings']) ? value['warnings'] : [];
    const warnings = [...new Set([...own, ...this.#warnings])];
    this.#warnings.clear();
    return { ...value, warnings };
  }
}
