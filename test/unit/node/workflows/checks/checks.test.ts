/** Tests that each check passes, warns and fails on the corresponding facts. */
import test from 'ava';
import { byCodeUnit } from '../../../../../node/model/index.js';
import { defaultRemedy } from '../../../../../node/workflows/checks/check.js';
import { evaluate, workflows } from '../../../../../node/workflows/index.js';
import { leaderlessWorkflows } from '../../../../../node/workflows/leaderless.js';
import {
  all,
  aloneOf,
  cAway,
  checks,
  healthy,
  join,
  joinLearner,
  remove,
  removeLeader,
  together,
  transfer,
  transferAny,
} from '../../../../core/workflows/check-cases.js';

for (const [name, tried] of Object.entries(all)) {
  for (const [outcome, parameters, change, sentence] of tried) {
    test(`${name}: ${outcome}: ${sentence.source}`, (t) => {
      const check = checks.get(name);
      if (check === undefined) throw new Error(`no workflow asks ${name}`);
      const finding = evaluate(check, { ...healthy(parameters), ...change }, parameters);
      t.is(finding.outcome, outcome, finding.sentence);
      t.regex(finding.sentence, sentence);
      t.is(finding.remedy === '', outcome === 'ok', 'a remedy where it is needed, and only there');
      t.is(finding.check, name);
    });
  }
}

test('every workflow check has a passing case and a warning or failing case', (t) => {
  t.deepEqual(Object.keys(all).toSorted(byCodeUnit), [...checks.keys()].toSorted(byCodeUnit));
  for (const [name, tried] of Object.entries(all)) {
    const outcomes = new Set(tried.map(([outcome]) => outcome));
    t.true(outcomes.has('ok') && outcomes.size > 1, name);
  }
});

test('a removal that costs fault tolerance advises a replacement if a blank controller waits', (t) => {
  const check = checks.get('failures-survived');
  const facts = healthy(remove);
  const remedyWith = (heard: typeof facts.heard) => check && evaluate(check, { ...facts, heard }, remove).remedy;
  t.regex(remedyWith(facts.heard) ?? '', /members replace c x/);
  t.regex(remedyWith(facts.heard.filter(({ status }) => status.node !== 'x')) ?? '', /members join ID/);
});

test('the blank controller is not advised for a learner while a voter needs it', (t) => {
  const check = checks.get('failures-survived');
  const parameters = { ...remove, node: 'd' };
  const facts = { ...healthy(parameters), ...cAway };
  const configuration = { ...facts.configuration, learners: ['d'] };
  const finding = check && evaluate(check, { ...facts, configuration }, parameters);
  t.regex(finding?.sentence ?? '', /\bc\b/);
  t.deepEqual(finding?.cause?.nodes, ['c']);
  t.is(finding?.remedy, 'Check the network to the leader, and the permissions of c on raft subjects.');
});

test('no check of a join, removal or transfer fails on a healthy cluster', (t) => {
  for (const parameters of [join, joinLearner, remove, removeLeader, transfer, transferAny]) {
    const facts = healthy(parameters);
    const failures = workflows[parameters.workflow].checks
      .map((check) => evaluate(check, facts, parameters))
      .filter(({ outcome }) => outcome === 'fail');
    t.deepEqual(failures, []);
  }
});

for (const name of Object.keys(all)) {
  test(`${name}: some facts trigger this check and no other of its workflow, except its listed companions`, (t) => {
    const alone = aloneOf(name);
    t.deepEqual(alone?.others.toSorted(byCodeUnit), together[name] ?? []);
    const outcomes = new Set(all[name]?.map(([outcome]) => outcome));
    t.is(alone?.finding.outcome, outcomes.has('fail') ? 'fail' : 'warn');
  });
}

test('each name of a check, step or verification has the same meaning in all workflows', (t) => {
  const parts = [...Object.values(workflows), ...Object.values(leaderlessWorkflows)].flatMap((workflow) => [
    ...workflow.checks.map((check) => [check.name, defaultRemedy(check, { target: 'ID' })] as const),
    ...[...workflow.steps, ...workflow.verifications].map(
      // A step or verification may be shared between the new controller (NEW) and the workflow's target (ID).
      ({ name, title }) => [name, title('ID', workflow.example).replaceAll('NEW', 'ID')] as const,
    ),
  ]);
  t.true(parts.length > 40);
  const meanings = new Map(parts);
  for (const [name, meaning] of parts) t.is(meaning, meanings.get(name) ?? '', name);
});

test('the removal of a dead voter does not advise both starting it and never starting it', (t) => {
  const facts = healthy(remove);
  const dead = {
    ...facts,
    heard: facts.heard.filter(({ status }) => status.node !== 'c'),
    progress: facts.progress.map((each) => ({ ...each, active: each.id !== 'c' })),
  };
  const remedies = workflows.remove.checks.map((check) => evaluate(check, dead, remove).remedy).join(' ');
  t.regex(remedies, /If c can be repaired, keep it instead/);
  t.notRegex(remedies, /First start|Do not start/);
});
