/** The shipped alert rules and dashboard use only existing metrics and labels, and the rules fire as described. */
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { parse } from 'yaml';
import * as z from 'zod';
import { metrics } from '../../../node/server/observe/metrics.js';
import { findTool, toolPath } from '../../support/checkout.js';
import { runProcess } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { alertRules, rulesPath } from './alert-rules.js';
import { dashboardPanels } from './dashboard.js';

const rulesTestPath = path.join(path.dirname(rulesPath), 'quorate.rules.test.yaml');

// Where promtool could not be fetched, AVA shows these tests as skipped.
const withPromtool = findTool('promtool') === undefined ? test.skip : test;

/** Names of series, with the labels that they have. */
const series: ReadonlyMap<string, ReadonlySet<string>> = new Map(
  metrics.flatMap((metric) => {
    // `site` stands for a label that an operator adds to the targets. No rule may fail because of it.
    const common = ['cluster', 'node', 'job', 'instance', 'site'];
    if (metric.type !== 'histogram') return [[metric.name, new Set([...common, ...(metric.labels ?? [])])] as const];
    return ['_bucket', '_sum', '_count'].map((end) => [`${metric.name}${end}`, new Set([...common, 'le'])] as const);
  }),
);

/** The unknown names in an expression. */
function strangersIn(expression: string): readonly string[] {
  return [...expression.matchAll(/\b((?:quorate|process)_\w+)(?:\{([^}]*)\})?/g)].flatMap(
    ([, name = '', selector = '']) => {
      const labels = series.get(name);
      if (labels === undefined) return [name];
      const named = [...selector.matchAll(/(\w+)\s*(?:=~|!~|!=|=)\s*"/g)].map(([, label = '']) => label);
      return named.filter((label) => !labels.has(label)).map((label) => `${name}{${label}}`);
    },
  );
}

test('the check of rule expressions detects unknown metrics and labels', (t) => {
  t.deepEqual(strangersIn('rate(quorate_no_such_total[5m]) > quorate_raft_role{colour="red"}'), [
    'quorate_no_such_total',
    'quorate_raft_role{colour}',
  ]);
  t.deepEqual(
    strangersIn('quorate_commit_duration_seconds'),
    ['quorate_commit_duration_seconds'],
    'a histogram has no series of its own name',
  );
});

test('every metric and label that a rule names exists', (t) => {
  const rules = alertRules();
  t.true(rules.length >= 15);
  for (const { alert, expr } of rules) t.deepEqual(strangersIn(expr), [], alert);
});

test('every metric and label that the dashboard or the tests of the rules name exists', (t) => {
  const panels = dashboardPanels();
  t.true(panels.length >= 25);
  for (const { title, expressions } of panels) {
    t.true(expressions.length > 0, title);
    for (const expression of expressions) t.deepEqual(strangersIn(expression), [], title);
  }
  for (const line of readFileSync(rulesTestPath, 'utf8').matchAll(/- series: (.*)/g))
    t.deepEqual(strangersIn(line[1] ?? ''), [], line[0]);
});

test('each Prometheus alert fires in at least one rule test', (t) => {
  const schema = z.object({
    tests: z.array(
      z.object({ alert_rule_test: z.array(z.object({ alertname: z.string(), exp_alerts: z.array(z.unknown()) })) }),
    ),
  });
  const cases = schema.parse(parse(readFileSync(rulesTestPath, 'utf8'))).tests.flatMap((each) => each.alert_rule_test);
  const raised = new Set(cases.filter(({ exp_alerts }) => exp_alerts.length > 0).map(({ alertname }) => alertname));
  t.deepEqual(
    alertRules()
      .map(({ alert }) => alert)
      .filter((alert) => !raised.has(alert)),
    [],
  );
});

withPromtool('promtool finds nothing wrong with the rules, and their tests pass', async (t) => {
  t.timeout(400_000);
  for (const args of [
    ['check', 'rules', rulesPath],
    ['test', 'rules', rulesTestPath],
  ]) {
    const { code, stdout, stderr } = await runProcess(toolPath('promtool'), args, { timeoutMs: 300_000 });
    t.is(code, 0, `${stdout}${stderr}`);
    t.regex(`${stdout}${stderr}`, /SUCCESS/);
  }
});

test('each tile shows the present, and is red without data', (t) => {
  const { panels } = JSON.parse(readFileSync(path.join(rulesPath, '../../grafana/quorate.json'), 'utf8'));
  for (const { title, type, targets, fieldConfig } of panels) {
    if (type !== 'stat') continue;
    t.like(targets, [{ instant: true }], title);
    t.like(fieldConfig.defaults.thresholds.steps[0], { color: 'red' }, title);
    t.notRegex(targets[0].expr, /vector\(/, title);
  }
});

test('no alert depends on the default interval of Prometheus, which is a minute', (t) => {
  for (const { interval } of parse(readFileSync(rulesPath, 'utf8')).groups) t.is(interval, '5s');
});

for (const routers of [1, 0])
  withPromtool(`no tile is red for a healthy standalone controller with ${routers} routers`, async (t) => {
    const { panels } = JSON.parse(readFileSync(path.join(rulesPath, '../../grafana/quorate.json'), 'utf8'));
    const input_series = [
      'info{',
      'ready{',
      'model_index{',
      'state{state="standalone",',
      'routers{state="in-sync",',
    ].map((start) => ({
      series: `quorate_${start}cluster="$cluster",node="n"}`,
      values: `${start.startsWith('routers') ? routers : 1}+0x8`,
    }));
    const promql_expr_test: object[] = [];
    for (const { type, targets, fieldConfig } of panels) {
      if (type !== 'stat') continue;
      const [, green, red] = fieldConfig.defaults.thresholds.steps;
      const hasNone = routers === 0 && fieldConfig.defaults.mappings[0].options['-1']?.color === 'blue';
      const expr = `count((${targets[0].expr}) ${hasNone ? '== -1' : `>= ${green.value} < ${red?.value ?? 'Inf'}`})`;
      promql_expr_test.push({ expr, eval_time: '2m', exp_samples: [{ labels: '{}', value: 1 }] });
    }
    const file = path.join(temporaryDirectory('tiles'), 'test.yaml');
    writeFileSync(file, JSON.stringify({ tests: [{ interval: '15s', input_series, promql_expr_test }] }));
    const { code, stdout, stderr } = await runProcess(toolPath('promtool'), ['test', 'rules', file]);
    t.is(code, 0, `${stdout}${stderr}`);
  });
