/** Shows the plan of `quorate apply` and `quorate diff`, as lines and as JSON. */

import { hasReferences } from '../../../../messaging/contents/references.js';
import { isTextChange, lineDiff } from '../../../../messaging/rules/model/line-diff.js';
import { type Likeness, likenessOf, mostUnusual } from '../../../../messaging/rules/model/unusual-changes.js';
import { namesText } from '../../../../messaging/rules/rollout/reports.js';
import { withMasks } from '../../../../messaging/util/masks.js';
import { ModelGraph } from '../../../../messaging/wire/model/graph.js';
import type { Entity } from '../../../../messaging/wire/schemas/model.js';
import { withFileChanges, withoutRepeatedFolders } from '../../../contents/file-changes.js';
import { cutWithCount, lineLengthMax } from '../../../presentation/changed-places.js';
import { type FieldChange, inDetail, shownChanges } from '../../../presentation/field-changes.js';
import { formatCount, plural } from '../../../presentation/format.js';
import { shownSides, shownValue } from '../../../presentation/past-changes.js';
import { clean } from '../../../presentation/text.js';
import { diffLines } from '../../../terminal/diff-lines.js';
import type { Output } from '../../../terminal/output.js';
import type { ApplyPlan } from '../../reconcile/apply-plan.js';
import type { Step } from '../../reconcile/step.js';

const marks = { created: ['+', 'good'], updated: ['~', 'warn'], deleted: ['-', 'bad'] } as const;

/** Number of lines that are shown of each text of a new entity. */
const newLinesMax = 10;
const newFieldsMax = 30;
/** From this number on, entities with the same change are listed together. */
const groupSizeMin = 10;

export class PlanView {
  readonly plan: ApplyPlan;
  readonly #before: ModelGraph;
  readonly #after: ModelGraph;

  constructor(plan: ApplyPlan, held: readonly Entity[]) {
    this.plan = plan;
    this.#before = new ModelGraph(held);
    this.#after = new ModelGraph(plan.after);
  }

  /** Formats the steps of the plan. Entries beyond `stepsMax` are only counted, and the unusual ones are preferred. */
  lines(out: Output, stepsMax = Number.POSITIVE_INFINITY): readonly string[] {
    const { steps } = this.plan;
    const entries = entriesOf(steps);
    const shown = entries.length > stepsMax ? mostUnusual(entries, entries.map(likenessOfEntry), stepsMax) : entries;
    const hidden = steps.length - shown.flatMap((entry) => entry.steps).length;
    const more = hidden > 0 ? [`  … and ${formatCount(hidden)} more; --dry-run lists all before they are written`] : [];
    const firstOf = new Map<string, string>();
    return [...shown.flatMap((entry) => this.#entryLines(out, entry, firstOf)), ...more];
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
      return {
        type: step.type,
        kind,
        id,
        name,
        fields: inDetail(withMasks(step.fields.map((each) => withFileChanges(each, true)))),
        concerns: new Set(this.#concerned(step)).size,
      };
    });
    return { changes, unchanged, notes };
  }

  /** The routers that hold the entity before the step or after it. */
  #concerned({ type, entity, before }: Step): readonly string[] {
    return [
      ...(before === null ? [] : this.#before.audienceOf(before)),
      ...(type === 'deleted' ? [] : this.#after.audienceOf(entity)),
    ];
  }

  /** @param firstOf for each change of a folder, the first config under which it was shown */
  #entryLines(out: Output, { step, steps, changes: known }: Entry, firstOf: Map<string, string>): readonly string[] {
    const once = () => step.fields.map((each) => withoutRepeatedFolders(each, step.entity.name, firstOf));
    const changes = hasReferences(step.fields) ? shownChanges(once()) : (known ?? shownChanges(step.fields));
    const [mark, style] = marks[step.type];
    const values = changes.filter((each) => !isTextChange(each));
    const fields = values
      .slice(0, step.type === 'updated' ? undefined : newFieldsMax)
      .map((each) => clean(fieldText(each, step.type)));
    if (values.length > fields.length)
      fields.push(`… and ${plural(values.length - fields.length, 'more change')}; --json has all`);
    const isInLine = step.type === 'updated' && changes.length === 1 && fields.length === 1;
    const names = namesText(
      steps.map(({ before, entity }) => clean((before ?? entity).name)),
      steps.length,
    );
    const subject = steps.length === 1 ? `${step.kind} ${names}` : `${plural(steps.length, step.kind)} (${names})`;
    const head = `${subject}${isInLine ? `: ${fields[0]}` : ''}`;
    const routers = step.kind === 'router' ? 0 : new Set(steps.flatMap((each) => this.#concerned(each))).size;
    const concerns = routers === 0 ? '' : `      ${out.style('dim', `(concerns ${plural(routers, 'router')})`)}`;
    return [
      `  ${out.style(style, mark)} ${head}${concerns}`,
      ...(isInLine ? [] : fields.map((text) => `      ${text}`)),
      ...diffLines(out, changes, '      ', step.type === 'updated' ? undefined : newLinesMax),
    ];
  }
}

/** One step, or many updates with the same change. */
interface Entry {
  readonly step: Step;
  readonly steps: readonly Step[];
  /** Known in advance only for updates. */
  readonly changes?: readonly FieldChange[] | undefined;
}

function entriesOf(steps: readonly Step[]): readonly Entry[] {
  const keyed = steps.map((step) => {
    const changes = step.type === 'updated' ? shownChanges(step.fields) : undefined;
    const compared = changes?.map((each) => (isTextChange(each) ? [each.field, lineDiff(each).lines] : each));
    return { step, changes, key: compared === undefined ? step : JSON.stringify([step.kind, compared]) };
  });
  const groups = Map.groupBy(keyed, ({ key }) => key);
  return keyed.flatMap((each) => {
    const group = groups.get(each.key) ?? [];
    if (group.length < groupSizeMin) return { ...each, steps: [each.step] };
    return group[0] === each ? { ...each, steps: group.map(({ step }) => step) } : [];
  });
}

function likenessOfEntry({ step: { type, kind, fields } }: Entry): Likeness {
  return likenessOf(`${type} ${kind}`, type === 'updated' ? fields : []);
}

function fieldText(change: FieldChange, type: Step['type']): string {
  const name = change.field.replace(/^spec\./, '');
  if (type === 'created') return `${name} ${cutWithCount(shownValue(change.after) || '""', lineLengthMax)}`;
  const [was, is] = shownSides(change).map((side) => side || '(none)');
  return `${name} ${was} -> ${is}`;
}
