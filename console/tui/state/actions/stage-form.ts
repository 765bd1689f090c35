/** The fields in which the operator changes the stages and the bake time of a rollout. */

import { parseStages } from '../../../../messaging/rules/rollout/stage-sizes.js';
import { toQuorateError } from '../../../../messaging/wire/errors.js';
import { bakeMsMax } from '../../../../messaging/wire/schemas/rollout-policy.js';
import { parseDuration, typedDuration } from '../../../formats/duration.js';
import { inputOf } from '../input/text-input.js';
import type { StageForm, StageSettings } from '../overlays.js';

export function formOf({ sizes, bakeMs }: StageSettings): StageForm {
  const stages = [...sizes.map(({ text }) => text), '100%'].join(',');
  return { stages: inputOf(stages), bake: inputOf(typedDuration(bakeMs)), focus: 'stages', problem: null };
}

/** Returns the settings, or the form with the focus on the field that is wrong. */
export function readForm(form: StageForm): StageSettings | StageForm {
  try {
    const sizes = parseStages(form.stages.text);
    if (sizes === null) return { ...form, focus: 'stages', problem: 'to save without stages, return to your edit' };
    const bakeMs = form.bake.text.trim() === '0' ? 0 : parseDuration(form.bake.text);
    if (bakeMs !== null && bakeMs <= bakeMsMax) return { sizes, bakeMs };
    return {
      ...form,
      focus: 'bake',
      problem: `the bake time needs a unit, and is at most ${typedDuration(bakeMsMax)}`,
    };
  } catch (error) {
    return { ...form, focus: 'stages', problem: toQuorateError(error).message };
  }
}
