/**
 * Runs an operation from the command line: shows the plan and its checks, asks for confirmation, starts it and follows its
 * progress. The operation runs on the controllers, so killing this process does not affect it.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { isRetryable, QuorateError, toQuorateError } from '../../../../messaging/errors.js';
import { identifierSchema } from '../../../../messaging/identifiers.js';
import type {
  Finding,
  Impact,
  OperationPlan,
  OperationView,
  StepRecord,
  WorkflowParameters,
} from '../../../../messaging/schemas/operations.js';
import { capital, plural } from '../../../presentation/format.js';
import { ofName } from '../../../presentation/of-name.js';
import { entityTexts } from '../../../presentation/restored-entities.js';
import { cells, wrap } from '../../../presentation/text.js';
import { operationTitle } from '../../../presentation/workflow-names.js';
import { dryRunSetting, requestIdSetting, setting, yesSetting } from '../../config/common.js';
import { type Asked, onOff, type SettingTable, type SettingValues } from '../../config/setting.js';
import { confirm } from '../../output/confirm.js';
import type { Output, Style } from '../../output/output.js';
import { listSnapshots } from '../cluster/list-snapshots.js';
import { argument, type CommandContext, type ExitCode, inTarget } from '../command.js';
import { type ClientSettings, type Session, withSession } from '../session.js';
import { inScriptOf, refuseUnconfirmed } from './confirm-flags.js';

export const operationSettings = {
  dryRun: dryRunSetting('Run the checks, show what would change, and change nothing'),
  yes: yesSetting,
  detach: setting({
    flag: 'detach',
    group: 'Options',
    describe: 'Do not wait until it is done; print the id of the operation',
    schema: onOff,
  }),
  requestId: requestIdSetting,
} as const satisfies SettingTable;

type OperationSettings = ClientSettings &
  SettingValues<typeof operationSettings> & {
    readonly understood?: string | undefined;
    /** Lists the entities that a restore would change. */
    readonly list?: boolean;
  };

export const operationArgument = (completes: Extract<Asked, `${string}operation`>) =>
  argument({
    placeholder: 'ID',
    required: true,
    completes,
    describe: 'Id of the operation',
    schema: identifierSchema,
  });

/** Time limit for counting the changes of a restore. A million entities take about ten seconds. */
const countingMaxMs = 300_000;
/** Controllers answer within a round trip; one that is silent for this long counts as absent. */
const collectMs = 500;
/** Published progress may be lost, so the command asks for it after this much silence. */
const askAgainMs = 1000;

export async function runOperation(
  context: CommandContext,
  given: OperationSettings,
  /** The parameters of the workflow, or a function that finds them. */
  wanted: WorkflowParameters | ((client: Session['client']) => Promise<WorkflowParameters>),
): Promise<ExitCode> {
  const { out, signal } = context;
  return withSession(context, given, async (session) => {
    const parameters = typeof wanted === 'function' ? await wanted(session.client) : wanted;
    if (given.requestId !== undefined && (await isBegun(session.client, given.requestId))) {
      // Asked again: the checks would judge what the operation itself has changed since.
      const known = await session.client.request('operation.start', parameters, { requestId: given.requestId, signal });
      return given.detach ? detached(out, known) : followOperation(context, session, known);
    }
    refuseUnconfirmed(given, parameters);
    const timeoutMs = parameters.workflow === 'restore' ? Math.max(given.timeoutMs, countingMaxMs) : given.timeoutMs;
    const asked = session.client.request('operation.plan', parameters, { timeoutMs, signal });
    const plan = await out.during('Running the checks', asked);
    if (given.dryRun) {
      if (out.json) out.printJson(plan);
      else
        out.print(
          [
            ...planLines(context, plan, given.list),
            plan.mayRun
              ? `Nothing was changed (--dry-run).\n  To skip the question: ${inScriptOf(parameters, plan.confirmation)}`
              : 'It cannot start; nothing was changed.',
          ].join('\n'),
        );
      return plan.mayRun ? 0 : 1;
    }
    out.note(planLines(context, plan, given.list).join('\n'));
    if (!plan.mayRun) throw refusal(plan);
    refuseUnconfirmed(given, parameters, plan.confirmation);
    const word = plan.confirmation;
    const inScript = inScriptOf(parameters, word);
    await confirm(out, {
      word,
      purpose: `${operationTitle(plan)}${inTarget(context)}`,
      yes: given.yes,
      inScript,
      signal,
    });
    const started = await out.during(
      'Starting',
      session.client.request('operation.start', parameters, { requestId: given.requestId, timeoutMs, signal }),
    );
    return given.detach ? detached(out, started) : followOperation(context, session, started);
  });
}

