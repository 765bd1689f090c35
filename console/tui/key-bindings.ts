/**
 * The key table, which defines every key of the console. The help screens, the footer and docs/reference/console.md are generated
 * from it. No key changes the cluster directly; only commands do, after a typed confirmation. The operator's key file
 * may assign other keys to the actions, but cannot add actions.
 */

export const contextTitles = {
  everywhere: 'On every screen',
  list: 'In lists',
  overview: 'On the overview',
  members: 'For controllers',
  routers: 'For routers',
  model: 'In the model',
  entity: 'For an entity',
  changes: 'In changes of the model',
  rollout: 'In a rollout',
  events: 'In events',
  history: 'In the history',
  operations: 'In operations',
  backups: 'In backups',
  metrics: 'In metrics',
  text: 'In text',
  line: 'While typing',
  palette: 'In the palette',
  menu: 'In menus',
  confirm: 'Before an operation',
  change: 'Before a change of the model',
  stages: 'Before a rollout',
  progress: 'While an operation runs',
  help: 'In this help',
};
export type KeyContext = keyof typeof contextTitles;
export const contexts = Object.keys(contextTitles) as readonly KeyContext[];

export type Action =
  | 'up'
  | 'down'
  | 'left'
  | 'right'
  | 'first'
  | 'last'
  | 'page-up'
  | 'page-down'
  | 'half-up'
  | 'half-down'
  | 'enter'
  | 'back'
  | 'next'
  | 'previous'
  | 'actions'
  | 'filter'
  | 'next-match'
  | 'previous-match'
  | 'palette'
  | 'help'
  | 'sort'
  | 'reverse'
  | 'copy'
  | 'last-screen'
  | 'quit'
  | 'pause'
  | 'mark'
  | 'save'
  | 'mend'
  | 'edit'
  | 'changes'
  | 'undo'
  | 'rollout'
  | 'stages'
  | 'overwrite'
  | 'entities'
  | 'window'
  | 'again'
  | 'refresh'
  | 'history'
  | 'hosts'
  | 'register'
  | 'log'
  | 'home'
  | 'end'
  | 'erase'
  | 'erase-next'
  | 'erase-word'
  | 'erase-all'
  | `choose-${Digit}`
  | `screen-${Digit}`;

export type Digit = 1 | 2 | 3 | 4 | 5 | 6 | 7 | 8 | 9;

export interface Binding {
  readonly action: Action;
  readonly context: KeyContext;
  readonly keys: readonly string[];
  readonly help: string;
  /** The label in the footer. Keys without a label appear only in the help. */
  readonly footer?: string;
  /**
   * Marks a binding that was added after the first release. If the operator's key map already uses this key, the
   * operator's binding wins, so that existing key maps stay valid.
   */
  readonly yields?: true;
}

const bind = (context: KeyContext, action: Action, keys: string, help: string, footer?: string): Binding => ({
  context,
  action,
  keys: keys.split(' '),
  help,
  footer,
});

/** See {@link Binding.yields}. */
const later = (binding: Binding): Binding => ({ ...binding, yields: true });

const digits: readonly Digit[] = [1, 2, 3, 4, 5, 6, 7, 8, 9];

