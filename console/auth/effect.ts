/** What the NATS servers were seen to do after a change of keys. */
import { listed, plural } from '../../messaging/text/words.js';

export interface ServerEffect {
  /** Its address; for a leaf node, its {@link leafLabel}. */
  readonly server: string;
  /**
   * `applied`: a test showed the change. `outdated`: the change is missing. `untested`: the server says that it has the change, but
   * cannot be reached for a test. `away`: it does not answer.
   */
  readonly state: 'applied' | 'outdated' | 'untested' | 'away';
}

export const leafLabel = (name: string): string => `leaf ${name}`;

/** A test of a server fails at least this often before the server counts as away. */
export const awayAttemptsMin = 3;

export interface Reload {
  /** Whether the change was handed to the servers. */
  readonly done: boolean;
  /** The result, or the steps left to do by hand. */
  readonly sentence: string;
}

export interface Applied {
  readonly reload: Reload;
  /**
   * True: every server was tested and has the change, apart from untested ones that the operator accepts. False: one was handed it
   * in vain. Null: not all could be tested.
   */
  readonly seen: boolean | null;
  readonly servers: readonly ServerEffect[];
}

export function serversIn({ servers }: Pick<Applied, 'servers'>, state: ServerEffect['state']): readonly string[] {
  return servers.filter((each) => each.state === state).map(({ server }) => server);
}

/** `tested on 2 of 3 servers; away: …`; empty if no server was tested. */
export function testedSentence(applied: Pick<Applied, 'servers'>): string {
  const all = applied.servers.length;
  if (all === 0) return '';
  const good = serversIn(applied, 'applied').length;
  const [outdated, away] = [serversIn(applied, 'outdated'), serversIn(applied, 'away')];
  const untested = serversIn(applied, 'untested');
  return [
    good === all ? `tested on ${plural(all, 'server')}` : `in effect on ${good} of ${plural(all, 'server')}`,
    ...(outdated.length === 0 ? [] : [`not yet on ${listed(outdated)}`]),
    ...(untested.length === 0 ? [] : [`confirmed by ${listed(untested)}, but not tested there`]),
    ...(away.length === 0 ? [] : [`away: ${listed(away)}`]),
  ].join('; ');
}