async function isBegun(client: Session['client'], id: string): Promise<boolean> {
  try {
    await client.request('operation.get', { id });
    return true;
  } catch (error) {
    if (toQuorateError(error).code === 'not-found') return false;
    throw error;
  }
}

export function detached(out: Output, operation: OperationView): ExitCode {
  if (out.json) out.printJson(operation);
  else out.print(operation.id);
  out.note(`It runs on the controllers: quorate operations watch ${operation.id}`);
  return 0;
}

/**
 * Shows each step as it begins and ends, until the operation has. Exit code 0 only where its verifications saw the effect, or,
 * where that was the goal, where it is cancelled.
 */
export async function followOperation(
  context: CommandContext,
  { client }: Session,
  first: OperationView,
  goal: 'done' | 'cancelled' = 'done',
): Promise<ExitCode> {
  const { out, signal } = context;
  const printer = new StepPrinter(out);
  let latest = first;
  let heardAt = performance.now();
  const hear = (operation: OperationView): void => {
    if (operation.id !== first.id || operation.updatedAt < latest.updatedAt) return;
    latest = operation;
    heardAt = performance.now();
    printer.show(operation);
  };
  hear(first);
  const stop = client.watchOperations(hear);
  try {
    while (!isFinished(latest) && !signal.aborted) {
      await sleep(50, undefined, { signal }).catch(() => undefined);
      if (signal.aborted || isFinished(latest) || performance.now() - heardAt < askAgainMs) continue;
      const askedAt = performance.now();
      heardAt = askedAt;
      try {
        hear(await client.request('operation.get', { id: first.id }));
      } catch (error) {
        if (!isRetryable(error)) throw error;
        // The request was repeated for the whole timeout. Go on only if progress was published meanwhile.
        if (heardAt === askedAt) throw lostSight(toQuorateError(error), first.id);
      }
    }
  } finally {
    stop();
    printer.end();
  }
  if (signal.aborted && !isFinished(latest)) {
    out.note(`The operation continues: quorate operations watch ${first.id}`);
    return 130;
  }
  return await finish(context, client, latest, goal);
}

function lostSight({ code, message }: QuorateError, id: string): QuorateError {
  return QuorateError.fromWire({
    code,
    message: `the outcome of the operation ${id} is not known: ${message}`,
    remedy: `It continues as soon as the cluster has a leader. Check \`quorate status\`, then \`quorate operations watch ${id}\`.`,
    details: { operation: id, mayBeDone: true },
  });
}

async function finish(
  context: CommandContext,
  client: Session['client'],
  operation: OperationView,
  goal: 'done' | 'cancelled',
): Promise<ExitCode> {
  const { out } = context;
  if (out.json) out.printJson(operation);
  if (operation.state === goal) {
    const said = goal === 'done' ? doneSentence(operation) : 'Cancelled: its steps are undone';
    if (!out.json) out.print(`${out.style('good', '✔')} ${said}${inTarget(context)}, operation ${operation.id}`);
    if (goal === 'done') for (const line of await afterwards(client, operation)) out.note(line);
    return 0;
  }
  if (operation.error !== null) throw QuorateError.fromWire(operation.error);
  throw new QuorateError('operation-failed', `the operation ${operation.id} ended as ${operation.state}`, {
    remedy: `See its steps: quorate operations show ${operation.id}.`,
  });
}

