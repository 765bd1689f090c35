import { switchSetting } from '../../config/common.js';
import type { Setting } from '../../config/setting.js';

export const verboseSetting = (describe = 'Also list the checks that passed'): Setting<boolean> =>
  switchSetting({ flag: 'verbose', describe });
