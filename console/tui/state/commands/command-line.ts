/** The commands of the command line that the palette runs, with their own checks and prompts. */
import { graphemes } from '../../../presentation/text.js';
import { withheldBy } from '../actions/offers.js';
import { flash } from '../input/navigation.js';
import { inputOf } from '../input/text-input.js';
import { inputLengthMax } from '../limits.js';
import type { MessageOf } from '../messages.js';
import { type State, withView } from '../state.js';
import { type Command, changing } from './command.js';

const listed = [
  ['deploy add', 'Add or replace a host', 'machine ssh'],
  ['deploy remove', 'Remove a host, and revoke its key', 'machine'],
  ['deploy plan', 'Plan the hosts again', 'bundles addresses'],
  ['deploy renew', 'Renew the certificates of the hosts', 'bundles'],
  ['deploy upgrade', 'Upgrade all hosts', 'package'],
  ['deploy finalize', 'Make an upgrade final', ''],
  ['deploy rollback', 'Take an upgrade back', ''],
  ['auth push', 'Send the keys to the NATS servers', 'revocations'],
  ['import', 'Import entities from a file', 'exchange openziti load'],
] as const;

const withheldFor = (state: State, line: string) => withheldBy(state, line.startsWith('import') ? 'deploy' : 'admin');

/** Choosing one of these only puts its name into the palette, because only a typed command may run. */
export function commandLineCommands(state: State): readonly Command[] {
  return listed.map(([id, title, words]) =>
    changing(id, title, words, withheldFor(state, id), (now) => {
      const overlay = { kind: 'palette', input: inputOf(`${id} `), index: 0, recall: 0 } as const;
      return [flash(withView(now, { overlay }), 'info', 'Add the arguments, or --help, and press Enter.'), []];
    }),
  );
}

/** The command that runs the palette's text; undefined if the text is something else, or an unfinished name. */
export function typedCommand(state: State, query: string): Command | undefined {
  const line = query.trim().replace(/^quorate\s+/u, '');
  const isUnfinished = listed.some(([id]) => id !== line && id.startsWith(line));
  if (isUnfinished || !/^(?:deploy\s|import\s|auth\s+push(?:\s|$))/u.test(line)) return undefined;
  // The end that was cut off may have been --dry-run.
  const tooLong = graphemes(query).length >= inputLengthMax ? 'too long for the palette; use a shell' : null;
  // The id is saved in the palette's history, which must hold no secret.
  const id = line.replace(/\s--(?:token|password|pass|seed)[\s=].*/u, '');
  return changing(id, `Run on cluster ${state.cluster}`, '', withheldFor(state, line) ?? tooLong, (now) => [
    now,
    [{ type: 'run', line }],
  ]);
}

export function takeExit(state: State, { line, outcome }: MessageOf<'ran'>): State {
  if (!outcome.ok) return flash(state, 'bad', `Not run: ${outcome.error.message}`, outcome.error.remedy);
  if (outcome.value === 0) return flash(state, 'info', `Finished: ${line}`);
  return flash(state, 'warn', `${outcome.value > 128 ? 'Interrupted' : `Exit code ${outcome.value}`}: ${line}`);
}
