/** The life of a cluster in real pods, by the printed commands. docs/design/testing.md describes the variables. */
import path from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { commandsIn } from '../../support/printed-commands.js';
import { quorateMain } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { packRelease } from '../hosts/packages.js';
import { pack, unpack } from '../package/installed.js';
import { commits, latestRelease } from '../released/sources.js';
import { Operator } from './operator.js';

const {
  QUORATE_TEST_KUBECONFIG: kubeconfig,
  QUORATE_TEST_IMAGE: image = '',
  QUORATE_TEST_RELEASED_IMAGE: releasedImage,
} = process.env;
const lacking = kubeconfig && image ? null : 'QUORATE_TEST_KUBECONFIG and QUORATE_TEST_IMAGE';
const named = (name: string) => ({ confirm: `--yes --i-understand ${name}` });

let operator: Operator;
let isBroken = false;
test.after.always(() => operator?.end());

/** Each step ends with three healthy voters that have the first write. */
function step(title: string, run: (t: ExecutionContext) => Promise<unknown>, needs = lacking): void {
  if (needs !== null) return void test.serial.skip(`${title} (needs ${needs})`, () => {});
  test.serial(title, async (t) => {
    t.timeout(900_000);
    t.false(isBroken, 'an earlier step has failed');
    isBroken = true;
    await run(t);
    await operator.sees('quorate status', /Healthy: 3 of 3 voters/);
    t.true((await services()).includes('first'));
    isBroken = false;
  });
}

const services = async () => (await operator.succeed('quorate model list service -o name')).split('\n');

async function loseVolumes(...pods: readonly string[]): Promise<void> {
  await operator.succeed(`${operator.kubectl} delete ${pods.map((pod) => `pvc/data-${pod} pod/${pod}`).join(' ')}`);
}

/** Puts a damaged file in the place of the log, which the controller finds at its next start. Returns its advice. */
async function damage(pod: string): Promise<string> {
  const { kubectl } = operator;
  await operator.succeed(`${kubectl} exec ${pod} -- sh -c 'cd /var/lib/quorate && rm raft.db* && seq 9999 >raft.db'`);
  await operator.succeed(`${kubectl} delete pod ${pod}`);
  return operator.sees(`${kubectl} logs ${pod}`, /\(damaged\)/);
}

step('a plan installs a cluster', async () => {
  operator = new Operator(kubeconfig ?? '');
  const prefix = temporaryDirectory('released');
  if (releasedImage) await unpack(await packRelease(commits[latestRelease]), prefix);
  operator.use(releasedImage ? path.join(prefix, 'bin/quorate') : quorateMain);
  const plan = await operator.succeed(
    `quorate deploy plan --cluster lab --kubernetes --kube-namespace ${operator.namespace} --image ${releasedImage || image}`,
  );
  await operator.apply(plan);
  operator.use(quorateMain);
  operator.keepForwarding(commandsIn(plan).find((each) => each.includes('port-forward')) ?? '');
  await operator.sees('quorate status', /Healthy: 3 of 3 voters/);
  await operator.succeed('quorate model create service --name first');
});

step(
  'an upgrade from the last release fails no write',
  async (t) => {
    await operator.startWriter(image);
    const { output: advice } = await operator.run(`quorate deploy upgrade ${await pack()} --ssh root`);
    const plan = await operator.obey(advice, /--image/, { IMAGE: image });
    t.notRegex(plan, /quorum/);
    await operator.apply(plan);
    const log = await operator.succeed(`${operator.kubectl} logs writer && ${operator.kubectl} delete pod writer`);
    t.notRegex(log, /failed/);
    const [written, held] = [log.match(/^w\d+$/gm) ?? [], await services()];
    t.deepEqual(
      written.filter((name) => !held.includes(name)),
      [],
    );
    t.log(`${written.length} writes`);
  },
  lacking ?? (releasedImage ? null : 'QUORATE_TEST_RELEASED_IMAGE'),
);

step('keys are revoked through a port-forward, which stays open', async (t) => {
  const tunnel = operator.tunnelPid;
  for (const name of ['a', 'b', 'c', 'd']) {
    await operator.succeed(`quorate auth add operator ${name}`);
    t.regex(await operator.succeed(`quorate auth revoke operator ${name} --yes`), /tested on 3 servers/);
  }
  await operator.succeed('quorate auth push');
  t.is(operator.tunnelPid, tunnel);
  t.regex(
    (await operator.run(`${operator.kubectl} exec quorate-0 -- quorate status`)).output,
    /machine with the key folder/,
  );
});

