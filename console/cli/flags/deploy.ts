/** Flags that several commands of `quorate deploy` share. */

import * as z from 'zod';
import { setting, switchSetting } from '../config/common.js';
import { text, timeValue } from '../config/setting.js';

export const sshUserSchema = text(z.string().regex(/^\w[\w.-]*$/, 'is not the name of a user, such as root'));

export const hostTimeoutSetting = setting({
  flag: 'host-timeout',
  describe: 'With --ssh: how long each step on a host may take',
  ...timeValue({ min: 1_000, max: 3_600_000, byDefault: 300_000 }),
});

export const acceptDowntimeSetting = switchSetting({
  flag: 'accept-downtime',
  describe: 'Stop the services of this host even if the cluster then loses its quorum',
});
