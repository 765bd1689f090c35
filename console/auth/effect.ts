/** The observed effect of a change of keys on the NATS servers. */
import { listed, plural } from '../../messaging/util/words.js';

export interface ServerEffect {
  /** The server's address; for a leaf node, its {@link leafLabel}. */
  readonly server: string;
  /**
   * - `applied`: a test showed that the server has the change.
   * - `outdated`: the server does not have the change.
   * - `untested`: the server reports that it has the change, but cannot be reached for a test.
   * - `away`: the server does not answer.
   */
  readonly state: 'applied' | 'outdated' | 'untested' | 'away';
  /** True for a leaf node that could not be tested because its certificate has expired. */
  readonly certificateExpired?: boolean;
}

export const leafLabel = (name: string): string => `leaf ${name}`;

/** Minimum number of failed tests before a server counts as `away`. */
export const awayAttemptsMin = 3;

export interface Reload {
  /** Whether the change was delivered to the servers. */
  readonly done: boolean;
  /** The result, or the steps left to do by hand. */
  readonly sentence: string;
}

export interface Applied {
  readonly reload: Reload;
  /**
   * - `confirmed`: every server was tested and has the change, except for untested servers that the operator accepted.
   * - `outdated`: the change was delivered, but a server has not applied it.
   * - `unknown`: not all servers could be tested.
   */
  readonly status: 'confirmed' | 'outdated' | 'unknown';
  readonly servers: readonly ServerEffect[];
  /** For an unconfirmed change: the servers that answered it with an error, if any did. */
  readonly storeErrors?: readonly { readonly server: string; readonly reason: string }[];
  /** For a revocation: the sign that the identity may have a further key. The status is then not `confirmed`. */
  readonly doubt?: string;
  /** For a revocation: what could not be checked. */
  readonly unchecked?: readonly string[];
}

/** The result of adding a key in operator mode, where the servers accept a signed key without any change to them. */
export const nothingToApply: Applied = {
  reload: { done: true, sentence: 'nothing changes on the NATS servers' },
  status: 'unknown',
  servers: [],
};

export function isConfirmed(applied: Applied): boolean {
  return applied.status === 'confirmed';
}

/** The result as commands print it with `--json`. */
export interface AppliedJson extends Omit<Applied, 'status'> {
  readonly seen: boolean | null;
}

const seenByStatus = { confirmed: true, outdated: false, unknown: null } as const;

export function appliedJson({ reload, status, ...rest }: Applied): AppliedJson {
  return { reload, seen: seenByStatus[status], ...rest };
}

export function serversIn({ servers }: Pick<Applied, 'servers'>, state: ServerEffect['state']): readonly string[] {
  return servers.filter((each) => each.state === state).map(({ server }) => server);
}

/**
 * Summarises the tests, as in `in effect on 2 of 3 servers; no answer from …`. Returns an empty string if no server was tested.
 */
export function testedSentence(applied: Pick<Applied, 'servers'>): string {
  const all = applied.servers.length;
  if (all === 0) return '';
  const good = serversIn(applied, 'applied').length;
  const outdated = serversIn(applied, 'outdated');
  const away = serversIn(applied, 'away');
  const untested = serversIn(applied, 'untested');
  return [
    good === all ? `tested on ${plural(all, 'server')}` : `in effect on ${good} of ${plural(all, 'server')}`,
    ...(outdated.length === 0 ? [] : [`not yet on ${listed(outdated)}`]),
    ...(untested.length === 0 ? [] : [`confirmed by ${listed(untested)}, but not tested there`]),
    ...(away.length === 0 ? [] : [`no answer from ${listed(away)}`]),
  ].join('; ');
}
