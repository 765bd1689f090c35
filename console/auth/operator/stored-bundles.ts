import { existsSync } from 'node:fs';
import * as z from 'zod';
import { readTextFile } from '../../../messaging/files/text-file.js';
import { parseOrUndefined } from '../../../messaging/util/try-or.js';
import { toQuorateError } from '../../../messaging/wire/errors.js';
import type { Access } from '../access.js';
import { inOperatorMode } from '../folder/deployment.js';
import { bundleFileOf, readPlan } from '../folder/plan-file.js';
import { forNewServer } from './server-files.js';

const bundleSchema = z.looseObject({ account: z.string(), natsState: z.tuple([z.looseObject({ text: z.string() })]) });

/**
 * Gives the bundles in the folder its present revocations, because a new NATS server starts with those of its bundle.
 * A failure is only a warning, so that it never stops a revocation.
 */
export function refreshBundles({ store, warn }: Access): void {
  try {
    const plan = readPlan(store);
    if (plan?.platform !== 'systemd') return;
    const { account, accountJwt: text } = forNewServer(store, inOperatorMode(store.read(), 'a bundle')).trust;
    for (const file of plan.hosts.map(({ id }) => bundleFileOf(store, id)).filter(existsSync)) {
      const bundle = bundleSchema.safeParse(parseOrUndefined(readTextFile(file))).data;
      if (bundle?.account !== account || bundle.natsState[0].text === text) continue;
      store.write(file, `${JSON.stringify({ ...bundle, natsState: [{ ...bundle.natsState[0], text }] }, null, 2)}\n`);
    }
  } catch (error) {
    warn?.(`the bundles in this folder may lack revocations: ${toQuorateError(error).message}`);
  }
}
