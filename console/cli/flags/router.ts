/** The settings that make a router an agent. */

import { rulesSchema } from '../../agent/rules/rule-schema.js';
import { fileSetting, setting } from '../config/common.js';

export const applySetting = setting({
  key: 'router.apply',
  describe: 'The files and the commands for each program, as described in docs/guides/agent.md',
  schema: rulesSchema.optional(),
});

export const signersSetting = fileSetting({
  key: 'router.ruleSigners',
  describe: "The keys that may sign delivered rules, in the format of OpenSSH's allowed signers",
});
