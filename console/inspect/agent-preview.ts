/** `quorate router --dry-run`: shows what the agent would write. */

import { promises, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { effectiveData } from '../../messaging/clients/router/config/effective-config.js';
import { readModelFile } from '../../messaging/clients/router/disk/model-file.js';
import { connectRouter, type RouterClient, type RouterOptions } from '../../messaging/clients/router/index.js';
import { routerLimits } from '../../messaging/clients/router/limits.js';
import type { ModelView } from '../../messaging/clients/router/model-view.js';
import { withScopeOfKey } from '../../messaging/clients/router/session/key-scope.js';
import { PackFile, packFileName } from '../../messaging/contents/pack-file.js';
import { verifiedBlocks } from '../../messaging/contents/read.js';
import { makeTemporaryFolder } from '../../messaging/files/work-folder.js';
import { type PollClock, pollUntil } from '../../messaging/util/poll.js';
import { QuorateError } from '../../messaging/wire/errors.js';
import { rulesType } from '../../messaging/wire/kinds/config.js';
import { formatPosition } from '../../messaging/wire/position.js';
import { leftBehind } from '../agent/delivered/left-behind.js';
import { readRulesRecord, ruleSetOf, type SiteRules } from '../agent/delivered/rules-record.js';
import { previewRule, type RulePreview } from '../agent/dry-run.js';
import { attributesWarning } from '../agent/files/attributes.js';
import { claimsOf } from '../agent/rules/rule.js';
import { signedRulesIn } from '../agent/rules/rules-config.js';
import { commandLineOf } from '../local/command-line.js';
import { clean } from '../presentation/text.js';
import { type CommandContext, usageError } from '../terminal/context.js';

type Model = Pick<ModelView, 'get' | 'position'>;

const connectMaxMs = 15_000;
const loadMaxMs = 600_000;
const saveMaxMs = 1_500;
const pidFileIn = (directory: string): string => join(directory, 'router.pid');

/** Lets a dry run find this process, so that it does not connect under the same id. */
export function recordPid(directory: string): Promise<void> {
  return promises.writeFile(pidFileIn(directory), `${process.pid}\n`).catch(() => undefined);
}

export async function dryRun(
  context: CommandContext,
  site: SiteRules,
  router: RouterOptions,
  timeoutMs: number | undefined,
): Promise<void> {
  if (site.signers === undefined && Object.keys(site.local).length === 0)
    throw usageError(
      '--dry-run needs the rules of an agent',
      'Give --config with a file that has `router.apply` or `router.ruleSigners`.',
    );
  const { out, env, signal } = context;
  const warning = attributesWarning();
  if (warning !== undefined) out.warn(warning);
  const folder = makeTemporaryFolder('quorate-dry-run-');
  const previews: RulePreview[] = [];
  try {
    const model = await readModel(context, router, folder, timeoutMs);
    const [fetched, saved] = [folder, router.dataDirectory].map((each) => new PackFile(join(each, packFileName)));
    const blocks = verifiedBlocks((hash) => fetched?.packed(hash) ?? saved?.packed(hash));
    const delivered = effectiveData(model, router.id, rulesType);
    const signed = delivered === null ? undefined : signedRulesIn(delivered, blocks);
    const { rules } = await ruleSetOf(site, signed, readRulesRecord(router.dataDirectory));
    for (const sentence of (await leftBehind(rules, router.dataDirectory)).sentences) out.warn(clean(sentence));
    for (const [name, rule] of Object.entries(rules)) {
      const recordFolder = join(router.dataDirectory, 'agent', name);
      const about = {
        name,
        folder,
        recordFolder,
        blocks,
        ...claimsOf(rules),
        routerId: router.id,
        env,
        signal,
        log: () => undefined,
      };
      previews.push(await previewRule(rule, effectiveData(model, router.id, rule.types), about));
    }
    out.result({ position: model.position, rules: previews }, () =>
      [...previews.flatMap(linesOf), `Nothing was changed; the model is at ${formatPosition(model.position)}.`].map(
        clean,
      ),
    );
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
  const failed = previews.find(({ error }) => error !== null);
  if (failed !== undefined)
    throw new QuorateError('check-failed', clean(`${failed.rule}: ${failed.error}`), {
      remedy: 'Correct the template or the config.',
    });
  if (!previews.some(({ hasConfig }) => hasConfig))
    throw new QuorateError('not-found', `the router ${router.id} has no config for any rule, so nothing was checked`, {
      remedy: 'Enable the router, and list a config of such a type in its `configs`.',
    });
}

function linesOf({ rule, hasConfig, files, others = [] }: RulePreview): readonly string[] {
  if (!hasConfig) return [`${rule}: the router has no such config`];
  const changes = files.flatMap(({ path, change, diff }) =>
    change === 'none'
      ? `${rule}: ${path} is unchanged`
      : [`${rule}: ${path} would be ${change}`, ...(diff ? diff.split('\n') : [])],
  );
  return [...changes, ...others.map((path) => `${rule}: ${path} is not the agent's, and stays`)];
}

/** Without `timeoutMs`, it gives up early unless the model is being loaded, which takes minutes on a slow link. */
export async function awaitModel(
  client: Pick<RouterClient, 'phase'>,
  { timeoutMs, signal, clock }: { timeoutMs: number | undefined; signal: AbortSignal; clock: PollClock },
): Promise<void> {
  const seen = new Set<string>();
  let progressAtMs = 0;
  const hasEnded = (): boolean => {
    const { phase } = client;
    if (phase === 'syncing' || !seen.has(phase)) progressAtMs = clock.monotonicMs();
    seen.add(phase);
    const isStuck = clock.monotonicMs() - progressAtMs >= (timeoutMs ?? connectMaxMs);
    return signal.aborted || isStuck || phase === 'live' || phase === 'refused';
  };
  await pollUntil(hasEnded, { timeoutMs: timeoutMs ?? loadMaxMs, everyMs: 50, clock });
}

/** A running router keeps its saved model current. Otherwise the controllers are asked first. */
async function readModel(
  { out, signal }: CommandContext,
  router: RouterOptions,
  folder: string,
  timeoutMs: number | undefined,
): Promise<Model> {
  const { cluster, id, scope = 'whole', dataDirectory: directory } = withScopeOfKey(router);
  const pid = Number(await promises.readFile(pidFileIn(directory), 'utf8').catch(() => undefined));
  const isRunning = pid > 0 && pid !== process.pid && commandLineOf(pid).includes('router');
  // The router may not have saved the latest change yet, and it cannot be asked.
  if (isRunning) await sleep(routerLimits.saveDelayMs + saveMaxMs, undefined, { signal });
  else {
    const client = await connectRouter({ ...router, dataDirectory: folder, saveModel: false });
    const clock: PollClock = {
      monotonicMs: () => performance.now(),
      after: (delayMs, call) => setTimeout(call, delayMs),
    };
    await out.during('Loading the model', awaitModel(client, { timeoutMs, signal, clock }));
    const isLive = client.phase === 'live';
    await client.close();
    if (isLive) return client.model;
  }
  const saved = await readModelFile({
    cluster,
    router: id,
    scope,
    directory,
    list: null,
    ageMaxMs: Infinity,
    now: Date.now(),
  });
  if (saved.found !== 'model')
    throw new QuorateError('no-responders', `the router ${id} has neither received nor saved a model`, {
      remedy:
        'Check its state with `quorate routers`, and its connection with `quorate check nats --role router`. On a slow link, give a longer --timeout.',
    });
  if (!isRunning) out.warn('no controller has sent the model, so the saved one is used');
  const { position, entities } = saved.copy;
  return { position, get: (kind, wanted) => entities.find((each) => each.kind === kind && each.id === wanted) };
}
