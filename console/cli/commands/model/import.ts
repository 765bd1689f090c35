/** `quorate import FILE`: imports an export of Quorate or OpenZiti into the model. */
import type { ApiClient } from '../../../../messaging/api-client.js';
import { QuorateError } from '../../../../messaging/errors.js';
import { featureGates } from '../../../../messaging/feature-gates.js';
import { formatPosition } from '../../../../messaging/position.js';
import type { NodeStatus } from '../../../../messaging/schemas/status.js';
import { entityRules } from '../../../import-export/entity-rules.js';
import {
  countByKind,
  type ImportPlan,
  isSame,
  planImport,
  type Remark,
  type Source,
} from '../../../import-export/plan.js';
import { keyOf, readModel, type WholeModel } from '../../../import-export/read-model.js';
import { readSource } from '../../../import-export/read-source.js';
import { type ImportOutcome, runImport } from '../../../import-export/run-import.js';
import { refusalsOf, validateSource } from '../../../import-export/validate.js';
import { countsInWords, formatCount, formatDuration, plural } from '../../../presentation/format.js';
import { clean } from '../../../presentation/text.js';
import { clientSettings, dryRunSetting, setting, understoodSetting, yesSetting } from '../../config/common.js';
import { anyText, choice } from '../../config/setting.js';
import { confirm, namedInScript, refuseUnnamed } from '../../output/confirm.js';
import type { Output } from '../../output/output.js';
import { ProgressLine } from '../../output/progress.js';
import { always, argument, type CommandContext, defineCommand, inTarget } from '../command.js';
import { nameOfGiven, readGiven } from '../given-file.js';
import { withSession } from '../session.js';
import { kinds } from './model.js';

export const importCommand = defineCommand({
  path: ['import'],
  summary: 'Import entities from an export of Quorate or OpenZiti, or from a spreadsheet (CSV)',
  description:
    'First shows what will be imported, what exists already, and what is left out and why. Nothing that exists is overwritten. Entities from `quorate export` keep their ids, versions and times, and the result is verified. From `ziti ops export`, it takes identities, edge routers, services and policies. From a table (CSV), it takes the columns that its header names; --dry-run shows how each was understood. If an import is interrupted, run it again to continue. Nothing is written unless the whole file is valid. Exit code 1 if the model refused something.',
  changes: always,
  args: {
    file: argument({
      placeholder: 'FILE',
      required: true,
      completes: 'file',
      describe: 'JSON, YAML or CSV; - is standard input',
      schema: anyText,
    }),
  },
  settings: {
    kind: setting({
      flag: 'kind',
      placeholder: 'KIND',
      group: 'Options',
      choices: kinds,
      describe: 'Kind of all rows of a table that has no column `kind`',
      schema: choice(kinds).optional(),
    }),
    dryRun: dryRunSetting(),
    yes: yesSetting,
    understood: understoodSetting(
      'NAME',
      'Needed with --yes for an export of OpenZiti that has posture checks, which the policies lose: without-posture-checks',
    ),
    ...clientSettings,
  },
  examples: [
    { comment: 'What would be taken from an OpenZiti controller', line: 'quorate import ziti.json --dry-run' },
    {
      comment: 'From one cluster to another',
      line: 'quorate export -f model.json && quorate import model.json --cluster two',
    },
    { comment: 'Routers from a spreadsheet', line: 'quorate import routers.csv --kind router --dry-run' },
    { comment: 'In a script: what was left out', line: "quorate import ziti.yaml --yes --json | jq '.leftOut[]'" },
  ],
  async run(context, given) {
    const where = nameOfGiven(given.file);
    const remedy = 'Correct the path; - reads standard input.';
    const source = readSource(await readGiven(given.file, { code: 'import-invalid', remedy }), where, given.kind);
    return withSession(context, given, async ({ client }) => {
      const { out, signal } = context;
      const held = await readHeld(out, client, signal);
      validateSource(source, held.entities, entityRules(held.status), where);
      const plan = planImport(source, held.entities);
      const refused = refusalsOf(plan, held.entities);
      const widensAccess = source.mayWidenAccess === true && plan.create.some(({ kind }) => kind === 'policy');
      const lines = [...planLines(out, source, plan), ...remarkLines(out, 'Will be refused', refused)];
      const missing = gateMissing(source, held.status);
      if (given.dryRun) {
        const inScript = widensAccess ? [`  To skip the question: ${namedInScript(withoutPostureChecks)}`] : [];
        if (out.json) out.printJson(planJson(source, plan));
        else out.print([...lines, '', 'Nothing was changed.', ...inScript].join('\n'));
        if (missing !== null) throw missing;
        if (refused.length === 0) return 0;
        throw new QuorateError(
          'import-incomplete',
          `${plural(refused.length, 'entity')} of the file would be refused`,
          {
            remedy: 'Rename or delete the entities of the model that are in the way of those that are left out.',
            details: { refused: refused.slice(0, 100) },
          },
        );
      }
      if (missing !== null) throw missing;
      out.note(lines.join('\n'));
      if (plan.create.length > 0) await confirmImport(context, given, { count: plan.create.length, widensAccess });
      const outcome = await carryOut(context, client, plan);
      if (signal.aborted) return 1;
      const after = await readHeld(out, client, signal);
      return report(context, source, plan, outcome, after);
    });
  },
});

