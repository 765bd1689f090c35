// Unpacks Debian packages without installing them (`apt-get download` and `dpkg -x`), so it needs no root.
import { cpSync, existsSync, mkdirSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { root, run, say } from './say.mjs';

const work = path.join(root, '.tools', 'apt');

export const hasApt = () =>
  ['/usr/bin/apt-get', '/bin/apt-get'].some(existsSync) && ['/usr/bin/dpkg', '/bin/dpkg'].some(existsSync);

/** Returns apt options for package lists in the checkout. The machine's own may be missing, outdated or read-only. */
function ownLists(home = work) {
  for (const folder of ['lists/partial', 'cache/archives/partial'])
    mkdirSync(path.join(home, folder), { recursive: true });
  return ['-o', `Dir::State::Lists=${path.join(home, 'lists')}`, '-o', `Dir::Cache=${path.join(home, 'cache')}`];
}

const keyring = '/usr/share/keyrings/debian-archive-keyring.gpg';

/** The mirror from which this machine gets its own release of Debian; undefined on other systems. */
function debianMirror() {
  const { output } = run('apt-get', ['indextargets', '--no-release-info', '--format', '$(REPO_URI) $(RELEASE)']);
  return output
    .split('\n')
    .map((line) => line.split(' '))
    .find(([uri, release]) => /debian/.test(uri) && /^[a-z]+$/.test(release ?? ''))?.[0];
}

/** Downloads a package and its `libraries` from a Debian release, using a private sources.list. Returns whether that worked. */
function downloadFromSuite({ name, suite, libraries = [] }, folder) {
  const mirror = debianMirror();
  if (mirror === undefined || !existsSync(keyring)) return false;
  const home = path.join(folder, 'sources');
  const [list, parts] = [path.join(home, 'sources.list'), path.join(home, 'parts')];
  mkdirSync(parts, { recursive: true });
  writeFileSync(list, `deb [signed-by=${keyring}] ${mirror} ${suite} main\n`);
  const sources = ['-o', `Dir::Etc::SourceList=${list}`, '-o', `Dir::Etc::SourceParts=${parts}`];
  const apt = (...args) =>
    run('apt-get', [...sandbox, ...ownLists(home), ...sources, '-o', 'Acquire::Languages=none', '-q', ...args], {
      cwd: folder,
    }).ok;
  return apt('update') && apt('download', ...[name, ...libraries].map((each) => `${each}/${suite}`));
}

/** Stops apt from dropping root's privileges, because the download folder may be accessible only to root. */
const sandbox = ['-o', 'APT::Sandbox::User=root'];

/** The dependencies of the package `name` that match the pattern `wanted`, and their matching dependencies. */
function dependenciesOf(name, wanted, lists, found = new Set()) {
  const { output } = run('apt-cache', [...lists, 'depends', name]);
  const names = [...output.matchAll(/^\s*\|?Depends: ([^\s<>]+)/gm)].map((match) => match[1]);
  for (const item of names) {
    if (wanted.test(item) && !found.has(item)) dependenciesOf(item, wanted, lists, found.add(item));
  }
  return found;
}

function download({ name, dependencies, others = [] }, folder) {
  const fetch = (lists) => {
    const names = [name, ...others, ...(dependencies === undefined ? [] : dependenciesOf(name, dependencies, lists))];
    return run('apt-get', [...sandbox, ...lists, '-q', 'download', ...names], { cwd: folder });
  };
  if (fetch([]).ok) return undefined;
  const lists = ownLists();
  if (!fetch(lists).ok) {
    say('reading the package lists (apt-get update, into .tools/)');
    const update = run('apt-get', [...sandbox, ...lists, '-q', 'update']);
    if (!update.ok) return `apt-get update failed: ${lastLine(update.output)}`;
    const again = fetch(lists);
    if (!again.ok) return `apt-get download failed: ${lastLine(again.output)}`;
  }
  return undefined;
}

const lastLine = (text) => text.split('\n').at(-1);

/**
 * Unpacks into `target`, completely or not at all. If the wanted `suite` cannot be reached, the machine's own release is used.
 * Returns the reason of a failure, or undefined.
 */
export function extractDebianPackage(wanted, target, copy) {
  const folder = path.join(work, `unpack-${process.pid}`);
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(path.join(folder, 'tree'), { recursive: true });
  try {
    const isThere = wanted.suite !== undefined && downloadFromSuite(wanted, folder);
    const problem = isThere ? undefined : download(wanted, folder);
    if (problem !== undefined) return problem;
    for (const file of readdirSync(folder).filter((item) => item.endsWith('.deb'))) {
      const { ok, output } = run('dpkg', ['-x', path.join(folder, file), path.join(folder, 'tree')]);
      if (!ok) return `dpkg -x failed: ${lastLine(output)}`;
    }
    const ready = copy === undefined ? path.join(folder, 'tree') : pick(folder, copy);
    rmSync(target, { recursive: true, force: true });
    renameSync(ready, target);
    return undefined;
  } catch (error) {
    return error.message;
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

function pick(folder, copy) {
  const picked = path.join(folder, 'picked');
  for (const item of copy.folders)
    cpSync(path.join(folder, 'tree', copy.from, item), path.join(picked, item), {
      recursive: true,
      verbatimSymlinks: true,
    });
  return picked;
}
