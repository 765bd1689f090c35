// Assigns each test file to a tier. `npm test` runs the quick tier, and `npm run test:long` runs the long tier.
//
// The quick tier has the unit tests, `core/`, and the files in `mainPaths`. A file is long if it starts processes, if it is named
// `*.long.test.ts`, or if `long` lists it. In a folder that `long` lists, the synchronous unit tests stay quick.
// `QUORATE_TEST_COSTS=FILE` measures what each file costs.

/** Files and folders below `test/`. They start in this order, so the slowest files come first. */
export const long = [
  'project/deploy/manual.test.ts',
  'project/deploy/upgrade.long.test.ts',
  'project/released/stored.long.test.ts',
  'faults/workflow-kills/workflow-kills.test.ts',
  'faults/simulator/fleet/fleet.test.ts',
  'faults/simulator/simulator.test.ts',
  'faults/chaos/chaos.test.ts',
  'system/security/',
  'project/deploy/',
  'faults/',
  'project/docs/tour.test.ts',
  'ui/demo/',
  'system/e2e/',
  'ui/operator/',
  'system/restore/',
  'project/package/',
  'core/workflows/leader-dies.test.ts',
  'ui/console/property.test.tsx',
  'ui/console/hours.test.ts',
  'ui/console/screen-reader.test.tsx',
  'system/agent/managed-file.test.ts',
  'system/router/follow.property.test.ts',
  'system/router/fatal-change.test.ts',
  'system/router/testing.test.ts',
  'system/server/backups.test.ts',
  'core/storage/kill.test.ts',
];

/** One real path through each of the four workflows and the five failures, and unit tests in the folders above. */
export const mainPaths = [
  'ui/console/journeys.test.ts',
  'system/restore/running-cluster.test.ts',
  'system/e2e/start.test.ts',
  'system/router/promises.test.ts',
  'system/e2e/foreign-cluster.test.ts',
  'system/e2e/migration.test.ts',
  'faults/simulator/disk.test.ts',
  'project/deploy/rollback.test.ts',
  'project/deploy/rolling.test.ts',
  'system/security/host-rules.test.ts',
  'ui/operator/comparison.test.ts',
];

/** Long files that run one at a time after the others, because they saturate the machine and expect no election. */
export const alone = ['faults/fuzz/fuzz.test.ts', 'project/released/own-tests.long.test.ts'];

/** The position in `long` of the first entry that covers the file. Other files come last. */
export function rankOf(file) {
  const rank = long.findIndex((entry) => file.startsWith(entry));
  return rank === -1 ? long.length : rank;
}

/** @param file the path of a source file below `test/` */
export function tierOf(file, { isSynchronous = false, startsProcesses = false } = {}) {
  if (mainPaths.includes(file)) return 'quick';
  if (/\.long\.test\.tsx?$/.test(file) || long.includes(file)) return 'long';
  if (isSynchronous || file.startsWith('core/')) return 'quick';
  return rankOf(file) === long.length && !startsProcesses ? 'quick' : 'long';
}
