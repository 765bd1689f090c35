/** Checks `recovery.pml` exhaustively with Spin, and shows that the check fails without each rule of the protocol. */
import { execFile, spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import test from 'ava';
import { checkoutRoot, findTool, toolPath } from '../../support/checkout.js';
import { type Declare, sampled } from '../../support/sample.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';

const model = path.join(checkoutRoot, 'test', 'faults', 'model-check', 'recovery.pml');
const hasCompiler = spawnSync('gcc', ['--version']).status === 0;
const hasTools = findTool('spin') !== undefined && hasCompiler;
const withSpin = (declare: Declare): Declare => (hasTools ? declare : test.serial.skip);
const patienceMs = 900_000;

const threeTerms = { TERMS: 3, ENTRIES: 2, LOSSES: 1, DELAYS: 0 };
const delays = { TERMS: 2, ENTRIES: 2, LOSSES: 1, DELAYS: 1 };
const twoLosses = { TERMS: 2, ENTRIES: 1, LOSSES: 2, DELAYS: 1 };
const small = { ...delays, ENTRIES: 1 };

/** For each rule, bounds in which its absence shows. They lie within the bounds above, and make the search shorter. */
const rules = {
  NoVoteWhileRecovering: small,
  NoAckWhileRecovering: small,
  NoCampaignBelowEnd: { ...threeTerms, ENTRIES: 1 },
  VoteRespectsEnd: { ...threeTerms, ENTRIES: 1 },
  NewEntryForRecovery: { ...delays, DELAYS: 0 },
  EndIsCommitted: small,
  EndNamesIncarnation: twoLosses,
  ReportNamesIncarnation: small,
  AllOthersReport: small,
  NewTerm: small,
  SecondRound: small,
  SecondRoundInNewTerm: small,
};

/** Generates, compiles and runs the verifier, and returns its report. Optimizing pays only for a complete search. */
async function verify(macros: Record<string, string | number>, optimization = '-O0'): Promise<string> {
  const cwd = temporaryDirectory('spin');
  const run = (program: string, ...args: string[]) => promisify(execFile)(program, args, { cwd });
  await run(toolPath('spin'), ...Object.entries(macros).map(([name, value]) => `-D${name}=${value}`), '-a', model);
  await run('gcc', optimization, '-w', '-DSAFETY', '-DNOREDUCE', '-o', 'pan', 'pan.c');
  // -E accepts states in which the bounds allow no further step, and -b fails a search that exceeds its depth.
  return (await run(path.join(cwd, 'pan'), '-E', '-b', '-n', '-w22')).stdout;
}

for (const [bounds, declare] of sampled([threeTerms, delays, twoLosses], 1))
  withSpin(declare)(
    `no term has two leaders and no committed entry is lost within ${JSON.stringify(bounds)}`,
    async (t) => {
      t.timeout(patienceMs);
      const report = await verify(bounds, '-O1');
      t.regex(report, /errors: 0$/m);
      t.notRegex(report, /Search not completed/);
      t.log(/\d+ states/.exec(report)?.[0]);
    },
  );

for (const [way, declare] of sampled(['ByLeader', 'ByReports'], 1))
  withSpin(declare)(`the bounds let a member complete the recovery ${way}`, async (t) => {
    t.timeout(patienceMs);
    t.regex(await verify({ ...small, REACH: way }), /assertion violated .*way/);
  });

for (const [[rule, bounds], declare] of sampled(Object.entries(rules), 2))
  withSpin(declare)(`the check fails without the rule ${rule}`, async (t) => {
    t.timeout(patienceMs);
    t.regex(await verify({ ...bounds, WITHOUT: rule }), /assertion violated .*(termsWithLeader|committed)/);
  });

test('every rule of the model is removed once', (t) => {
  const [, names = ''] = /mtype:rule = \{([^}]*)/.exec(readFileSync(model, 'utf8')) ?? [];
  t.deepEqual(names.trim().split(/,\s*/), Object.keys(rules));
});
