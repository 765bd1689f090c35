/**
 * What a command needs before it can run. A command that has no target now, such as a join without a blank controller,
 * is replaced by an entry that says what is missing, and opens the screen where the operator can provide it.
 */

import { configurationOf, leaderOf, membersOf } from '../../../../messaging/rules/health/judge/members.js';
import { ownValue } from '../../../../messaging/rules/model/patch.js';
import type { OperationParameters } from '../../../../messaging/wire/schemas/operations.js';
import { keyFor } from '../../key-bindings.js';
import { flash, goTo, type MainScreen, open } from '../input/navigation.js';
import { findProcess } from '../processes.js';
import { paletteHint, type State } from '../state.js';
import { unheardText } from '../unknown.js';
import { type Command, plain, verbOf } from './command.js';
import { routerVerbs } from './routers.js';

interface Prerequisite {
  readonly title: string;
  /** Completes the sentence "It needs …". */
  readonly needs: string;
  readonly remedy: string;
  readonly screen?: MainScreen | 'new-controller';
}

const standaloneIn = (state: State) => membersOf(state).find(({ record }) => record?.status.state === 'standalone');

const localFile = (state: State): string => `${paletteHint(state, 'restore ./FILE')} takes a file on this machine.`;

function workflowPrerequisites(state: State): Readonly<Record<OperationParameters['workflow'], Prerequisite>> {
  const hint = (command: string): string => paletteHint(state, command);
  const isCluster = configurationOf(state) !== null;
  const standalone = isCluster ? undefined : standaloneIn(state);
  const isStandalone = standalone !== undefined;
  const ifSilent = standalone?.silent
    ? `${standalone.id} is standalone, and does not answer. Start it, or restore its backup in a shell: \`quorate restore --help\`.`
    : undefined;
  const ofMembers = (title: string, needs: string, remedy = 'This screen lists the controllers and their roles.') =>
    ({
      title,
      screen: 'members',
      ...(isStandalone
        ? {
            needs: 'a cluster',
            remedy: ifSilent ?? `The controller is standalone. ${hint('migrate')} makes it a cluster.`,
          }
        : { needs, remedy: unheardText(state) ?? remedy }),
    }) as const;
  const ofKeys = (title: string, command: string): Prerequisite => ({
    title,
    needs: 'the key folder',
    remedy: `Run \`${command}\` in a shell.`,
    screen: 'register',
  });
  return {
    join: {
      title: 'Join a controller to the cluster',
      needs: 'a blank controller',
      remedy:
        ifSilent ??
        (isStandalone ? `Run ${hint('migrate')} first. Then start one as shown here.` : 'Start one as shown here.'),
      screen: 'new-controller',
    },
    remove: ofMembers('Remove a controller from the cluster', 'a member'),
    replace: ofMembers('Replace a controller', 'a member and a blank controller'),
    promote: ofMembers('Make a learner a voter', 'a learner', `${hint('demote')} makes a voter a learner.`),
    demote: ofMembers('Make a voter a learner', 'a voter'),
    transfer: ofMembers('Transfer leadership', 'a leader and a running voter'),
    upgrade: ofMembers('Upgrade a controller', 'a member'),
    rollback: ofMembers('Go back to one standalone controller', 'a leader'),
    restore: {
      title: 'Restore the model',
      needs: 'a snapshot',
      remedy: `Select one here and press ${keyFor(state.keymap, 'actions')}${leaderOf(state) === null ? '' : `; ${hint('snapshot')} creates one`}. ${localFile(state)}`,
      screen: 'backups',
    },
    migrate: {
      title: 'Migrate to a cluster',
      needs: 'a standalone controller',
      remedy: isCluster
        ? `This is a cluster already. ${hint('join')} adds a controller to it.`
        : (ifSilent ?? 'A standalone controller is started with `quorate node --standalone`.'),
      screen: 'members',
    },
    recover: ofMembers(
      'Recover from a lost quorum',
      'a lost quorum, and a member that answers',
      leaderOf(state) === null
        ? `Start the members if you can. If all are lost, start blank controllers, and use ${hint('restore')}.`
        : `This cluster has a leader; ${hint('replace')} replaces a lost member.`,
    ),
    adopt: {
      title: 'Make all routers follow this cluster',
      needs: 'routers that differ',
      remedy: 'No controller reports such routers. `quorate routers adopt --dry-run` runs the checks in a shell.',
      screen: 'routers',
    },
    'new-cluster': {
      title: 'Start a new cluster from a snapshot',
      needs: 'only blank controllers',
      remedy: `If no member answers, ${hint('restore')} starts the successor on a blank controller.`,
      screen: 'backups',
    },
    'revoke-key': ofKeys("Revoke a controller's key", 'quorate auth revoke controller ID'),
    'rotate-key': ofKeys("Rotate a controller's key", 'quorate auth rotate controller ID'),
  };
}

