/** Tests that ages survive a step of the system clock, and that times of day follow it. */
import test, { type ExecutionContext } from 'ava';
import { formatClock } from '../../../../../../console/presentation/format.js';
import { followCluster } from '../../../../../../console/session/cluster-view.js';
import { startShell } from '../../../../../../console/tui/screens/shell/shell.js';
import { judgeHealth } from '../../../../../../messaging/rules/health/judge/judge.js';
import { currentMoment, wallTime } from '../../../../../../messaging/util/steady-time.js';
import { eventually } from '../../../../../support/wait.js';
import { fakeCluster } from '../../../../../ui/console/fake-cluster.js';
import { freshState, statusOf } from '../../../../../ui/console/fixtures.js';
import { frameOf } from '../../../../../ui/console/frame.js';

const hourMs = 3_600_000;

/** Replaces both clocks of this process until the test ends. */
function clocks(t: ExecutionContext) {
  const [wall, monotonic] = [Date.now, performance.now.bind(performance)];
  const ahead = { wallMs: 0, monotonicMs: 0 };
  Date.now = () => wall() + ahead.wallMs;
  performance.now = () => monotonic() + ahead.monotonicMs;
  t.teardown(() => {
    Date.now = wall;
    performance.now = monotonic;
  });
  return {
    step: (byMs: number) => {
      ahead.wallMs += byMs;
    },
    pass: (durationMs: number) => {
      ahead.wallMs += durationMs;
      ahead.monotonicMs += durationMs;
    },
  };
}

/** Three controllers that answer once, and are silent after that. */
const dyingCluster = () =>
  fakeCluster(
    () => new Promise(() => undefined),
    () => ['n1', 'n2', 'n3'].map((id) => statusOf(id)),
  );

for (const [direction, byMs] of [
  ['back', -hourMs],
  ['forward', hourMs],
] as const) {
  test.serial(`the console judges by elapsed time after the clock steps ${direction}`, async (t) => {
    const { step, pass } = clocks(t);
    const unused = () => Promise.reject(new Error('not used'));
    const ignore = (): void => undefined;
    const shell = startShell({
      ...dyingCluster(),
      ...{ clusters: null, leaveFor: ignore, quit: ignore, copy: ignore, remember: ignore },
      ...{ edit: unused, run: unused, save: unused, exportModel: unused },
      initial: { ...freshState(), ...currentMoment() },
    });
    t.teardown(shell.stop);
    const refreshed = () => {
      shell.act({ type: 'resize', columns: 120, rows: 40 });
      return shell.state();
    };
    await eventually(() => shell.state().nodes.size === 3, { what: 'three controllers' });
    step(byMs);
    t.is(judgeHealth(refreshed()).level, 'ok');
    pass(60_000);
    const state = refreshed();
    t.is(judgeHealth(state).level, 'bad');
    t.true(Math.abs(wallTime(state) - Date.now()) < 60_000);
    t.true(frameOf(state).includes(formatClock(wallTime(state))));
  });

  test.serial(`--watch judges by elapsed time after the clock steps ${direction}`, async (t) => {
    const { step, pass } = clocks(t);
    const { client, connection } = dyingCluster();
    const follower = await followCluster(client, connection, 'test');
    t.teardown(follower.stop);
    step(byMs);
    t.is(follower.view().health.level, 'ok');
    pass(60_000);
    const { health, facts } = follower.view();
    t.is(health.level, 'bad');
    t.true(Math.abs(wallTime(facts) - Date.now()) < 60_000);
  });
}
