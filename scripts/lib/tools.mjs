// Provides the programs of the tests: found on the machine, or unpacked from packages of Debian or conda-forge into .tools/.
//
// .tools/bin/NAME always links to the program, so that no other script has to search for it.
import {
  accessSync,
  chmodSync,
  constants,
  existsSync,
  lstatSync,
  mkdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import path from 'node:path';
import { hasMicromamba, installCondaPackages } from './conda.mjs';
import { extractDebianPackage, hasApt } from './debian.mjs';
import { fail, root, run, say, step } from './say.mjs';
import { remedyForNatsServer, thisSystem } from './system.mjs';
import { supportedVersions } from './versions.mjs';

const folder = path.join(root, '.tools');
const retryFailedFetchAfterMs = 60 * 60 * 1000;
const natsServers = supportedVersions['nats-server'];

/** Accepts only this exact version, so that a source that moves on does not change what is tested. */
function pinnedTo(version) {
  const [major, minor, patch] = version.split('.').map(Number);
  return {
    versionArguments: ['--version'],
    versionPattern: new RegExp(`v(${major})\\.(${minor})\\.${patch}$`, 'm'),
    versionMin: [major, minor, patch],
    isPinned: true,
  };
}

/**
 * The definitions of the tools. `file` is the path of the program within the package. A tool with `copy` consists of
 * data files instead of a program. A program older than `versionPreferred` is used only if no newer one can be fetched.
 */
export const tools = [
  {
    name: 'nats-server',
    variable: 'NATS_SERVER',
    versionArguments: ['--version'],
    versionPattern: /nats-server: v(\d+)\.(\d+)/,
    versionMin: [2, 9],
    versionPreferred: [2, 10],
    package: { name: 'nats-server', suite: natsServers.default.suite },
    file: 'usr/sbin/nats-server',
    required: true,
    remedies: [remedyForNatsServer(thisSystem())],
  },
  ...[
    { name: 'nats-server-2.9', variable: 'NATS_SERVER_2_9', ...natsServers.oldest },
    { name: 'nats-server-newest', variable: 'NATS_SERVER_NEWEST', ...natsServers.newest },
  ].map(({ name, variable, version, suite }) => ({
    name,
    variable,
    ...pinnedTo(version),
    package: { name: 'nats-server', suite },
    file: 'usr/sbin/nats-server',
    onRequest: true,
    without: `the tests on nats-server ${version} are skipped`,
    remedies: [`name a nats-server ${version} in ${variable}`],
  })),
  {
    // This build uses shared libraries, and has no Temporal.
    name: 'node-conda',
    ...pinnedTo(supportedVersions.node.conda),
    conda: [`nodejs=${supportedVersions.node.conda}`],
    file: 'bin/node',
    onRequest: true,
    without: "the tests on conda-forge's Node are skipped",
    remedies: ['install micromamba'],
  },
  ...[
    { name: 'kube-apiserver', variable: 'KUBE_APISERVER', versionArguments: ['--version'] },
    { name: 'kubectl', variable: 'KUBECTL', versionArguments: ['version', '--client'] },
  ].map(({ name, variable, versionArguments }) => ({
    name,
    variable,
    versionArguments,
    versionPattern: /v(\d+)\.(\d+)/,
    versionMin: [1, 28],
    conda: ['kubernetes-server', 'kubernetes-client'],
    file: `bin/${name}`,
    sharedFolder: 'kubernetes',
    onRequest: true,
    without: 'the Kubernetes manifests are not validated',
    remedies: [`install micromamba, or name the program in ${variable}`],
  })),
  {
    name: 'tmux',
    variable: 'TMUX_COMMAND',
    versionArguments: ['-V'],
    versionPattern: /tmux (?:next-)?(\d+)\.(\d+)/,
    versionMin: [3, 0],
    // A small image may lack the libraries of tmux, but always has libc.
    package: { name: 'tmux', dependencies: /^lib(?!c6|gcc)/ },
    file: 'usr/bin/tmux',
    without: 'the tests that look at real screens are skipped',
    remedies: ['Debian, Ubuntu: apt-get install tmux', 'macOS: brew install tmux'],
  },
  {
    name: 'etcd-cases',
    package: { name: 'golang-etcd-server-dev' },
    copy: {
      from: 'usr/share/gocode/src/go.etcd.io/etcd',
      folders: ['raft/quorum/testdata', 'raft/confchange/testdata'],
    },
    onRequest: true,
    without: 'the cases that etcd publishes for its Raft core are skipped, and CI fails',
    remedies: ['they come from the Debian package golang-etcd-server-dev'],
  },
  {
    name: 'etcd',
    variable: 'ETCD',
    versionArguments: ['--version'],
    versionPattern: /etcd Version: (\d+)\.(\d+)/,
    versionMin: [3, 4],
    versionPreferred: [3, 5],
    package: { name: 'etcd-server', suite: 'forky' },
    file: 'usr/bin/etcd',
    onRequest: true,
    without: 'etcd is not measured beside Quorate',
    remedies: ['Debian, Ubuntu: apt-get install etcd-server', 'macOS: brew install etcd'],
  },
  ...['promtool', 'prometheus'].map((name) => ({
    name,
    variable: name.toUpperCase(),
    versionArguments: ['--version'],
    versionPattern: /version (\d+)\.(\d+)/,
    versionMin: [2, 40],
    // From Debian 13 on, promtool has its own package, on which prometheus depends.
    package: { name: 'prometheus', dependencies: /^promtool$/ },
    file: `usr/bin/${name}`,
    sharedFolder: 'prometheus',
    onRequest: true,
    without: 'the alert rules are not tried',
    remedies: ['Debian, Ubuntu: apt-get install prometheus', 'macOS: brew install prometheus'],
  })),
  {
    name: 'nginx',
    variable: 'NGINX_COMMAND',
    versionArguments: ['-v'],
    versionPattern: /nginx\/(\d+)\.(\d+)/,
    versionMin: [1, 18],
    package: { name: 'nginx', dependencies: /^lib(?!c6|gcc|nginx)/ },
    file: 'usr/sbin/nginx',
    onRequest: true,
    without: 'the tests that configure a real nginx are skipped',
    remedies: ['Debian, Ubuntu: apt-get install nginx', 'macOS: brew install nginx'],
  },
  {
    name: 'haproxy',
    variable: 'HAPROXY_COMMAND',
    versionArguments: ['-v'],
    versionPattern: /version (\d+)\.(\d+)/,
    versionMin: [2, 4],
    package: { name: 'haproxy', dependencies: /^lib(lua|opentracing|jemalloc)/ },
    file: 'usr/sbin/haproxy',
    onRequest: true,
    without: 'the tests that configure a real HAProxy are skipped',
    remedies: ['Debian, Ubuntu: apt-get install haproxy', 'macOS: brew install haproxy'],
  },
  {
    name: 'tinyproxy',
    versionArguments: ['-v'],
    versionPattern: /tinyproxy (\d+)\.(\d+)/,
    versionMin: [1, 10],
    package: { name: 'tinyproxy-bin' },
    file: 'usr/bin/tinyproxy',
    onRequest: true,
    without: 'the tests of sites behind a proxy are skipped',
    remedies: ['Debian, Ubuntu: apt-get install tinyproxy-bin', 'macOS: brew install tinyproxy'],
  },
  {
    name: 'dnsmasq',
    versionArguments: ['--version'],
    versionPattern: /version (\d+)\.(\d+)/,
    versionMin: [2, 80],
    package: {
      name: 'dnsmasq-base',
      dependencies: /^lib(?!c6|gcc)/,
      libraries: ['libnfnetlink0', 'libmnl0', 'libnftnl11', 'libjansson4', 'libxtables12'],
    },
    file: 'usr/sbin/dnsmasq',
    onRequest: true,
    without: 'the test that runs a whole site is skipped',
    remedies: ['Debian, Ubuntu: apt-get install dnsmasq-base'],
  },
  {
    name: 'rsyslogd',
    versionArguments: ['-v'],
    versionPattern: /rsyslogd\s+(\d+)\.(\d+)/,
    versionMin: [8, 0],
    package: { name: 'rsyslog', dependencies: /^lib(estr|fastjson|lognorm)/ },
    file: 'usr/sbin/rsyslogd',
    onRequest: true,
    without: 'the test that runs a whole site is skipped',
    remedies: ['Debian, Ubuntu: apt-get install rsyslog'],
  },
  {
    name: 'prometheus-node-exporter',
    versionArguments: ['--version'],
    versionPattern: /version (\d+)\.(\d+)/,
    versionMin: [1, 0],
    package: { name: 'prometheus-node-exporter' },
    file: 'usr/bin/prometheus-node-exporter',
    onRequest: true,
    without: 'the test that runs a whole site is skipped',
    remedies: ['Debian, Ubuntu: apt-get install prometheus-node-exporter'],
  },
  {
    name: 'sshd',
    variable: 'SSHD',
    versionArguments: ['-V'],
    versionPattern: /OpenSSH_(\d+)\.(\d+)/,
    versionMin: [9, 2],
    package: { name: 'openssh-server', dependencies: /^lib(wrap|nsl|tirpc|wtmpdb)/ },
    file: 'usr/sbin/sshd',
    onRequest: true,
    without: 'the tests that reach hosts through ssh are skipped',
    remedies: ['Debian, Ubuntu: apt-get install openssh-server'],
  },
  ...['tcsh', 'fish'].map((name) => ({
    name,
    versionArguments: ['--version'],
    versionPattern: /(\d+)\.(\d+)/,
    versionMin: [3, 0],
    package: { name, dependencies: /^libpcre2-32/ },
    file: name === 'tcsh' ? 'bin/tcsh' : 'usr/bin/fish',
    onRequest: true,
    without: `${name} is not tested as a login shell`,
    remedies: [`Debian, Ubuntu: apt-get install ${name}`],
  })),
  {
    name: 'rust-coreutils',
    versionArguments: ['--version'],
    versionPattern: /coreutils (\d+)\.(\d+)/,
    versionMin: [0, 2],
    package: { name: 'rust-coreutils', suite: 'forky', libraries: ['libc6', 'libsystemd0'] },
    file: 'usr/bin/coreutils',
    onRequest: true,
    without: 'the tests with the coreutils of uutils are skipped',
    remedies: ['it comes from the package rust-coreutils of Debian testing'],
  },
  {
    name: 'busybox',
    versionArguments: ['--help'],
    versionPattern: /BusyBox v(\d+)\.(\d+)/,
    versionMin: [1, 30],
    package: { name: 'busybox', suite: 'bookworm' },
    file: 'bin/busybox',
    onRequest: true,
    without: 'the tests with BusyBox are skipped',
    remedies: ['Debian, Ubuntu: apt-get install busybox'],
  },
  {
    name: 'qemu-aarch64',
    versionArguments: ['--version'],
    versionPattern: /version (\d+)\.(\d+)/,
    versionMin: [7, 0],
    package: { name: 'qemu-user', dependencies: /^lib(capstone|glib|uring|numa)/ },
    file: 'usr/bin/qemu-aarch64',
    onRequest: true,
    without: 'the archive for arm64 is not run',
    remedies: ['Debian, Ubuntu: apt-get install qemu-user'],
  },
  {
    name: 'arm64-libraries',
    package: { name: 'libstdc++6-arm64-cross', dependencies: /-arm64-cross$/, others: ['libatomic1-arm64-cross'] },
    copy: { from: 'usr/aarch64-linux-gnu', folders: ['lib'] },
    onRequest: true,
    without: 'the archive for arm64 is not run',
    remedies: ['they come from the Debian packages libstdc++6-arm64-cross and libatomic1-arm64-cross'],
  },
  {
    name: 'jq',
    variable: 'JQ',
    versionArguments: ['--version'],
    versionPattern: /jq-(\d+)\.(\d+)/,
    versionMin: [1, 6],
    package: { name: 'jq', dependencies: /^lib(jq|onig)/ },
    file: 'usr/bin/jq',
    onRequest: true,
    without: 'the tests of scripts that use jq are skipped',
    remedies: ['Debian, Ubuntu: apt-get install jq', 'macOS: brew install jq'],
  },
  {
    name: 'shellcheck',
    variable: 'SHELLCHECK',
    versionArguments: ['--version'],
    versionPattern: /version: (\d+)\.(\d+)/,
    versionMin: [0, 8],
    package: { name: 'shellcheck', dependencies: /^lib(ffi|gmp|numa)/ },
    file: 'usr/bin/shellcheck',
    onRequest: true,
    without: 'the shell scripts are not linted',
    remedies: ['Debian, Ubuntu: apt-get install shellcheck', 'macOS: brew install shellcheck'],
  },
  ...['age', 'age-keygen'].map((name) => ({
    name,
    variable: `${name.toUpperCase().replace('-', '_')}_COMMAND`,
    versionArguments: ['--version'],
    versionPattern: /(\d+)\.(\d+)/,
    versionMin: [1, 0],
    package: { name: 'age' },
    file: `usr/bin/${name}`,
    sharedFolder: 'age',
    onRequest: true,
    without: 'the recipe for encrypted values is not tested',
    remedies: ['Debian, Ubuntu: apt-get install age', 'macOS: brew install age'],
  })),
  {
    name: 'spin',
    variable: 'SPIN',
    versionArguments: ['-V'],
    versionPattern: /Spin Version (\d+)\.(\d+)/,
    versionMin: [6, 4],
    package: { name: 'spin' },
    file: 'usr/bin/spin',
    onRequest: true,
    without: 'the model of the recovery protocol is not checked',
    remedies: ['Debian, Ubuntu: apt-get install spin', 'macOS: brew install spin'],
  },
];

/** Tools from the same package share one unpacked folder. */
const unpacked = (tool) => path.join(folder, tool.sharedFolder ?? tool.name);
const failureNote = (tool) => path.join(folder, `${tool.name}.unavailable`);
const entry = (tool) => path.join(folder, 'bin', tool.name);

function isExecutable(file) {
  try {
    accessSync(file, constants.X_OK);
    return statSync(file).isFile();
  } catch {
    return false;
  }
}

/** Whether the program has at least the given version. False if it does not run at all. */
function isNewEnough(tool, file, [majorMin, minorMin] = tool.versionMin) {
  const { ok, output } = run(file, tool.versionArguments);
  const found = tool.versionPattern.exec(output);
  if (!ok || found === null) return false;
  const [major, minor] = [Number(found[1]), Number(found[2])];
  return major > majorMin || (major === majorMin && minor >= minorMin);
}

const isNamed = (tool) => (process.env[tool.variable] ?? '') !== '';

/** Whether a newer program should be fetched in place of this one. The user's own choice is never replaced. */
const isSecondChoice = (tool, program) =>
  tool.versionPreferred !== undefined && !isNamed(tool) && !isNewEnough(tool, program, tool.versionPreferred);

function fetchedLibraries(tool) {
  const architecture = { x64: 'x86_64-linux-gnu', arm64: 'aarch64-linux-gnu' }[process.arch] ?? '';
  return ['usr/lib', 'lib'].map((folderName) => path.join(unpacked(tool), folderName, architecture)).filter(existsSync);
}

/** Finds the program: named by the variable, on the PATH, or unpacked earlier. */
function locate(tool) {
  if (isNamed(tool)) {
    const named = process.env[tool.variable];
    if (!isExecutable(named) || !isNewEnough(tool, named)) {
      fail(
        `${tool.variable}=${named} is not a ${tool.name} of version ${tool.versionMin.join('.')}${tool.isPinned ? '' : ' or later'}; correct or unset it.`,
        2,
      );
    }
    return path.resolve(named);
  }
  const folders = (process.env.PATH ?? '')
    .split(path.delimiter)
    .filter((item) => path.isAbsolute(item) && !item.startsWith(folder));
  const onPath = folders.map((item) => path.join(item, tool.name)).find(isExecutable);
  const fetched = path.join(unpacked(tool), tool.file);
  const candidates = [
    ...(onPath !== undefined && isNewEnough(tool, onPath) ? [onPath] : []),
    // Skip the version check for a fetched program with its own libraries, because it runs only through its wrapper.
    ...(isExecutable(fetched) && (fetchedLibraries(tool).length > 0 || isNewEnough(tool, fetched)) ? [fetched] : []),
  ];
  return candidates.find((each) => !isSecondChoice(tool, each)) ?? candidates[0];
}

/** A wrapper script that sets the library path for an unpacked program. Undefined if the program needs none. */
function wrapperFor(tool, program) {
  const libraries = fetchedLibraries(tool);
  if (!program.startsWith(folder) || libraries.length === 0) return undefined;
  // A fetched libc works only with its own loader, and must not reach the programs that this one starts.
  const loader = libraries
    .flatMap((each) => ['ld-linux-x86-64.so.2', 'ld-linux-aarch64.so.1'].map((name) => path.join(each, name)))
    .find(existsSync);
  if (loader !== undefined)
    return `#!/bin/sh\nexec '${loader}' --library-path '${libraries.join(':')}' '${program}' "$@"\n`;
  return `#!/bin/sh\nLD_LIBRARY_PATH='${libraries.join(':')}' exec '${program}' "$@"\n`;
}

function entryLeadsTo(tool, program) {
  const file = entry(tool);
  if (!existsSync(file)) return false;
  const wrapper = wrapperFor(tool, program);
  if (wrapper !== undefined) return !lstatSync(file).isSymbolicLink() && readFileSync(file, 'utf8') === wrapper;
  return lstatSync(file).isSymbolicLink() && readlinkSync(file) === program;
}

function makeEntry(tool, program) {
  const file = entry(tool);
  mkdirSync(path.dirname(file), { recursive: true });
  rmSync(file, { force: true });
  const wrapper = wrapperFor(tool, program);
  if (wrapper === undefined) {
    symlinkSync(program, file);
  } else {
    writeFileSync(file, wrapper);
    chmodSync(file, 0o755);
  }
  if (!isNewEnough(tool, file))
    fail(`${program} does not run, or is older than ${tool.versionMin.join('.')}.\n${tool.remedies.join('\n')}`);
}

function failedLately(tool) {
  return existsSync(failureNote(tool)) && Date.now() - statSync(failureNote(tool)).mtimeMs < retryFailedFetchAfterMs;
}

export function toolIsReady(tool) {
  if (tool.copy !== undefined)
    return existsSync(path.join(unpacked(tool), tool.copy.folders.at(-1))) || failedLately(tool);
  const program = locate(tool);
  if (program !== undefined)
    return entryLeadsTo(tool, program) && (failedLately(tool) || !isSecondChoice(tool, program));
  return !tool.required && failedLately(tool);
}

function giveUp(tool, reason) {
  const text = [`${tool.name} is not here and could not be fetched (${reason}).`, ...tool.remedies].join('\n       ');
  if (tool.required) fail(text);
  say(`${text}\n       Without it ${tool.without}.`);
  // The link may lead to a version that was pinned before.
  rmSync(entry(tool), { force: true });
  writeFileSync(failureNote(tool), reason);
}

/** Fetches and unpacks the tool's package. Returns the reason for a failure, or undefined. */
function fetchPackage(tool) {
  if (tool.conda !== undefined) {
    if (!hasMicromamba()) return 'this system has no micromamba';
    return step(`fetching ${tool.name} (conda-forge, into .tools/)`, () =>
      installCondaPackages(tool.conda, unpacked(tool)),
    );
  }
  if (!hasApt()) return 'this system has no apt-get';
  return step(`fetching ${tool.name} (Debian package, into .tools/)`, () =>
    extractDebianPackage(tool.package, unpacked(tool), tool.copy),
  );
}

export function fetchTool(tool) {
  const before = tool.copy === undefined ? locate(tool) : undefined;
  const problem = before === undefined || isSecondChoice(tool, before) ? fetchPackage(tool) : undefined;
  if (problem !== undefined && before === undefined) return giveUp(tool, problem);
  rmSync(failureNote(tool), { force: true });
  if (tool.copy !== undefined) return undefined;
  const found = locate(tool);
  if (found === undefined) return giveUp(tool, `its package holds no usable ${tool.file}`);
  if (isSecondChoice(tool, found)) {
    say(`no ${tool.name} ${tool.versionPreferred.join('.')} or later could be fetched; using ${found}.`);
    writeFileSync(failureNote(tool), problem ?? 'only an older version is available');
  }
  return makeEntry(tool, found);
}
