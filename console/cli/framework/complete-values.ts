/**
 * Completes the names of contexts, and of objects in the running cluster. Errors are never shown. If no answer arrives
 * in time, there are no suggestions.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { ApiClient } from '../../../messaging/clients/api/client.js';
import { type MemberRow, membersOf } from '../../../messaging/rules/health/judge/members.js';
import type { OperationView } from '../../../messaging/wire/schemas/operations.js';
import { routersWithPrefix } from '../../client/read-routers.js';
import { factsOf } from '../../session/cluster-view.js';
import { contextsPath, readContexts } from '../../session/contexts.js';
import { withSession } from '../../session/session.js';
import { type Io, Output } from '../../terminal/output.js';
import { clientSettings, textFlag } from '../config/common.js';
import { resolveSettings, type Sources } from '../config/resolve.js';
import { type Completion, filesMark, listed, type Question } from '../description/completion.js';

/** Longest wait after the user pressed the completion key. */
const askMaxMs = 1_500;
/** How long to collect statuses. Controllers answer within a round trip. */
const collectMs = 250;
/** Maximum number of suggestions. A longer list is of no use in a shell. */
const namesMax = 200;
/**
 * Matches names that any shell reads as one plain word, and that do not look like an option. Only such names are
 * suggested: anyone who may write to the model can choose names, and bash inserts a completion unquoted, so a name like
 * `$(reboot)` would be executed.
 */
const plainWord = /^(?!-)[\p{L}\p{M}\p{N}_.,:@%+=/-]+$/u;

const nodeSetting = textFlag('node', 'ID', 'The controller that has the file');

/**
 * Completes a value from the contexts or by querying the cluster. Never throws. `words` contains the arguments typed so
 * far, without flags and without the command's own words.
 */
export async function completeByAsking(
  { asked, typed }: Question,
  sources: Sources,
  words: readonly string[],
  io: Io,
): Promise<Completion> {
  try {
    if (asked === 'context') return listed(Object.keys(readContexts(contextsPath(sources.env)).byName), typed);
    const { node } = resolveSettings({ node: nodeSetting }, sources);
    if (asked === 'snapshot' && node === undefined) return { type: 'words', words: [filesMark] };
    // In a comma-separated list only the last item is completed.
    const before = typed.slice(0, typed.lastIndexOf(',') + 1);
    const item = typed.slice(before.length);
    const ask = (client: ApiClient) =>
      namesOf({ asked, client, cluster: given.cluster, node, kind: words[0], typed: item });
    const given = { ...resolveSettings(clientSettings, sources), timeoutMs: askMaxMs };
    const quiet = new Output({ ...io, stderr: { write: () => true } }, { json: false, quiet: true, noColor: true });
    const names = await Promise.race([
      withSession({ out: quiet }, given, ({ client }) => ask(client)),
      sleep(askMaxMs, [], { ref: false }),
    ]);
    const offered = names.filter((name) => name.startsWith(item) && plainWord.test(name)).slice(0, namesMax);
    return { type: 'words', words: offered.map((name) => `${before}${name}`) };
  } catch {
    return listed([], typed);
  }
}

interface Asking {
  readonly asked: Exclude<Question['asked'], 'context'>;
  readonly client: ApiClient;
  readonly cluster: string;
  readonly node: string | undefined;
  readonly kind: string | undefined;
  readonly typed: string;
}

async function namesOf({ asked, client, cluster, node, kind = '', typed }: Asking): Promise<readonly string[]> {
  switch (asked) {
    case 'controller':
    case 'blank':
    case 'member':
    case 'voter':
    case 'learner': {
      const rows = membersOf(factsOf(await client.collectStatus(collectMs), cluster));
      return rows.filter(isOne[asked]).map(({ id }) => id);
    }
    case 'operation':
    case 'running-operation':
    case 'failed-operation': {
      const { operations } = await client.request('operation.list', { limit: 100 });
      return operations.filter(mayBe[asked]).map(({ id }) => id);
    }
    case 'snapshot': {
      const { snapshots } = await client.request('snapshot.list', {}, { node: node ?? '' });
      return snapshots.map(({ name }) => name);
    }
    case 'router':
      return (await routersWithPrefix(client, typed, namesMax)).map(({ id }) => id);
    case 'entity': {
      const filter = typed === '' ? {} : { filter: typed };
      const { entities } = await client.request('model.list', { kind, stale: true, limit: namesMax, ...filter });
      return entities.flatMap(({ id, name }) => (name === id ? [id] : [name, id]));
    }
  }
}

const isOne = {
  controller: () => true,
  blank: ({ record, silent }: MemberRow) => record?.status.state === 'blank' && !silent,
  member: ({ membership }: MemberRow) => membership !== 'none',
  voter: ({ membership }: MemberRow) => membership === 'voter',
  learner: ({ membership }: MemberRow) => membership === 'learner',
} as const;

const mayBe = {
  operation: () => true,
  'running-operation': ({ finishedAt }: OperationView) => finishedAt === null,
  'failed-operation': ({ state }: OperationView) => state === 'failed',
} as const;
