/**
 * Installs the package as a new user would: packed, in its own folder, and run with an empty HOME. The PATH contains
 * only Node and three standard programs, so there is no compiler and nothing from the checkout.
 */
import { chmodSync, mkdirSync, readFileSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import * as z from 'zod';
import { checkoutRoot, toolPath } from '../../support/checkout.js';
import {
  type FinishedProcess,
  type ProcessOptions,
  type RunningProcess,
  runProcess,
  startProcess,
} from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';

export interface Installed {
  /** The npm prefix, which contains `bin` and `lib`. */
  readonly prefix: string;
  /** Returns the command line that runs `quorate ARGS…` without this process's environment. */
  command(args: readonly string[]): readonly [string, ...string[]];
  start(args: readonly string[], options?: ProcessOptions): Promise<RunningProcess>;
  run(args: readonly string[]): Promise<FinishedProcess>;
}

/**
 * How the package is installed. `registry` uses `npm install --global`, which fetches the dependencies. `checkout`
 * unpacks the archive and links the checkout's dependencies, and so needs no network.
 */
export type Source = 'registry' | 'checkout';

const packMaxMs = 120_000;
const installMaxMs = 900_000;
const runMaxMs = 60_000;
/** Programs that every machine has: no compiler, no Python, no make. */
const programs = ['sh', 'env', 'cat'];
const lockSchema = z.object({ packages: z.record(z.string(), z.object({ dev: z.boolean().optional() })) });

export async function installPackage(source: Source, node = process.execPath): Promise<Installed> {
  const [home, programsFolder, prefix] = ['home', 'programs', 'prefix'].map((name) => temporaryDirectory(name));
  if (home === undefined || programsFolder === undefined || prefix === undefined) throw new Error('there are three');
  for (const program of programs) symlinkSync(path.join('/usr/bin', program), path.join(programsFolder, program));
  symlinkSync(node, path.join(programsFolder, 'node'));
  const environment = (searched: string): readonly string[] => [
    '-i',
    `HOME=${home}`,
    `PATH=${searched}`,
    'TERM=screen',
    'LANG=C.UTF-8',
  ];
  const archive = await pack();
  if (source === 'registry') {
    const npm = await npmOf(node, environment(programsFolder));
    await npm(['install', '--global', '--prefix', prefix, archive], home);
  } else await unpack(archive, prefix);
  const all = environment(`${path.join(prefix, 'bin')}:${programsFolder}`);
  return { prefix, ...commandsOf(all, ['quorate'], home) };
}

/**
 * Builds the functions that run a program. `environment` is the arguments of `env`, and `program` is the start of each
 * command line.
 */
export function commandsOf(
  environment: readonly string[],
  program: readonly string[],
  folder: string,
): Omit<Installed, 'prefix'> {
  const command = (args: readonly string[]): readonly [string, ...string[]] => [
    '/usr/bin/env',
    ...[...environment, `NATS_SERVER=${toolPath('nats-server')}`, ...program, ...args],
  ];
  return {
    command,
    start(args, options) {
      const [first, ...rest] = command(args);
      return startProcess(first, rest, { name: `quorate-${args[0] ?? ''}`, cwd: folder, ...options });
    },
    run(args) {
      const [first, ...rest] = command(args);
      return runProcess(first, rest, { name: `quorate-${args[0] ?? ''}`, cwd: folder, timeoutMs: runMaxMs });
    },
  };
}

export type Npm = (args: readonly string[], folder: string) => Promise<string>;

/** Returns a function that runs npm with the given Node. `environment` is the arguments of `env`. */
export async function npmOf(node: string, environment: readonly string[]): Promise<Npm> {
  const { npm, globalConfig } = await findNpm();
  const settings = ['--no-audit', '--no-fund', '--globalconfig', globalConfig];
  return (args, folder) => succeed('env', [...environment, node, npm, ...settings, ...args], installMaxMs, folder);
}

/** Runs a shell command that installs `quorate` globally, with an empty HOME and this process's Node. */
export async function installWith(line: string): Promise<Installed> {
  const [home, prefix] = [temporaryDirectory('home'), temporaryDirectory('prefix')];
  const bin = path.join(prefix, 'bin');
  const { npm, globalConfig } = await findNpm();
  mkdirSync(bin);
  symlinkSync(process.execPath, path.join(bin, 'node'));
  symlinkSync(npm, path.join(bin, 'npm'));
  const environment = ['-i', `HOME=${home}`, `PATH=${bin}:/usr/bin:/bin`, 'TERM=screen'];
  const settings = [`npm_config_prefix=${prefix}`, `npm_config_globalconfig=${globalConfig}`];
  await succeed('env', [...environment, ...settings, 'sh', '-c', line], installMaxMs, home);
  return { prefix, ...commandsOf(environment, ['quorate'], home) };
}

async function findNpm(): Promise<{ readonly npm: string; readonly globalConfig: string }> {
  // Access to the registry is not under test, so npm is given this machine's global configuration.
  const globalConfig = (await succeed('npm', ['config', 'get', 'globalconfig'])).trim();
  const npm = (await succeed('sh', ['-c', 'readlink -f "$(command -v npm)"'])).trim();
  return { npm, globalConfig };
}

/** Packs the existing build without running `prepack`, and returns the file. */
export async function pack(source = checkoutRoot): Promise<string> {
  const folder = temporaryDirectory('packed');
  const named = await succeed(
    'npm',
    ['pack', '--ignore-scripts', '--silent', '--pack-destination', folder],
    packMaxMs,
    source,
  );
  return path.join(folder, named.trim().split('\n').at(-1) ?? '');
}

/** Unpacks the archive to where npm would install it, and links its dependencies. */
export async function unpack(archive: string, prefix: string): Promise<void> {
  const place = path.join(prefix, 'lib', 'node_modules', 'quorate');
  mkdirSync(path.join(place, 'node_modules'), { recursive: true });
  mkdirSync(path.join(prefix, 'bin'));
  await succeed('tar', ['-xzf', archive, '--strip-components=1', '-C', place]);
  const { packages } = lockSchema.parse(JSON.parse(readFileSync(path.join(checkoutRoot, 'package-lock.json'), 'utf8')));
  for (const [where, { dev }] of Object.entries(packages)) {
    const name = /^node_modules\/((?:@[^/]+\/)?[^/]+)$/.exec(where)?.[1];
    // better-sqlite3 is needed at run time, but is marked `dev` because the checkout also lists it as a dev dependency.
    if (name === undefined || (dev === true && name !== 'better-sqlite3')) continue;
    const link = path.join(place, 'node_modules', name);
    mkdirSync(path.dirname(link), { recursive: true });
    symlinkSync(path.join(checkoutRoot, where), link);
  }
  const program = path.join(place, 'dist', 'packed', 'quorate.js');
  chmodSync(program, 0o755);
  symlinkSync(program, path.join(prefix, 'bin', 'quorate'));
}

export async function succeed(
  program: string,
  args: readonly string[],
  timeoutMs = runMaxMs,
  cwd = checkoutRoot,
): Promise<string> {
  const { code, stdout, stderr } = await runProcess(program, args, { cwd, timeoutMs });
  if (code !== 0) throw new Error(`${program} ${args.join(' ')} ended with ${code}:\n${stderr}${stdout}`);
  return stdout;
}
