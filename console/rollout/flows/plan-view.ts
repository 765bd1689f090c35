/** Shows the plan of `quorate apply` and `quorate diff`, as lines and as JSON. */

import { isTextChange } from '../../../messaging/rules/model/line-diff.js';
import { ModelGraph } from '../../../messaging/wire/model/graph.js';
import type { Entity } from '../../../messaging/wire/schemas/model.js';
import type { ApplyPlan, Step } from '../../model-files/apply/apply-plan.js';
import { cutToDifference, type FieldChange, inDetail, shownChanges } from '../../presentation/field-changes.js';
import { formatCount, plural } from '../../presentation/format.js';
import { shownValue, valueText } from '../../presentation/past-changes.js';
import { clean } from '../../presentation/text.js';
import { diffLines } from '../../terminal/diff-lines.js';
import type { Output } from '../../terminal/output.js';

const marks = { created: ['+', 'good'], updated: ['~', 'warn'], deleted: ['-', 'bad'] } as const;

/** Number of lines that are shown of each text of a new entity. */
const newLinesMax = 10;

export class PlanView {
  readonly plan: ApplyPlan;
  readonly #before: ModelGraph;
  readonly #after: ModelGraph;

  constructor(plan: ApplyPlan, held: readonly Entity[]) {
    this.plan = plan;
    this.#before = new ModelGraph(held);
    this.#after = new ModelGraph(plan.after);
  }

  /** Formats the steps of the plan. Steps beyond the first `stepsMax` are only counted. */
  lines(out: Output, stepsMax = Number.POSITIVE_INFINITY): readonly string[] {
    const { steps } = this.plan;
    const hidden = steps.length - stepsMax;
    const more = hidden > 0 ? [`  … and ${formatCount(hidden)} more; --dry-run lists all before they are written`] : [];
    return [...steps.slice(0, stepsMax).flatMap((step) => this.#stepLines(out, step)), ...more];
  }

  /**
   * Returns a summary such as `2 created, 1 updated, 40 unchanged`. `words` supplies the verbs, which differ for a plan
   * that is only shown.
   */
  counts(words: Readonly<Record<Step['type'], string>>): string {
    const byType = Map.groupBy(this.plan.steps, ({ type }) => type);
    const types = (['created', 'updated', 'deleted'] as const).filter((type) => byType.has(type));
    const counted = types.map((type) => `${formatCount(byType.get(type)?.length ?? 0)} ${words[type]}`);
    return [...counted, `${formatCount(this.plan.unchanged)} unchanged`].join(', ');
  }

  json(): Record<string, unknown> {
    const { steps, unchanged, notes } = this.plan;
    const changes = steps.map((step) => {
      const { kind, id, name } = step.entity;
      return { type: step.type, kind, id, name, fields: inDetail(step.fields), concerns: this.#concerns(step) };
    });
    return { changes, unchanged, notes };
  }

  /** Number of routers that hold the entity before the step or after it. */
  #concerns({ type, entity, before }: Step): number {
    const had = before === null ? new Set<string>() : this.#before.audienceOf(before);
    return type === 'deleted' ? had.size : new Set([...had, ...this.#after.audienceOf(entity)]).size;
  }

  #stepLines(out: Output, step: Step): readonly string[] {
    const [mark, style] = marks[step.type];
    const changes = shownChanges(step.fields);
    const fields = changes.filter((each) => !isTextChange(each)).map((each) => clean(fieldText(each, step.type)));
    const isInLine = step.type === 'updated' && changes.length === 1 && fields.length === 1;
    const head = `${step.kind} ${clean((step.before ?? step.entity).name)}${isInLine ? `: ${fields[0]}` : ''}`;
    const routers = step.kind === 'router' ? 0 : this.#concerns(step);
    const concerns = routers === 0 ? '' : `      ${out.style('dim', `(concerns ${plural(routers, 'router')})`)}`;
    return [
      `  ${out.style(style, mark)} ${head}${concerns}`,
      ...(isInLine ? [] : fields.map((text) => `      ${text}`)),
      ...diffLines(out, changes, '      ', step.type === 'updated' ? undefined : newLinesMax),
    ];
  }
}

function fieldText({ field, before, after }: FieldChange, type: Step['type']): string {
  // Show values as JSON if they would otherwise look the same, like the number 80 and the string "80".
  const isAmbiguous = valueText(before) === valueText(after);
  const shown = (value: unknown): string => {
    if (value === undefined) return '(none)';
    return isAmbiguous || value === '' ? JSON.stringify(value) : shownValue(value);
  };
  const name = field.replace(/^spec\./, '');
  const [was, is] = cutToDifference(shown(before), shown(after));
  return type === 'created' ? `${name} ${is}` : `${name} ${was} -> ${is}`;
}
