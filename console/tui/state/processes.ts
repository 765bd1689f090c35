/**
 * Processes that the console may kill and start. A console cannot do that by itself: the program that opens it can hand
 * it the processes that it runs.
 */
export interface ManagedProcess {
  readonly id: string;
  readonly kind: 'controller' | 'router';
  readonly isRunning: boolean;
  readonly logFile: string;
}

/** `reset` makes the data directory of a controller blank, and starts the controller again. */
export type ProcessAction = 'kill' | 'start' | 'reset';

export interface ProcessRequest {
  readonly action: ProcessAction;
  readonly id: string;
}

export interface ProcessControl {
  /** Work that continues while the console is open. The console shows its failure. */
  readonly setup?: Promise<void>;
  /** Calls the listener at once, and whenever a process starts or ends. Returns a function that unsubscribes. */
  watch(listener: (processes: readonly ManagedProcess[]) => void): () => void;
  /** Resolves when the effect of the action has been observed. */
  run(request: ProcessRequest): Promise<void>;
}

export function findProcess(processes: readonly ManagedProcess[], id: string | null): ManagedProcess | undefined {
  return processes.find((each) => each.id === id);
}

export function stoppedIds(processes: readonly ManagedProcess[], kind: ManagedProcess['kind']): readonly string[] {
  return processes.filter((each) => each.kind === kind && !each.isRunning).map(({ id }) => id);
}