/** The other commands that exist only in some states. The palette shows them only if their name is typed. */
function otherPrerequisites(state: State): Readonly<Record<string, Prerequisite>> {
  const hint = (command: string): string => paletteHint(state, command);
  const entity = { needs: 'a selected entity', remedy: `${hint('model')} lists them.` };
  const controller = { needs: 'a known controller', remedy: '', screen: 'members' } as const;
  const router = { needs: 'a router', remedy: 'Select one, or type its name.', screen: 'routers' } as const;
  const operation = { remedy: 'This screen lists the operations.', screen: 'operations' } as const;
  const process = {
    needs: 'a local process',
    remedy:
      state.processes.length === 0
        ? 'This console manages no processes. Use a shell on the machine concerned.'
        : 'Type the command without a name to list the processes.',
  };
  return {
    member: { title: 'Show a controller', ...controller },
    log: { title: 'Follow a log', ...controller },
    actions: { title: 'Show the actions for a controller', ...controller },
    inspect: { title: 'Inspect a router', ...router },
    retry: { title: 'Retry a router', ...router },
    disable: { title: 'Disable a router', ...router, needs: 'an enabled router' },
    enable: { title: 'Enable a router', ...router, needs: 'a disabled router' },
    edit: { title: 'Edit an entity', ...entity },
    delete: { title: 'Delete an entity', ...entity },
    undo: { title: 'Undo a change', needs: 'a selected change', remedy: `${hint('changes')} lists the changes.` },
    rollout: {
      title: 'Continue, complete or abort a rollout',
      needs: 'an unfinished rollout',
      remedy: `To undo a change, select it in ${hint('changes')}.`,
      screen: 'rollout',
    },
    watch: { title: 'Watch an operation', needs: 'a running operation', ...operation },
    cancel: { title: 'Cancel an operation', needs: 'a running operation', ...operation },
    resume: { title: 'Resume an operation', needs: 'a failed operation', ...operation },
    snapshot: { title: 'Take a snapshot', needs: 'a running member', remedy: '', screen: 'members' },
    verify: {
      title: 'Verify a snapshot',
      needs: 'a snapshot',
      remedy: `${hint('snapshot')} creates one. To compare the models of the members, run \`quorate verify\` in a shell.`,
      screen: 'backups',
    },
    lock: { title: 'Lock the console', needs: 'an unlocked console', remedy: 'It is locked already.' },
    unlock: { title: 'Unlock the console', needs: 'a locked console', remedy: 'It is not locked.' },
    sort: { title: 'Sort the rows', needs: 'a column of a list', remedy: '' },
    column: { title: 'Show a tag as a column', needs: 'a tag of the listed entities', remedy: '', screen: 'model' },
    clear: { title: 'Clear the filter', needs: 'a filtered list', remedy: '' },
    kill: { title: 'Kill a process', ...process },
    start: { title: 'Start a process', ...process },
    reset: { title: 'Reset a controller', ...process },
  };
}

/** An entry for each workflow that none of the commands starts. */
export function missingWorkflows(state: State, commands: readonly Command[]): readonly Command[] {
  const verbs = new Set(commands.map(({ id }) => verbOf(id)));
  return Object.entries(workflowPrerequisites(state))
    .filter(([verb]) => !verbs.has(verb))
    .map(([verb, prerequisite]) => explanation(verb, prerequisite));
}

