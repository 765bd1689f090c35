/** The setting `router.apply`, which makes `quorate router` an agent. It has no flag and no variable. */
import { resolve } from 'node:path';
import * as z from 'zod';
import { entityIdSchema } from '../../../../messaging/schemas/model.js';
import type { ApplyRules } from '../../../agent/rule.js';
import { didYouMean } from '../../../presentation/suggest.js';
import { setting } from '../../config/common.js';
import { durationMs, path, text } from '../../config/setting.js';

const hourMs = 3_600_000;

const command = text(
  z
    .string({ error: ({ input }) => (input === undefined ? 'is missing' : 'must be a command for the shell, as text') })
    .regex(/^[^\0]*[^\s\0][^\0]*$/, 'must be a command for the shell')
    .refine((line) => !line.includes('\b'), 'has a backspace, as YAML reads \\b in double quotes; use single quotes'),
);
const modeError = 'must be three octal digits, such as 0640';
const ownerError = 'must be USER, USER:GROUP or :GROUP';

const fields = {
  file: z
    .unknown()
    .refine((raw): boolean => raw !== undefined, 'is missing')
    .pipe(path)
    .refine((file) => !file.endsWith('/'), 'must name a file, not a folder')
    .transform((file) => resolve(file)),
  render: command.optional(),
  check: command.optional(),
  reload: command,
  health: command.optional(),
  mode: text(z.string({ error: modeError }).regex(/^(0o?)?[0-7]{3}$/, modeError))
    .transform((digits) => Number.parseInt(digits.slice(-3), 8))
    .optional(),
  owner: text(z.string({ error: ownerError }).regex(/^(?=.)(\w[\w.@-]*)?(:\w[\w.@-]*)?$/, ownerError)).optional(),
  timeout: durationMs(100, hourMs).default(15_000),
  healthDelay: durationMs(0, hourMs).default(1_000),
  healthInterval: durationMs(100, hourMs).optional(),
  probation: durationMs(0, 24 * hourMs).optional(),
  contactTimeout: durationMs(1_000, hourMs).optional(),
};

// Unknown keys are reported first, because a misspelt key also makes the intended one look missing.
const rule = z
  .record(z.string(), z.unknown(), {
    error: 'must be a map with the keys file and reload, below the name of a config type',
  })
  .superRefine((given, context) => {
    const known = Object.keys(fields);
    for (const key of Object.keys(given).filter((each) => !known.includes(each))) {
      const hint = didYouMean(key, known) ?? `The keys are ${known.join(', ')}.`;
      context.addIssue({ code: 'custom', path: [key], message: `is not a known key. ${hint}` });
    }
  })
  .pipe(z.object(fields));

const rules: z.ZodType<ApplyRules> = z
  .record(entityIdSchema, rule)
  .refine((all) => Object.keys(all).length > 0, 'must name at least one config type')
  .superRefine((all, context) => {
    const entries = Object.entries(all);
    for (const [type, { file }] of entries) {
      const [first] = entries.find(([, other]) => other.file === file) ?? [];
      if (first !== type)
        context.addIssue({ code: 'custom', path: [type, 'file'], message: `is also the file of ${first}` });
    }
  });

export const applySetting = setting({
  key: 'router.apply',
  group: 'Options',
  describe: 'The file and the commands for each config type, as described in docs/guides/agent.md',
  schema: rules.optional(),
});
