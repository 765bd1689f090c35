/** Hands the terminal to an editor, or to the operator's shell when the console is stopped, and takes it back. */

export type Suspend = (work: () => Promise<void>) => Promise<void>;

export interface JobControl {
  readonly suspend: Suspend;
  /** Stops the console until the shell continues it. In raw mode, the terminal does not do this for Ctrl-Z. */
  readonly stopJob: () => void;
  readonly close: () => void;
}

/**
 * @param release restores the terminal while its argument runs
 * @param retake sets up the terminal again after a SIGSTOP, which gives no chance to release it
 */
export function controlJob(release: Suspend, retake: () => void): JobControl {
  let isReleased = false;
  let isClosed = false;
  let wasContinued = false;

  const suspend: Suspend = async (work) => {
    isReleased = true;
    try {
      await release(() => {
        // Without a listener, the signal stops this process. That is also right for Ctrl-Z in an editor.
        process.off('SIGTSTP', stopJob);
        return work().finally(() => isClosed || process.on('SIGTSTP', stopJob));
      });
    } finally {
      isReleased = false;
    }
  };

  function stopJob(): void {
    if (isReleased) return;
    wasContinued = false;
    void suspend(async () => {
      // If the shell had already taken the terminal, releasing it has stopped this process, and `fg` has continued it.
      if (wasContinued) return;
      // Signal the process group, as the terminal would, because the shell may be waiting for a parent such as npm.
      process.kill(0, 'SIGTSTP');
    });
  }

  function continued(): void {
    wasContinued = true;
    if (!isReleased) retake();
  }

  process.on('SIGTSTP', stopJob).on('SIGCONT', continued);
  return {
    suspend,
    stopJob,
    close: () => {
      isClosed = true;
      process.off('SIGTSTP', stopJob).off('SIGCONT', continued);
    },
  };
}
