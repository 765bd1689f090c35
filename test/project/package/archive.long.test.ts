/** The archives, unpacked into a folder with an awkward name, and run through a link with no Node on the PATH. */
import { spawnSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { existsSync, globSync, mkdirSync, readFileSync, renameSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import ava, { type ExecutionContext } from 'ava';
import { platformIn, platformScript } from '../../../console/deploy/remote/archive.js';
import { checkoutRoot, findTool, hasSharedNode } from '../../support/checkout.js';
import { callQuorate } from '../../support/cli.js';
import { startNatsServer } from '../../support/nats.js';
import { runProcess } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { supportedVersions } from '../../support/versions.js';
import { eventually } from '../../support/wait.js';
import { textBlockOf } from '../hosts/manual.js';
import { archiveFolder, archiveFor, nodeOfOtherArchitecture, otherArchitecture } from './archives.js';
import { commandsOf, succeed } from './installed.js';
import { runCluster, runMigration } from './life-cycle.js';

const test = hasSharedNode ? ava.serial.skip : ava.serial;
const waitMs = 600_000;
const writeScript = (file: string, text: string) => writeFileSync(file, `#!/bin/sh\n${text}\n`, { mode: 0o755 });

async function unpacked(architecture: string) {
  const [home, bin] = [temporaryDirectory('home'), temporaryDirectory('bin')];
  const prefix = path.join(home, 'my $tools ü');
  mkdirSync(prefix);
  await succeed('tar', ['-xzf', await archiveFor(architecture), '--strip-components=1', '-C', prefix]);
  symlinkSync(path.relative(bin, path.join(prefix, 'bin/quorate')), path.join(bin, 'quorate'));
  for (const program of ['sh', 'env', 'cat']) symlinkSync(`/usr/bin/${program}`, path.join(bin, program));
  const environment = ['-i', `HOME=${home}`, `PATH=${bin}`, 'TERM=screen', 'LANG=C.UTF-8'];
  return { prefix, home, bin, node: path.join(prefix, 'runtime/node'), ...commandsOf(environment, ['quorate'], home) };
}

/** A controller delivers a config to an agent, whose command sees the PATH of its user. */
async function runAgent(
  t: ExecutionContext,
  { home, bin, start }: Awaited<ReturnType<typeof unpacked>>,
): Promise<void> {
  const target = ['--nats', (await startNatsServer()).url, '--cluster', 'site'];
  const [file, fleet] = [path.join(home, 'site.conf'), path.join(home, 'fleet.yaml')];
  const entities = [
    { kind: 'configType', name: 'site', spec: { schema: { type: 'object' } } },
    { kind: 'config', id: 'web', name: 'web', spec: { type: 'site', data: { port: 80 } } },
    { kind: 'router', id: 'edge', name: 'edge', spec: { configs: ['web'] } },
  ];
  writeFileSync(fleet, entities.map((each) => JSON.stringify(each)).join('\n---\n'));
  writeFileSync(
    path.join(home, 'agent.yaml'),
    JSON.stringify({ router: { apply: { site: { file, render: 'echo "$PATH"; cat', reload: 'true' } } } }),
  );
  const controller = await start([...'node --id ctrl1 --data-dir data --bootstrap --http off'.split(' '), ...target]);
  const patience = { timeoutMs: 180_000, intervalMs: 1_000, show: controller.logs };
  await eventually(async () => (await callQuorate(['apply', '-f', fleet, '--yes', ...target])).code === 0, {
    ...patience,
    what: 'a write',
  });
  const agent = await start([...'router --id edge --data-dir edge --config agent.yaml'.split(' '), ...target]);
  await eventually(() => existsSync(file), { ...patience, what: 'the file of the agent', show: agent.logs });
  const [searched, ...data] = readFileSync(file, 'utf8').split('\n');
  t.deepEqual([searched, JSON.parse(data.join(''))], [bin, { port: 80 }]);
  for (const each of [agent, controller]) t.like(await each.stop(waitMs), { code: 0 });
}

test('an archive has its checksum, belongs to root, and names the licence of every part', async (t) => {
  t.timeout(waitMs);
  t.regex(await succeed('sha256sum', ['-c', 'SHA256SUMS'], waitMs, await archiveFolder()), /x64.*OK\n.*arm64.*OK/);
  t.notRegex(await succeed('tar', ['-tvzf', await archiveFor(process.arch)]), /^(?!.rw.r-.r-. 0\/0 )./m);
  const { prefix } = await unpacked(process.arch);
  const libraries = globSync('node_modules/{*,@*/*}/package.json', { cwd: prefix }).map((each) => path.dirname(each));
  for (const folder of ['.', 'runtime', ...libraries])
    t.not(globSync(`${folder}/{LICENSE,license}*`, { cwd: prefix }).length, 0, folder);
});

test('an archive has the Node that has built it, or the one that was named, and lists it', async (t) => {
  t.timeout(waitMs);
  for (const [architecture, source, version] of [
    [process.arch, process.execPath, process.versions.node],
    [otherArchitecture, await nodeOfOtherArchitecture(), supportedVersions.node.official],
  ] as const) {
    const { prefix, node } = await unpacked(architecture);
    const content = hash('sha256', readFileSync(source));
    t.is(hash('sha256', readFileSync(node)), content);
    const { components } = JSON.parse(readFileSync(path.join(prefix, 'sbom.cdx.json'), 'utf8'));
    t.like(components.at(-1), { name: 'node', version, hashes: [{ content }] });
    const licence = readFileSync(path.join(prefix, 'runtime/LICENSE'), 'utf8');
    t.regex(licence, source === process.execPath ? /^Node\.js is licensed/ : /Permission is hereby granted/);
  }
});

(findTool('tmux') ? test : ava.serial.skip)('the archive runs the main workflows and an agent', async (t) => {
  t.timeout(waitMs);
  const installed = await unpacked(process.arch);
  const { url } = await startNatsServer();
  await Promise.all([runCluster(installed, url), runMigration(installed, url)]);
  await runAgent(t, installed);
  t.like(await installed.run(['no such command']), { code: 2 });
});

test('the wrong architecture and the wrong C library each get one sentence', async (t) => {
  for (const [architecture, getconf, expected] of [
    [otherArchitecture, 'echo glibc 2.36', `needs quorate-.*-linux-${process.arch}`],
    [process.arch, 'echo glibc 2.17', 'has glibc 2.17'],
    [process.arch, 'exit 1', 'such as musl'],
  ] as const) {
    const { node, bin, run } = await unpacked(architecture);
    writeScript(node, 'exit 127');
    writeScript(path.join(bin, 'getconf'), getconf);
    const { code, stderr } = await run(['--version']);
    t.is(code, 2);
    t.regex(stderr, new RegExp(`^error: .*${expected}.*\\n$`));
  }
});

const canHideFiles = spawnSync('unshare', ['--mount', 'true']).status === 0;

(canHideFiles ? test : ava.serial.skip)('a host without libatomic is told what to install', async (t) => {
  const { prefix, node } = await unpacked(process.arch);
  const [, library = ''] = /libatomic\S* => (\S+)/.exec(await succeed('ldd', [node])) ?? [];
  const cache = path.join(temporaryDirectory('cache'), 'ld.so.cache');
  const hide = `mount --bind /dev/null ${library} && ldconfig -X -C ${cache} 2>/dev/null && mount --bind ${cache} /etc/ld.so.cache`;
  const without = (script: string) => runProcess('unshare', ['--mount', 'sh', '-c', `${hide}\n${script}`, prefix]);
  const { code, stderr } = await without('"$0/bin/quorate" --version');
  t.is(code, 2);
  t.regex(stderr, /^error: .*apt-get install libatomic1.*\n$/);
  t.true(platformIn((await without(platformScript)).stdout).lacksLibatomic);
  t.false(platformIn(await succeed('sh', ['-c', platformScript])).lacksLibatomic);
});

test('the commands of the guide replace an archive, but only with one that runs', async (t) => {
  t.timeout(waitMs);
  const cwd = temporaryDirectory('opt');
  const commands = textBlockOf('upgrades.md', 'rm -rf /opt/quorate.new').replaceAll('/opt/', '');
  const replaceWith = (archive: string) =>
    runProcess('sh', ['-c', commands.replace(/\S+\.tar\.gz/, '"$0"'), archive], { cwd, timeoutMs: waitMs });
  mkdirSync(path.join(cwd, 'quorate'));
  writeFileSync(path.join(cwd, 'quorate/earlier'), '');
  const archive = await archiveFor(process.arch);
  await succeed('sh', ['-c', 'head -c 1000000 "$0" >cut.tar.gz', archive], waitMs, cwd);
  for (const unusable of ['mistyped.tar.gz', 'cut.tar.gz', await archiveFor(otherArchitecture)]) {
    t.not((await replaceWith(unusable)).code, 0, unusable);
    t.deepEqual(globSync('*/earlier', { cwd }), ['quorate/earlier'], unusable);
  }
  t.like(await replaceWith(archive), { code: 0 });
  t.regex(globSync('*/earlier', { cwd }).join(), /^quorate\.before-\d+\/earlier$/);
  t.regex(await succeed(path.join(cwd, 'quorate/bin/quorate'), ['--version']), /\d+\.\d+\.\d+/);
});

const [qemu, libraries] = [findTool('qemu-aarch64'), path.join(checkoutRoot, '.tools/arm64-libraries')];
(qemu && existsSync(libraries) ? test : ava.serial.skip)(
  'the archive for arm64 runs a controller and an agent under qemu',
  async (t) => {
    t.timeout(2 * waitMs);
    const installed = await unpacked('arm64');
    renameSync(installed.node, `${installed.node}.arm64`);
    // With a heap option, a controller does not execute Node again, which would leave the emulator.
    writeScript(installed.node, `exec '${qemu}' -L '${libraries}' "$0.arm64" --max-semi-space-size=8 "$@"`);
    await runAgent(t, installed);
  },
);
