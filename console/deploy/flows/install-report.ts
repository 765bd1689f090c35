/** The output of an installation. */

import type { Finding } from '../../../messaging/wire/schemas/operations.js';
import { checkLines, findingLines } from '../../terminal/operation-lines.js';
import { done, type Output } from '../../terminal/output.js';
import { failedCheck } from '../../terminal/refusal.js';
import type { Change } from '../host/changes.js';
import { programFindings } from '../host/programs.js';
import { flushDisks } from '../host/system.js';

/**
 * Maximum number of changed paths to list one by one. A first installation changes many more, which are summarised in
 * one line.
 */
const pathsShownMax = 8;

/** Shows the checks and changes of an installation as they happen, or as one JSON document at the end. */
export class Report {
  readonly #out: Output;
  readonly #id: string;
  readonly #dryRun: boolean;
  readonly #verbose: boolean;
  readonly #findings: Finding[] = [];
  /** The titles of the changes that were made, by key. */
  readonly #changes = new Map<string, string>();

  constructor(out: Output, id: string, { dryRun, verbose }: { readonly dryRun: boolean; readonly verbose: boolean }) {
    this.#out = out;
    this.#id = id;
    this.#dryRun = dryRun;
    this.#verbose = verbose;
  }

  /** Adds the last findings, and shows all findings. @throws QuorateError `check-failed` */
  check(findings: readonly Finding[]): void {
    this.require(findings);
    this.#show(this.#findings);
  }

  #show(findings: readonly Finding[]): void {
    for (const line of checkLines(this.#out, findings, this.#verbose)) this.#out.note(line);
  }

  /**
   * Adds the findings of checks that must pass before the later checks can run.
   * @throws QuorateError `check-failed` if one of them has failed.
   */
  require(findings: readonly Finding[]): void {
    this.#findings.push(...findings);
    const failed = findings.find(({ outcome }) => outcome === 'fail');
    if (failed === undefined) return;
    this.#show(this.#findings.filter((each) => each !== failed));
    throw failedCheck(failed, this.#findings);
  }

  apply(changes: readonly Change[]): void {
    const out = this.#out;
    const due = changes.filter(({ key }) => !this.#changes.has(key));
    this.require(programFindings(due.flatMap(({ needs }) => needs ?? [])));
    const paths = due.filter(({ isOfPath }) => isOfPath === true);
    for (const change of due) {
      this.#changes.set(change.key, change.title);
      if (this.#dryRun) {
        if (!out.json) out.print(`  would ${change.title}`);
        continue;
      }
      change.apply();
      if (change.isOfPath !== true) flushDisks();
      if (paths.length <= pathsShownMax || !paths.includes(change)) out.note(`  ${done(out, change.title)}`);
      else if (change === paths.at(-1)) out.note(`  ${done(out, `write ${paths.length} files and folders`)}`);
    }
  }

  async end(verify: () => Promise<Finding>): Promise<void> {
    const out = this.#out;
    if (this.#changes.size === 0) out.note('Nothing needs to change.');
    if (!this.#dryRun) flushDisks();
    const seen = this.#dryRun ? [] : [await verify()];
    const findings = [...this.#findings, ...seen];
    out.result({ id: this.#id, dryRun: this.#dryRun, findings, changes: [...this.#changes.values()] }, () =>
      this.#dryRun ? 'Nothing was changed (--dry-run).' : findingLines(out, seen).join('\n').trimStart(),
    );
  }
}
