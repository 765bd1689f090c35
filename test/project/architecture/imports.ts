/**
 * The table of allowed imports, and a check of source files against it.
 *
 * A file follows the first row whose folder contains it, and may import only the folders that this row names, so a new
 * folder starts with no rights. Type imports count too. Imports inside a folder are always allowed.
 */

export interface Direction {
  /** The path from the root of the checkout. The row applies to all files below it. */
  readonly folder: string;
  /** Our folders that may be imported, `everything` for all of ours. */
  readonly ours: readonly string[] | 'everything';
  /** Whether packages and Node's own modules may be imported. */
  readonly packages: boolean;
  /** Folders that only the listed files may load, and only with a dynamic `import()`. */
  readonly lazily?: { readonly files: readonly string[]; readonly folders: readonly string[] };
}

/** The folders of `messaging`, from the lowest layer up, and its entry points. Each may import those before it. */
const messagingRooms = [
  'version',
  'util',
  'wire',
  'files',
  'contents',
  'nats',
  'clients',
  'rules',
  'testing',
  'internal',
  'index',
].map((room) => `messaging/${room}`);

/** The parts of the router client, from the lowest layer up. Each may import those before it. */
const routerRooms = [
  ...['clock', 'limits', 'log-codes', 'alerts', 'options', 'sync', 'model-view', 'connection', 'disk'],
  ...['contents', 'apply', 'config', 'program', 'session', 'client-api', 'client', 'agent', 'index'],
].map((room) => `messaging/clients/router/${room}`);
const belowRouter = [...messagingRooms.slice(0, messagingRooms.indexOf('messaging/clients')), 'messaging/clients/api'];

/** The folders of `node/server`, from the lowest layer up. Each may import those before it. */
const serverRooms = [
  ...['log', 'limits', 'config', 'fleet/routers', 'publish', 'context', 'cluster/watch', 'cluster/replica', 'history'],
  ...['cluster/backups', 'cluster/operations', 'cluster/leader', 'cluster/start', 'fleet/enrolment', 'changes'],
  ...['fleet/missed-routers', 'fleet/divergence', 'fleet/rollouts', 'api', 'observe', 'controller', 'run'],
].map((room) => `node/server/${room}`);
const belowServer = ['messaging', 'node/raft', 'node/storage', 'node/model', 'node/member', 'node/workflows'];

/** The folders of `console` below the command line, from the lowest layer up. Each may import those before it. */
const consoleRooms = [
  'package-paths',
  'local',
  'formats',
  // The agent runs as root on every site, so it gets only the helpers above.
  'agent',
  'contents',
  'presentation',
  'model-files',
  'terminal',
  'client',
  'auth',
  'session',
  ...['input', 'reconcile', 'rollout', 'write', 'index', 'flows'].map((phase) => `change/${phase}`),
  'operations',
  'inspect',
  'deploy',
  'tui',
  'demo',
].map((room) => `console/${room}`);

/** The files that load the code of a controller, and SQLite with it, when their command runs. */
const loadsController = {
  files: [
    'console/cli/commands/cluster/snapshot.ts',
    'console/cli/commands/controller/data-directory.ts',
    'console/cli/commands/controller/node.ts',
    'console/cli/commands/controller/recover.ts',
    'console/cli/commands/operations/restore.ts',
    'console/model-files/snapshot-file.ts',
    'console/client/read-entities.ts',
    'console/operations/save-snapshot.ts',
  ],
  folders: ['node', 'console/data-directory'],
};

