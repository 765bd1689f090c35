/** Decides which blank controllers begin an empty cluster when an operator asks for one. */

import { dirname } from 'node:path';
import { warn } from '../../messaging/rules/operations/finding.js';
import { tryOr } from '../../messaging/util/try-or.js';
import { QuorateError } from '../../messaging/wire/errors.js';
import type { Finding } from '../../messaging/wire/schemas/operations.js';
import type { NodeStatus } from '../../messaging/wire/schemas/status.js';
import { folderFlags } from '../auth/folder/folder-flags.js';
import { readPlan, stayingHosts } from '../auth/folder/plan-file.js';
import { AuthStore } from '../auth/folder/store.js';
import { listed } from '../presentation/format.js';

type Blank = Pick<NodeStatus, 'node' | 'bootstrapExpect'>;

/** The hosts that replace those of a lost cluster. `first` runs without --bootstrap-expect, so that they wait. */
export interface Replanned {
  readonly founders: readonly string[];
  readonly first: string;
  /** The flag that names their key folder in a command. */
  readonly dirFlag: string;
}

/** Reads the plan of the key folder that holds this authority. Undefined unless its hosts replace lost ones. */
export function replannedHosts(authorityFile: string | undefined): Replanned | undefined {
  if (authorityFile === undefined) return undefined;
  const store = new AuthStore(dirname(dirname(authorityFile)));
  const plan = tryOr(() => readPlan(store), null);
  if (plan?.platform !== 'systemd' || plan.restoreOn === undefined) return undefined;
  const founders = stayingHosts(plan).flatMap(({ id, founder }) => (founder ? [id] : []));
  return founders.length === plan.founders
    ? { founders, first: plan.restoreOn, dirFlag: folderFlags(store).dir }
    : undefined;
}

/**
 * Returns the controllers to ask. If `first` is set, that controller must be told who its fellow founders are.
 * @throws QuorateError `check-failed` unless a complete set of founders answers
 */
export function chooseFounders<Status extends Blank>(
  blanks: readonly Status[],
  replanned: Replanned | undefined,
): { readonly founders: readonly Status[]; readonly first?: string } {
  const waiting = blanks.filter(({ bootstrapExpect }) => bootstrapExpect !== null);
  const groups = Map.groupBy(waiting, ({ bootstrapExpect }) => bootstrapExpect ?? 0);
  if ([...groups].some(([expected, { length }]) => length >= expected)) return { founders: waiting };

  const refusal = (remedy: string) =>
    new QuorateError('check-failed', 'too few blank controllers with --bootstrap-expect are reachable', { remedy });
  if (replanned === undefined)
    throw refusal(
      'Start N controllers with --bootstrap-expect N; `quorate status` lists the reachable ones. For hosts that replace lost ones, use the context that `quorate deploy plan` added.',
    );
  const silent = replanned.founders.filter((id) => !blanks.some(({ node }) => node === id));
  if (silent.length > 0) throw refusal(`All planned hosts must answer. Install or start ${listed(silent)}.`);
  const { first } = replanned;
  return { founders: blanks.filter(({ node }) => replanned.founders.includes(node)), first };
}

/** Members of the earlier cluster may run behind a NATS server that the blank controllers do not reach. */
export function unseenFindings(blanks: readonly Pick<NodeStatus, 'natsServers'>[]): readonly Finding[] {
  const reports = Map.groupBy(
    blanks.flatMap(({ natsServers = [] }) => natsServers),
    ({ address }) => address,
  );
  const unseen = [...reports].flatMap(([address, all]) => (all.some(({ state }) => state === 'up') ? [] : address));
  const sentence = `Could not check whether members of the earlier cluster run at ${listed(unseen)}: NATS there is down, or has no route.`;
  return unseen.length === 0
    ? []
    : [warn('servers-heard', sentence, 'Make sure that no such member runs. `quorate check nats` tests the servers.')];
}
