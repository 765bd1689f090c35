// Divides the long tier into suites by subject, and names the files that the gate runs. Paths are relative to `test/`.

const below = (folder, names) => names.map((name) => `${folder}/${name}`);
const otherServers = ['nats-server-2.9', 'nats-server-newest'];

/** A suite has the long tests of its `folders`. Set-up fetches its `tools` first. */
export const suites = {
  // It also runs the quick tier, with all the draws and cases of which `npm test` takes a sample.
  units: { folders: ['unit'], tools: ['etcd-cases'], hasQuickTier: true },
  cluster: {
    folders: [
      'core',
      ...below('system', ['health', 'membership', 'migration', 'observe', 'recovery', 'restore', 'server', 'start']),
    ],
    tools: ['promtool', 'prometheus', 'jq', ...otherServers],
  },
  routers: {
    folders: below('system', ['agent', 'rollouts', 'router', 'router-config', 'router-link', 'router-service']),
    tools: ['nginx', 'haproxy', 'busybox', 'jq', 'age', 'age-keygen', ...otherServers],
  },
  nats: { folders: ['system/messaging', 'system/security'], tools: ['haproxy', 'tinyproxy', ...otherServers] },
  console: { folders: ['ui'], tools: ['jq', ...otherServers] },
  faults: { folders: ['faults', 'bench'], tools: ['spin', 'sshd'] },
  hosts: {
    folders: ['project/deploy', 'project/hosts'],
    tools: [
      'sshd',
      'tcsh',
      'fish',
      'rust-coreutils',
      'busybox',
      'nginx',
      'jq',
      'age',
      'age-keygen',
      'dnsmasq',
      'rsyslogd',
      'tinyproxy',
      'prometheus-node-exporter',
      'promtool',
      'prometheus',
      'etcd',
      'kube-apiserver',
      'kubectl',
      ...otherServers,
    ],
  },
  pods: { folders: ['project/pods'], tools: ['kubectl'] },
  package: {
    folders: ['project/docs', 'project/package', 'project/setup', 'support'],
    tools: ['nginx', 'jq', 'qemu-aarch64', 'arm64-libraries', 'node-conda', ...otherServers],
  },
  releases: {
    folders: ['project/released'],
    tools: ['nginx', 'haproxy', 'jq', 'age', 'age-keygen', 'nats-server-2.9'],
  },
};

export const suitesOf = (file) =>
  Object.keys(suites).filter((name) => suites[name].folders.some((folder) => file.startsWith(`${folder}/`)));

/**
 * What `.ci/run` runs after the quick tier, with a fixed seed. It must not take longer with each release. Files
 * start in this order, so the longest come first.
 */
export const gate = {
  files: [
    // One installation with systemd.
    'project/deploy/agent.systemd.test.ts',
    // The stored data of the oldest and the latest release, the upgrade from the latest, and its surface.
    'project/released/stored.long.test.ts',
    'project/released/rolling-upgrade.long.test.ts',
    'project/released/surface.long.test.ts',
    // The simulators, with every schedule that has found a bug.
    'faults/simulator/simulator.long.test.ts',
    'faults/simulator/fleet/regressions.long.test.ts',
    // The installed package on conda-forge's Node and on the one that runs the tests.
    'project/package/versions.long.test.ts',
    // Real processes. The quick tier has the other tests of the README's five failures.
    'system/membership/membership.long.test.ts',
    'system/membership/baseline.long.test.ts',
    'system/recovery/recover.long.test.ts',
    'system/security/permissions.long.test.ts',
    // Each check of `console/change/write`, with each command and dialog.
    'system/security/write-checks.long.test.ts',
    'system/rollouts/stages.long.test.ts',
  ],
  options: ['--match=!the data of the intermediate release*'],
  tools: ['nginx', 'jq', 'node-conda', ...otherServers],
};