/** The entry that says what the command with this verb needs; undefined if there is no such command. */
export function prerequisiteCommand(state: State, verb: string, operands = ''): Command | undefined {
  const prerequisite = ownValue({ ...workflowPrerequisites(state), ...otherPrerequisites(state) }, verb);
  if (prerequisite === null) return undefined;
  const entry = explanation(verb, prerequisite, unknownIn(state, verb, operands));
  const refusal = refusalOfTarget(state, verb, operands);
  return refusal === undefined ? entry : { ...entry, run: (now) => [flash(now, 'warn', ...refusal), []] };
}

/** Says why the named controller cannot be the target, where the command's prerequisite would mislead. */
function refusalOfTarget(
  state: State,
  verb: string,
  id: string,
): readonly [sentence: string, remedy: string] | undefined {
  if (id === '') return undefined;
  if (['kill', 'start', 'reset'].includes(verb) && state.processes.length > 0)
    return findProcess(state.processes, id) !== undefined
      ? [`${id} is not a controller.`, 'Only a controller can be reset.']
      : [`No process is named ${id}.`, 'Type the command without a name to list the processes.'];
  const standalone = standaloneIn(state)?.id ?? id;
  if (verb === 'migrate' && standalone !== id) return [`The standalone controller is ${standalone}, not ${id}.`, ''];
  const [first] = id.split(/\s+/u);
  const isOutsider = membersOf(state).some((each) => each.id === first && each.membership === 'none');
  if ((verb === 'remove' || verb === 'replace') && isOutsider && configurationOf(state) !== null)
    return [
      `${first} is not a member.`,
      verb === 'replace' ? 'Name the member first, and then the blank controller.' : '',
    ];
  const row = membersOf(state).find((each) => each.id === id);
  if (row === undefined)
    return verb === 'recover' || verb === 'rollback'
      ? [`${id} is unknown.`, `${paletteHint(state, 'members')} lists the controllers.`]
      : undefined;
  if (verb !== 'join' || configurationOf(state) === null) return undefined;
  if (row.membership !== 'none') return [`${id} is a member already.`, ''];
  if (row.silent) return [`${id} does not answer.`, 'Start it first.'];
  return row.record?.status.state === 'blank'
    ? undefined
    : [`${id} is not blank.`, `Save its data, and reset it: see ${paletteHint(state, 'attention')}.`];
}

const controllerVerbs = [
  'join',
  'remove',
  'replace',
  'promote',
  'demote',
  'transfer',
  'upgrade',
  'migrate',
  'member',
  'log',
  'actions',
  'snapshot',
];

/** A sentence about the operand that names nothing, followed by a space. Empty if there is none. */
function unknownIn(state: State, verb: string, operands: string): string {
  if (operands === '') return '';
  if (routerVerbs.includes(verb)) return `${operands} is no such router. `;
  if (verb === 'edit' || verb === 'delete') return `${operands} is not selected. `;
  if (['watch', 'cancel', 'resume'].includes(verb)) return `${operands} is not the id of such an operation. `;
  if (verb === 'restore' || verb === 'verify') return `No controller lists ${operands}. `;
  const known = membersOf(state).map(({ id }) => id);
  const unknown = operands.split(/\s+/u).find((word) => !known.includes(word));
  return unknown !== undefined && controllerVerbs.includes(verb) ? `${unknown} is unknown. ` : '';
}

function explanation(verb: string, { title, needs, remedy, screen }: Prerequisite, unknown = ''): Command {
  const run: Command['run'] = (state) => {
    const sentence = `${unknown}${paletteHint(state, verb)} needs ${needs}.`;
    // A mistyped name leaves the operator on the present screen.
    if (unknown !== '' && screen !== undefined) {
      const see = `See ${paletteHint(state, screen === 'new-controller' ? 'add controller' : screen)}.`;
      return [flash(state, 'warn', sentence, verb === 'restore' ? `${see} ${localFile(state)}` : see), []];
    }
    const explained = flash(state, 'warn', sentence, remedy);
    if (screen === undefined) return [explained, []];
    return screen === 'new-controller' ? open(explained, { screen, replaces: null }) : goTo(explained, screen);
  };
  return { ...plain(verb, title, '', run), needs };
}
