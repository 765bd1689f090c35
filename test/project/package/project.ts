/** Tests the package as a dependency of a user's project: the router library, and the command through npx. */
import { mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { checkoutRoot } from '../../support/checkout.js';
import { runProcess } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { commandsOf, type Npm, npmOf, pack } from './installed.js';
import { firstSteps } from './journey.js';

const program = `import { connectRouter } from 'quorate'; if (typeof connectRouter !== 'function') process.exit(1);`;

/** Installs from an archive, and then again from the lock file, as a build machine without a compiler does. */
export async function installFromArchive(node: string): Promise<void> {
  const project = await projectWith(node, await pack());
  // A router's project may run install scripts, and must work without SQLite if that cannot be compiled.
  for (const how of [['ci'], ['ci', '--ignore-scripts']]) {
    rmSync(path.join(project.folder, 'node_modules'), { recursive: true });
    await project.npm(how, project.folder);
    await loadLibrary(project, node);
  }
  await runMainJob(project);
}

/** Installs from the last commit of this checkout, which npm clones and builds. */
export async function installFromGit(node: string): Promise<void> {
  const project = await projectWith(node, `git+file://${checkoutRoot}`, ':/usr/bin:/bin');
  await loadLibrary(project, node);
  await runMainJob(project);
}

interface Project {
  readonly folder: string;
  /** The arguments of `env`. */
  readonly environment: readonly string[];
  readonly npm: Npm;
}

/** @param searched a suffix for PATH, with the folders that git and the build need. */
async function projectWith(node: string, quorate: string, searched = ''): Promise<Project> {
  const home = temporaryDirectory('home');
  const folder = path.join(home, 'project');
  const found = path.join(home, 'programs');
  for (const each of [folder, found]) mkdirSync(each);
  for (const program of ['sh', 'env']) symlinkSync(path.join('/usr/bin', program), path.join(found, program));
  symlinkSync(node, path.join(found, 'node'));
  writeFileSync(path.join(folder, 'package.json'), '{ "name": "project", "type": "module" }');
  const environment = ['-i', `HOME=${home}`, `PATH=${found}${searched}`, 'TERM=screen'];
  const npm = await npmOf(node, environment);
  await npm(['install', quorate], folder);
  return { folder, environment, npm };
}

async function loadLibrary({ folder }: Project, node: string): Promise<void> {
  const library = await runProcess(node, ['--input-type=module', '--eval', program], { cwd: folder });
  if (library.code !== 0) throw new Error(`the library does not load: ${library.stderr}`);
}

async function runMainJob({ folder, environment, npm }: Project): Promise<void> {
  const said = await npm(['exec', '--', 'quorate', 'version'], folder);
  if (!said.startsWith('quorate ')) throw new Error(`npx quorate version says ${said}`);
  // Run the file directly instead of through npx, which would intercept the test's signals.
  const command = path.join(folder, 'node_modules', '.bin', 'quorate');
  await firstSteps({ prefix: folder, ...commandsOf(environment, [command], folder) });
}