export const directions: readonly Direction[] = [
  ...routerRooms.map((folder, at) => ({ folder, ours: [...belowRouter, ...routerRooms.slice(0, at)], packages: true })),
  ...messagingRooms.map((folder, at) => ({ folder, ours: messagingRooms.slice(0, at), packages: true })),
  { folder: 'node/raft', ours: [], packages: false },
  { folder: 'node/storage', ours: ['messaging', 'node/raft', 'node/model'], packages: true },
  { folder: 'node/model', ours: ['messaging', 'node/raft', 'node/storage'], packages: true },
  { folder: 'node/member', ours: ['messaging', 'node/raft', 'node/storage', 'node/model'], packages: true },
  {
    folder: 'node/workflows',
    ours: ['messaging', 'node/raft', 'node/storage', 'node/model', 'node/member'],
    packages: true,
  },
  ...serverRooms.map((folder, at) => ({ folder, ours: [...belowServer, ...serverRooms.slice(0, at)], packages: true })),
  ...consoleRooms.map((folder, at) => ({
    folder,
    ours: ['messaging', ...consoleRooms.slice(0, at)],
    packages: true,
    lazily: loadsController,
  })),
  { folder: 'console/data-directory', ours: ['messaging', 'node', ...consoleRooms], packages: true },
  { folder: 'console/main', ours: ['console'], packages: true },
  { folder: 'console/cli', ours: ['messaging', ...consoleRooms], packages: true, lazily: loadsController },
  { folder: 'test', ours: 'everything', packages: true },
];

export interface Violation {
  readonly file: string;
  readonly line: number;
  readonly specifier: string;
  readonly reason: string;
}

interface Import {
  readonly specifier: string;
  readonly line: number;
  readonly isLazy: boolean;
}

const importPattern =
  /\b(?:import|export)\b[^'"`;()]*?\bfrom\s*['"](?<from>[^'"]+)['"]|\bimport\s*['"](?<bare>[^'"]+)['"]|\b(?<call>import|require)\s*\(\s*['"`](?<argument>[^'"`]+)['"`]/g;

/** Replaces comments by blanks of the same length, so that lines keep their numbers and examples in comments do not count. */
function withoutComments(source: string): string {
  const pattern = /(?<text>'(?:[^'\\\n]|\\.)*'|"(?:[^"\\\n]|\\.)*"|`(?:[^`\\]|\\.)*`)|\/\*[\s\S]*?\*\/|\/\/[^\n]*/g;
  return source.replace(pattern, (found, text?: string) => text ?? found.replace(/[^\n]/g, ' '));
}

export function importsOf(source: string): readonly Import[] {
  const code = withoutComments(source);
  return [...code.matchAll(importPattern)].map((match) => {
    const specifier = match.groups?.['from'] ?? match.groups?.['bare'] ?? match.groups?.['argument'] ?? '';
    const line = code.slice(0, match.index).split('\n').length;
    return { specifier, line, isLazy: match.groups?.['call'] === 'import' };
  });
}

/** Whether `file` is in `folder`. A single file with the folder's name also counts. */
const isBelow = (file: string, folder: string): boolean =>
  file.replace(/\.[jt]s$/, '') === folder || file.startsWith(`${folder}/`);

/** Resolves a relative import of `file` to a path from the root. */
function resolve(file: string, specifier: string): string {
  const parts = file.split('/').slice(0, -1);
  for (const part of specifier.split('/')) {
    if (part === '..') parts.pop();
    else if (part !== '.') parts.push(part);
  }
  return parts.join('/');
}

function reasonAgainst(file: string, found: Import, direction: Direction): string | undefined {
  if (!found.specifier.startsWith('.')) {
    return direction.packages ? undefined : `${direction.folder} imports nothing from outside itself`;
  }
  const target = resolve(file, found.specifier);
  if (isBelow(target, direction.folder) || direction.ours === 'everything') return undefined;
  if (direction.ours.some((folder) => isBelow(target, folder))) return undefined;
  const { lazily } = direction;
  if (lazily?.folders.some((folder) => isBelow(target, folder)) && lazily.files.includes(file)) {
    return found.isLazy ? undefined : `${file} may load ${target} only by import(), when it is needed`;
  }
  const allowed = direction.ours.length === 0 ? 'nothing of ours' : `of ours only ${direction.ours.join(', ')}`;
  return `${direction.folder} imports ${allowed}`;
}

/** All imports of one file that the table does not allow; `file` is its path from the root. */
export function violationsIn(file: string, source: string, table = directions): readonly Violation[] {
  const direction = table.find(({ folder }) => isBelow(file, folder));
  if (direction === undefined)
    return [{ file, line: 1, specifier: '', reason: 'the file is in no folder of the table' }];
  return importsOf(source).flatMap((found) => {
    const reason = reasonAgainst(file, found, direction);
    return reason === undefined ? [] : [{ file, line: found.line, specifier: found.specifier, reason }];
  });
}
