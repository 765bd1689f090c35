import { existsSync, readFileSync } from 'node:fs';
import test from 'ava';
import { heapOptions, namesDescriptor, startsProfiler } from '../../../console/local/heap-options.js';
import { startCluster } from '../../support/cluster.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';

const gibibyte = 2 ** 30;

test("the heap limit is only ever lowered, and an operator's own heap options are not overridden", (t) => {
  t.deepEqual(heapOptions('--no-warnings', 4 * gibibyte), ['--max-semi-space-size=8', '--max-old-space-size=2000']);
  t.deepEqual(heapOptions('', gibibyte), ['--max-semi-space-size=8']);
  for (const given of ['--max-old-space-size=8000', '--max_semi_space_size 64', '--max-old-space-size-percentage=50'])
    t.deepEqual(heapOptions(given, 4 * gibibyte), [], given);
});

test('only an option that starts a profiler counts as profiling', (t) => {
  for (const given of ['--cpu-prof', '--cpu-prof --cpu-prof-dir=x', '--prof ']) t.true(startsProfiler(given), given);
  for (const given of ['', '--cpu-prof-dir=x', '--heap-prof']) t.false(startsProfiler(given), given);
});

test('a controller that reads a setting from an inherited descriptor is not restarted', (t) => {
  t.true(namesDescriptor(['node', '--token-file=/dev/fd/3'], {}));
  t.true(namesDescriptor(['node'], { QUORATE_CONFIG: '/proc/self/fd/4' }));
  t.false(namesDescriptor(['node', '--data-dir', '/var/lib/quorate'], { HOME: '/root' }));
});

const onLinux = existsSync('/proc/self/cmdline') ? test : test.skip;

onLinux('a controller runs with the heap options and keeps its original process id', async (t) => {
  const cluster = await startCluster({ controllers: 1 });
  t.teardown(() => cluster.end());
  t.regex(readFileSync(`/proc/${cluster.node('n1').process?.pid}/cmdline`, 'utf8'), /--max-semi-space-size=8\0/);
  t.notRegex(cluster.node('n1').logs(), /Warning/);
});

onLinux('a controller that is being profiled is not restarted', async (t) => {
  const env = { NODE_OPTIONS: `--cpu-prof --cpu-prof-dir=${temporaryDirectory('profiles')}` };
  const cluster = await startCluster({ controllers: 1, env });
  t.teardown(() => cluster.end());
  t.notRegex(readFileSync(`/proc/${cluster.node('n1').process?.pid}/cmdline`, 'utf8'), /--max-semi-space-size/);
});
