/** The alert rules that are shipped. */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { parse } from 'yaml';
import * as z from 'zod';

import { checkoutRoot } from '../../support/checkout.js';

export const rulesPath = path.join(checkoutRoot, 'deploy', 'prometheus', 'quorate.rules.yaml');

const rulesSchema = z.object({
  groups: z.array(
    z.object({
      name: z.string(),
      rules: z.array(
        z.object({
          alert: z.string(),
          expr: z.string(),
          for: z.string().optional(),
          labels: z.object({ severity: z.string() }),
          annotations: z.object({
            summary: z.string(),
            description: z.string(),
            remedy: z.string(),
            runbook_url: z.string(),
          }),
        }),
      ),
    }),
  ),
});

export type AlertRule = z.infer<typeof rulesSchema>['groups'][number]['rules'][number];

export function alertRules(): readonly AlertRule[] {
  return rulesSchema.parse(parse(readFileSync(rulesPath, 'utf8'))).groups.flatMap(({ rules }) => rules);
}
