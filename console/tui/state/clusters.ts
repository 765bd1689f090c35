/** The other clusters that the console knows from contexts, and the origin of the one that it shows. */
import type { Aim } from '../../presentation/aimed-commands.js';
import type { ContextMark } from '../../presentation/context-mark.js';
import type { Level } from '../../presentation/tones.js';

export interface ContextView {
  readonly name: string;
  readonly cluster: string;
  readonly servers: readonly string[];
  readonly mark: ContextMark;
}

/** Result of a short connection to a cluster. */
export interface ClusterLook {
  readonly level: Level;
  readonly sentence: string;
  readonly leader: string | null;
  /** Whether the NATS servers accepted the connection. */
  readonly isReached: boolean;
}

/** Access to the other clusters. */
export interface Clusters {
  /** All contexts, by name. */
  readonly list: () => readonly ContextView[];
  /** Connects, asks each controller once, and closes. Never rejects. */
  readonly look: (name: string) => Promise<ClusterLook>;
}

export interface ContextRow extends ContextView {
  /** Null until the cluster has been checked. */
  readonly look: ClusterLook | null;
}

/** Source of the shown cluster's name, and the cluster's label and colour. */
export interface Origin {
  /** E.g. `context prod`, `./quorate.yaml`. */
  readonly from: string;
  readonly context: string | null;
  /** Makes a command in a shell act on this cluster. */
  readonly aim?: Aim | undefined;
  readonly mark: ContextMark;
}

/** The arguments and the environment of a `quorate` process. */
export interface Invocation {
  readonly args: readonly string[];
  readonly env: NodeJS.ProcessEnv;
}

/** The cluster that the console shows. */
export interface OwnCluster {
  /** Reads the servers from the context, as long as it has the name and the authority of this cluster. */
  readonly servers: () => readonly string[];
  /** Aims a typed command at this cluster. Rejects if the command would act on anything else. */
  readonly invocationOf: (line: string) => Promise<Invocation>;
}
