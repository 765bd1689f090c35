import { stagesMax } from '../../../../messaging/wire/schemas/stages.js';
import { setting, switchSetting } from '../../config/common.js';
import { integer, type SettingTable } from '../../config/setting.js';

export const driveSettings = {
  untilStage: setting({
    flag: 'until-stage',
    placeholder: 'N',
    describe: 'Pause the rollout once this stage has passed, until `quorate rollout resume`',
    schema: integer(1, stagesMax).optional(),
  }),
  detach: switchSetting({
    flag: 'detach',
    describe: 'Return at once, and let the leader finish the rollout',
  }),
} as const satisfies SettingTable;