/** The name to confirm if posture checks are lost, so that a script cannot confirm that unknowingly. */
const withoutPostureChecks = 'without-posture-checks';

async function confirmImport(
  context: CommandContext,
  given: { readonly cluster: string; readonly yes: boolean; readonly understood: string | undefined },
  { count, widensAccess }: { readonly count: number; readonly widensAccess: boolean },
): Promise<void> {
  const { out, signal } = context;
  const what = `import ${plural(count, 'entity')}${inTarget(context)}`;
  if (!widensAccess) return confirm(out, { word: given.cluster, purpose: what, yes: given.yes, signal });
  refuseUnnamed(
    given,
    'import policies that lose their posture checks, and may grant more access than before',
    withoutPostureChecks,
  );
  return confirm(out, {
    word: withoutPostureChecks,
    purpose: `${what}, although its policies may grant more access than before`,
    yes: given.yes,
    inScript: namedInScript(withoutPostureChecks),
    signal,
  });
}

async function readHeld(out: Output, client: ApiClient, signal: AbortSignal): Promise<WholeModel> {
  const progress = new ProgressLine(out, 'Reading the model');
  try {
    return await readModel({ client, kinds, signal, onProgress: progress.show });
  } finally {
    progress.end();
  }
}

/** An import can keep versions and times only if every member understands the command for it. */
function gateMissing(source: Source, leader: NodeStatus): QuorateError | null {
  if (source.wanted.every(({ entity }) => entity === null) || leader.gates.includes('model-import')) return null;
  const { since } = featureGates['model-import'];
  const older = leader.members
    .filter(({ protocol }) => protocol.max < since)
    .map(({ id, version }) => `${id} (${version})`);
  return new QuorateError(
    'gate-closed',
    older.length === 0
      ? 'the feature model-import is not enabled yet'
      : `the feature model-import is not enabled: ${older.join(', ')} ${older.length === 1 ? 'does' : 'do'} not understand it`,
    older.length === 0
      ? { remedy: 'Wait a few seconds: the leader enables it when it has heard from all members.' }
      : {},
  );
}

type TimedOutcome = ImportOutcome & { readonly tookMs: number; readonly perSecond: number };

