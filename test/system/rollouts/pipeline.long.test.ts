/**
 * Draws the jobs of a pipeline, and what goes wrong with them. A plain map is the model, and four rules must hold:
 * 1. After exit code 0, every online router runs what the files say.
 * 2. The undo of any earlier change restores exactly what that change replaced. It overwrites a later change
 *    only with `--overwrite`.
 * 3. After a failure, nothing of the change stays.
 * 4. Following the printed remedy makes progress, without an override.
 * After each job, `routers configs` must also name the change that each site really runs.
 */

import assert from 'node:assert/strict';
import { isDeepStrictEqual } from 'node:util';
import test from 'ava';
import * as fc from 'fast-check';
import { eventually } from '../../../messaging/testing/wait.js';
import { formatPosition } from '../../../messaging/wire/position.js';
import { callWorkflow } from '../../support/cli.js';
import { testSeed } from '../../support/seed.js';
import { PipelineHistory } from './pipeline-history.js';
import {
  applyLine,
  liveConfigs,
  liveSites,
  newSites,
  type PipelineWorld,
  routersOf,
  type Sites,
  startPipelineWorld,
  withVersion,
} from './pipeline-world.js';

interface Model {
  sites: Sites;
  readonly commits: Sites[];
  readonly history: PipelineHistory;
}

const mishaps = ['none', 'canary fails', 'late router fails', 'cancelled', 'aborted', 'paused'] as const;
type Mishap = (typeof mishaps)[number];
interface Job {
  readonly run: (model: Model, world: PipelineWorld) => Promise<void>;
  toString(): string;
}

const job = (name: string, run: Job['run']): Job => ({ run, toString: () => name });
/** The kinds of jobs that have had their effect, and the outcomes of undos. */
const seen = new Set<string>();
let newestVersion = 0;

/** Rule 4. */
function followingRemedies(world: PipelineWorld, line: string): Promise<string> {
  const attempt = async (left: number): Promise<string> => {
    const { code, output } = await world.run(line);
    if (code === 0 && /waiting for a router to come online/.test(output)) {
      await world.setOnline(liveSites);
      await world.succeed('rollout status --watch');
      const { rollout } = await world.cluster.api.request('rollout.get', {});
      assert.ok(rollout?.position);
      return `Undo it with: quorate model undo ${formatPosition(rollout.position)}`;
    }
    if (code === 0) return output;
    assert.ok(left > 0, output);
    if (/is paused after.*rollout resume/s.test(output)) return world.succeed('rollout resume');
    if (/after an election, try again/.test(output))
      return eventually(() => world.succeed(line).catch(() => undefined), {
        what: 'a settled leader',
        timeoutMs: 90_000,
      });
    if (/is online|offline/.test(output)) await world.setOnline(liveSites);
    else assert.match(output, /Try again when|after that time/);
    const isFree = async () =>
      (await world.cluster.api.request('rollout.get', { policy: true })).policy?.current?.allowance.used.length === 0;
    await eventually(isFree, { what: 'the allowance' });
    return attempt(left - 1);
  };
  return attempt(2);
}

/** Records what a command has written. */
function record(model: Model, sites: Sites, output: string): void {
  const change = { undo: /[Uu]ndo it(?: with)?: quorate (model undo [\w@]+)/.exec(output)?.[1] ?? '' };
  model.history.record(change, model.sites, sites);
  if (model.history.changes.includes(change)) assert.notEqual(change.undo, '', output);
  model.sites = sites;
}

/** Rules 1 and 2. */
async function complete(model: Model, world: PipelineWorld, line: string, wanted: Sites): Promise<void> {
  const output = await followingRemedies(world, `${line} --wait`);
  assert.deepEqual(await world.stored(), wanted, output);
  for (const config of liveConfigs)
    for (const id of routersOf(config).filter((each) => world.online.has(each)))
      assert.equal(world.versionOn(id, config), wanted[config], `${id}: ${output}`);
  record(model, wanted, output);
}

