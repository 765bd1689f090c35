/** The lists of the manual: settings, keys, workflows, JSON output, errors, log codes and metrics. */

import { statusCommand } from '../../../console/cli/commands/cluster/status.js';
import { nodeCommand } from '../../../console/cli/commands/controller/node.js';
import { commands } from '../../../console/cli/commands/index.js';
import { allSettings } from '../../../console/cli/description/help.js';
import { bindings, contexts, keyLabel } from '../../../console/tui/key-bindings.js';
import { uncertainErrors } from '../../../messaging/clients/api/may-be-done.js';
import { routerLogCodes } from '../../../messaging/clients/router/log-codes.js';
import { formatCount } from '../../../messaging/util/words.js';
import { errorTable } from '../../../messaging/wire/errors.js';
import { logCodes } from '../../../node/server/log/codes.js';
import { conditionMeanings } from '../../../node/server/observe/health.js';
import { metrics } from '../../../node/server/observe/metrics.js';
import { workflows } from '../../../node/workflows/all.js';
import type { Workflow } from '../../../node/workflows/definition.js';
import { supportedVersions } from '../../support/versions.js';
import { alertRules } from '../../system/observe/alert-rules.js';
import { errorOutputSchema, type JsonOutput, jsonOutputs } from './json-output.js';
import { clientLimitRows, limitRows, rateLimitRows } from './limit-rows.js';
import { tableOf } from './protocol-parts.js';

const code = (text = ''): string => `\`${text}\``;
const codes = (texts: readonly (string | undefined)[]): string => texts.map((each) => code(each)).join(', ');

function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  return [head, head.map(() => '---'), ...rows].map((cells) => `| ${cells.join(' | ')} |`).join('\n');
}

function list(items: readonly (readonly [name: string, text: string])[]): string {
  return items.map(([name, text]) => `- ${code(name)}: ${text}`).join('\n');
}