async function carryOut({ out, signal }: CommandContext, client: ApiClient, plan: ImportPlan): Promise<TimedOutcome> {
  const progress = new ProgressLine(out, 'Importing');
  try {
    const onProgress = (done: number): void => progress.show(done, plan.create.length);
    const outcome = await runImport(plan.create, { client, signal, onProgress });
    return { ...outcome, tookMs: Math.round(progress.tookMs()), perSecond: progress.perSecond() };
  } finally {
    progress.end();
  }
}

/** Reports success only if every imported entity was read back from the model unchanged. */
function report(
  context: CommandContext,
  source: Source,
  plan: ImportPlan,
  outcome: TimedOutcome,
  after: WholeModel,
): 0 | 1 {
  const { out } = context;
  const { imported, existed, refused, tookMs, perSecond } = outcome;
  const held = new Map(after.entities.map((entity) => [keyOf(entity), entity]));
  const missing = [...plan.create, ...plan.there].filter((wanted) => {
    const entity = held.get(keyOf(wanted));
    return entity === undefined || !isSame(wanted, entity);
  });
  const verified = missing.length === 0;
  if (out.json)
    out.printJson({
      ...planJson(source, plan),
      imported,
      existed,
      refused,
      verified,
      position: after.position,
      tookMs,
    });
  else {
    const there = plan.there.length + existed;
    out.print(
      `${out.style(verified ? 'good' : 'bad', verified ? '✔' : '✖')} ${formatCount(imported)} imported${inTarget(context)}, ${formatCount(there)} already existed${plan.leftOut.length === 0 ? '' : `, ${formatCount(plan.leftOut.length)} left out`}; position ${formatPosition(after.position)}`,
    );
    if (imported > 0) out.print(out.style('dim', `in ${formatDuration(tookMs)}, ${formatCount(perSecond)} a second`));
    for (const line of remarkLines(out, 'Refused', refused)) out.print(line);
  }
  if (verified) return 0;
  const [first] = missing;
  throw new QuorateError(
    'import-incomplete',
    `${plural(missing.length, 'entity')} of the file ${missing.length === 1 ? 'is' : 'are'} not in the model, such as the ${first?.kind} ${first?.name}`,
    { details: { missing: missing.slice(0, 100).map(({ kind, id }) => ({ kind, id })) } },
  );
}

function planJson(source: Source, plan: ImportPlan): Record<string, unknown> {
  return {
    source: source.title,
    create: countByKind(plan.create),
    there: countByKind(plan.there),
    leftOut: plan.leftOut,
    changed: source.changed,
    notes: source.notes,
  };
}

function planLines(out: Output, source: Source, plan: ImportPlan): readonly string[] {
  const counted = (of: readonly { readonly kind: string }[]): string => countsInWords(countByKind(of)) || 'nothing';
  return [
    `The file is ${clean(source.title)}.`,
    `  ${out.style('bold', 'new')}                ${counted(plan.create)}`,
    `  ${out.style('bold', 'already exist')}      ${counted(plan.there)}`,
    `  ${out.style('bold', 'left out')}           ${counted(plan.leftOut)}`,
    ...remarkLines(out, 'Left out', plan.leftOut),
    ...remarkLines(out, 'Imported with changes', source.changed),
    ...(source.notes.length === 0 ? [] : ['Notes', ...source.notes.map((note) => `  ${clean(note)}`)]),
  ];
}

/** Names shown for each reason; the others are counted. `--json` lists all. */
const namesShownMax = 5;

function remarkLines(out: Output, title: string, remarks: readonly Remark[]): readonly string[] {
  if (remarks.length === 0) return [];
  const groups = Map.groupBy(remarks, ({ kind, why }) => `${kind}: ${why}`);
  return [
    title,
    ...[...groups].flatMap(([reason, same]) => {
      const names = same.slice(0, namesShownMax).map(({ name }) => clean(name));
      const more = same.length > names.length ? `, and ${formatCount(same.length - names.length)} more` : '';
      return [`  ${clean(reason)}`, `    ${out.style('dim', `${names.join(', ')}${more}`)}`];
    }),
  ];
}
