/**
 * Simulates slow disks for real processes. A preloaded library delays `fsync` and `fdatasync` by a time that it reads
 * from a file.
 */
import { spawnSync } from 'node:child_process';
import { renameSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { temporaryDirectory } from './temporary-directory.js';

/**
 * The library's source. Each process reads its delay from a file named after its pid, so one environment works for a
 * whole cluster.
 */
const source = `#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>
static void delay(void) {
  char name[4096];
  int ms = 0;
  snprintf(name, sizeof name, "%s/%d", getenv("SLOW_DISKS"), getpid());
  FILE *file = fopen(name, "r");
  if (!file) return;
  if (fscanf(file, "%d", &ms) == 1) usleep(ms * 1000);
  fclose(file);
}
int fsync(int fd) { delay(); return ((int (*)(int))dlsym(RTLD_NEXT, "fsync"))(fd); }
int fdatasync(int fd) { delay(); return ((int (*)(int))dlsym(RTLD_NEXT, "fdatasync"))(fd); }
`;

export interface SlowDisks {
  /** Environment for the processes whose syncs may be delayed. */
  readonly env: Readonly<Record<string, string>>;
  set(pid: number | undefined, syncMs: number): void;
}

/** Builds the library. Returns undefined if that is not possible, since it needs Linux and a C compiler. */
export function slowDisks(): SlowDisks | undefined {
  if (process.platform !== 'linux') return undefined;
  const folder = temporaryDirectory('slow-disks');
  const library = path.join(folder, 'slow.so');
  const built = spawnSync('cc', ['-shared', '-fPIC', '-o', library, '-x', 'c', '-', '-ldl'], { input: source });
  if (built.status !== 0) return undefined;
  return {
    env: { LD_PRELOAD: library, SLOW_DISKS: folder },
    set(pid, syncMs) {
      const file = path.join(folder, String(pid));
      writeFileSync(`${file}.new`, String(syncMs));
      renameSync(`${file}.new`, file);
    },
  };
}
