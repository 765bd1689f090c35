import { stagesMax } from '../../../../messaging/schemas/stages.js';
import { setting } from '../../config/common.js';
import type { SettingTable } from '../../config/setting.js';
import { integer, onOff } from '../../config/setting.js';

export const driveSettings = {
  untilStage: setting({
    flag: 'until-stage',
    placeholder: 'N',
    group: 'Options',
    describe: 'Pause the rollout once this stage has passed, until `quorate rollout resume`',
    schema: integer(1, stagesMax).optional(),
  }),
  detach: setting({
    flag: 'detach',
    group: 'Options',
    describe: 'Return at once, and let the leader finish the rollout',
    schema: onOff,
  }),
} as const satisfies SettingTable;