export const bindings: readonly Binding[] = [
  bind('list', 'down', 'j down', 'One row down'),
  bind('list', 'up', 'k up', 'One row up'),
  bind('list', 'first', 'g home', 'First row'),
  bind('list', 'last', 'G end', 'Last row'),
  bind('list', 'page-down', 'pagedown ctrl-f', 'One page down'),
  bind('list', 'page-up', 'pageup ctrl-b', 'One page up'),
  bind('list', 'half-down', 'ctrl-d', 'Half a page down'),
  bind('list', 'half-up', 'ctrl-u', 'Half a page up'),
  bind('list', 'enter', 'enter l right', 'Open the details of the row', 'open'),
  bind('list', 'filter', '/', 'Filter: show rows with every word, and without each !word', 'filter'),
  bind('list', 'sort', 's', 'Sort by the next column', 'sort'),
  bind('list', 'reverse', 'S', 'Reverse the order'),
  bind('list', 'mark', 'space', 'Select or deselect the row; y and w then use the selected rows', 'select'),
  bind('list', 'save', 'w', 'Write the rows, or only the selected ones, to a file (JSON lines)'),
  bind('overview', 'next', 'tab', 'Go to the next panel', 'panel'),
  bind('overview', 'previous', 'shift-tab', 'Go to the previous panel'),
  bind('members', 'actions', 'a', 'Actions for this controller: join, remove, replace, …', 'actions'),
  later(bind('routers', 'actions', 'a', 'Actions for this router: inspect, retry, disable, undo', 'actions')),
  bind('model', 'next', 'tab', 'Show the next kind', 'kind'),
  bind('model', 'edit', 'e', 'Edit the entity; nothing changes until you confirm', 'edit'),
  later(bind('model', 'changes', 'c', 'Show who changed the entity, what and when', 'changes')),
  bind('model', 'previous', 'shift-tab', 'Show the previous kind'),
  bind('entity', 'edit', 'e', 'Edit it; nothing changes until you confirm', 'edit'),
  later(bind('entity', 'changes', 'c', 'Show who changed it, what and when', 'changes')),
  bind('changes', 'undo', 'u', 'Undo the change; nothing changes until you confirm', 'undo'),
  later(bind('changes', 'rollout', 'f', 'Follow the change through the fleet', 'fleet')),
  later(bind('rollout', 'undo', 'u', 'Undo the unfinished rollout; from Changes, the chosen change', 'undo')),
  later(bind('rollout', 'next', 'tab', 'Show the next unfinished rollout')),
  later(bind('rollout', 'previous', 'shift-tab', 'Show the previous unfinished rollout')),
  later(bind('history', 'undo', 'u', 'Undo the write; nothing changes until you confirm', 'undo')),
  bind('events', 'pause', 'p', 'Pause or resume', 'pause'),
  bind('operations', 'actions', 'a', 'Actions for this operation: cancel or resume it', 'actions'),
  bind('backups', 'actions', 'a', 'Actions for this snapshot: verify or restore it', 'actions'),
  bind('metrics', 'next', 'tab', 'Show the next controller', 'controller'),
  bind('metrics', 'previous', 'shift-tab', 'Show the previous controller'),
  bind('metrics', 'window', 't', 'Change the time range: 1, 5 or 15 minutes', 'time'),
  bind('text', 'down', 'j down', 'One line down'),
  bind('text', 'up', 'k up', 'One line up'),
  bind('text', 'first', 'g home', 'To the beginning'),
  bind('text', 'last', 'G end', 'To the end'),
  bind('text', 'page-down', 'pagedown ctrl-f', 'One page down'),
  bind('text', 'page-up', 'pageup ctrl-b', 'One page up'),
  bind('text', 'half-down', 'ctrl-d', 'Half a page down'),
  bind('text', 'half-up', 'ctrl-u', 'Half a page up'),
  later(bind('text', 'filter', '/', 'Search the text', 'search')),
  later(bind('text', 'next-match', 'n', 'Go to the next match')),
  later(bind('text', 'previous-match', 'N', 'Go to the previous match')),
  bind('everywhere', 'palette', ':', 'Run a command', 'command'),
  bind('everywhere', 'help', '?', 'Keys on this screen', 'help'),
  bind('everywhere', 'mend', 'm', 'Show fixes', 'fixes'),
  bind('everywhere', 'back', 'esc h left', 'Go back', 'back'),
  bind('everywhere', 'last-screen', '-', 'Go to the previous screen'),
  bind('everywhere', 'copy', 'y', 'Copy the row, or what is shown, to the clipboard'),
  later(bind('everywhere', 'refresh', 'ctrl-r', 'Refresh: read the list again now')),
  later(bind('everywhere', 'rollout', 'f', 'Rollout')),
  later(bind('everywhere', 'log', 'L', 'Follow the log of the selected controller', 'log')),
  bind('everywhere', 'screen-1', '1', 'Overview'),
  bind('everywhere', 'screen-2', '2', 'Controllers'),
  bind('everywhere', 'screen-3', '3', 'Routers'),
  bind('everywhere', 'screen-4', '4', 'Model'),
  bind('everywhere', 'screen-5', '5', 'Events'),
  bind('everywhere', 'screen-6', '6', 'Operations'),
  bind('everywhere', 'screen-7', '7', 'Attention'),
  bind('everywhere', 'screen-8', '8', 'Metrics'),
  bind('everywhere', 'screen-9', '9', 'Backups'),
  later(bind('everywhere', 'history', '0', 'History')),
  later(bind('everywhere', 'hosts', 'H', 'Hosts')),
  later(bind('everywhere', 'register', 'K', 'Register of keys')),
  bind('everywhere', 'quit', 'q', 'Quit', 'quit'),
  bind('line', 'enter', 'enter', 'Done', 'done'),
  bind('line', 'back', 'esc', 'Cancel', 'cancel'),
  bind('line', 'left', 'left ctrl-b', 'One character left'),
  bind('line', 'right', 'right ctrl-f', 'One character right'),
  bind('line', 'home', 'home ctrl-a', 'To the beginning'),
  bind('line', 'end', 'end ctrl-e', 'To the end'),
  bind('line', 'erase', 'backspace', 'Erase the character before'),
  bind('line', 'erase-next', 'delete', 'Erase the character after'),
  bind('line', 'erase-word', 'ctrl-w', 'Erase the word before'),
  bind('line', 'erase-all', 'ctrl-u', 'Erase all'),
  bind('palette', 'enter', 'enter', 'Run it', 'run'),
  bind('palette', 'down', 'down ctrl-n', 'Next command'),
  bind('palette', 'up', 'up ctrl-p', 'Previous command; above the first: your earlier ones'),
  bind('palette', 'next', 'tab', 'Complete'),
  bind('palette', 'back', 'esc', 'Close', 'close'),
  bind('menu', 'down', 'j down', 'Next'),
  bind('menu', 'up', 'k up', 'Previous'),
  bind('menu', 'enter', 'enter l right', 'Choose', 'choose'),
  ...digits.map((digit) => bind('menu', `choose-${digit}`, String(digit), 'Choose by number')),
  bind('menu', 'back', 'esc h left q', 'Close', 'close'),
  bind('confirm', 'enter', 'enter', 'Start, after you typed the confirmation', 'confirm'),
  bind('confirm', 'down', 'down', 'Scroll down'),
  bind('confirm', 'up', 'up', 'Scroll up'),
  bind('confirm', 'page-down', 'pagedown', 'One page down'),
  bind('confirm', 'page-up', 'pageup', 'One page up'),
  bind('confirm', 'again', 'ctrl-r', 'Run the checks again', 'check again'),
  bind('confirm', 'entities', 'ctrl-l', 'List the entities that a restore would change'),
  later(bind('confirm', 'mend', 'ctrl-f', 'Open the command that the advice names', 'fixes')),
  bind('confirm', 'back', 'esc', 'Close; nothing changes', 'close'),
  bind('change', 'enter', 'enter', 'Save, after you typed the confirmation', 'save'),
  bind('change', 'edit', 'ctrl-e', 'Edit again; your text is kept', 'edit again'),
  later(bind('change', 'stages', 'ctrl-t', 'Roll out the new data of a config in stages')),
  bind('change', 'down', 'down', 'Scroll down'),
  bind('change', 'up', 'up', 'Scroll up'),
  bind('change', 'page-down', 'pagedown', 'One page down'),
  bind('change', 'page-up', 'pageup', 'One page up'),
  bind('change', 'back', 'esc', 'Close; nothing changes', 'close'),
  bind('stages', 'next', 'tab', 'Change the stages, and then the bake time', 'stages, bake time'),
  bind('progress', 'down', 'j down', 'Scroll down'),
  bind('progress', 'up', 'k up', 'Scroll up'),
  bind('progress', 'page-down', 'pagedown', 'One page down'),
  bind('progress', 'page-up', 'pageup', 'One page up'),
  bind('progress', 'again', 'r ctrl-r', 'Try again', 'again'),
  later(bind('progress', 'mend', 'm ctrl-f', 'Open the command that the advice names', 'fixes')),
  bind('progress', 'actions', 'a', 'Actions for this operation: cancel or resume it'),
  later(bind('progress', 'overwrite', 'o', 'Overwrite the conflicting change that somebody made since')),
  bind('progress', 'edit', 'e', 'Edit again, if the change was refused', 'edit'),
  bind('progress', 'back', 'esc q enter', 'Close; a running operation continues', 'close'),
  bind('help', 'down', 'j down', 'One line down'),
  bind('help', 'up', 'k up', 'One line up'),
  later(bind('help', 'first', 'g home', 'To the beginning')),
  later(bind('help', 'last', 'G end', 'To the end')),
  bind('help', 'page-down', 'pagedown ctrl-f ctrl-d', 'One page down'),
  bind('help', 'page-up', 'pageup ctrl-b ctrl-u', 'One page up'),
  bind('help', 'back', 'esc ? q enter h left', 'Close', 'close'),
];

