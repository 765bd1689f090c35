/** Checks a change that is written without stages: the rollout policy may refuse it, and it may stop routers. */
import type { ApiClient } from '../../../../messaging/api-client.js';
import { QuorateError } from '../../../../messaging/errors.js';
import { configIdsOf } from '../../../../messaging/kinds/config.js';
import { nameKey } from '../../../../messaging/model/entity-key.js';
import { namesText } from '../../../../messaging/rollout/reports.js';
import { limitedRouters } from '../../../../messaging/rollout-policy/allowance.js';
import {
  type ModelChange,
  repeatedChange,
  repetitionRefusal,
} from '../../../../messaging/rollout-policy/failed-changes.js';
import { afterWrites, type PendingWrite } from '../../../../messaging/rollout-policy/pending-writes.js';
import type { Entity } from '../../../../messaging/schemas/model.js';
import type { CurrentPolicy } from '../../../../messaging/schemas/rollout-policy.js';
import type { NodeStatus } from '../../../../messaging/schemas/status.js';
import { shellOption, shellWord } from '../../../../messaging/util/shell-word.js';
import type { Draft } from '../../../model-files/cluster/entity-rules.js';
import { allOfKind, settledRouters } from '../../../model-files/cluster/read-routers.js';
import { type Impact, impactOf, mayServeByHand, readPolicy } from '../../../rollout/policy.js';
import { nounOf, stopRemedy } from '../../../rollout/refusal-text.js';
import { fleetOf } from '../../../rollout/split-stages.js';
import { understoodSetting } from '../../config/common.js';
import type { CommandContext } from '../command.js';

export const overrideSetting = understoodSetting(
  'CLUSTER',
  'In an emergency, override the rollout policy of this cluster, and abort a rollout that is in the way; the history records that',
);

interface Given {
  readonly cluster: string;
  readonly overridePolicy?: string | undefined;
  readonly retry?: boolean;
}

export class PolicyCheck {
  /** Null if there is none, or if the command overrides it. */
  readonly policy: CurrentPolicy | null;
  readonly #context: CommandContext;
  readonly #client: ApiClient;
  readonly #given: Given;

  private constructor(context: CommandContext, client: ApiClient, given: Given, policy: CurrentPolicy | null) {
    this.#context = context;
    this.#client = client;
    this.#given = given;
    this.policy = policy;
  }

  /** @param about the leader's status, or else the entities that the command writes */
  static async read(
    context: CommandContext,
    client: ApiClient,
    given: Given,
    about: NodeStatus | readonly { readonly kind: string }[],
  ): Promise<PolicyCheck> {
    if (given.overridePolicy !== undefined || !('gates' in about || about.some(isLimitedKind)))
      return new PolicyCheck(context, client, given, null);
    const leader = 'gates' in about ? about : await client.request('status.get', {}, { node: 'leader' });
    return new PolicyCheck(context, client, given, await readPolicy(client, leader));
  }

