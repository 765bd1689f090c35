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

  /** Holds a document back, after writing any document that was held before. */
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

  /** Appends the pending warnings to the `warnings` of the value. If the value is not an object, they stay pending. */
  withWarnings(value: unknown): unknown {
    if (!this.hasWarnings || !isJsonMap(value)) return value;
    const own: readonly unknown[] = Array.isArray(value['warnings']) ? value['warnings'] : [];
    const warnings = [...new Set([...own, ...this.#warnings])];
    this.#warnings.clear();
    return { ...value, warnings };
  }
}