/** The bindings, and a function that looks up keys. */
export interface Keymap {
  readonly bindings: readonly Binding[];
  /** Returns the action of a key, from the first context in `where` that binds the key. */
  readonly actionOf: (key: string, where: readonly KeyContext[]) => Action | null;
}

export function keymapOf(given: readonly Binding[]): Keymap {
  const byContext: ReadonlyMap<KeyContext, ReadonlyMap<string, Action>> = new Map(
    contexts.map((context) => [
      context,
      new Map(
        given
          .filter((each) => each.context === context)
          .flatMap((each) => each.keys.map((key) => [key, each.action] as const)),
      ),
    ]),
  );
  return {
    bindings: given,
    actionOf: (key, where) => {
      for (const context of where) {
        const action = byContext.get(context)?.get(key);
        if (action !== undefined) return action;
      }
      return null;
    },
  };
}

export const defaultKeymap = keymapOf(bindings);

/** The key for an action, as shown to the operator; empty if the operator's own file assigns none. */
export function keyFor({ bindings: given }: Keymap, action: Action): string {
  return keyLabel(given.find((each) => each.action === action)?.keys[0] ?? '');
}

/**
 * Formats what the operator types to run a palette command, such as `:join n4` or `ctrl-p join n4`. `paletteKey` is the
 * key that opens the palette.
 */
export function commandHint(paletteKey: string, command: string): string {
  return /^[^\p{L}\p{N}]?$/u.test(paletteKey) ? `${paletteKey}${command}` : `${paletteKey} ${command}`;
}

/** Returns the label of each action's first key, taken from the first context in `where` that binds the action. */
export function keysIn({ bindings: given }: Keymap, where: readonly KeyContext[], actions: readonly Action[]): string {
  const nearest = where.flatMap((context) => given.filter((each) => each.context === context));
  return actions
    .flatMap((action) => nearest.find((each) => each.action === action)?.keys[0] ?? [])
    .map(keyLabel)
    .join(' ');
}

/** A key as shown to the operator. */
export function keyLabel(key: string): string {
  const labels: Readonly<Record<string, string>> = {
    up: '↑',
    down: '↓',
    left: '←',
    right: '→',
    pagedown: 'PgDn',
    pageup: 'PgUp',
  };
  return labels[key] ?? key;
}