export function isFinished(operation: OperationView): boolean {
  return operation.state === 'done' || operation.state === 'failed' || operation.state === 'cancelled';
}

/** Progress on stderr: each step when it begins to run and when it has ended. */
class StepPrinter {
  readonly #out: Output;
  readonly #shown = new Map<string, string>();
  /** Rows of the step that runs, which what comes next is written over. */
  #openRows = 0;

  constructor(out: Output) {
    this.#out = out;
  }

  show(operation: OperationView): void {
    if (this.#out.json || this.#out.quiet) return;
    for (const [kind, records] of [
      ['step', operation.steps],
      ['check', operation.verifications],
    ] as const) {
      for (const record of records) this.#showStep(`${kind}.${record.step}`, record);
    }
  }

  /** Leaves the cursor on a line of its own. */
  end(): void {
    if (this.#openRows > 0) this.#out.io.stderr.write('\n');
    this.#openRows = 0;
  }

  #showStep(key: string, record: StepRecord): void {
    const { stderr } = this.#out.io;
    const runs = record.state === 'running';
    const word = runs ? `${record.state} ${record.detail}` : record.state;
    if (record.state === 'pending' || this.#shown.get(key) === word) return;
    // A pipe gets a step when it has ended; a terminal sees it run in the same place.
    if (runs && stderr.isTTY !== true) return;
    this.#shown.set(key, word);
    const lines = stepLines(this.#out, record, stderr.isTTY === true ? (stderr.columns ?? 80) : unbroken);
    stderr.write(`${this.#overOpenRows()}${lines.join('\n')}${runs ? '' : '\n'}`);
    this.#openRows = runs ? lines.length : 0;
  }

  #overOpenRows(): string {
    if (this.#openRows === 0) return '';
    return `\r${this.#openRows > 1 ? `\u001b[${this.#openRows - 1}A` : ''}\u001b[J`;
  }
}

/** Wider than any line: in a pipe nothing is broken. */
const unbroken = 10_000;

/** Mark for a state that only newer controllers know. */
const newerMark = { mark: '○', style: 'accent' } as const;

const stepMarks: Readonly<Record<string, { readonly mark: string; readonly style: Style }>> = {
  pending: { mark: '·', style: 'dim' },
  running: { mark: '▸', style: 'accent' },
  done: { mark: '✔', style: 'good' },
  failed: { mark: '✖', style: 'bad' },
  skipped: { mark: '-', style: 'dim' },
};

/** Where it does not fit into one line of `width`, what it has come to stands below its title. */
export function stepLines(out: Output, record: StepRecord, width: number): readonly string[] {
  const { mark, style } = ofName(stepMarks, record.state) ?? newerMark;
  const took =
    record.startedAt !== null && record.finishedAt !== null
      ? `${((record.finishedAt - record.startedAt) / 1000).toFixed(1)} s`
      : '';
  const more = [record.detail, took].filter((part) => part !== '').join(', ');
  const head = `  ${out.style(style, mark)} `;
  if (more === '') return [`${head}${record.title}`];
  if (cells(`    ${record.title}  ${more}`) <= width) return [`${head}${record.title}${out.style('dim', `  ${more}`)}`];
  const [title = '', ...rest] = wrap(record.title, width - 4);
  return [
    `${head}${title}`,
    ...rest.map((line) => `    ${line}`),
    ...wrap(more, width - 4).map((line) => `    ${out.style('dim', line)}`),
  ];
}

const findingMarks: Readonly<Record<string, { readonly mark: string; readonly style: Style }>> = {
  ok: { mark: '✔', style: 'good' },
  warn: { mark: '▲', style: 'warn' },
  fail: { mark: '✖', style: 'bad' },
};

/** Findings that say the same (because one thing that is missing fails many checks) share a line. */
export function findingLines(out: Output, findings: readonly Finding[]): readonly string[] {
  const width = out.wrapWidth - 4;
  const groups = Map.groupBy(findings, ({ outcome, sentence, remedy }) => JSON.stringify([outcome, sentence, remedy]));
  return [...groups.values()].flatMap(([first, ...same]) => {
    if (first === undefined) return [];
    const { mark, style } = ofName(findingMarks, first.outcome) ?? newerMark;
    const more = same.length === 0 ? '' : `  (${same.length + 1} checks)`;
    const [sentence = '', ...rest] = wrap(`${first.sentence}${more}`, width);
    const remedy = first.outcome === 'ok' || first.remedy === '' ? [] : wrap(first.remedy, width);
    return [
      `  ${out.style(style, mark)} ${sentence}`,
      ...rest.map((line) => `    ${line}`),
      ...remedy.map((line) => `    ${out.style('dim', line)}`),
    ];
  });
}

/** @param list whether to list the entities that a restore would change */
export function planLines(context: CommandContext, plan: OperationPlan, list = false): readonly string[] {
  const { out } = context;
  return [
    `${out.style('bold', titleOf(plan))}${inTarget(context)}`,
    '',
    'Checks',
    ...findingLines(out, plan.findings),
    ...(list ? ['', 'Entities', ...entityTexts(plan).map((text) => `  ${text}`)] : []),
    '',
    'Effect',
    ...impactLines(plan.before, plan.after),
    '',
    'Steps',
    ...plan.steps.map((step, index) => `  ${index + 1}. ${step.title}`),
    '',
  ];
}

export function impactLines(before: Impact, after: Impact): readonly string[] {
  const change = (title: string, pick: (impact: Impact) => number): string => {
    const [was, is] = [pick(before), pick(after)];
    return `  ${title.padEnd(18)} ${was === is ? was : `${was} → ${is}`}`;
  };
  return [
    change('voters', (impact) => impact.voters),
    change('healthy voters', (impact) => impact.healthyVoters),
    change('quorum', (impact) => impact.quorum),
    change('failures survived', (impact) => impact.failuresSurvived),
  ];
}

/** Controllers say what an operation does. Older ones do not, so there is a phrase made from its parameters too. */
type Described = Pick<OperationView, 'parameters' | 'title' | 'outcome'>;

export function titleOf(operation: Described): string {
  return capital(operationTitle(operation));
}

function doneSentence(operation: Described): string {
  return operation.outcome ?? `${titleOf(operation)}: done`;
}

/** Closing advice: how to undo the operation if that is possible, and the next step. */
async function afterwards(client: Session['client'], { id, parameters }: OperationView): Promise<readonly string[]> {
  switch (parameters.workflow) {
    case 'restore': {
      // The leader of that moment wrote the backup, and may no longer lead.
      const name = `before-restore-${id}.snapshot`;
      const members = (await client.collectStatus(collectMs)).map(({ node }) => node);
      const backup = (await listSnapshots(client, members)).snapshots.find((each) => each.name === name);
      return backup === undefined ? [] : [`To undo it: quorate restore ${name} --node ${backup.node}`];
    }
    case 'migrate': {
      const blank = (await client.collectStatus(collectMs)).filter(({ state }) => state === 'blank');
      const ids = blank.map(({ node }) => node).toSorted();
      return ids.map((node) => `${node} can join: quorate members join ${node}`);
    }
    default:
      return [];
  }
}

export function refusal(plan: OperationPlan): QuorateError {
  const failed = plan.findings.filter((finding) => finding.outcome === 'fail');
  const [first] = failed;
  const more = failed.length > 1 ? ` (and ${plural(failed.length - 1, 'more check')})` : '';
  return new QuorateError('check-failed', `${first?.sentence ?? 'a check failed'}${more}; nothing was changed`, {
    remedy: first?.remedy,
    details: { findings: plan.findings },
  });
}