/** Returns the output if the change has stopped for good. Otherwise, the same command is to finish it. */
async function suffer(
  world: PipelineWorld,
  mishap: Mishap,
  files: Sites,
  changed: readonly string[],
): Promise<string | undefined> {
  const line = applyLine(files);
  if (mishap === 'none' || changed.length === 0) return undefined;
  if (mishap === 'paused') return void (await world.run(`${line} --until-stage 1`));
  if (mishap === 'cancelled' || mishap === 'aborted') {
    await world.interrupt(`${line} --bake 500ms`, /stage 1 of/);
    const abort = mishap === 'aborted' ? await world.run('rollout abort') : undefined;
    return abort?.code === 0 ? abort.output : undefined;
  }
  for (const id of mishap === 'canary fails' ? changed : changed.slice(-1)) world.refused.set(id, files[id] ?? 0);
  const { code, output } = await world.run(line);
  world.refused.clear();
  assert.equal(code, 1, output);
  return output.slice(output.indexOf('error'));
}

function push(name: string, filesOf: (model: Model) => Sites, mishap: Mishap = 'none'): Job {
  return job(`${name} (${mishap})`, async (model, world) => {
    const files = filesOf(model);
    model.commits.push(files);
    const changed = liveSites.filter((id) => world.online.has(id) && files[id] !== model.sites[id]);
    const failure = await suffer(world, mishap, files, changed);
    if (failure === undefined) return complete(model, world, applyLine(files), files);
    // Rule 3.
    assert.deepEqual(await world.stored(), model.sites, failure);
  });
}

const head = ({ commits }: Model): Sites => commits.at(-1) ?? {};
const change = (from: number, to: number, mishap?: Mishap): Job =>
  push(
    `change ${from} to ${to}`,
    (model) => ({ ...head(model), ...withVersion(liveSites.slice(from, to), ++newestVersion) }),
    mishap,
  );
const revert = (back: number): Job =>
  push(`revert ${back}`, ({ commits }) => commits.at(-1 - back) ?? commits[0] ?? {});
const openOrPrune = push('open or prune sites', (model) => {
  const live = Object.fromEntries(Object.entries(head(model)).filter(([id]) => liveConfigs.includes(id)));
  return 'new0' in head(model) ? live : { ...live, ...withVersion(newSites(5), 0) };
});
const changeShared = (mishap?: Mishap): Job =>
  push(
    'change the shared config',
    (model) => ({ ...head(model), ...withVersion(['shared', 's0'], ++newestVersion) }),
    mishap,
  );
/** Counts back from the newest. */
const earlier = ({ history: { undoable } }: Model, back: number) => undoable.at(-1 - (back % undoable.length));
const cherryPick = (back: number): Job =>
  push(`cherry-pick ${back}`, (model) => {
    const picked = earlier(model, back);
    return picked === undefined ? model.sites : model.history.with(model.sites, picked, 'after');
  });
const undo = (back = 0): Job =>
  job(`undo ${back}`, async (model, world) => {
    const change = earlier(model, back);
    if (change === undefined) return;
    const wanted = model.history.with(model.sites, change, 'before');
    const isOverwritten = model.history.isOverwritten(change);
    if (isOverwritten) {
      const { code, output } = await world.run(`${change.undo} --yes`);
      assert.equal(code, 1, output);
      assert.match(output, /after that change/);
      assert.deepEqual(await world.stored(), model.sites);
    }
    if (!isDeepStrictEqual(wanted, model.sites)) seen.add('an undo with an effect');
    await complete(model, world, `${change.undo} --yes${isOverwritten ? ' --overwrite' : ''}`, wanted);
  });
/** Without stages, the model keeps data that a site rejects. */
const rejectAndCorrect = job('reject and correct', async (model, world) => {
  const files = { ...model.sites, s9: ++newestVersion };
  world.refused.set('s9', files.s9);
  record(model, files, await followingRemedies(world, `${applyLine(files)} --stages none`));
  const isRejecting = async () => (await world.cluster.api.request('routers.rejections', {})).routers > 0;
  await eventually(isRejecting, { what: 'the rejection' });
  await world.tellsTruth();
  world.refused.clear();
  await push('correct', () => ({ ...files, s9: ++newestVersion })).run(model, world);
});
const switchKey = (access: 'admin' | 'deploy'): Job =>
  job(`use the key ${access}`, async (_model, { key }) => {
    key.isDeploy = access === 'deploy';
  });
