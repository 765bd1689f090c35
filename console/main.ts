#!/usr/bin/env node
// Entry point of the `quorate` command. The version of Node is checked before anything else is loaded, because
// better-sqlite3 crashes old versions of Node.
import { mkdirSync, rmSync, statSync } from 'node:fs';
import module from 'node:module';
import path from 'node:path';
import { bundleOf } from './local/bundles.js';
import { restartWithHeapOptions } from './local/heap-options.js';
import { isSupported } from './local/runtime.js';
import { otherOwnerOf, userFolder } from './local/user-folders.js';
import { importsLargeExport } from './model-files/large-export.js';

const compiledCodeKeptMs = 30 * 24 * 3_600_000;

/** Caches the compiled code, so that the next start is faster. */
function keepCompiledCode(): void {
  const folder = path.join(userFolder('cache', process.env), 'compiled');
  // With `sudo`, `HOME` may be that of another user, who could not use a private folder of root.
  if (otherOwnerOf(folder) !== undefined) return;
  try {
    mkdirSync(folder, { recursive: true, mode: 0o700 });
    const { uid, mtimeMs } = statSync(folder);
    // The cached code of another user must not run.
    if (uid !== process.getuid?.()) return;
    // Each version of the program adds its own code, so empty the folder from time to time.
    if (Date.now() - mtimeMs > compiledCodeKeptMs) rmSync(folder, { recursive: true });
    module.enableCompileCache(folder);
  } catch {
    // Without the cache, for example on a full disk, the next start is only a little slower.
  }
}

if (isSupported(process.versions.node)) {
  if (process.argv[2] === 'node' || importsLargeExport(process.argv.slice(2))) restartWithHeapOptions();
  keepCompiledCode();
  const args = process.argv.slice(2);
  // In the packed program, each bundle is a copy of that module with its own commands.
  const isPacked = path.basename(import.meta.dirname) === 'packed';
  const file = isPacked ? `./${bundleOf(args)}.js` : './cli/index.js';
  const program = (): Promise<typeof import('./cli/index.js')> => import(file);
  // A question about the program is answered by a small bundle of its own.
  if (args.some((word) => ['__complete', 'help', '--help', '-h', '--version'].includes(word))) {
    const { answerAndExit } = await import('./cli/questions.js');
    await answerAndExit(args, async (failure, io) => (await program()).reportFailure(failure, args, io));
  }
  await (await program()).main(args);
} else {
  console.error(
    `quorate needs Node 26 or later, but this is Node ${process.versions.node}: start it with a newer one. If this Node installed quorate, npm has left out SQLite, so install quorate again with the newer one.`,
  );
  process.exitCode = 2;
}