  /**
   * Warns if the change stops several online routers, and returns them.
   * @throws QuorateError `policy-violation`
   */
  async ofChange({ before, after }: ModelChange): Promise<readonly string[]> {
    const [{ policy }, { retry }] = [this, this.#given];
    const last = policy?.retry === 'manual' ? (await this.#client.request('rollout.get', {})).rollout : null;
    const repetition = repetitionRefusal(repeatedChange(last?.failures ?? [], { before, after }), { policy, retry });
    if (repetition !== null) throw repetition;
    if (limitedRouters(before, after).length < (policy === null ? 2 : 1)) return [];
    const routers = await settledRouters(this.#client);
    const impact = impactOf({ before, after, policy, routers });
    const { refusal, stopped, changed } = impact;
    const note = [...stopped, ...changed].every(fleetOf(routers).isOnline)
      ? ''
      : ' An offline router may still serve, so it counts for a day.';
    if (refusal !== null && policy !== null)
      throw new QuorateError('policy-violation', refusal.message, {
        remedy: `Nothing was changed.${note} ${this.#wayOut(impact, policy, after)}\nIn an emergency, add \`${shellOption('i-understand', this.#given.cluster)}\`, which writes the whole change at once.`,
        details: { ...refusal.details, stopped: stopped.length },
      });
    if (stopped.length < 2) return [];
    const { out } = this.#context;
    const what = `this STOPS ${stopped.length} ${nounOf(stopped, routers)}s (${namesText(stopped, stopped.length)})`;
    out.warn(`${out.style('bad', what, out.io.stderr)}: they are disabled, deleted or left without a config`);
    return stopped;
  }

  /** Like {@link ofChange}, for a command that has not read the model. The `id` of an update may be a name. */
  async ofWrites(all: readonly PendingWrite[]): Promise<readonly string[]> {
    const writes = all.filter(isLimitedKind);
    const risky = writes.filter(({ type, patch }) => type === 'deleted' || patch.spec !== undefined);
    if (this.policy === null ? risky.filter(({ kind }) => kind === 'router').length < 2 : risky.length === 0) return [];
    const routers = await allOfKind(this.#client, 'router');
    // A leader of 0.2.0 does not know the kind `config`.
    const hasConfigs = this.policy !== null || routers.some((router) => configIdsOf(router).length > 0);
    const before = [...routers, ...(hasConfigs ? await allOfKind(this.#client, 'config') : [])];
    const ids = new Map(before.map((entity) => [nameKey(entity), entity.id]));
    const resolved = writes.map((write) =>
      write.type === 'updated'
        ? { ...write, id: ids.get(nameKey({ kind: write.kind, name: write.id })) ?? write.id }
        : write,
    );
    return this.ofChange({ before, after: afterWrites(before, resolved) });
  }

  #wayOut({ refusal, stopped, changed, isStageable }: Impact, policy: CurrentPolicy, after: readonly Entity[]): string {
    const { stages, allowance } = policy;
    if (refusal?.details?.['allowedInMs'] !== undefined) return 'Repeat the command after that time.';
    if (stopped.length + changed.length <= allowance.limit)
      return 'Wait for the rollout, or abort it: see `quorate rollout status`.';
    if (isStageable) return `Do it in stages: ${commandWithStages(this.#context.args ?? [], stages)}`;
    return `${namesText(stopped, stopped.length)} would be disabled, deleted or left without a config, which no stage can test. ${stopRemedy(stopped, { after, policy })}`;
  }
}

/** A new entity can disable a router, or give it its first config. Returns what `ofWrites` returns. */
export async function checkCreations(
  context: CommandContext,
  client: ApiClient,
  given: Given,
  drafts: Iterable<Draft>,
): Promise<readonly string[]> {
  const writes = [...drafts]
    .filter((draft) => draft.kind === 'router' && (draft.spec['disabled'] === true || configIdsOf(draft).length > 0))
    .map(
      ({ kind, name, id = name, tags, spec }): PendingWrite => ({ type: 'created', kind, id, patch: { tags, spec } }),
    );
  const check = await PolicyCheck.read(context, client, given, writes);
  const { stops = [], configures = [] } = Object.groupBy(writes, ({ patch }) =>
    patch.spec?.['disabled'] === true ? 'stops' : 'configures',
  );
  const limit = check.policy?.allowance.limit ?? Infinity;
  if (configures.length > limit) {
    const created = new Set(configures.map(({ id }) => id));
    for (const { id } of await allOfKind(client, 'router')) created.delete(id);
    const ids = (await settledRouters(client)).flatMap((view) =>
      created.has(view.id) && mayServeByHand(view) ? view.id : [],
    );
    if (ids.length > limit)
      throw new QuorateError(
        'policy-violation',
        `this would give ${ids.length} running routers (${namesText(ids, ids.length)}) their first config at once; the rollout policy allows ${limit}`,
        {
          remedy: `Nothing was changed. Use \`quorate apply -f FILE\`, which has stages, or add \`${shellOption('i-understand', given.cluster)}\`.`,
        },
      );
  }
  return check.ofWrites(stops);
}

const isLimitedKind = ({ kind }: { readonly kind: string }): boolean => kind === 'config' || kind === 'router';

/** The same command line with other stages, and without the credentials that a URL may contain. */
function commandWithStages(args: readonly string[], stages: string): string {
  const kept = args.filter((word, at) => !/^--stages(=|$)/.test(word) && args[at - 1] !== '--stages');
  const words = kept.map((word) => shellWord(word.replaceAll(/:\/\/[^/@\s]*@/g, '://CREDENTIALS@')));
  const end = kept.includes('--') ? kept.indexOf('--') : kept.length;
  return ['quorate', ...words.toSpliced(end, 0, shellOption('stages', stages))].join(' ');
}