const away = (count: number): Job => job(`${count} away`, (_model, world) => world.setOnline(liveSites.slice(count)));
const newLeader = job('new leader', async (_model, { cluster, setOnline, online }) => {
  const { node, members } = await cluster.api.request('status.get', {}, { node: 'leader' });
  const next = members.find(({ id }) => id !== node)?.id ?? '';
  const { code, stderr } = await callWorkflow([
    'members',
    'transfer',
    next,
    '--yes',
    '--nats',
    cluster.natsUrl,
    '--cluster',
    cluster.name,
  ]);
  assert.equal(code, 0, stderr);
  await setOnline([...online.keys()]);
});

/** Few sizes, so that the numbers of writes coincide. */
const changes = fc
  .tuple(fc.constantFrom([0, 10], [0, 5], [5, 10], [0, 2]), fc.constantFrom('none', ...mishaps))
  .map(([[from, to], mishap]) => change(from, to, mishap));
const jobs = {
  change: changes,
  shared: fc.constantFrom(...mishaps).map(changeShared),
  revert: fc.nat(3).map(revert),
  cherryPick: fc.nat(3).map(cherryPick),
  undo: fc.nat(3).map(undo),
  away: fc.constantFrom(away(0), away(2)),
  key: fc.constantFrom(switchKey('deploy'), switchKey('deploy'), switchKey('admin')),
  openOrPrune: fc.constant(openOrPrune),
  newLeader: fc.constant(newLeader),
  reject: fc.constant(rejectAndCorrect),
};
const kinds = Object.keys(jobs) as (keyof typeof jobs)[];
const drawn = (kind: keyof typeof jobs) =>
  jobs[kind].map((each) => job(`${each}`, (model, world) => each.run(model, world).then(() => void seen.add(kind))));
/** Each sequence has every kind of job, in a drawn order. */
const deck = [...kinds, 'change', 'change', 'undo', 'undo', 'undo', 'revert'] as const;
const sequences = fc.tuple(...deck.map(drawn)).chain((all) => fc.shuffledSubarray(all, { minLength: all.length }));

const world = await startPipelineWorld(3);
test.after.always(world.end);

async function live(sequence: Iterable<Job>): Promise<void> {
  await world.setOnline(liveSites);
  world.key.isDeploy = false;
  const sites = await world.stored();
  const model = { sites, commits: [sites], history: new PipelineHistory() };
  for (const each of sequence) {
    await each.run(model, world);
    await world.tellsTruth();
  }
}

for (const [title, sequence] of Object.entries({
  'a revert does not continue a finished change': [change(0, 10), change(0, 5), revert(1), undo()],
  'an aborted change is made again, and has one undo': [change(0, 10, 'aborted'), revert(0), undo()],
  'a revert does not continue a change that was corrected': [
    change(0, 10, 'late router fails'),
    change(5, 10),
    revert(1),
    undo(),
  ],
  'a deploy key overwrites a later change only on request': [
    switchKey('deploy'),
    changeShared(),
    change(0, 2),
    undo(1),
  ],
  'a site that rejects its data is not current': [rejectAndCorrect],
  'a change of offline sites waits for one of them': [away(2), change(0, 2), newLeader, undo()],
}))
  test.serial(title, async (t) => {
    t.timeout(240_000);
    await t.notThrowsAsync(live(sequence));
  });

test.serial('the stages that a refusal advises for offline sites pass when those return', async (t) => {
  t.timeout(120_000);
  await world.setOnline(liveSites.slice(3));
  const files = { ...(await world.stored()), ...withVersion(liveSites.slice(0, 3), ++newestVersion) };
  const { output } = await world.run(`${applyLine(files)} --stages none`);
  t.regex(output, /Do it in stages/);
  await followingRemedies(world, applyLine(files));
  t.deepEqual(await world.stored(), files);
});

test.serial('the rules hold for drawn jobs', async (t) => {
  t.timeout(600_000);
  seen.clear();
  // The runs share the cluster, so a shorter sequence would not begin where the failed one did.
  const parameters = { seed: testSeed(), numRuns: 3, endOnFailure: true };
  await fc
    .assert(fc.asyncProperty(sequences, live), parameters)
    .catch(({ message, cause }: Error) => t.fail(`${message}\n${cause instanceof Error ? cause.stack : cause}`));
  t.deepEqual([...seen].sort(), [...kinds, 'an undo with an effect'].sort());
});
