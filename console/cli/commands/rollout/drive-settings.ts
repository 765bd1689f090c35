/** The flags that say how far a rollout goes, and whether its command waits for it. */
import * as z from 'zod';
import { stagesMax } from '../../../../messaging/schemas/stages.js';
import { setting, watchSetting } from '../../config/common.js';
import type { SettingTable } from '../../config/setting.js';

const notAStage = { error: `must be the number of a stage, from 1 to ${stagesMax}` };

export const driveSettings = {
  untilStage: setting({
    flag: 'until-stage',
    placeholder: 'N',
    group: 'Options',
    describe: 'Pause the rollout once this stage has passed, until `quorate rollout resume`',
    schema: z.coerce.number(notAStage).int(notAStage).min(1, notAStage).max(stagesMax, notAStage).optional(),
  }),
  detach: setting({
    flag: 'detach',
    group: 'Options',
    describe: 'Return at once, and let the leader finish the rollout',
    schema: watchSetting.schema,
  }),
} as const satisfies SettingTable;