step('a key is revoked through port-forwards while no controller runs', async (t) => {
  const { kubectl } = operator;
  await operator.succeed('quorate auth add operator leaver');
  await operator.succeed(`${kubectl} scale statefulset quorate --replicas 0`);
  await operator.succeed(`${kubectl} wait --for delete --timeout 4m pod quorate-0 quorate-1 quorate-2`);
  const servers: string[] = [];
  for (const at of [0, 1, 2]) {
    const forward = await operator.startForward(`${kubectl} port-forward pod/quorate-nats-${at} :4222`);
    t.teardown(() => void forward.kill());
    servers.push(`tls://${/127\.0\.0\.1:\d+/.exec(forward.logs())}`);
  }
  // The test of a server often ends its port-forward. The usual one leads to a server too, and is started again.
  const { code, output } = await operator.run(
    `quorate auth revoke operator leaver --yes --nats ${servers.join()},tls://127.0.0.1:4222`,
  );
  t.regex(code === 0 ? output : await operator.obey(output, /--accept-untested/), /^✔/m);
  await operator.succeed(`${kubectl} scale statefulset quorate --replicas 3`);
});

step('a removed pod joins again', async () => {
  await operator.succeed(`quorate members remove quorate-1 ${named('quorate-1').confirm}`);
  await operator.obey(
    await operator.sees('quorate members join quorate-1 --dry-run', /was removed from/),
    /delete pvc/,
  );
  await operator.obey(await operator.sees('quorate status', /quorate-1 is blank/), /members join/, {
    confirm: '--yes',
  });
});

step('a smaller plan revokes a key, and a scaled StatefulSet leads to a larger plan and a new key', async (t) => {
  const { kubectl } = operator;
  const smaller = await operator.succeed('quorate deploy plan --replicas 2');
  await operator.obey(smaller, /members remove/, named('quorate-2'));
  await operator.apply(smaller);
  await operator.obey(smaller, /auth revoke/, named('quorate-2'));
  await operator.obey(smaller, /delete pvc/);

  await operator.succeed(`${kubectl} scale statefulset quorate --replicas 3`);
  const advice = await operator.sees(`${kubectl} logs quorate-2`, /plan has no key/);
  await operator.obey(smaller, /auth add/, { POD: 'quorate-2' });
  const rotation = await operator.succeed('quorate auth rotate controller quorate-0 --keep-old');
  const larger = await operator.obey(advice, /deploy plan --replicas 3/);
  t.regex(larger, /survives no failure/);
  await operator.apply(rotation, ['quorate-nats']);
  await operator.obey(await operator.sees('quorate status', /quorate-2 is blank/), /members join/, {
    confirm: '--yes',
  });
  await operator.succeed(`${kubectl} rollout status statefulset quorate`);
  await operator.obey(rotation, /--drop-old/, named('quorate-0'));
});

step('a snapshot is restored', async (t) => {
  await operator.succeed('quorate snapshot save night && quorate model create service --name later');
  await operator.succeed(`quorate restore ./night ${named('lab').confirm}`);
  t.false((await services()).includes('later'));
});

step('a pod with a damaged volume gets its data from the leader', async (t) => {
  const advice = await damage('quorate-0');
  t.regex(await operator.succeed('quorate deploy plan --dry-run'), /survives no failure without quorate-0/);
  await operator.obey(advice, /delete pvc/);
});

step('after the loss of two volumes, the third is recovered', async (t) => {
  await loseVolumes('quorate-1', 'quorate-2');
  const status = await operator.sees('quorate status', /quorate-1 runs on an empty.*quorate-2 runs on an empty/s);
  t.notRegex(status, /delete pvc/);
  await operator.obey(status, /^quorate recover/, named('quorate-0'));
  for (const wanted of [/members join quorate-1/, /members join quorate-2/])
    await operator.obeyStatus(wanted, { confirm: '--yes' });
});

step('after the loss of all volumes, what a maintenance pod has saved comes back', async (t) => {
  await operator.succeed('quorate model create service --name after-the-backup && quorate verify');
  const advice = await damage('quorate-0');
  await loseVolumes('quorate-1', 'quorate-2');
  await operator.obey(advice, /get configmap/);
  t.regex(await operator.obey(advice, /quorate doctor/, { confirm: '|| true' }), /model\.db is undamaged/);
  await operator.obey(advice, /snapshot save/, { FILE: 'volume.snapshot' });
  await operator.obey(advice, /delete pod quorate-maintenance/);
  await loseVolumes('quorate-0', 'quorate-1', 'quorate-2');
  // No router tells the blank pods of the earlier cluster, so they begin an empty one.
  await operator.sees('quorate status', /3 of 3 voters/);
  await operator.obeyStatus(/quorate restore FILE/, { FILE: 'volume.snapshot', ...named('lab') });
  t.true((await services()).includes('after-the-backup'));
});

// This comes last, because the maintenance pod keeps the user of the plan.
step('the controllers run as another user on the same volumes', async () => {
  const securityContext = { runAsUser: 2_000, runAsGroup: 2_000, fsGroup: 2_000 };
  await operator.succeed(
    `${operator.kubectl} patch statefulset quorate --patch '${JSON.stringify({ spec: { template: { spec: { securityContext } } } })}'`,
  );
  await operator.succeed(`${operator.kubectl} rollout status statefulset quorate`);
});
