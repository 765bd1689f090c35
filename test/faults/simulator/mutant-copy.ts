/** Copies the compiled code that the simulator needs, and applies one mutation to the copy. */
import { execFile } from 'node:child_process';
import { cpSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Mutation } from './mutations.js';

const built = join(import.meta.dirname, '..', '..', '..');
const copied = [
  'console',
  'messaging',
  'node/member',
  'node/model',
  'node/raft',
  'node/server',
  'node/storage',
  'node/workflows',
  'test/core/raft/harness',
  'test/faults/simulator',
  'test/support',
];

/** Empties `folder` and creates the copy in it. Returns the path of the copy's compiled code. */
export function copyMutated(mutation: Mutation, folder: string): string {
  const copy = join(folder, 'dist');
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(copy, { recursive: true });
  cpSync(join(built, '..', 'package.json'), join(folder, 'package.json'));
  symlinkSync(join(built, '..', 'node_modules'), join(folder, 'node_modules'));
  for (const part of copied) cpSync(join(built, part), join(copy, part), { recursive: true });
  const path = join(copy, mutation.file);
  const source = readFileSync(path, 'utf8');
  const found = source.split(mutation.find).length - 1;
  if (found !== 1)
    throw new Error(
      `"${mutation.name}": its text is found ${found} times in ${mutation.file}, and must be there once: ${mutation.find}`,
    );
  writeFileSync(
    path,
    source.replace(mutation.find, () => mutation.replace),
  );
  return copy;
}

interface Ended {
  readonly code: number;
  readonly output: string;
}

/** Runs the simulator's command line from a folder of compiled code. */
export function simulateIn(built: string, ...options: readonly string[]): Promise<Ended> {
  const program = join(built, 'test/faults/simulator/main.js');
  return new Promise((resolve) =>
    execFile(process.execPath, [program, ...options], { maxBuffer: 1 << 26 }, (error, output) =>
      resolve({ code: error === null ? 0 : Number(error.code), output }),
    ),
  );
}
