/**
 * Draws the jobs of a pipeline, and what goes wrong with them. A plain map is the model, and four rules must hold:
 * 1. After exit code 0, every online router runs what the files say.
 * 2. An undo restores exactly what its change replaced.
 * 3. After a failure, the output names every router that keeps a part of the change.
 * 4. Following the printed remedy makes progress, without an override.
 * After each job, `routers configs` must also name the change that each site really runs.
 */
import assert from 'node:assert/strict';
import { isDeepStrictEqual } from 'node:util';
import test from 'ava';
import * as fc from 'fast-check';
import { eventually } from '../../../messaging/testing/wait.js';
import { callWorkflow } from '../../support/cli.js';
import { testSeed } from '../../support/seed.js';
import {
  applyLine,
  liveSites,
  newSites,
  type PipelineWorld,
  type Sites,
  startPipelineWorld,
  withVersion,
} from './pipeline-world.js';

interface Model {
  sites: Sites;
  readonly commits: Sites[];
  /** The last completed change. */
  last?: { readonly undo: string; readonly replaced: Sites } | undefined;
  /** A change that has stopped, and that nothing has followed. */
  stopped?: { readonly files: Sites; readonly replaced: Sites } | undefined;
}

const mishaps = ['none', 'canary fails', 'late router fails', 'cancelled', 'aborted', 'paused'] as const;
type Mishap = (typeof mishaps)[number];
type Job = fc.AsyncCommand<Model, PipelineWorld>;

const job = (name: string, run: Job['run'], check: Job['check'] = () => true): Job => ({
  check,
  async run(model, world) {
    await run(model, world);
    await world.tellsTruth();
  },
  toString: () => name,
});
let newestVersion = 0;

/** Rule 4. */
function followingRemedies(world: PipelineWorld, line: string): Promise<string> {
  const attempt = async (left: number): Promise<string> => {
    const { code, output } = await world.run(line);
    if (code === 0) return output;
    assert.ok(left > 0, output);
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

/** Rules 1 and 2. */
async function complete(
  model: Model,
  world: PipelineWorld,
  line: string,
  wanted: Sites,
  replaced: Sites,
): Promise<void> {
  const output = await followingRemedies(world, `${line} --wait`);
  assert.deepEqual(await world.stored(), wanted, output);
  for (const id of world.online.keys()) assert.equal(world.running.get(id), wanted[id], `${id}: ${output}`);
  const undo = /[Uu]ndo it(?: with)?: quorate (model undo \S+)/.exec(output)?.[1];
  Object.assign(model, { sites: wanted, stopped: undefined, last: undo && { undo, replaced } });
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
    await world.interrupt(`${line} --bake 500ms`, changed.length > 8 ? /Part 2 of[\s\S]*stage 1 of/ : /stage 1 of/);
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
    const replaced =
      model.stopped && isDeepStrictEqual(model.stopped.files, files) ? model.stopped.replaced : model.sites;
    const changed = liveSites.filter((id) => world.online.has(id) && files[id] !== model.sites[id]);
    const failure = await suffer(world, mishap, files, changed);
    if (failure === undefined) return complete(model, world, applyLine(files), files, replaced);
    const sites = await world.stored();
    // Rule 3.
    for (const id of liveSites) if (sites[id] !== replaced[id]) assert.match(failure, new RegExp(`\\b${id}\\b`));
    Object.assign(model, { sites, stopped: { files, replaced }, last: undefined });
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
  const live = Object.fromEntries(Object.entries(head(model)).filter(([id]) => liveSites.includes(id)));
  return 'new0' in head(model) ? live : { ...live, ...withVersion(newSites(5), 0) };
});
const undo = job(
  'undo',
  (model, world) => complete(model, world, `${model.last?.undo} --yes`, model.last?.replaced ?? {}, model.sites),
  ({ last }) => last !== undefined,
);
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
const jobs = [
  changes,
  changes,
  fc.nat(3).map(revert),
  fc.constant(undo),
  fc.constantFrom(openOrPrune, newLeader, away(0), away(2)),
];

const world = await startPipelineWorld(3);
test.after.always(world.end);

async function live(sequence: Iterable<Job>): Promise<void> {
  await world.setOnline(liveSites);
  const sites = await world.stored();
  await fc.asyncModelRun(() => ({ model: { sites, commits: [sites] }, real: world }), sequence);
}

for (const [title, sequence] of Object.entries({
  'a revert does not continue a finished change': [change(0, 10), change(0, 5), revert(1), undo],
  'an abort names what stays, and the rest shares its undo': [change(0, 10, 'aborted'), revert(0), undo],
  'a revert does not continue a change that was corrected': [
    change(0, 10, 'late router fails'),
    change(5, 10),
    revert(1),
    undo,
  ],
  'a change of offline sites waits for one of them': [away(2), change(0, 2), newLeader, undo],
}))
  test.serial(title, async (t) => {
    t.timeout(240_000);
    await t.notThrowsAsync(live(sequence));
  });

test.serial('the stages that a refusal advises for offline sites pass after the wait that it names', async (t) => {
  t.timeout(120_000);
  await world.setOnline(liveSites.slice(3));
  const files = { ...(await world.stored()), ...withVersion(liveSites.slice(0, 3), ++newestVersion) };
  const { output } = await world.run(`${applyLine(files)} --stages none`);
  t.regex(output, /Wait until one of .* is online.*Do it in stages/);
  await followingRemedies(world, applyLine(files));
  t.deepEqual(await world.stored(), files);
});

test.serial('the rules hold for drawn jobs', async (t) => {
  t.timeout(600_000);
  const sequences = fc.commands(jobs, { maxCommands: 16, size: 'max' });
  // The runs share the cluster, so a shorter sequence would not begin where the failed one did.
  await t.notThrowsAsync(
    fc.assert(fc.asyncProperty(sequences, live), { seed: testSeed(), numRuns: 4, endOnFailure: true }),
  );
});
