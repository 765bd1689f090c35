/** Examines a controller's data directory. */

import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { fail, ok } from '../../messaging/rules/operations/finding.js';
import { shellWord } from '../../messaging/util/shell-word.js';
import type { Finding } from '../../messaging/wire/schemas/operations.js';
import { decideStart, type StartOutcome } from '../../node/member/start/decide-start.js';
import { examineDirectory, examineSpace } from '../../node/storage/directory/doctor.js';
import { healthFindings } from '../deploy/flows/host-doctor.js';
import { plural } from '../presentation/format.js';
import type { ClientSettings } from '../session/session.js';
import type { CommandContext, ExitCode } from '../terminal/context.js';
import { findingLines } from '../terminal/operation-lines.js';
import { pending } from '../terminal/output.js';
import { noSuchDirectory } from './reset.js';

/** Reports on the data directory, together with the findings about its host. */
export async function examineStopped(
  { out }: CommandContext,
  given: { readonly dataDirectory: string; readonly id?: string; readonly cluster?: string },
  ofHost: readonly Finding[],
): Promise<ExitCode> {
  const directory = resolve(given.dataDirectory);
  if (!existsSync(directory)) throw noSuchDirectory(directory);
  const { contents, factsAtStart, findings } = examineDirectory(directory);
  const start = decideStart(factsAtStart, {
    clusterName: given.cluster ?? contents.cluster ?? 'default',
    nodeId: given.id ?? contents.node ?? 'ID',
    bootstrap: false,
    restoreFrom: null,
    recover: false,
  });
  const all = [...findings, startFinding(start), ...ofHost];
  const wrong = all.filter((finding) => finding.outcome === 'fail');

  const subject = wrong.some((finding) => ofHost.includes(finding)) ? 'this host' : directory;
  const hasLostWrites = findings.some(({ check }) => check === 'lost-writes' || check === 'newer-snapshot');
  const isReadOnly = findings.some(({ check }) => check === 'read-only');
  const doubt = isReadOnly
    ? `is on a read-only disk, and ${hasLostWrites ? 'has lost writes' : 'is undamaged'}`
    : 'can start, but has lost writes';
  const withoutFailures = () =>
    hasLostWrites || isReadOnly
      ? pending(out, `${directory} ${doubt}`)
      : `${out.style('good', '✔')} ${directory}: nothing is wrong`;
  const verdict =
    wrong.length === 0
      ? withoutFailures()
      : `${out.style('bad', '✖')} ${subject}: ${plural(wrong.length, 'thing is', 'things are')} wrong`;
  const { meta, damage } = factsAtStart.model;
  const save = `quorate snapshot save FILE --data-dir ${shellWord(directory)}`;
  const saving = meta !== null && damage.length === 0 ? ['', `To save its model without a cluster: \`${save}\``] : [];
  out.result({ directory, contents, findings: all, start }, () => [...findingLines(out, all), ...saving, '', verdict]);
  return wrong.length === 0 ? 0 : 1;
}

function startFinding(start: StartOutcome): Finding {
  const why = `(start-up table: ${start.rule})`;
  const check = 'start';
  switch (start.outcome) {
    case 'refuse':
      return fail(check, `It would refuse to start, with ${start.code}: ${start.found} ${why}`, start.remedy);
    case 'start-blank':
      return ok(check, `It would start blank, and wait to be joined ${why}.`);
    case 'start-member':
      return ok(check, `It would start as a member ${why}.`);
    case 'serve-as-removed':
      return ok(check, `It would start, and answer only that it was removed ${why}.`);
    case 'begin-standalone':
    case 'start-standalone':
      return ok(check, `It would start as a standalone controller ${why}.`);
    case 'bootstrap':
    case 'restore':
    case 'recover':
      return ok(check, `It would begin a new timeline: ${start.outcome} ${why}.`);
  }
}

export async function examineRunning(
  context: CommandContext,
  directory: string,
  connect: () => ClientSettings,
  ofHost: readonly Finding[],
): Promise<ExitCode> {
  const { out } = context;
  const findings = [...ofHost, examineSpace({ directory }), ...(await healthFindings(context, connect()))];
  out.result({ directory, running: true, findings }, () => findingLines(out, findings));
  out.note(
    `\nThe files in ${directory} were not read, because they are in use. To examine them, stop the controller first.`,
  );
  return findings.some(({ outcome }) => outcome === 'fail') ? 1 : 0;
}
