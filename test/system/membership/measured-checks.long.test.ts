/**
 * The checks of a join on real controllers. Each candidate has one fault, and only the check for that fault must report
 * it. `test/unit/node/workflows/checks/checks.test.ts` tests how each check evaluates its facts.
 */
import test, { type ExecutionContext } from 'ava';
import { checkoutRoot } from '../../support/checkout.js';
import { startCluster, type TestCluster } from '../../support/cluster.js';
import { runQuorate, startQuorate } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';

const patienceMs = 60_000;
/** NATS users. The default user may do everything, and `weak` may not publish Raft messages. */
const users = `
no_auth_user: all
authorization { users: [
  { user: all, password: all }
  { user: weak, password: weak, permissions: { publish: { deny: ["quorate.test.raft.>"] } } }
] }
`;

interface Candidate {
  /** The check that must not pass, or `ok` if all must pass. */
  readonly check: string;
  /** A further check that fails for the same cause. */
  readonly besides?: string;
  readonly machine?: string;
  readonly env?: Readonly<Record<string, string>>;
  readonly args?: readonly string[];
  /** The expected sentence of the finding. */
  readonly says: RegExp;
}

const candidates: readonly Candidate[] = [
  {
    check: 'candidate-disk-latency',
    machine: 'slow-disk',
    says: /takes 4\d\d ms: too long for the election timeout of/,
  },
  { check: 'candidate-disk-space', machine: 'full-disk', says: /are free, 256.0 MiB are needed/ },
  { check: 'candidate-clock', machine: 'late-clock', says: /6\d\.\d s behind the leader's/ },
  { check: 'candidate-nats-latency', machine: 'busy', says: /a round trip over NATS takes/ },
  { check: 'candidate-name-unique', args: ['--name', 'n1'], says: /the member n1 has the name n1 already/ },
  {
    check: 'candidate-credentials',
    args: ['--user', 'weak'],
    env: { QUORATE_PASSWORD: 'weak' },
    says: /NATS refused these subjects: quorate\.test\.raft/,
  },
  {
    check: 'candidate-features',
    besides: 'candidate-version',
    env: { QUORATE_PROTOCOL_MAX: '1' },
    says: /supports protocol versions up to 1; the cluster uses/,
  },
];

/** Returns the findings that do not pass in the plan for joining `node`. */
async function notPassing(cluster: TestCluster, node: string) {
  const { findings } = await cluster.api.request(
    'operation.plan',
    { workflow: 'join', node },
    { timeoutMs: patienceMs },
  );
  // Ignore the warning about an even number of voters, which is unrelated to the candidate's measurements.
  return findings.filter(({ check, outcome }) => outcome !== 'ok' && check !== 'voters-odd-after');
}

async function startCandidate(cluster: TestCluster, id: string, given: Omit<Candidate, 'check' | 'says'>) {
  const preload = `--import=${checkoutRoot}/dist/test/system/membership/faulty-machine.js`;
  const candidate = await startQuorate(
    [
      ...['node', '--cluster', cluster.name, '--id', id, '--nats', cluster.natsUrl],
      ...['--data-dir', temporaryDirectory(id), ...(given.args ?? [])],
    ],
    { name: id, env: { ...given.env, NODE_OPTIONS: preload, QUORATE_TEST_MACHINE: given.machine } },
  );
  await cluster.api
    .request('status.get', {}, { node: id, timeoutMs: patienceMs })
    .catch((error: unknown) => Promise.reject(new Error(`${id}: ${candidate.logs()}`, { cause: error })));
  return candidate;
}

async function isExactly(t: ExecutionContext, cluster: TestCluster, node: string, { check, besides, says }: Candidate) {
  await eventually(
    async () => {
      const found = (await notPassing(cluster, node)).filter((each) => each.check !== besides);
      const [only] = found;
      if (found.length !== 1 || only?.check !== check || !says.test(only.sentence)) {
        throw new Error(JSON.stringify(found));
      }
      t.true(only.remedy.length > 10);
      return true;
    },
    // A busy test machine may distort the measurements briefly.
    { what: `exactly ${check} not to pass`, timeoutMs: patienceMs, intervalMs: 200 },
  );
}

let cluster: TestCluster;
test.before(async () => {
  cluster = await startCluster({ timing: 'shipped', controllers: 1, natsConfig: users });
});

for (const [place, candidate] of candidates.entries()) {
  test.serial(
    `${candidate.check} is the only join check that does not pass for a candidate with that fault`,
    async (t) => {
      t.timeout(4 * patienceMs);
      const id = `c${place}`;
      const running = await startCandidate(cluster, id, candidate);
      await isExactly(t, cluster, id, candidate);
      await running.kill();
    },
  );
}

test.serial(
  'candidate-id-unique: a second process with the same id is refused, and two that run anyway are detected',
  async (t) => {
    t.timeout(4 * patienceMs);
    const first = await startCandidate(cluster, 'twin', {});
    const refused = await runQuorate([
      ...['node', '--cluster', cluster.name, '--id', 'twin', '--nats', cluster.natsUrl],
      ...['--data-dir', temporaryDirectory('twin'), '--bootstrap'],
    ]);
    t.is(refused.code, 1);
    t.regex(refused.stderr, /another controller named test\/twin has been running since .*\(id-in-use\)/);
    // A paused process does not answer, so a second one with its id can start. Then the first one resumes.
    first.pause();
    const second = await startCandidate(cluster, 'twin', {});
    first.resume();
    await isExactly(t, cluster, 'twin', { check: 'candidate-id-unique', says: /two processes use the id twin/ });
    const isAlarmed = async () =>
      (await cluster.api.request('status.get', {}, { node: 'twin' })).alarms.map(({ code }) => code).join() ===
      'id-in-use';
    await eventually(isAlarmed, { what: 'the alarm id-in-use, and no other' });
    await Promise.all([first.kill(), second.kill()]);
  },
);

test.serial(
  'candidate-id-unused, target-reachable: removing an unreachable learner warns, and so does reusing its id',
  async (t) => {
    t.timeout(4 * patienceMs);
    await cluster.startBlank('gone');
    await cluster.run({ workflow: 'join', node: 'gone', role: 'learner' }, patienceMs);
    await cluster.kill('gone');
    const warned = await eventually(
      async () => {
        const { findings } = await cluster.api.request('operation.plan', { workflow: 'remove', node: 'gone' });
        return findings.find((each) => each.check === 'target-reachable' && each.outcome === 'warn');
      },
      { what: 'the check of the removal to miss it', timeoutMs: patienceMs, intervalMs: 200 },
    );
    t.regex(warned.sentence, /gone was last seen/);
    await cluster.run({ workflow: 'remove', node: 'gone' }, patienceMs);
    // A learner never sends a message on its own, so the leader has to tell it of its removal.
    await cluster.restart('gone');
    await cluster.waitUntil((all) => all.get('gone')?.state === 'removed', 'the learner to know it', patienceMs);
    await cluster.stop('gone');
    const again = await startCandidate(cluster, 'gone', {});
    const { findings } = await cluster.api.request('operation.plan', { workflow: 'join', node: 'gone' });
    const reused = findings.find(({ check }) => check === 'candidate-id-unused');
    t.is(reused?.outcome, 'warn');
    t.regex(reused?.sentence ?? '', /with the id gone was removed earlier/);
    await again.kill();
  },
);

test.serial(
  'routers-keep-a-controller: the check names a router until it has the current list of controllers',
  async (t) => {
    t.timeout(4 * patienceMs);
    await cluster.startRouter('r1');
    const finding = async (outcome: string) => {
      const { findings } = await cluster.api.request('operation.plan', { workflow: 'remove', node: 'more' });
      return findings.find((each) => each.check === 'routers-keep-a-controller' && each.outcome === outcome);
    };
    const says = (outcome: string) =>
      eventually(() => finding(outcome), {
        what: `the check to say ${outcome}`,
        timeoutMs: patienceMs,
        intervalMs: 200,
      });
    await cluster.waitUntil((all) => all.get('n1')?.routers.online === 1, 'the router to be online', patienceMs);
    t.regex((await says('ok')).sentence, /1 online router knows all controllers/);
    const more = await startCandidate(cluster, 'more', {});
    cluster.pause('r1');
    // The paused router counts only until it is marked offline, so the check runs concurrently with the join.
    const [warned] = await Promise.all([says('warn'), cluster.join('more', 'learner')]);
    t.regex(warned.sentence, /1 router has not received the current list of controllers yet: r1/);
    cluster.resume('r1');
    t.regex((await says('ok')).sentence, /1 online router knows all controllers/);
    await cluster.run({ workflow: 'remove', node: 'more' }, patienceMs);
    await more.kill();
  },
);

test.serial('candidate-max-payload: the check reports a NATS server whose max_payload is too low', async (t) => {
  t.timeout(4 * patienceMs);
  const narrow = await startCluster({ timing: 'shipped', controllers: 1, natsConfig: 'max_payload: 393216' });
  await narrow.startBlank('n2');
  await isExactly(t, narrow, 'n2', { check: 'candidate-max-payload', says: /up to 384.0 KiB, 512.0 KiB are needed/ });
  await narrow.end();
});
