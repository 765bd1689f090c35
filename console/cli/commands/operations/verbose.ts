import { setting } from '../../config/common.js';
import { onOff, type Setting } from '../../config/setting.js';

export const verboseSetting = (describe = 'Also list the checks that passed'): Setting<boolean> =>
  setting({ flag: 'verbose', group: 'Options', describe, schema: onOff });