export const referenceParts = {
  limits: () => table(['resource', 'limit'], limitRows),
  'limits of clients': () => table(['resource', 'limit', 'effect above the limit'], clientLimitRows),
  'rate limits': () => table(['resource', 'limit', 'effect above the limit'], rateLimitRows),
  'tested versions': () =>
    table(
      ['program', 'tested versions'],
      [
        ['Node', `${supportedVersions.node.conda} of conda-forge, ${supportedVersions.node.official} of nodejs.org`],
        [
          'nats-server',
          Object.values(supportedVersions['nats-server'])
            .map(({ version }) => version)
            .join(', '),
        ],
      ],
    ),
  settings: () => table(['key', 'default', 'flag'], settingRows()),
  'common options': () =>
    table(
      ['option', 'description'],
      allSettings(statusCommand)
        .filter(({ group, flag }) => group !== 'Options' && flag !== undefined)
        .map(({ flag, placeholder = '', describe }) => [code(`--${flag} ${placeholder}`.trim()), describe]),
    ),
  keys: () =>
    list(
      contexts.map((context) => [
        context,
        bindings
          .filter((binding) => binding.context === context)
          .map(({ action, keys }) => `${action} ${keys.map((key) => code(keyLabel(key))).join(' ')}`)
          .join(', '),
      ]),
    ),
  workflows: () => Object.values(workflows).map(workflowSection).join('\n\n'),
  'error output': () => jsonTable({ schema: errorOutputSchema, source: 'errorOutputSchema' }),
  outputs,
  errors: () =>
    table(
      ['code', 'meaning', 'retry'],
      Object.entries(errorTable).map(([name, { meaning, retry }]) => [code(name), meaning, retry ? 'yes' : 'no']),
    ),
  'uncertain errors': () => list(Object.entries(uncertainErrors)),
  'log codes': () => list(Object.entries(logCodes).map(([name, { meaning }]) => [name, meaning])),
  'router codes': () =>
    list(Object.entries(routerLogCodes).map(([name, { meaning, remedy }]) => [name, `${meaning} ${remedy}`])),
  conditions: () =>
    table(
      ['probe', 'condition', 'met when'],
      Object.entries(conditionMeanings).flatMap(([probe, conditions]) =>
        Object.entries(conditions).map(([name, meaning]) => [code(`/${probe}`), code(name), meaning]),
      ),
    ),
  alerts: () =>
    table(
      ['alert', 'severity', 'must last', 'condition'],
      alertRules().map((rule) => [
        code(rule.alert),
        rule.labels.severity.replace(/^.*\{\{.*/s, 'critical or warning'),
        rule.for ?? 'at once',
        thresholds[rule.alert]?.(limitsIn(rule.expr)) ?? conditionOf(rule.annotations.summary),
      ]),
    ),
  metrics: () => [...new Set(metrics.map(({ group }) => group))].map(metricSection).join('\n\n'),
};

/** What json.md has in place of the tables that the schema file replaces. */
export const briefReferenceParts = {
  'error output': () => 'Schema: `error`.',
  outputs: () => {
    const { operations = [], others = [] } = groupedOutputs();
    const noted = [...operations, ...others].flatMap(([words, { note = '', lines }]) => {
      const text = `${lines === true ? 'Prints one object per line, until it is stopped. ' : ''}${note}`.trim();
      return text === '' ? [] : [[words, text] as const];
    });
    return `${codes(operations.map(([words]) => words))}.\n\n## Notes on commands\n${list(noted)}`;
  },
};

const groupedOutputs = () =>
  Object.groupBy(Object.entries(jsonOutputs), ([, { source }]) =>
    source === 'operationViewSchema' ? 'operations' : 'others',
  );

/** The numbers that an expression compares with, in order. */
const limitsIn = (expression: string): readonly number[] =>
  [...expression.matchAll(/[<>] ([\d.e]+)/g)].map(([, limit]) => Number(limit));

/** The conditions of the alerts whose summaries do not state their thresholds. */
const thresholds: Readonly<Record<string, (limits: readonly number[]) => string>> = {
  QuorateLeaderChangesOften: ([n]) => `More than ${n} changes of the leader in 15 minutes`,
  QuorateFollowerBehind: ([n = 0]) => `An active follower is more than ${formatCount(n)} entries behind`,
  QuorateApplyBehind: ([n = 0]) => `A model is more than ${formatCount(n)} entries behind its log`,
  QuorateSnapshotsRepeat: ([n]) => `A controller has received more than ${n} snapshots in an hour`,
  QuorateLogSyncSlow: ([s = 0]) => `The p99 of a controller's syncs is above ${s * 1000} ms`,
  QuorateCommitSlow: ([s]) => `The p99 of a controller's commits is above ${s} s`,
  QuorateEventLoopBusy: ([share = 0]) => `A controller's event loop is busy more than ${share * 100}% of the time`,
  QuorateOverloaded: () => 'A controller has rejected any message for overload in five minutes',
  QuorateStorageLow: ([bytes = 0, times]) =>
    `Less than ${bytes / 1e9} GB is free, or less than ${times} times the size of the databases`,
  QuorateBackupOverdue: ([times]) => `No backup for ${times} intervals and five minutes`,
  QuorateRoutersAway: ([share = 0]) => `More than ${share * 100}% of the routers are offline`,
  QuorateRoutersRejectChange: () => 'Any router rejects a change',
  QuorateRoutersStuck: () => 'Any router is stuck',
  QuorateRoutersUnhealthy: () => 'Any router is unhealthy',
};

/** The summary of an alert, with names in place of its templates. */
const conditionOf = (summary: string): string =>
  summary
    .replace(/ of cluster \{\{.*?\}\}/, '')
    .replaceAll(/\{\{ \$labels\.(\w+) \}\}/g, (_, label: string) => label.toUpperCase())
    .replaceAll(/\{\{.*?\}\}/g, 'N');

function settingRows(): readonly (readonly string[])[] {
  // Other commands read a controller's settings too, with other defaults, so `quorate node` goes first.
  const keyed = [nodeCommand, ...commands]
    .flatMap(allSettings)
    .filter(({ key, hidden }) => key !== undefined && hidden !== true);
  return [...Map.groupBy(keyed, ({ key }) => key)].map(([key, [first]]) => [
    code(key),
    first?.defaultText ?? '',
    first?.flag === undefined ? '' : code(`--${first.flag}`),
  ]);
}

function workflowSection({ name, summary, checks, steps, verifications, controller, example }: Workflow): string {
  const target = controller(example) ?? 'CLUSTER';
  const noReturn = steps.findIndex((step) => step.noReturn !== undefined);
  return [
    `## ${name}\n${summary}`,
    steps.map(({ title }, at) => `${at + 1}. ${at === noReturn ? '⚑ ' : ''}${title(target, example)}`).join('\n'),
    'Verifications:',
    verifications.map(({ title }) => `- ${title(target, example)}`).join('\n'),
    `Checks: ${codes(checks.map((check) => check.name))}.`,
  ].join('\n\n');
}

const describedElsewhere: Readonly<Record<string, string>> = {
  'context mark': 'The fields are those of [`context add`](#quorate-context-add).',
  'model undo':
    'The fields are those of the result of [`model.undo`](protocol.md#modelundo). After a wait, `routers` is added, as in [`model create`](#quorate-model-create).',
};

/** Each command with a table has a section, because test/project/released/surface.mjs looks for the promised fields there. */
function outputs(): string {
  const { operations = [], others = [] } = groupedOutputs();
  return [
    operations.map(([words, { note }]) => `- ${code(words)}${note === undefined ? '' : `. ${note}`}`).join('\n'),
    ...others.map(([words, output]) => {
      const about = `${output.lines === true ? 'Prints one object per line, until it is stopped. ' : ''}${output.note ?? ''}`;
      return `${`## quorate ${words}\n${about}`.trim()}\n\n${describedElsewhere[words] ?? jsonTable(output)}`;
    }),
  ].join('\n\n');
}

function jsonTable({ schema, source }: Pick<JsonOutput, 'schema' | 'source'>): string {
  return tableOf(source, schema).replaceAll('](#', '](protocol.md#');
}

function metricSection(group: string): string {
  const rows = metrics
    .filter((metric) => metric.group === group)
    .map((each) => [
      code(each.name),
      each.type,
      codes(each.type === 'histogram' ? [] : (each.labels ?? [])),
      each.help,
    ]);
  return `### ${group}\n\n${table(['metric', 'type', 'labels', 'description'], rows)}`;
}
