// Assigns each test file to a tier. `npm test` runs the quick tier, and `npm run test:long` runs the long tier.
//
// A file is long if it is named `*.long.test.ts`, or if `long` lists it. In a folder that `long` lists, the files in
// `mainPaths` and the synchronous unit tests stay quick. `QUORATE_TEST_COSTS=FILE` measures what each file costs.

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
  'system/observe/observe.test.ts',
  'system/observe/rules.test.ts',
  'system/router/continuation.test.ts',
  'system/router/promises-counted.test.ts',
  'system/router/fleet.test.ts',
  'system/router/python.test.ts',
  'system/router/testing.test.ts',
  'system/server/backups.test.ts',
  'ui/cli/check-nats.test.ts',
  'ui/cli/completion.test.ts',
  'ui/cli/nats-ecosystem.test.ts',
  'ui/cli/streams.test.ts',
  'ui/cli/timeout.test.ts',
  'ui/console/interrupted-journeys.test.ts',
  'ui/import-export/round-trip.test.ts',
];

/** Files of the folders above that are quick nevertheless, because they cover a main path or cost little. */
export const mainPaths = [
  'faults/simulator/disk.test.ts',
  'project/deploy/plan.test.ts',
  'project/deploy/rollback.test.ts',
  'project/deploy/rolling.test.ts',
  'system/e2e/standalone.test.ts',
  'system/e2e/survival.test.ts',
  'system/restore/running-cluster.test.ts',
  'system/security/folder-lock.test.ts',
  'system/security/permissions.test.ts',
  'ui/operator/comparison.test.ts',
  'ui/operator/snapshots.test.ts',
];

/** Long files that run one at a time after the others, because they saturate the machine and expect no election. */
export const alone = ['faults/fuzz/fuzz.test.ts', 'project/released/own-tests.long.test.ts'];

/** The position in `long` of the first entry that covers the file, or -1. */
export const rankOf = (file) => long.findIndex((entry) => file.startsWith(entry));

/** @param file the path of a source file below `test/` */
export function tierOf(file, isSynchronous) {
  if (/\.long\.test\.tsx?$/.test(file) || long.includes(file)) return 'long';
  return rankOf(file) === -1 || isSynchronous || mainPaths.includes(file) ? 'quick' : 'long';
}
